# SPDX-License-Identifier: Apache-2.0
"""The programs that an agent with the built-in runtime calls. This runs in its network namespace."""
import contextlib
import hashlib
import io
import json
import random
import socket
import struct
import sys
import tarfile
import urllib.parse
from pathlib import Path

import odd_lab as lab
from odd_grpc import GrpcPeer
from odd_http import HttpPeer, Reply, encode
from odd_lab import DIR, exercise, new_name, send
from odd_peer import CONTENT, SEED, Peer, break_stream, close, distort, in_background, play, to_bytes
from script import exit_status, until_ok

OCI = "application/vnd.oci.image."
blobs = {}


def install_program(path, peer):
    """Its output is the body of the peer's answer, and it fails if that answer breaks."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\nexec curl -sS --fail-with-body {peer.url}/$CNI_COMMAND\n")
    path.chmod(0o755)


# ---- pods ----

def probes():
    peers = {"httpGet": HttpPeer("HTTP probe", lambda request: b"ok"), "grpc": GrpcPeer("gRPC probe", lambda path, request: {1: 1})}
    containers = []
    for kind, peer in peers.items():
        probe = {kind: {"port": peer.listen((AGENT[0], 0)).address[1]}, "periodSeconds": 1}
        containers.append({"name": new_name(), "image": "busybox", "imagePullPolicy": "Never", "command": ["sleep", "3000"],
                           "readinessProbe": probe, "livenessProbe": {**probe, "failureThreshold": 1000}})
        peer.deal(contents=2)
    pod = lab.create_pod(hostNetwork=True, containers=containers)
    assert until_ok(60, lambda: not any(peer.deck for peer in peers.values()) and lab.has_condition(pod, "Ready"))


def proxied_pod():
    def works():
        path = f"{pod}:{peer.address[1]}/proxy/"
        return [send("GET", path)[0], send("HEAD", path)[0], send("POST", path, {"a": 1}, lab.UPGRADE)[0]] == [200] * 3

    page = Reply(b'<a href="/a"><!-- b --><img src=/c>', headers={"Content-Type": "text/html"})
    peer = HttpPeer("proxied pod", lambda request: page if request.method == "GET" else b"text").listen((AGENT[0], 0))
    pod = lab.create_pod(hostNetwork=True)
    assert until_ok(60, works)
    exercise(peer, works)


def network_plugin():
    lab.exercise_with_pods(CNI, lambda: lab.create_pod({"image": "absent", "imagePullPolicy": "Never"}), "PodReadyToStartContainers", most=4)


# ---- DNS ----

class DnsPeer(Peer):
    """Over UDP each piece of a script is a datagram."""

    def __init__(self):
        super().__init__("DNS", None)
        self.oddities = [*filter(None, self.make_scripts(self.rng, bytes(17), 2))]

    @staticmethod
    def make_scripts(rng, query, length_bytes):
        def framed(message):
            return struct.pack(">H", len(message))[:length_bytes] + message

        def answer(flags=0x8180, count=1, name=b"\xc0\x0c", ttl=60, copies=1):
            return query[:2] + struct.pack(">5H", flags, 1, count, 0, 0) + question + (name + struct.pack(">HHIH4B", 1, 1, ttl, 4, 192, 0, 2, 1)) * copies

        question = query[12:query.index(0, 12) + 5]
        good = framed(answer())
        odd = {CONTENT: distort(rng, answer()), "truncated": answer(0x8380), "error": answer(0x8180 | rng.randrange(1, 16)), "query": query,
               "wrong count": answer(count=65535), "loop": answer(name=struct.pack(">H", 0xc00c + len(question))), "empty": b"",
               "for ever": answer(ttl=2**32 - 1), "large": answer(count=4000, copies=4000)}
        return {None: [good], **break_stream(rng, good[:12], good[12:]), **{name: [framed(m), good, close] for name, m in odd.items()}}

    def serve(self, connection):
        with connection.makefile("rb") as source:
            while query := source.read(int.from_bytes(source.read(2), "big")):
                oddity, rng = self.draw("TCP")
                play(connection, self.make_scripts(rng, query, 2)[oddity])

    def serve_datagrams(self, server):
        while True:
            query, client = server.recvfrom(4096)
            oddity, rng = self.draw("UDP")
            for step in self.make_scripts(rng, query, 0)[oddity]:
                if isinstance(step, bytes):
                    server.sendto(step, client)


def upstream_dns():
    def resolves(kind):
        name = new_name().encode()
        query = struct.pack(">6HB", 1, 0x100, 1, 0, 0, 0, len(name)) + name + b"\4test\0\0\1\0\1"
        with socket.socket(type=kind) as client, contextlib.suppress(TimeoutError, ConnectionError):
            client.settimeout(0.3 if peer.deck else 10)
            client.connect(("10.96.0.10", 53))
            client.send(struct.pack(">H", len(query)) * (kind == socket.SOCK_STREAM) + query)
            return client.recv(4096).endswith(bytes([192, 0, 2, 1]))
        return False

    peer, server = DnsPeer().listen(("127.0.0.1", 53)), socket.socket(type=socket.SOCK_DGRAM)
    server.bind(peer.address)
    in_background(peer.serve_datagrams, server)
    exercise(peer, lambda: resolves(socket.SOCK_DGRAM))
    exercise(peer, lambda: resolves(socket.SOCK_STREAM))


# ---- images ----

def add_blob(kind, content):
    data = encode(content)
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    blobs[digest] = data
    return {"mediaType": OCI + kind, "digest": digest, "size": len(data)}


def make_manifest(tag):
    """Each tag has a layer of its own, so that every pull downloads one."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(tag))
    layer = add_blob("layer.v1.tar", archive.getvalue())
    config = add_blob("config.v1+json", {"architecture": ARCHITECTURE, "os": "linux", "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
    return {"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": config, "layers": [layer]}


def answer_as_registry(request):
    name = request.path.rpartition("/")[2]
    if name == "token":
        return {"token": "t", "expires_in": 60}
    if request.headers["Authorization"] != "Bearer t":
        return Reply({"errors": [{"code": "UNAUTHORIZED"}]}, 401, {"WWW-Authenticate": f'Bearer realm="http://{request.headers["Host"]}/token"'})
    return blobs.get(name) or Reply(make_manifest(name), headers={"Content-Type": OCI + "manifest.v1+json"})


def pulls(image):
    return lab.run_command("images", "pull", image).returncode == 0


def registry():
    exercise(REGISTRY, lambda: pulls(f"odd.test/a:{new_name()}"), contents=6, most=16, share=0.4)


def credential_provider():
    exercise(PROVIDER, lambda: pulls("private.test/a"), contents=8, most=2)


def requests_to_agent():
    """Distorted requests for the handlers that need a real node, as a master sends them."""
    def ask(parts, query):
        path = "/".join(urllib.parse.quote(to_bytes(str(part))) for part in parts)
        text = urllib.parse.urlencode(query, doseq=True, errors="surrogateescape")
        return send("GET", f"/{path}?{text}", headers={"tripod-image-relay": "1"}, tls=tls, address=AGENT)[0]

    tls, rng = lab.client_tls(lab.issue_certificate("master", "/O=tripod:apiserver/CN=kube-apiserver-kubelet-client")), random.Random(SEED)
    Path("/var/log/a.log").write_text("line\n" * 20000)
    assert pulls("plain.test/a:shared")
    manifest = make_manifest("shared")
    blob = {"digest": add_blob("", manifest)["digest"], "blob": manifest["config"]["digest"]}
    for path, query in [("stats/summary", {"only_cpu_and_memory": "true"}), ("metrics/resource", {}), ("metrics/cadvisor", {}), ("metrics/probes", {}),
                        ("logs/a.log", {}), ("logs/", {"query": ["a"], "tailLines": 1, "boot": 0, "pattern": "l"}),
                        ("images/offer", {"image": "plain.test/a:shared"}), ("images/blob", blob)]:
        for _ in range(4):
            ask(distort(rng, path.split("/")), query)
            ask(path.split("/"), distort(rng, query))
        assert ask(path.split("/"), query) == 200, path


AGENT = (json.loads((DIR / "conf/agent-1.json").read_text())["address"], 10250)
ARCHITECTURE = lab.call("GET", lab.NODE)["status"]["nodeInfo"]["architecture"]
PROVIDER_API = {"apiVersion": "credentialprovider.kubelet.k8s.io/v1"}
REGISTRY, PLAIN_REGISTRY = (HttpPeer("registry", answer_as_registry).listen() for _ in range(2))
PROVIDER = HttpPeer("credential provider", lambda request: {**PROVIDER_API, "kind": "CredentialProviderResponse", "cacheKeyType": "Image",
                                                            "auth": {"private.test": {"username": "u", "password": "p"}}}).listen()
CNI = HttpPeer("CNI", lambda request: Reply({
    "cniVersion": "1.0.0", "interfaces": [{"name": "eth0", "sandbox": "s"}], "routes": [{"dst": "0.0.0.0/0"}],
    "ips": [{"address": f"10.244.0.{next(lab.numbers) % 250 + 2}/24", "interface": 0}]}, is_exempt=request.path != "/ADD")).listen()
install_program(Path("/opt/cni/bin/odd"), CNI)
install_program(DIR / "conf/credential-providers/odd", PROVIDER)
(DIR / "conf/registries.yaml").write_text("share_images: all")
(DIR / "cni").mkdir()
(DIR / "cni/odd.conflist").write_text(json.dumps({"cniVersion": "1.0.0", "name": "odd", "plugins": [{"type": "odd"}]}))
lab.restart_agent(
    cniConf=f"{DIR}/cni", enableSystemLogQuery=True,
    registries=[{"name": f"{name}.test", "endpoint": (REGISTRY if name == "odd" else PLAIN_REGISTRY).url} for name in ("odd", "plain", "private")],
    imageCredentialProviderConfig=lab.write_file({"apiVersion": "kubelet.config.k8s.io/v1", "kind": "CredentialProviderConfig", "providers": [
        {**PROVIDER_API, "name": "odd", "matchImages": ["private.test"], "defaultCacheDuration": "0s"}]}))
lab.run_cases(probes, proxied_pod, network_plugin, upstream_dns, registry, credential_provider, requests_to_agent)
sys.exit(exit_status())
