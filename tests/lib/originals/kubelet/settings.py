# SPDX-License-Identifier: Apache-2.0
"""Random settings of pods and containers, all of which allow the pod to run."""
import copy
import os
import re

from nodes import DIR, image_name

HOST = f"{DIR}/host"
IMAGES = ["plain", "plain", "bare", "named", "numbered", "stranger", "grouped"]
TEXTS = ["", "plain", "$(A)", "$$(A)", "$$$(B)", "$(MISSING)", "$(A", "$()", "a$", "$(A)$(B)", "$($(A))", "x=y z", "é\n\t\"", "$(IMAGE)",
         "$(KUBERNETES_SERVICE_PORT)", "$(HOSTNAME)", "$(PATH)", "$(key)", "$(MY_WEB_PORT)"]
NAMES = ["A", "A", "B", "key", "HOME", "HOSTNAME", "TERM", "KUBERNETES_PORT", "MY_WEB_SERVICE_HOST", "1 odd.name-"]
METADATA = ["metadata.name", "metadata.namespace", "metadata.uid", "metadata.labels['a']", "metadata.labels['none']",
            "metadata.annotations['note']"]
FIELDS = METADATA + ["spec.nodeName", "spec.serviceAccountName", "status.hostIP", "status.hostIPs", "status.podIP", "status.podIPs"]
SECCOMP = [{"type": "RuntimeDefault"}, {"type": "Unconfined"}, {"type": "Localhost", "localhostProfile": "own.json"}]
CAPABILITIES = ["ALL", "NET_ADMIN", "NET_RAW", "SYS_ADMIN", "SYS_PTRACE", "SYS_CHROOT", "SYS_NICE", "chown", "NET_BIND_SERVICE", "BPF",
                "CAP_KILL", "CAP_IPC_LOCK"]
