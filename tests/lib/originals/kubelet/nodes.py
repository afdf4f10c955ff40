# SPDX-License-Identifier: Apache-2.0
"""The configuration, images and host files of both nodes. As a program it writes them."""
import json
import os
import shutil
from pathlib import Path

import image
from script import BUILD

DIR = Path("/run/beside")
ADDRESS = "10.0.0.1"
KUBELET, AGENT = "on-stock", "on-tripod"  # Each names a node, and the namespace of its pods.
RUNTIMES = ("runc", "crun")
PATH = "PATH=/bin"
IMAGES = {
    "plain": {"Env": [PATH]},
    "bare": {"Entrypoint": ["/bin/observer"]},
    "named": {"User": "app", "WorkingDir": "/home/app", "Env": [PATH, "A=replaced", "A=image", "IMAGE=$(A)"], "StopSignal": "SIGUSR1"},
    "numbered": {"User": "1000:3000", "Env": [PATH, "HOME=/own", "HOSTNAME=image", "TERM=dumb"], "Cmd": ["unused"], "StopSignal": "3"},
    "stranger": {"User": "4242", "Env": [PATH], "WorkingDir": "/not/there", "Volumes": {"/volumes/of-image": {}}},
    "grouped": {"User": "app:staff", "Env": [PATH], "Entrypoint": ["observer", "$(A)"], "Cmd": ["unused"]},
    "nobody-known": {"User": "missing", "Env": [PATH]},
    "pause": {"User": "65535:65535", "Entrypoint": ["/bin/pause"]},
}
# On by default in the release that Tripod follows.
GATES = ("ContainerRestartRules", "HostnameOverride", "ImageVolume")
EVICTION = {"memory.available": "100Mi", "nodefs.available": "100Mi"}  # kubelet would round a percentage to 24 bits.


def image_name(name):
    return f"localhost:1/{name}:1"  # Nothing listens there.


def write(name, content):
    path = DIR / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))


def write_images():
    write("root/etc/passwd", "root:x:0:0::/root:/bin/sh\napp:x:1000:1001::/home/app:/bin/sh\nhomeless:x:1002:50:::\n")
    write("root/etc/group", "root:x:0:\nwheel:x:10:root\nstaff:x:50:app\nvideo:x:44:homeless,app\napp:x:1001:\n")
    write("root/volumes/of-image/file", "from the image")
    for name in ("root/bin", "root/run", "root/var", "root/home/app", "images"):
        (DIR / name).mkdir(parents=True)
    (DIR / "root/var/run").symlink_to("/run")
    shutil.copy(os.environ["OBSERVER"], DIR / "root/bin/observer")
    shutil.copy(f"{BUILD}/tripod-pause", DIR / "root/bin/pause")
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]
    for name, process in IMAGES.items():
        image.main(DIR / "root", image_name(name), DIR / f"images/{name}.tar", architecture, process)


def write_containerd():
    runtime = "plugins.'io.containerd.cri.v1.runtime'"
    config = f"""
        version = 3
        root = '{DIR}/containerd'
        state = '{DIR}/containerd-state'
        imports = []
        disabled_plugins = ['io.containerd.internal.v1.opt']
        grpc.address = '{DIR}/containerd.sock'
        debug.level = 'warn'
        [plugins.'io.containerd.nri.v1.nri']
        disable = true
        [plugins.'io.containerd.cri.v1.images']
        pinned_images.sandbox = '{image_name("pause")}'
        [{runtime}]
        restrict_oom_score_adj = true
        cni = {{ bin_dirs = ['/usr/lib/cni'], conf_dir = '{DIR}/cni', use_internal_loopback = true }}
    """
    for name in RUNTIMES:
        config += f"""
            [{runtime}.containerd.runtimes.{name}]
            runtime_type = 'io.containerd.runc.v2'
            runtime_path = '{os.environ["RUNTIME_DIR"]}/usr/bin/containerd-shim-runc-v2'
            options = {{ BinaryName = '{shutil.which(name)}', Root = '{DIR}/{name}' }}
        """
    write("containerd.toml", config)
    addresses = {"type": "host-local", "subnet": "10.245.0.0/20", "dataDir": f"{DIR}/addresses"}
    bridge = {"type": "bridge", "bridge": "stock0", "isDefaultGateway": True, "ipam": addresses}
    write("cni/pods.conflist", {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]})


def write_kubelet():
    ca, certificate, key = (f"{DIR}/{KUBELET}/{name}" for name in ("ca.crt", f"{KUBELET}.crt", f"{KUBELET}.key"))
    write("kubelet.conf", {
        "apiVersion": "v1", "kind": "Config", "current-context": "only",
        "clusters": [{"name": "only", "cluster": {"server": f"https://{ADDRESS}:6443", "certificate-authority": ca}}],
        "users": [{"name": "only", "user": {"client-certificate": certificate, "client-key": key}}],
        "contexts": [{"name": "only", "context": {"cluster": "only", "user": "only"}}],
    })
    write("kubelet.json", {
        "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
        "containerRuntimeEndpoint": f"unix://{DIR}/containerd.sock", "volumePluginDir": f"{DIR}/volume-plugins",
        "port": 10350, "healthzPort": 0, "tlsCertFile": certificate, "tlsPrivateKeyFile": key,
        "authentication": {"x509": {"clientCAFile": ca}},
        "clusterDNS": ["10.96.0.10"], "clusterDomain": "cluster.local",
        "protectKernelDefaults": True, "makeIPTablesUtilChains": False, "failSwapOn": False, "evictionHard": EVICTION,
        "eventRecordQPS": 1000, "eventBurst": 1000, "kubeAPIQPS": 1000, "kubeAPIBurst": 1000, "registryPullQPS": 0,
        "configMapAndSecretChangeDetectionStrategy": "Cache", "featureGates": dict.fromkeys(GATES, True),
    })


def write_agent():
    write("agent.json", {
        "name": AGENT, "address": ADDRESS, "masters": [f"{ADDRESS}:6443"], "pki": f"{DIR}/{AGENT}",
        "dir": f"{DIR}/agent", "images": f"{DIR}/images", "kubeletDir": f"{DIR}/agent-plugins",
        "replicatedStorage": "none", "fencingWatchdog": "none", "shutdownGracePeriod": "0s", "evictionHard": EVICTION,
    })


def write_host_files():
    write("host/directory/file", "from the host")
    (DIR / "host/link").symlink_to("directory")
    profile = {"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["pidfd_open"], "action": "SCMP_ACT_ERRNO"}]}
    for node in ("kubelet", "agent-plugins"):
        write(f"{node}/seccomp/own.json", profile)


if __name__ == "__main__":
    write_images()
    write_containerd()
    write_kubelet()
    write_agent()
    write_host_files()
