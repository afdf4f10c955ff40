# SPDX-License-Identifier: Apache-2.0
"""One of the two clusters: requests to it, and a copy of its objects that watches keep current."""
import collections
import json
import threading
import time

from script import must

IDLE_S = 30  # Less than the time after which servers close a connection.
HEARTBEAT_S = 20
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
STORY_LABEL = "story"  # Of a Node: the namespace of the story that uses it.

RESOURCES = {
    "ControllerRevision": ("apps/v1", "controllerrevisions"),
    "DaemonSet": ("apps/v1", "daemonsets"),
    "Deployment": ("apps/v1", "deployments"),
    "Endpoints": ("v1", "endpoints"),
    "EndpointSlice": ("discovery.k8s.io/v1", "endpointslices"),
    "Job": ("batch/v1", "jobs"),
    "Node": ("v1", "nodes"),
    "PersistentVolumeClaim": ("v1", "persistentvolumeclaims"),
    "Pod": ("v1", "pods"),
    "PodDisruptionBudget": ("policy/v1", "poddisruptionbudgets"),
    "ReplicaSet": ("apps/v1", "replicasets"),
    "Service": ("v1", "services"),
    "StatefulSet": ("apps/v1", "statefulsets"),
}


def collection_path(kind, namespace=None):
    version, resource = RESOURCES[kind]
    root = "/api/v1" if version == "v1" else f"/apis/{version}"
    if namespace is None or kind == "Node":
        return f"{root}/{resource}"
    return f"{root}/namespaces/{namespace}/{resource}"


class Cluster:
    def __init__(self, client):
        self.client = client
        self.local = threading.local()
        self.latencies = collections.deque([0], maxlen=50)  # Of the last requests, in seconds.
        self.objects = collections.defaultdict(dict)  # By namespace and uid.
        self.changed_at = collections.defaultdict(float)  # By namespace.
        for kind in RESOURCES:
            revision = must(client.request("GET", collection_path(kind)))["metadata"]["resourceVersion"]
            threading.Thread(target=self.watch, args=(kind, revision), daemon=True).start()

    def send(self, method, path, body, content_type="application/json"):
        """Returns status and text. Each thread keeps its connection, since handshakes cost more than requests."""
        if time.monotonic() > getattr(self.local, "expires_at", 0):
            self.local.connection = self.client.connect()
        self.local.expires_at = time.monotonic() + IDLE_S
        headers = {"Content-Type": content_type}
        if self.client.token:
            headers["Authorization"] = f"Bearer {self.client.token}"
        began = time.monotonic()
        self.local.connection.request(method, path, json.dumps(body).encode(), headers)
        response = self.local.connection.getresponse()
        self.latencies.append(time.monotonic() - began)
        return response.status, response.read().decode()

    def watch(self, kind, revision):
        path = collection_path(kind)
        while True:
            connection = self.client.begin("GET", f"{path}?watch=true&timeoutSeconds=86400&resourceVersion={revision}")
            connection.sock.settimeout(None)
            for line in connection.getresponse():
                event = json.loads(line)
                revision = event["object"]["metadata"]["resourceVersion"]
                self.record(event["type"], event["object"])

    def keep_nodes_alive(self):
        while True:
            next_at = time.monotonic() + HEARTBEAT_S
            items = [item for objects in list(self.objects.values()) for item in list(objects.values())]
            for name in (item["metadata"]["name"] for item in items if item["kind"] == "Node"):
                lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name},
                         "spec": {"renewTime": time.strftime("%FT%T.000000Z", time.gmtime())}}
                self.send("PATCH", f"{LEASES}/{name}?fieldManager=node", lease, "application/apply-patch+yaml")
            time.sleep(max(next_at - time.monotonic(), 0))

    def record(self, change, item):
        metadata = item["metadata"]
        metadata.pop("managedFields", None)
        namespace = metadata.get("namespace") or metadata["labels"][STORY_LABEL]
        self.changed_at[namespace] = time.monotonic()
        if change == "DELETED":
            self.objects[namespace].pop(metadata["uid"], None)
        else:
            self.objects[namespace][metadata["uid"]] = item
