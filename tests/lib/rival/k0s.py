# SPDX-License-Identifier: Apache-2.0
"""k0s without embedded programs. The plugins bridge and host-local with static routes replace kube-router."""
import http.client
import json
import sys
from pathlib import Path

from servers import run

from .distribution import Distribution
from .machine import COVER_KERNEL
from .site import REGISTRY
from .waiting import wait_for

PROGRAMS = ("k0s", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet",
            "containerd", "containerd-shim", "containerd-shim-runc-v2", "runc")
XTABLES = ("xtables-nft-multi", "xtables-legacy-multi")
PLUGINS = [f"/usr/lib/cni/{name}" for name in ("bridge", "host-local", "loopback")]
LEFT_OUT = ("konnectivity-server", "metrics-server", "update-prober")
TOKEN = "/etc/k0s/token"
# Lowering an OOM score needs a capability that root may lack in a container.
# The official image of CoreDNS has a file capability for its port, ours has none.
CONTAINERD = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
restrict_oom_score_adj = true
enable_unprivileged_ports = true
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."{REGISTRY}"]
endpoint = ["http://{REGISTRY}"]
"""
KUBELET = f"""#!/bin/sh
exec {COVER_KERNEL} /usr/local/bin/kubelet "$@"
"""


def refuse_embedded_programs(k0s):
    """An embedded kubelet would replace KUBELET, and change the kernel parameters of the host. Go records the tags of a build."""
    if b"noembedbins" not in Path(k0s).read_bytes():
        sys.exit(f"{k0s} is not a k0s without embedded programs")


def pod_range(machine):
    return f"10.244.{machine.number - 1}.0/24"


def describe_network(machine):
    bridge = {"type": "bridge", "bridge": "kube-bridge", "isDefaultGateway": True, "hairpinMode": True,
              "ipam": {"type": "host-local", "subnet": pod_range(machine)}}
    return {"cniVersion": "1.0.0", "name": "pods", "plugins": [bridge]}


class K0s(Distribution):
    admin_directory = "/var/lib/k0s/pki"
    needed_programs = (*PROGRAMS, *XTABLES, *PLUGINS, "kube-proxy", "coredns", "tripod-pause")

    def __init__(self, site, machines):
        super().__init__(site, machines)
        # Changes apply at the next start of a machine.
        self.api_flags, self.controller_flags, self.kubelet_settings = {}, {}, {}

    def publish_images(self):
        find, publish = self.site.find, self.site.publish
        iptables = {f"/bin/{family}{verb}": find("xtables-nft-multi") for family in ("iptables", "ip6tables") for verb in ("", "-save", "-restore")}
        extensions = {str(path): path for path in Path("/usr/lib").glob("*/xtables/*.so")}
        publish("kubeproxy", {"/usr/local/bin/kube-proxy": find("kube-proxy"), **iptables, **extensions})
        publish("coredns", {"/coredns": find("coredns")}, Entrypoint=["/coredns"], User="65532")
        publish("pause", {"/pause": find("tripod-pause")}, Entrypoint=["/pause"], User="65535")

    def install(self):
        refuse_embedded_programs(self.site.find("k0s"))
        self.publish_images()
        for machine in self.machines:
            machine.install(map(self.site.find, PROGRAMS))
            machine.install(map(self.site.find, XTABLES), "/var/lib/k0s/bin")
            machine.install(PLUGINS, "/opt/cni/bin")
            machine.write("/var/lib/k0s/bin/kubelet", KUBELET, 0o755)
            machine.write("/etc/k0s/containerd.d/site.toml", CONTAINERD)
            machine.write("/etc/cni/net.d/10-pods.conflist", json.dumps(describe_network(machine)))
            run("ip", "route", "replace", pod_range(machine), "via", machine.address)  # For the answers of the resolver.

    def describe_cluster(self, machine):
        return {"apiVersion": "k0s.k0sproject.io/v1beta1", "kind": "ClusterConfig", "metadata": {"name": "k0s"}, "spec": {
            "api": {"address": machine.address, "extraArgs": self.api_flags},
            "controllerManager": {"extraArgs": self.controller_flags},
            "storage": {"type": "etcd", "etcd": {"peerAddress": machine.address}},
            "network": {"provider": "custom"},
            "images": {name: {"image": f"{REGISTRY}/{name}", "version": "1"} for name in ("kubeproxy", "coredns", "pause")},
            "telemetry": {"enabled": False}}}

    def form(self):
        first = self.machines[0]
        for machine in self.machines:
            if machine is not first:
                machine.write(TOKEN, first.run("k0s", "token", "create", "--role", "controller"))
            self.start(machine)
            wait_for(f"k0s on {machine.name}", lambda: self.is_up(machine))

    def is_up(self, machine):
        return machine.path("/run/k0s/status.sock").exists() and self.api(machine).request("GET", "/readyz").status == http.client.OK

    def start(self, machine):
        routes = [f"route replace {pod_range(other)} via {other.address}\n" for other in self.machines if other is not machine]
        machine.run("ip", "-batch", "-", stdin="".join(routes))
        machine.write("/etc/k0s/k0s.yaml", json.dumps(self.describe_cluster(machine)))
        options = ["--enable-worker", "--no-taints", "--disable-components", ",".join(LEFT_OUT)]
        if machine.path(TOKEN).exists():
            options.append(f"--token-file={TOKEN}")
        if self.kubelet_settings:  # A worker profile could reach the API only after the worker has read it.
            kind = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}
            machine.write("/etc/k0s/kubelet.d/site.conf", json.dumps(kind | self.kubelet_settings))
            options.append("--kubelet-extra-args=--config-dir=/etc/k0s/kubelet.d")
        machine.supervise("k0s", "k0s", "controller", *options)

    def leaders(self):
        path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"
        holders = [self.get(f"{path}/{name}")["spec"]["holderIdentity"] for name in ("kube-controller-manager", "kube-scheduler")]
        return {holder.partition("_")[0] for holder in holders}
