# SPDX-License-Identifier: Apache-2.0
"""One machine with the programs of Kubernetes on kine, and with the paths and address ranges of k3s."""
import json
import os
import shutil
from http import HTTPStatus
from pathlib import Path

import yaml
from migration import encode_files, make_certificate, run, write_kubeconfig
from rival import REGISTRY, wait_for
from rival.distribution import Distribution
from rival.machine import COVER_KERNEL, GATEWAY

SERVER, AGENT = "/var/lib/rancher/k3s/server", "/var/lib/rancher/k3s/agent"
CERTIFICATE, KEY, KUBECONFIG = (f"{SERVER}/{name}" for name in ("kube.crt", "kube.key", "admin.conf"))
STORE = "unix:///run/kine.sock"
CONTAINERD = f"""version = 2
root = "{AGENT}/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{REGISTRY}/pause:1"
restrict_oom_score_adj = true
cni = {{ bin_dir = "/usr/lib/cni", conf_dir = "{AGENT}/cni" }}
[plugins."io.containerd.grpc.v1.cri".registry.mirrors."{REGISTRY}"]
endpoint = ["http://{REGISTRY}"]
"""
NETWORK = {"cniVersion": "1.0.0", "name": "pods", "plugins": [
    {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "ipam": {"type": "host-local", "subnet": "10.42.0.0/24"}}]}
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "failSwapOn": False,
           "authentication": {"x509": {"clientCAFile": CERTIFICATE}}}


class Kine(Distribution):
    admin_directory = SERVER

    def __init__(self, site, machine):
        super().__init__(site, [machine])
        self.api_flags = {}

    def install(self):
        machine = self.machines[0]
        self.site.publish("pause", {"/pause": self.site.find("tripod-pause")}, Entrypoint=["/pause"])
        machine.install([self.site.find("containerd-shim-runc-v2")])
        machine.write(f"{AGENT}/containerd.toml", CONTAINERD)
        machine.write(f"{AGENT}/cni/pods.conflist", json.dumps(NETWORK))
        machine.write(f"{AGENT}/kubelet.json", json.dumps(KUBELET))
        machine.run("mkdir", "-p", f"{SERVER}/static/charts")
        make_certificate("kube", f"IP:{machine.address},IP:10.43.0.1")
        run("openssl", "req", "-x509", "-key", "kube.key", "-subj", "/O=system:masters/CN=admin", "-CA", "kube.crt", "-CAkey", "kube.key",
            "-out", "admin.crt")
        write_kubeconfig("admin.conf", {"server": f"https://{machine.address}:6443", "certificate-authority-data": encode_files("kube.crt")},
                         {"client-certificate-data": encode_files("admin.crt"), "client-key-data": encode_files("kube.key")})
        Path("admin.conf").write_text(yaml.safe_dump(json.loads(Path("admin.conf").read_text())))
        for name in ("kube.crt", "kube.key", "admin.crt", "admin.conf"):
            shutil.copy(name, machine.path(SERVER))

    def form(self):
        self.start(self.machines[0])

    def start(self, machine):
        def daemon(name, *options):
            machine.supervise(name, "env", "GOGC=400", self.site.find(name), *options)

        machine.run("ip", "route", "add", "10.43.0.0/16", "via", GATEWAY)
        # Its default is db/state.db. It compacts so often that the short test has compacted rows.
        machine.supervise("kine", "env", "--chdir", SERVER, os.environ["KINE"], "--listen-address", STORE, "--metrics-bind-address", "0",
                          "--compact-interval", "20s", "--compact-min-retain", "100")
        daemon("containerd", "--config", f"{AGENT}/containerd.toml")
        daemon("kube-apiserver", "--etcd-servers", STORE, "--advertise-address", machine.address, "--authorization-mode", "RBAC",
               "--tls-cert-file", CERTIFICATE, "--tls-private-key-file", KEY, "--client-ca-file", CERTIFICATE,
               "--kubelet-client-certificate", f"{SERVER}/admin.crt", "--kubelet-client-key", KEY,
               "--service-account-key-file", CERTIFICATE, "--service-account-signing-key-file", KEY,
               "--service-account-issuer", "https://kubernetes.default.svc", "--service-cluster-ip-range", "10.43.0.0/16",
               *(f"--{name}={value}" for name, value in self.api_flags.items()))
        wait_for("kube-apiserver", lambda: self.api().request("GET", "/readyz").status == HTTPStatus.OK)
        alone = ("--kubeconfig", KUBECONFIG, "--secure-port", "0", "--leader-elect=false")
        daemon("kube-controller-manager", *alone, "--root-ca-file", CERTIFICATE)
        daemon("kube-scheduler", *alone)
        daemon("kube-proxy", "--kubeconfig", KUBECONFIG, "--conntrack-max-per-core", "0")  # That limit is one of the whole kernel.
        machine.supervise("kubelet", COVER_KERNEL, self.site.find("kubelet"), "--kubeconfig", KUBECONFIG,
                          "--config", f"{AGENT}/kubelet.json", "--node-ip", machine.address)

    def leaders(self):
        return {self.machines[0].name}
