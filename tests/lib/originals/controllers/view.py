# SPDX-License-Identifier: Apache-2.0
"""The objects of a story without what is a matter of chance: times, uids, generated names and hashes, some orders."""
import collections
import json
import zlib

TIMES = {"creationTimestamp", "deletionTimestamp", "lastTransitionTime", "lastUpdateTime", "lastProbeTime", "startTime", "completionTime"}
DROPPED = {"uid", "resourceVersion", "generation", "endpoints.kubernetes.io/last-change-trigger-time"}
UNORDERED = {"endpoints", "subsets", "addresses", "notReadyAddresses", "ports", "ownerReferences", "volumes"}
HASH_LABELS = ("pod-template-hash", "controller-revision-hash", "controller.kubernetes.io/hash")

Entry = collections.namedtuple("Entry", "name item")  # The real name, and the comparable form.


def dig(value, path, default=None):
    for key in path.split("."):
        if not isinstance(value, dict) or key not in value:
            return default
        value = value[key]
    return value


def text_of(value):
    return json.dumps(value, sort_keys=True)


def node_of(pod):
    """The node that a pod is bound to, or that its DaemonSet demands."""
    terms = dig(pod, "spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms")
    if terms:
        return terms[0]["matchFields"][0]["values"][0]
    return dig(pod, "spec.nodeName")


def simplify(value, key=None):
    if isinstance(value, dict):
        return {k: simplify(v, k) for k, v in value.items() if k not in DROPPED and v is not None}
    if isinstance(value, list):
        items = [simplify(v) for v in value]
        if key == "conditions":
            return sorted(items, key=lambda condition: condition["type"])
        return sorted(items, key=text_of) if key in UNORDERED else items
    return "TIME" if key in TIMES else value


def simplify_object(item):
    if item["kind"] == "Node":
        return {"kind": "Node", "metadata": simplify(item["metadata"] | {"annotations": None}), "taints": dig(item, "spec.taints")}
    simple = simplify(item)
    simple["metadata"].setdefault("annotations", {})
    status = simple.get("status", {})
    for holder in [status, *status.get("conditions", [])]:
        if "observedGeneration" in holder:
            holder["observedGeneration"] = "current" if holder["observedGeneration"] == item["metadata"]["generation"] else "old"
    return simple


def substitute(text, aliases):
    for word, alias in aliases.items():
        text = text.replace(word, alias)
    return text


def forget_node_of_leftover(item):
    """A DaemonSet ignores a pod that has ended and is being deleted, so its node is like any other."""
    if "deletionTimestamp" in item["metadata"] and dig(item, "status.phase") in ("Succeeded", "Failed"):
        return json.loads(text_of(item).replace(node_of(item), "any-node"))
    return item


def forget_template_number(item):
    """After a rollback, pods of one version have different numbers, and an update takes any of them next."""
    labels = {name: value for name, value in item["metadata"].get("labels", {}).items() if name != "pod-template-generation"}
    return item | {"metadata": item["metadata"] | {"labels": labels}}


def name_nodes_by_their_pods(items):
    items = [forget_template_number(forget_node_of_leftover(item)) for item in items]
    pods = collections.defaultdict(list)
    for item in items:
        if item["kind"] == "Pod":
            pods[node_of(item)].append(text_of(item).replace(node_of(item), ""))
    aliases = {node: f"node-{zlib.crc32(text_of(sorted(texts)).encode())}" for node, texts in pods.items()}
    return [json.loads(substitute(text_of(item), aliases)) if item["kind"] == "Pod" else item for item in items]


class Viewer:
    """For one story in one cluster. It remembers names, since objects can mention others that are gone."""

    def __init__(self, omissions):
        self.omissions = omissions  # By kind.
        self.names = {}
        self.hashes = {}
        self.forms = {}  # By text. Most objects stay the same from one view to the next.

    def learn(self, item):
        metadata = item["metadata"]
        if "generateName" in metadata and len(metadata["name"]) == len(metadata["generateName"]) + 5:
            self.names[metadata["name"]] = metadata["generateName"] + "*"
        if item["kind"] == "Job":
            self.names[metadata["uid"]] = "UID"
        if dig(item, "spec.clusterIP", "None") != "None":
            self.names[item["spec"]["clusterIP"]] = "ADDRESS"
        # Each version of a template has an image of its own.
        containers = dig(item, "spec.template.spec.containers") or dig(item, "data.spec.template.spec.containers")
        for label in HASH_LABELS:
            if containers and label in metadata.get("labels", {}):
                self.hashes[metadata["labels"][label]] = containers[0]["image"]

    def comparable_form(self, item):
        text = substitute(json.dumps(item), self.names | self.hashes)
        if text not in self.forms:
            self.forms[text] = simplify_object(json.loads(text))
            if omit := self.omissions.get(item["kind"]):
                omit(self.forms[text])
        return self.forms[text]

    def view(self, objects, nodes_are_alike):
        """Entries by keys such as "Pod web-v1-*#2". In equal views, a key means corresponding objects."""
        for item in objects:
            self.learn(item)
        items = [self.comparable_form(item) for item in objects]
        if nodes_are_alike:
            items = name_nodes_by_their_pods(items)
        entries = [Entry(real["metadata"]["name"], item) for real, item in zip(objects, items)]
        view = {}
        seen = collections.Counter()
        for entry in sorted(entries, key=lambda entry: text_of(entry.item)):
            key = f"{entry.item['kind']} {entry.item['metadata']['name']}"
            seen[key] += 1
            view[key if seen[key] == 1 else f"{key}#{seen[key]}"] = entry
        return view


def differences(ours, theirs, path=""):
    """Yields (path, Tripod's value, Kubernetes' value)."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in sorted(ours.keys() | theirs.keys()):
            yield from differences(ours.get(key), theirs.get(key), f"{path}.{key}" if path else key)
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for index, (our, their) in enumerate(zip(ours, theirs)):
            yield from differences(our, their, f"{path}[{index}]")
    elif ours != theirs:
        yield path, ours, theirs
