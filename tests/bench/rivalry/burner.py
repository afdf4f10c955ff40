# SPDX-License-Identifier: Apache-2.0
"""kube-burner creates pods beside the application, and then replaces half of their namespaces twice.

Its latencies come from the times in a pod's status, which are whole seconds. So their mean says more than a percentile.
"""
import json
from datetime import datetime

from servers import run

from . import application

POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "pause-{{.Replica}}"},
       "spec": {"containers": [{"name": "pause", "image": application.IMAGE, "command": ["pause"]}]}}
JOB = {"name": "pods", "namespace": "burner", "jobIterations": 6, "qps": 20, "burst": 20, "preLoadImages": False, "maxWaitTimeout": "5m",
       "churnConfig": {"cycles": 2, "percent": 50}, "objects": [{"objectTemplate": "pod.json", "replicas": 10}]}
CONFIG = {"global": {"gc": True, "measurements": [{"name": "podLatency"}]},
          "metricsEndpoints": [{"indexer": {"type": "local", "metricsDirectory": "."}}], "jobs": [JOB]}


def measure(cluster):
    directory = cluster.site.directory
    (directory / "pod.json").write_text(json.dumps(POD, indent=1))  # For kube-burner, a variable ends at the last "}}" of its line.
    (directory / "burner.json").write_text(json.dumps(CONFIG))
    run("env", "--chdir", str(directory), cluster.site.find("kube-burner"), "init", "--config", "burner.json",
        "--kubeconfig", str(cluster.kubeconfig()), timeout=600)
    quantiles = json.loads((directory / "podLatencyQuantilesMeasurement-pods.json").read_text())
    ready = next(entry for entry in quantiles if entry["quantileName"] == "Ready")
    summary = json.loads((directory / "jobSummary.json").read_text())[0]
    churn = datetime.fromisoformat(summary["churnEndTimestamp"]) - datetime.fromisoformat(summary["churnStartTimestamp"])
    pods = json.loads((directory / "podLatencyMeasurement-pods.json").read_text())  # It omits those that it has not seen ready.
    return {"pods": len(pods), "latency": ready["avg"] / 1000, "latency-p99": ready["P99"] / 1000, "churn": churn.total_seconds()}