RESOURCES = [
    {"requests": {"cpu": "1m"}},
    {"requests": {"cpu": "13m", "memory": "100M"}},
    {"requests": {"cpu": "0", "memory": "0"}, "limits": {"cpu": "1500m", "memory": "100000001"}},
    {"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"cpu": "777m", "memory": "0.25Gi"}},
    {"limits": {"memory": "64Mi", "ephemeral-storage": "10Mi"}},
    {"limits": {"cpu": "0", "memory": "0"}},
]
SYSCTLS = [{"name": "kernel.shm_rmid_forced", "value": "1"}, {"name": "net.ipv4.ip_local_port_range", "value": "20000 30000"},
           {"name": "net/ipv4/tcp_syncookies", "value": "0"}, {"name": "net.ipv4.ip_unprivileged_port_start", "value": "80"},
           {"name": "net.ipv4.ping_group_range", "value": "5 6"}]
MODES = [0, 0o400, 0o440, 0o644, 0o755, 0o777]


def namespace_objects(service_address):
    ports = [{"name": "dns-udp", "port": 53, "protocol": "UDP"}, {"name": "http", "port": 80}]
    yield "configmaps", {"metadata": {"name": "map"}, "data": {"key": "$(A)", "A": "map\n", "1.dot-ted": ""}, "binaryData": {"raw": "/w=="}}
    yield "secrets", {"metadata": {"name": "secret"}, "stringData": {"key": "sécret", "B": "b", ".hidden": "h"}}
    yield "services", {"metadata": {"name": "my-web"}, "spec": {"clusterIP": service_address, "ports": ports}}
    yield "services", {"metadata": {"name": "headless"}, "spec": {"clusterIP": "None", "ports": ports}}
    yield "services", {"metadata": {"name": "kubernetes"}, "spec": {"type": "ExternalName", "externalName": "a.test"}}


def command(*steps):
    return ["/bin/observer", *steps]


def container(*steps, name="main", **fields):
    return {"name": name, "image": image_name("plain"), "command": command(*steps),
            "volumeMounts": [{"name": "shared", "mountPath": "/shared"}], **fields}


def pod(*containers, **fields):
    return {"containers": list(containers), "volumes": [{"name": "shared", "hostPath": {"path": "@SHARED@"}}],
            "automountServiceAccountToken": False, "terminationGracePeriodSeconds": 100, **fields}


def some_fields(rng, chance, **choices):
    return {name: copy.deepcopy(rng.choice(values)) for name, values in choices.items() if rng.random() < chance}


def some_items(rng, items, most):
    return rng.sample(items, rng.randint(0, most))


def resource_field(rng):
    resource, divisors = rng.choice([("cpu", ["1", "1m"]), ("memory", ["1", "1Mi", "1G"]), ("ephemeral-storage", ["1Ki"])])
    return {"resource": f"{rng.choice(['limits', 'requests'])}.{resource}", **some_fields(rng, 0.7, divisor=divisors)}


def variable(rng):
    source = rng.choice([
        {"fieldRef": {"fieldPath": rng.choice(FIELDS)}},
        {"resourceFieldRef": resource_field(rng) | some_fields(rng, 0.3, containerName=["main"])},
        {"configMapKeyRef": {"name": rng.choice(["map", "none"]), "key": rng.choice(["key", "raw", "none"]), "optional": True}},
        {"secretKeyRef": {"name": "secret", "key": rng.choice(["key", "none"]), "optional": True}},
    ])
    return {"name": rng.choice(NAMES), **rng.choice([{"value": rng.choice(TEXTS)}, {"valueFrom": source}])}


def volume_source(rng):
    def item(path, **fields):
        return {"path": path, **fields, **some_fields(rng, 0.3, mode=MODES)}

    mode = some_fields(rng, 0.5, defaultMode=MODES)
    keys = some_fields(rng, 0.5, items=[[item("key", key="key"), item("./deep//er/key", key="key"), item("none", key="none")]])
    downward = [item("key", fieldRef={"fieldPath": rng.choice(METADATA)}), item("all/labels", fieldRef={"fieldPath": "metadata.labels"}),
                item("amount", resourceFieldRef=resource_field(rng) | {"containerName": "main"})]
    projected = [{"secret": {"name": "secret"}}, {"configMap": {"name": "map"}}, {"serviceAccountToken": {"path": "token"}}]
    return rng.choice([
        {"emptyDir": {}},
        {"emptyDir": {"sizeLimit": "10Mi"}},
        {"emptyDir": {"medium": "Memory", **some_fields(rng, 0.6, sizeLimit=["1Mi", "1000001", "100Gi"])}},
        {"configMap": {"name": rng.choice(["map", "map", "none"]), "optional": True, **keys, **mode}},
        {"secret": {"secretName": "secret", "optional": True, **keys, **mode}},
        {"downwardAPI": {"items": downward, **mode}},
        {"projected": {"sources": rng.sample(projected, 2), **mode}},
        {"hostPath": rng.choice([{"path": f"{HOST}/link"}, {"path": f"{HOST}/directory/file", "type": "File"},
                                 {"path": "@SHARED@/new/directory", "type": "DirectoryOrCreate"}, {"path": "@SHARED@/untyped"},
                                 {"path": "@SHARED@/new-file", "type": "FileOrCreate"}, {"path": "/dev/null", "type": "CharDevice"}])},
    ])


def volume_mount(rng, volume, may_create):
    """A subPath may create a directory, which containers that start at about that time see or do not see."""
    name = volume["name"]
    paths = [f"/volumes/{name}", f"volumes/{name}", f"/volumes//a b/{name}", f"/var/run/{name}"]
    if name == "v0" and "emptyDir" in volume:
        paths += ["/dev/shm", "/volumes/of-image"]
    if name == "v0" and volume.get("hostPath", {}).get("type") == "FileOrCreate":
        paths = ["/etc/hosts", "/etc/resolv.conf", "/etc/hostname"]
    mount = {"name": name, "mountPath": rng.choice(paths)}
    mount |= some_fields(rng, 0.25, readOnly=[True], mountPropagation=["None", "HostToContainer"])
    if mount.get("readOnly") and "mountPropagation" not in mount:
        mount |= some_fields(rng, 0.5, recursiveReadOnly=["Disabled", "IfPossible"])
    if "hostPath" not in volume and may_create and rng.random() < 0.35:
        mount |= rng.choice([{"subPath": "key"}, {"subPath": "new/er"}, {"subPathExpr": "p$(KUBERNETES_SERVICE_PORT)"}])
    elif "hostPath" not in volume and rng.random() < 0.2:  # With containerd and crun, a file cannot have such a path.
        mount["mountPath"] += "/"
    return mount


def container_security(rng):
    capabilities = {"add": some_items(rng, [*CAPABILITIES, "NO_SUCH"], 2), "drop": some_items(rng, CAPABILITIES, 2)}
    context = some_fields(rng, 0.25, runAsUser=[0, 1000, 1002, 65534], runAsGroup=[0, 50, 5000], readOnlyRootFilesystem=[True],
                          allowPrivilegeEscalation=[True, False], seccompProfile=SECCOMP, capabilities=[capabilities])
    if context.get("allowPrivilegeEscalation", True) and rng.random() < 0.1:
        context["privileged"] = True
    return context


def vary_container(rng, target, volumes, is_first):
    image = rng.choice(IMAGES)
    sources = [{"configMapRef": {"name": "map"}}, {"secretRef": {"name": "secret"}}, {"prefix": "P_", "configMapRef": {"name": "map"}},
               {"secretRef": {"name": "none", "optional": True}}]
    target |= {"image": image_name(image), "args": some_items(rng, TEXTS, 2), "envFrom": some_items(rng, sources, 2),
               "env": [variable(rng) for _ in range(rng.randrange(7))], "securityContext": container_security(rng)}
    if image in ("bare", "grouped") and rng.random() < 0.5:
        target["args"] += target.pop("command")[1:]
    target |= some_fields(rng, 0.15, workingDir=["/etc", "/new/dir"], tty=[True], stdin=[True], terminationMessagePath=["/end"])
    target |= some_fields(rng, 0.5, resources=RESOURCES)
    target["volumeMounts"] += [volume_mount(rng, volume, is_first) for volume in volumes]


def vary_names(rng, spec):
    options = [{"name": "ndots", "value": "2"}, {"name": "rotate"}, {"name": "timeout", "value": "3"}, {"name": "edns0", "value": ""}]
    resolver = {"nameservers": rng.sample(["10.0.0.1", "10.0.0.2", "10.96.0.10", "fd00::1"], rng.randint(1, 3)),
                "searches": some_items(rng, ["a.test", "b.test.", "other.test", "cluster.local", "."], 3), "options": some_items(rng, options, 3)}
    aliases = [{"ip": "10.0.0.7", "hostnames": ["a.test", "b"]}, {"ip": "fd00::7", "hostnames": ["c"]}, {"ip": "10.0.0.7"}]
    spec |= some_fields(rng, 0.3, hostname=["own"], subdomain=["headless"], setHostnameAsFQDN=[True], dnsConfig=[resolver],
                        hostAliases=[some_items(rng, aliases, 3)], dnsPolicy=["Default", "ClusterFirstWithHostNet", "None"])
    if spec.get("dnsPolicy") == "None":
        spec["dnsConfig"] = resolver
    if not spec.keys() & {"hostNetwork", "setHostnameAsFQDN"}:
        spec |= some_fields(rng, 0.1, hostnameOverride=["over.ridden"])


def vary_users(rng, spec):
    """Needs idmapped mounts of every volume, which a device of the host lacks, and tmpfs before Linux 6.3."""
    kernel = [int(number) for number in re.findall(r"\d+", os.uname().release)]
    uses_host = spec.keys() & {"hostNetwork", "hostIPC", "hostPID"} or any("hostPath" in volume for volume in spec["volumes"][1:])
    is_privileged = any("privileged" in c["securityContext"] for c in spec["containers"] + spec.get("initContainers", []))
    if kernel >= [6, 3] and not uses_host and not is_privileged and rng.random() < 0.3:
        spec["hostUsers"] = False
        spec["containers"][0]["securityContext"] |= some_fields(rng, 0.3, procMount=["Unmasked"])


def vary_pod(rng, spec):
    spec |= some_fields(rng, 0.15, hostNetwork=[True], hostIPC=[True], enableServiceLinks=[False], automountServiceAccountToken=[True],
                        priorityClassName=["system-node-critical", "system-cluster-critical"])
    if rng.random() < 0.25:
        spec[rng.choice(["hostPID", "shareProcessNamespace"])] = True
    context = some_fields(rng, 0.3, runAsUser=[0, 1000, 2000], fsGroup=[0, 50, 6000], supplementalGroups=[[7, 5], [50, 50, 0]],
                          supplementalGroupsPolicy=["Strict", "Merge"], fsGroupChangePolicy=["OnRootMismatch"], seccompProfile=SECCOMP)
    if "runAsUser" in context:
        context |= some_fields(rng, 0.5, runAsGroup=[0, 2001])
    if not spec.keys() & {"hostNetwork", "hostIPC"}:
        context["sysctls"] = some_items(rng, SYSCTLS, 2)
    spec["securityContext"] = context
    spec |= some_fields(rng, 0.1, resources=[{"requests": {"cpu": "50m", "memory": "400Mi"}, "limits": {"cpu": "1600m", "memory": "1Gi"}}])
    vary_names(rng, spec)
    volumes = [{"name": f"v{i}", **volume_source(rng)} for i in range(rng.randrange(5))]
    spec["volumes"] += volumes
    for index, target in enumerate(spec.get("initContainers", []) + spec["containers"]):
        vary_container(rng, target, volumes, index == 0)
