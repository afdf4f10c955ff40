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


def list_pods(cluster, asked=None):
    return cluster.get(f"{NAMESPACE}/pods", asked)["items"]


def ready_pods(cluster, asked=None):
    return [pod for pod in list_pods(cluster, asked) if is_ready(pod) and "deletionTimestamp" not in pod["metadata"]]


def answers(machine):
    with contextlib.closing(http.client.HTTPConnection(machine.address, NODE_PORT, timeout=0.25)) as connection:
        connection.request("GET", PAGE)
        return connection.getresponse().status == http.client.OK


def names_on(machine, pods):
    return [pod["metadata"]["name"] for pod in pods if pod["spec"].get("nodeName") == machine.name]


def wait_for_nodes(cluster):
    wait_for("ready nodes", cluster.has_ready_nodes)
    wait_for("nodes without taints", lambda: not any(node["spec"].get("taints") for node in cluster.get("/api/v1/nodes")["items"]))


def wait_for_replicas(cluster):
    wait_for("all replicas", lambda: len(ready_pods(cluster)) == len(list_pods(cluster)) == REPLICAS)
    wait_for("answers of all machines", lambda: all(map(answers, cluster.machines)))


def start_pods(cluster):
    wait_for_nodes(cluster)
    must(cluster.api().request("POST", DEPLOYMENTS, DEPLOYMENT))
    wait_for_replicas(cluster)


def set_cordon(cluster, machines, unschedulable):
    patch = {"spec": {"unschedulable": unschedulable}}
    for machine in machines:
        must(cluster.api().request("PATCH", f"/api/v1/nodes/{machine.name}", patch, Content_Type="application/merge-patch+json"))


def spread_again(cluster, returned):
    """Moves a share of the replicas to a machine that has lost its own. Without cordons, a scheduler may put some back."""
    wait_for_nodes(cluster)
    others = [machine for machine in cluster.machines if machine is not returned]
    set_cordon(cluster, others, True)
    wait_for("the removal of the lost pods", lambda: not names_on(returned, list_pods(cluster)))
    pods, share = list_pods(cluster), REPLICAS // len(cluster.machines)
    for machine in others:
        for name in names_on(machine, pods)[share:]:
            must(cluster.api().request("DELETE", f"{NAMESPACE}/pods/{name}"))
    wait_for_replicas(cluster)
    set_cordon(cluster, others, False)
    wait_for_nodes(cluster)


def remove_pods(cluster, asked):
    must(cluster.api(asked).request("DELETE", f"{DEPLOYMENTS}/web"))
    wait_for("the end of the pods", lambda: not ready_pods(cluster, asked))


def deploy(cluster):
    site = cluster.site
    site.publish("web", {f"/bin/{PROGRAM}": site.find("busybox"), "/bin/pause": site.find("tripod-pause")})
    must(cluster.api().request("POST", f"{NAMESPACE}/services", SERVICE))
    start_pods(cluster)
    wait_for("the pods of the system", lambda: all(map(is_ready, cluster.get("/api/v1/pods")["items"])))
