# SPDX-License-Identifier: Apache-2.0
"""The two servers, and requests to them. http.client would take more CPU than Tripod does."""
import contextlib
import dataclasses
import json
import os
import re
import socket
import ssl
import subprocess
import urllib.parse

from script import admin_tls, read_kubeconfig, until_ok

JSON = "application/json"
MERGE = "application/merge-patch+json"
TIMEOUT_S = 120
KUBERNETES_PORT = 7443
ETCD = "http://127.0.0.1:7379"
JUDGE = os.environ["KUBE_APISERVER"]
JUDGE_MINOR = int(re.search(r"v1\.(\d+)", subprocess.check_output([JUDGE, "--version"], text=True))[1])
# Off in Kubernetes 1.34, and on in the version that Tripod serves.
GATES = """ClusterTrustBundle ClusterTrustBundleProjection ContainerRestartRules DRAConsumableCapacity DRADeviceBindingConditions
    DRADeviceTaints DRAExtendedResource DRAPartitionableDevices DeploymentReplicaSetTerminatingReplicas EnvFiles
    HPAConfigurableTolerance HPAScaleToZero HostnameOverride ImageVolume MaxUnavailableStatefulSet MutableCSINodeAllocatableCount
    PodCertificateRequest RelaxedServiceNameValidation ResourceHealthStatus StrictIPCIDRValidation
    ClearingNominatedNodeNameAfterBinding PodTopologyLabelsAdmission""".split()
# They take CPU and change no answer.
COSTLY_GATES = ["SizeBasedListCostEstimate"]
if JUDGE_MINOR < 36:  # Later versions cannot turn it off.
    COSTLY_GATES.append("DeclarativeValidation")
if JUDGE_MINOR >= 35:
    GATES.append("VolumeLimitScaling")


@dataclasses.dataclass
class Request:
    method: str
    path: str
    body: object = None
    media: str = JSON
    query: dict = dataclasses.field(default_factory=dict)
    accept: str = JSON


class Connection:
    def __init__(self, port, tls):
        self.port, self.tls = port, tls
        self.socket = self.input = None

    def close(self):
        if self.socket:
            self.input.close()
            self.socket.close()
        self.socket = None

    def send(self, request, body=b""):
        if not self.socket:
            self.socket = self.tls.wrap_socket(socket.create_connection(("127.0.0.1", self.port), TIMEOUT_S))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.input = self.socket.makefile("rb")
        head = (f"{request.method} {request.path}?{urllib.parse.urlencode(request.query)} HTTP/1.1\r\n"
                f"Host: localhost\r\nUser-Agent: test\r\nAccept: {request.accept}\r\n"
                f"Content-Type: {request.media}\r\nContent-Length: {len(body)}\r\n\r\n")
        self.socket.sendall(head.encode() + body)

    def read_head(self):
        """The status and the headers. Status 0: the server has closed the connection, as Go does after a panic."""
        first = self.input.readline()
        if not first:
            return 0, {b"content-length": b"0", b"connection": b"close"}
        headers = {}
        while line := self.input.readline().strip():
            name, _, value = line.partition(b": ")
            headers[name.lower()] = value
        return int(first.split()[1]), headers

    def read_chunks(self):
        while size := int(self.input.readline(), 16):
            yield self.input.read(size + 2)[:-2]
        self.input.readline()

    def receive(self):
        status, headers = self.read_head()
        if b"content-length" in headers:
            body = self.input.read(int(headers[b"content-length"]))
        else:
            body = b"".join(self.read_chunks())
        if headers.get(b"connection") == b"close":
            self.close()
        return status, body

    def call(self, method, path, body=None, media=JSON):
        self.send(Request(method, path, media=media), b"" if body is None else json.dumps(body).encode())
        return self.receive()

    def need(self, method, path, body=None):
        """The object of an answer that has to be a success."""
        status, answer = self.call(method, path, body)
        assert status // 100 == 2, (self.port, method, path, answer)
        return json.loads(answer)


def is_ready(server):
    try:
        return server.call("GET", "/readyz")[0] == 200
    except OSError:
        server.close()
        return False


@contextlib.contextmanager
def running(directory, program, flags):
    environment = {**os.environ, "GOGC": "600", "GOMAXPROCS": "1"}  # Both save CPU.
    command = [program, *(f"--{name}={value}" for name, value in flags.items())]
    with open(f"{directory}/{os.path.basename(program)}.log", "w") as log, subprocess.Popen(command, stderr=log, env=environment) as process:
        try:
            yield
        finally:
            process.kill()


def stop_controllers(tripod):
    """kube-apiserver runs alone. Without their rights, Tripod's controllers and scheduler change nothing either."""
    bindings = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
    for binding in tripod.need("GET", bindings)["items"]:
        name = binding["metadata"]["name"]
        if "controller" in name or "scheduler" in name:
            tripod.need("DELETE", f"{bindings}/{name}")


@contextlib.contextmanager
def start(kubeconfig):
    """Starts kube-apiserver in the directory of `tripod dev`. Yields connections to Tripod and to it, of the same user."""
    directory = os.path.dirname(kubeconfig)
    os.symlink(kubeconfig, f"{directory}/admin.conf")
    tls = admin_tls(directory)
    tls.check_hostname = False
    tls.verify_mode = ssl.CERT_NONE  # kube-apiserver signs its own certificate.
    tripod = Connection(urllib.parse.urlsplit(read_kubeconfig(directory)["server"][0]).port, tls)
    kubernetes = Connection(KUBERNETES_PORT, tls)
    key = f"{directory}/tokens.key"
    subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key], check=True)
    etcd_flags = {"data-dir": f"{directory}/etcd", "unsafe-no-fsync": "true", "listen-client-urls": ETCD,
                  "advertise-client-urls": ETCD, "listen-peer-urls": "http://127.0.0.1:7380"}
    flags = {"etcd-servers": ETCD, "bind-address": "127.0.0.1", "advertise-address": "127.0.0.1", "secure-port": KUBERNETES_PORT,
             "endpoint-reconciler-type": "none", "cert-dir": directory, "client-ca-file": f"{directory}/pki/ca.crt",
             "service-account-key-file": key, "service-account-signing-key-file": key, "service-account-issuer": "https://issuer.test",
             "service-cluster-ip-range": "10.0.0.0/24", "allow-privileged": "true", "disable-admission-plugins": "ServiceAccount",
             "watch-cache": "false", "enable-priority-and-fairness": "false",
             "etcd-count-metric-poll-period": "0", "etcd-compaction-interval": "0",
             "feature-gates": ",".join([f"{gate}=true" for gate in GATES] + [f"{gate}=false" for gate in COSTLY_GATES])}
    with open("/proc/self/timerslack_ns", "w") as slack:  # Inherited. A busy Go program would else wake up every 20 microseconds.
        slack.write("5000000")
    with running(directory, "etcd", etcd_flags), running(directory, JUDGE, flags):
        stop_controllers(tripod)
        assert until_ok(60, lambda: is_ready(kubernetes)), "kube-apiserver does not start"
        yield tripod, kubernetes
