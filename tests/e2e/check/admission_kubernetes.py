# SPDX-License-Identifier: Apache-2.0
# kube-apiserver gives the results that admission_cases.py expects of Tripod.
import os
import subprocess
import sys

import admission_cases as cases
import login_lab as lab

api = cases.Api("127.0.0.1", 7443)
FLAGS = {"etcd-servers": os.environ["ETCDCTL_ENDPOINTS"], "etcd-prefix": "/kubernetes", "etcd-cafile": os.environ["ETCDCTL_CACERT"],
         "etcd-certfile": os.environ["ETCDCTL_CERT"], "etcd-keyfile": os.environ["ETCDCTL_KEY"], "bind-address": "127.0.0.1", "secure-port": 7443,
         "advertise-address": "127.0.0.1", "endpoint-reconciler-type": "none", "tls-cert-file": "lab.crt", "tls-private-key-file": "lab.key",
         "service-account-key-file": "lab.crt", "service-account-signing-key-file": "lab.key", "service-account-issuer": lab.URL,
         "service-cluster-ip-range": "10.96.0.0/16", "token-auth-file": lab.write("tokens", cases.TOKENS), "authorization-mode": "RBAC",
         "feature-gates": "ImageVolume=true", "enable-admission-plugins": ",".join(cases.PLUGINS), "disable-admission-plugins": ",".join(cases.DISABLED),
         "admission-control-config-file": cases.write_file()}


def is_ready():
    try:
        return api.code("admin", "/readyz") == 200
    except OSError:
        return False


cases.serve()
with open("log/kube-apiserver.log", "w") as log, subprocess.Popen(["kube-apiserver", *(f"--{k}={v}" for k, v in FLAGS.items())], stderr=log) as server:
    try:
        lab.becomes("kubernetes.starts", is_ready, True)
        cases.check_all(api)
    finally:
        server.kill()
sys.exit(bool(lab.failures))
