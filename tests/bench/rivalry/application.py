# SPDX-License-Identifier: Apache-2.0
"""The application: web servers with a readiness probe, spread evenly, behind a node port."""
import contextlib
import http.client

from rival import REGISTRY, wait_for
from rival.distribution import is_ready
from script import must

REPLICAS = 30
PROGRAM = "httpd"
IMAGE = f"{REGISTRY}/web:1"
PORT = 8080
NODE_PORT = 30080
PAGE = "/hostname"
NAMESPACE = "/api/v1/namespaces/default"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
LABELS = {"app": "web"}
POD = {
    "terminationGracePeriodSeconds": 1,  # The server ignores SIGTERM.
    "topologySpreadConstraints": [{"topologyKey": "kubernetes.io/hostname", "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway",
                                   "labelSelector": {"matchLabels": LABELS}}],
    "containers": [{"name": "web", "image": IMAGE, "command": [PROGRAM, "-f", "-p", str(PORT), "-h", "/etc"],
                    "readinessProbe": {"httpGet": {"path": PAGE, "port": PORT}}}],
}
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"},
              "spec": {"replicas": REPLICAS, "selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": POD}}}
SERVICE = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
           "spec": {"type": "NodePort", "selector": LABELS, "ports": [{"port": PORT, "nodePort": NODE_PORT}]}}


def ready_pods(cluster, asked=None):
    pods = cluster.get(f"{NAMESPACE}/pods", asked)["items"]
    return [pod for pod in pods if is_ready(pod) and "deletionTimestamp" not in pod["metadata"]]


def answers(machine):
    with contextlib.closing(http.client.HTTPConnection(machine.address, NODE_PORT, timeout=0.25)) as connection:
        connection.request("GET", PAGE)
        return connection.getresponse().status == http.client.OK


def start_pods(cluster):
    wait_for("nodes without taints", lambda: not any(node["spec"].get("taints") for node in cluster.get("/api/v1/nodes")["items"]))
    must(cluster.api().request("POST", DEPLOYMENTS, DEPLOYMENT))
    wait_for("all replicas", lambda: len(ready_pods(cluster)) == REPLICAS)
    wait_for("answers of all machines", lambda: all(map(answers, cluster.machines)))


def remove_pods(cluster, asked):
    must(cluster.api(asked).request("DELETE", f"{DEPLOYMENTS}/web"))
    wait_for("the end of the pods", lambda: not ready_pods(cluster, asked))


def deploy(cluster):
    site = cluster.site
    site.publish("web", {f"/bin/{PROGRAM}": site.find("busybox"), "/bin/pause": site.find("tripod-pause")})
    must(cluster.api().request("POST", f"{NAMESPACE}/services", SERVICE))
    start_pods(cluster)
    wait_for("the pods of the system", lambda: all(map(is_ready, cluster.get("/api/v1/pods")["items"])))
