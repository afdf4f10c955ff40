# SPDX-License-Identifier: Apache-2.0
# kube-apiserver gives the results that login_cases.py expects of Tripod.
import os
import subprocess
import sys

import login_cases as cases
import login_lab as lab

api = lab.Api("127.0.0.1", 7443)
COMMAND = ["kube-apiserver", "--etcd-servers", os.environ["ETCDCTL_ENDPOINTS"], "--etcd-prefix", "/kubernetes", "--etcd-cafile", os.environ["ETCDCTL_CACERT"],
           "--etcd-certfile", os.environ["ETCDCTL_CERT"], "--etcd-keyfile", os.environ["ETCDCTL_KEY"], "--bind-address", "127.0.0.1", "--secure-port", "7443",
           "--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--tls-cert-file", "lab.crt", "--tls-private-key-file", "lab.key",
           "--service-account-key-file", "lab.crt", "--service-account-signing-key-file", "lab.key", "--service-cluster-ip-range", "10.96.0.0/16",
           "--service-account-issuer", "https://kubernetes.default.svc.cluster.local", "--token-auth-file", lab.write("tokens", cases.TOKENS),
           "--authentication-token-webhook-config-file", lab.kubeconfig("token"),
           *(f"--{name}-config={lab.write(name, content)}" for name, content in cases.FILES.items())]


def error_of(name, file):
    lines = subprocess.run([*COMMAND, f"--{name}-config={file}"], capture_output=True, text=True, timeout=60, check=False).stderr.splitlines()
    return "\n".join(line for line in lines if not line.startswith(("I", "W")))


def is_ready():
    try:
        return api.code("admin", "/readyz") == 200
    except OSError:
        return False


lab.down.add("late")
lab.serve()
cases.check_mistakes(error_of)
with open("log/kube-apiserver.log", "w") as log, subprocess.Popen(COMMAND, stderr=log) as server:
    try:
        lab.becomes("kubernetes.starts", is_ready, True)
        cases.check_tokens(api)
        cases.check_keys(api)
        cases.check_access(api)
    finally:
        server.kill()
sys.exit(bool(lab.failures))
