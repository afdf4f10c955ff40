# SPDX-License-Identifier: Apache-2.0
"""A namespace in both clusters. It sends each request to both, and waits until they agree."""
import itertools
import statistics
import time

import accepted
from cluster import RESOURCES, collection_path
from pods import awaits_collection, is_deleted, is_ready
from view import Viewer, differences, node_of, text_of

QUIET_S = 1.5  # Kubernetes collects the changes for Jobs and EndpointSlices for a second.
PATIENCE_S = 25
PATIENCE_REQUESTS = 30  # On a busy machine, it grows by the time of so many requests.
RESTLESS_S = 180

numbers = itertools.count(1)


class Disagreement(Exception):
    pass


class AcceptedDisagreement(Exception):
    pass


class Pair:
    def __init__(self, tripod, kubernetes, slowness):
        self.clusters = (tripod, kubernetes)
        self.quiet_s = QUIET_S * slowness
        self.namespace = f"story-{next(numbers)}"
        self.viewers = [Viewer(accepted.TRIPOD_OMISSIONS), Viewer(accepted.KUBERNETES_OMISSIONS)]
        self.views = ({}, {})
        self.nodes_are_alike = False
        self.log = []
        self.agreements = 0
        self.agreed = {}
        for cluster in self.clusters:
            cluster.send("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})

    def items(self, kind):
        """By their keys, as of the last agreement."""
        return {key: entry.item for key, entry in self.views[0].items() if entry.item["kind"] == kind}

    def judge_answers(self, answers, tolerated=()):
        (ours, _), (theirs, _) = answers
        if (ours < 300 and theirs < 300) or (ours == theirs and ours in tolerated):
            return
        raise Disagreement("\n".join(f"answer {status}: {text[:400]}" for status, text in answers))

    def create(self, kind, name, metadata=None, **members):
        self.log.append(f"create {kind} {name} {text_of(metadata)} {text_of(members)}")
        body = {"apiVersion": RESOURCES[kind][0], "kind": kind, "metadata": {"name": name, **(metadata or {})}, **members}
        self.judge_answers([cluster.send("POST", collection_path(kind, self.namespace), body) for cluster in self.clusters])

    def targets(self, key):
        """Yields each cluster with the name and path that the object has there."""
        for cluster, view in zip(self.clusters, self.views):
            name, item = view[key]
            yield cluster, name, f"{collection_path(item['kind'], self.namespace)}/{name}"

    def patch(self, key, patch):
        self.log.append(f"patch {key} {text_of(patch)}")
        self.judge_answers([cluster.send("PATCH", path, patch, "application/merge-patch+json") for cluster, _, path in self.targets(key)])

    def report(self, key, summary, status):
        self.log.append(f"{key} {summary}")
        self.judge_answers([cluster.send("PATCH", f"{path}/status", {"status": status}, "application/strategic-merge-patch+json")
                            for cluster, _, path in self.targets(key)], tolerated=[404])

    def delete(self, key, **options):
        self.log.append(f"delete {key} {text_of(options)}")
        self.judge_answers([cluster.send("DELETE", path, options) for cluster, _, path in self.targets(key)], tolerated=[404])

    def evict(self, key):
        self.log.append(f"evict {key}")
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction"}
        self.judge_answers([cluster.send("POST", f"{path}/eviction", eviction | {"metadata": {"name": name}})
                            for cluster, name, path in self.targets(key)], tolerated=[429])

    def bind(self, key, node):
        """To that node, unless the pod demands another."""
        self.log.append(f"bind {key} to {node}")
        answers = []
        for cluster, name, path in self.targets(key):
            demands = {item["metadata"]["name"]: node_of(item) for item in self.objects(cluster) if item["kind"] == "Pod"}
            answers.append(cluster.send("POST", f"{path}/binding", {"metadata": {"name": name}, "target": {"name": demands.get(name) or node}}))
        self.judge_answers(answers, tolerated=[404])

    def objects(self, cluster):
        return list(cluster.objects[self.namespace].values())

    def look(self):
        self.views = [viewer.view(self.objects(cluster), self.nodes_are_alike) for viewer, cluster in zip(self.viewers, self.clusters)]
        return [{key: entry.item for key, entry in view.items()} for view in self.views]

    def settle(self):
        """Returns when both clusters are at rest with the same objects."""
        began = changed_at = time.monotonic()
        looked_at = ours = theirs = None
        while changed_at < began + RESTLESS_S:
            time.sleep(0.5)
            changed_at = max(began, *(cluster.changed_at[self.namespace] for cluster in self.clusters))
            quiet_s = time.monotonic() - changed_at
            if quiet_s < self.quiet_s:
                continue
            if looked_at != changed_at:
                looked_at = changed_at
                ours, theirs = self.look()
            pods = [item for item in [*ours.values(), *theirs.values()] if item["kind"] == "Pod"]
            if quiet_s < RESTLESS_S and any(map(awaits_collection, pods)):
                continue
            if ours == theirs:
                self.agreements += 1
                self.agreed = ours
                return
            if quiet_s > PATIENCE_S + PATIENCE_REQUESTS * max(statistics.median(cluster.latencies) for cluster in self.clusters):
                raise describe_disagreement(ours, theirs, self.agreed)
        raise Disagreement("the objects keep changing")

    def clean_up(self):
        """Deleting the namespace would cost Kubernetes more than the story. These kinds burden later stories."""
        # Kubernetes keeps its Nodes, or their pods would occupy its collector for minutes.
        burdens = ("DaemonSet", "Service", "Node"), ("DaemonSet", "Service")
        for cluster, kinds in zip(self.clusters, burdens):
            for item in self.objects(cluster):
                if item["kind"] in kinds:
                    cluster.send("DELETE", f"{collection_path(item['kind'], self.namespace)}/{item['metadata']['name']}", {})


def outline(item):
    words = [item["metadata"]["name"]]
    if item["kind"] == "ReplicaSet":
        words.append(f"of {item['spec']['replicas']}")
    else:
        words += [item["spec"]["containers"][0]["image"], "Ready" if is_ready(item) else item["status"]["phase"]]
    if is_deleted(item):
        words.append("deleted")
    return " ".join(words)


def describe_disagreement(ours, theirs, before):
    if rule := accepted.explain(ours, theirs, before):
        return AcceptedDisagreement(rule)
    lines = [f"{path}: Tripod {text_of(our):.200}, Kubernetes {text_of(their):.200}" for path, our, their in differences(ours, theirs)]
    for name, items in (("Tripod", ours), ("Kubernetes", theirs)):
        lines.append(f"in {name}: " + "; ".join(outline(item) for item in items.values() if item["kind"] in ("Pod", "ReplicaSet")))
    return Disagreement("\n".join(lines))
