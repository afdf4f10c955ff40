# SPDX-License-Identifier: Apache-2.0
"""Turns what is known of a pod into facts by name, without the times, addresses and IDs that have to differ."""
import os
import re

from nodes import ADDRESS

PROCESS_STATUS = re.compile(r"Umask|[UG]id|Groups|Sig(Blk|Ign)|Cap\w+|NoNewPrivs|Seccomp|Cpus_allowed_list|THP_enabled|Speculation\w+")
VARYING = [
    (re.compile(r"\.\.\d{4}(_\d\d){5}\.\d+"), "..VERSION"),
    (re.compile(r"2\d{3}-\d\d-\d\dT[\d:.]+Z"), "TIME"),
    (re.compile(r"kube-api-access-\w{5}"), "kube-api-access"),
    (re.compile(r"eyJ[\w-]+\.[\w-]+\.[\w-]+"), "TOKEN"),
    (re.compile(r"10\.96\.[12]\.1\b"), "SERVICE"),
]
OWN_WORDS = ("Completed", "Error", "OOMKilled")  # With these reasons the message comes from the container.


def neutral(twin, text):
    text = text.replace(twin.node, "NODE").replace(twin.pod["metadata"].get("uid", "UID"), "UID")
    for address in sorted(twin.addresses - {ADDRESS}, key=len, reverse=True):
        text = text.replace(address, "POD-IP")  # A variable may put digits behind it.
    for pattern, name in VARYING:
        text = pattern.sub(name, text)
    return text


def flatten(name, value):
    if isinstance(value, dict) and value:
        for key, member in value.items():
            yield from flatten(f"{name}.{key}", member)
        # Wording does not count. These replace what the loop has given.
        if "message" in value and value.get("reason") not in OWN_WORDS and "type" not in value:
            yield f"{name}.message", "some"
        if "containerID" in value:
            yield f"{name}.containerID", "some"
    elif isinstance(value, list) and value and isinstance(value[0], dict):
        for index, item in enumerate(value):
            key = item.get("mountPath") or item.get("name") or item.get("type") or index
            yield from flatten(f"{name}[{key}]", item)
    else:
        yield name, value


def event_facts(twin):
    """How often an event occurs depends on time, and so does whether a probe meets a container that is ending."""
    for event in twin.events:
        name = f"event {event['type']} {event['reason']} {event['involvedObject'].get('fieldPath', 'pod')}"
        if event["reason"] != "Unhealthy":
            yield name, "occurs"
        elif not event["afterDeletion"]:
            yield " ".join([name, *re.findall(r"\w+", event["message"])[:3]]), "occurs"  # Liveness probe failed, or errored.


def journal_facts(twin):
    """Lines begin with SEQUENCE/WHO. Only those of one sequence have an order."""
    sequences = {}
    for line in twin.journal():
        sequence, _, rest = line.partition("/")
        sequences.setdefault(f"journal {sequence}", []).append(rest)
    return sequences


def from_outside(twin):
    facts = dict(flatten("status", twin.pod["status"])) | dict(event_facts(twin)) | journal_facts(twin) | twin.answers
    for target, header, value in sorted(twin.requests):
        facts.setdefault(f"request {header} of {target}", []).append(value)
    for key in ("containerStatuses", "initContainerStatuses"):
        facts[f"order of {key}"] = [status["name"] for status in twin.pod["status"].get(key, [])]
    return dict(zip(facts, neutral(twin, "\0".join(map(str, facts.values()))).split("\0")))


def mount_facts(text):
    for line in text.splitlines():
        own, _, shared = line.partition(" - ")
        _, _, _, _, target, options, *peers = own.split()
        kind, *_, system_options = shared.split()
        sizes = re.findall(r"size=\w+|noswap", system_options)
        yield f"mount {target}", f"{kind} {options}"
        yield f"mount size {target}", " ".join(sizes)
        yield f"mount propagation {target}", " ".join(peer.partition(":")[0] for peer in peers)


def record_facts(name, text):
    if name == "content /proc/self/status":
        for key, value in re.findall(r"(\w+):\t(.*)", text):
            if PROCESS_STATUS.fullmatch(key):
                yield key, value.strip()
    elif name == "content /proc/self/limits":
        for line in text.splitlines():
            yield line[:25].strip(), " ".join(line[25:].split())
    elif name == "content /proc/self/mountinfo":
        yield from mount_facts(text)
    elif name == "content /proc/self/cgroup":
        yield "cgroup names the pod", str("UID" in text)
    elif name == "content /proc/self/uid_map":
        yield "number of users", text.split()[-1]
    elif name == "content /etc/resolv.conf":
        for word, *values in map(str.split, text.splitlines()):
            yield f"resolver {word}", " ".join(sorted(values) if word == "options" else values)  # kubelet keeps options in a map.
    else:
        yield name, text


def from_inside(twin):
    """The reports of the observer. A namespace is named after the first who has it."""
    owners = {os.readlink(entry): "node" for entry in os.scandir("/proc/self/ns")}
    facts = {}
    for path in sorted(twin.shared.glob("*.report")):
        facts[f"{path.stem}: report"] = "written"
        for record in neutral(twin, path.read_text(errors="replace")).split("\0")[:-1]:
            name, _, text = record.partition("\t")
            if name.startswith("link /proc/self/ns/"):
                # The number of a namespace that has ended is used again.
                is_lasting = path.stem != "init" or not name.endswith(("pid", "cgroup"))
                text = owners.setdefault(text, path.stem) if is_lasting else owners.get(text) == "node"
            for key, value in record_facts(name, str(text)):
                key = f"{path.stem}: {key}"
                facts[key] = f"{facts[key]} and {value}" if key in facts else value
    return facts
