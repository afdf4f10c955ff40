# SPDX-License-Identifier: Apache-2.0
"""For tests/e2e/long/proxy/live: live.py DIRECTORY BACKENDS [CHECK...]. Serves the Service "own" itself."""
import collections
import concurrent.futures
import contextlib
import http.client
import http.server
import itertools
import json
import os
import random
import signal
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import zlib
from pathlib import Path

from guard_cases import ANN, USERS

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from script import Client, check, check_equal, exit_status, must, until_ok  # noqa: E402

DIRECTORY, BACKENDS = Path(sys.argv[1]), sys.argv[2]
NODE, FRESH = (json.loads((DIRECTORY / f"conf/agent-{n}.json").read_text())["address"] for n in (1, 2))
API = Client(DIRECTORY / "master-1/api.sock")
GATEWAY_API = "gateway.networking.k8s.io/v1"
KINDS = {"Service": ("v1", "services"), "Secret": ("v1", "secrets"), "ConfigMap": ("v1", "configmaps"),
         "EndpointSlice": ("discovery.k8s.io/v1", "endpointslices"), "Ingress": ("networking.k8s.io/v1", "ingresses"),
         "Middleware": ("traefik.io/v1alpha1", "middlewares"), "Gateway": (GATEWAY_API, "gateways"),
         "HTTPRoute": (GATEWAY_API, "httproutes"), "BackendTLSPolicy": (GATEWAY_API, "backendtlspolicies")}
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE
UPGRADE = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": "A" * 22 + "=="}
marks = itertools.count()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    def do_GET(self):
        """Echoes a line after an upgrade, and is otherwise silent."""
        self.close_connection = True
        if self.headers["Upgrade"]:
            self.wfile.write(b"HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: any\r\n\r\n")
            self.wfile.write(self.rfile.readline())
            return
        with contextlib.suppress(ConnectionError):
            self.rfile.read()


# ---- objects ----

def path_of(kind, name):
    version, plural = KINDS[kind]
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/default/{plural}/{name}"


def apply(kind, name, metadata=None, **members):
    body = {"apiVersion": KINDS[kind][0], "kind": kind, "metadata": {"name": name, **(metadata or {})}, **members}
    must(API.request("PATCH", f"{path_of(kind, name)}?fieldManager=test&force=true", body, Content_Type="application/apply-patch+yaml"))


def delete(kind, name):
    answer = API.request("DELETE", path_of(kind, name))
    assert answer.status in (200, 404), answer


def nginx(**options):
    return {f"nginx.ingress.kubernetes.io/{name.replace('_', '-')}": value for name, value in options.items()}


def traefik(*names):
    return {"traefik.ingress.kubernetes.io/router.middlewares": ",".join(f"default-{name}@kubernetescrd" for name in names)}


def extensions(*names):
    return [{"type": "ExtensionRef", "extensionRef": {"group": "traefik.io", "kind": "Middleware", "name": name}} for name in names]


def put_service(name, port, **members):
    apply("Service", name, spec={"ports": [{"name": "t", "port": 80, **members}]})
    apply("EndpointSlice", name, {"labels": {"kubernetes.io/service-name": name}}, addressType="IPv4",
          ports=[{"name": "t", "port": port}], endpoints=[{"addresses": [BACKENDS]}])


def put_certificate(name, file):
    apply("Secret", name, stringData={f"tls.{part}": (DIRECTORY / f"{file}.{part}").read_text() for part in ("crt", "key")})


def put_ingress(name, host, service, annotations=None, path="/", **spec):
    rule = {"path": path, "pathType": "ImplementationSpecific", "backend": {"service": {"name": service, "port": {"number": 80}}}}
    apply("Ingress", name, {"annotations": annotations or {}},
          spec={"ingressClassName": "tripod", "rules": [{"host": host, "http": {"paths": [rule]}}], **spec})


def put_route(name, host, service, **rule):
    apply("HTTPRoute", name, spec={"parentRefs": [{"name": "edge"}], "hostnames": [host] if host else [],
                                   "rules": [{"backendRefs": [{"name": service, "port": 80}], **rule}]})


def put_gateway(secret="edge", **https):
    apply("Gateway", "edge", spec={"gatewayClassName": "tripod", "listeners": [
        {"name": "h", "port": 80, "protocol": "HTTP"},
        {"name": "s", "port": 443, "protocol": "HTTPS", "tls": {"certificateRefs": [{"name": secret}]}, **https}]})


# ---- requests ----

def connect(host, node=NODE):
    connection = http.client.HTTPConnection(host)
    connection.auto_open = False
    connection.sock = socket.create_connection((node, 80), 20)
    return connection


def ask(host, path="/", headers=None, node=NODE):
    """The status, the first line of the body, and the names of cookies."""
    try:
        with contextlib.closing(connect(host, node)) as connection:
            connection.request("GET", path, headers=headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode().split("\n")[0], response.getheader("Set-Cookie", "").split("=")[0]
    except OSError as error:
        return type(error).__name__, "", ""


def get_certificate(host, node):
    """A checksum; 0 for the self-signed one, which differs between nodes."""
    try:
        with TLS.wrap_socket(socket.create_connection((node, 443), 20), server_hostname=host) as connection:
            certificate = connection.getpeercert(True)
    except OSError as error:
        return type(error).__name__
    return 0 if b"Tripod" in certificate else zlib.crc32(certificate)


def settle():
    """Waits for the effect of earlier changes."""
    path = f"/{next(marks)}"
    put_ingress("mark", "ingress.mark", "one", nginx(rewrite_target=path))
    put_route("mark", "route.mark", "one", filters=[
        {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplaceFullPath", "replaceFullPath": path}}}])
    assert until_ok(20, lambda: ask("ingress.mark")[1] == ask("route.mark")[1] == f"one {path}")


def get_pid(node):
    return int(until_ok(10, (DIRECTORY / node / "ingress/haproxy.pid").read_text))


def is_echoed(connection):
    connection.request("GET", "/", headers=UPGRADE)
    stream = connection.sock.makefile("rb")
    if b" 101 " not in stream.readline():
        return False
    http.client.parse_headers(stream)
    connection.sock.sendall(b"hello\n")
    return stream.readline() == b"hello\n"


def answers_after_a_half_close(connection):
    connection.request("POST", "/", b"hello")
    connection.sock.shutdown(socket.SHUT_WR)
    return connection.getresponse().read() == b"hello"


def ends_a_call_of_a_client_that_is_gone():
    """The pod reads frames of HTTP/2 (RFC 9113 section 4.1), and never answers."""
    headers, reset, empty_settings = 1, 3, b"\0\0\0\4" + bytes(5)

    def read_until(stream, kind):
        while (head := stream.read(9)) and head[3] != kind:
            stream.read(int.from_bytes(head[:3], "big"))
        stream.read(int.from_bytes(head[:3], "big"))
        return head[3:4] == bytes([kind])

    with socket.create_server((BACKENDS, 8012)) as server, subprocess.Popen(
            ["curl", "-sk", "-m30", "--http2", "-dx", "--resolve", f"calls.test:443:{NODE}", "https://calls.test/"]) as client:
        server.settimeout(20)
        with server.accept()[0] as pod, pod.makefile("rb") as stream:
            pod.settimeout(20)
            stream.read(24)  # The preface.
            pod.sendall(empty_settings)
            has_arrived = read_until(stream, headers)
            client.kill()
            return has_arrived and (read_until(stream, reset) or stream.read() == b"")


# ---- checks ----

def check_connections():
    put_service("h2c", 8011, appProtocol="kubernetes.io/h2c")
    put_route("h2c", "h2c.test", "h2c")
    put_service("calls", 8012, appProtocol="kubernetes.io/h2c")
    put_route("calls", "calls.test", "calls")
    put_route("own", "own.test", "own")
    put_service("moving", 8001)
    put_route("moving", "moving.test", "moving", sessionPersistence={"sessionName": "id"})
    put_ingress("brief", "brief.test", "own", nginx(proxy_read_timeout="1", proxy_send_timeout="1"))
    settle()
    check("websocket.reaches_a_port_of_h2c", is_echoed(connect("h2c.test")))
    check("half_close.gets_an_answer", answers_after_a_half_close(connect("own.test")))
    check("disconnection.ends_a_call", ends_a_call_of_a_client_that_is_gone())

    idle = [connect("own.test") for _ in range(5)]
    for connection in idle:
        connection.request("POST", "/", b"")
        connection.getresponse().read()
    pid = get_pid("agent-1")
    put_ingress("feature", "feature.test", "one", nginx(allowlist_source_range="192.0.2.0/29"))
    put_service("moving", 8002)
    settle()
    check("successor.has_started", get_pid("agent-1") != pid)
    check("successor.passes_a_websocket", is_echoed(idle[0]))
    check("successor.answers_after_a_half_close", answers_after_a_half_close(idle[1]))
    body = os.urandom(20_000_000)
    idle[2].request("POST", "/", body)
    check("successor.passes_large_bodies", idle[2].getresponse().read() == body)
    idle[3].request("GET", "/", headers={"Host": "brief.test"})
    check_equal("successor.keeps_the_timeout", idle[3].getresponse().status, 504)
    idle[4].request("GET", "/", headers={"Host": "moving.test", "Tripod-Pool": "default:one:80"})
    response = idle[4].getresponse()
    check_equal("successor.uses_the_new_endpoint", (response.read()[:3], response.getheader("Set-Cookie")[:3]), (b"two", "id="))


def check_verified_backend():
    apply("ConfigMap", "ca", data={"ca.crt": (DIRECTORY / "secure.crt").read_text()})
    apply("Service", "verified", spec={"ports": [{"name": "t", "port": 80}]})
    apply("BackendTLSPolicy", "verified", spec={
        "targetRefs": [{"group": "", "kind": "Service", "name": "verified"}],
        "validation": {"hostname": "secure.example", "caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "ca"}]}})
    put_route("verified", "verified.test", "verified")
    settle()
    pid = get_pid("agent-1")
    put_service("verified", 8003)
    check("verified_backend.gets_its_first_endpoint", until_ok(10, lambda: ask("verified.test")[1] == "secure /"))
    check_equal("verified_backend.needs_no_new_process", get_pid("agent-1"), pid)


def check_statuses(name, change, values, anonymous):
    """While the host NAME.test changes, a user always gets 200, and others one of the statuses `anonymous`."""
    def count(headers):
        statuses = collections.Counter()
        while not enough.wait(0.001):
            statuses[ask(f"{name}.test", headers=headers)[0]] += 1
        return statuses

    enough = threading.Event()
    change(values[-1])
    settle()
    until_ok(10, lambda: ask(f"{name}.test", headers=ANN)[0] == 200)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        user, other = pool.submit(count, ANN), pool.submit(count, {})
        try:
            for value in values * 6:
                change(value)
                settle()
        finally:
            enough.set()
    check(f"guards.{name}.admit_the_user", set(user.result()) == {200}, user.result())
    check(f"guards.{name}.hold", set(other.result()) == anonymous, other.result())


def check_guards():
    password = nginx(auth_type="basic", auth_secret="password")
    check_statuses("list", lambda value: put_ingress("list", "list.test", "one", value),
                   [traefik("password"), traefik("strip", "other"), password, nginx(auth_type="basic", auth_secret="other")], {401})
    check_statuses("removed", lambda value: put_ingress("removed", "removed.test", "one", value),
                   [password, {}, traefik("password"), {}], {200, 401})
    check_statuses("route", lambda value: put_route("route", "route.test", "one", filters=value),
                   [extensions("password"), extensions("strip", "other")], {401})

    put_ingress("late", "late.test", "one", password)
    settle()
    idle = connect("late.test")
    idle.request("GET", "/", headers=ANN)
    check_equal("guards.late.admit_the_user", idle.getresponse().read()[:3], b"one")
    put_ingress("late", "late.test", "one", nginx(allowlist_source_range="192.0.2.0/28"))
    settle()
    time.sleep(15)  # The replaced process takes only one more request, so this cannot poll.
    idle.request("GET", "/", headers=ANN)
    check_equal("guards.late.forget_the_user", idle.getresponse().status, 503)


def change_something(choose):
    name, service, secret = choose("abcdef"), choose(["p", "q", "one"]), choose(["p", "q", "edge"])
    host, path = choose(["a.example", "b.example", "*.example", "*.a.example", ""]), choose(["/", "/x", "/x/y"])
    annotations = choose([{}, nginx(affinity="cookie"), nginx(canary="true", canary_by_header="Canary"), traefik("strip"),
                          traefik("password"), nginx(denylist_source_range=BACKENDS), nginx(permanent_redirect="http://c.example")])
    match = choose([{"path": {"value": path}}, {"path": {"type": "Exact", "value": path}},
                    {"path": {"type": "RegularExpression", "value": f"{path}.+"}}, {"headers": [{"name": "Canary", "value": "always"}]}])
    rule = choose([{}, {"sessionPersistence": {}}, {"filters": extensions("strip")}, {"filters": extensions("password")}])
    choose([
        lambda: put_ingress(name, host, service, annotations, path),
        lambda: put_ingress(name, host, service, annotations, path, tls=[{"secretName": secret}]),
        lambda: put_ingress(name, host, service, nginx(use_regex="true", rewrite_target=f"/{name}/$1"), f"{path}(.*)"),
        lambda: put_ingress(name, host, "secure", nginx(backend_protocol="HTTPS"), path),
        lambda: put_route(name, host, service, matches=[match], **rule),
        lambda: put_service(choose("pq"), choose([8001, 8002])),
        lambda: put_certificate(secret, choose(["first", "second", "secure"])),
        lambda: put_gateway(secret, hostname=host) if host else put_gateway(secret),
        lambda: delete("HTTPRoute", name),
        lambda: delete(choose(["Ingress", "HTTPRoute"]), name),
        lambda: delete(choose(["Service", "EndpointSlice", "Secret"]), choose("pq")),
    ])()


def describe(node):
    answers = set()
    for host in "a.example", "b.example", "c.example", "c.a.example", "other":
        answers.add((host, get_certificate(host, node)))
        for path, canary in itertools.product(["/", "/x", "/x/y/z"], ["always", "never"]):
            answers.add((host, path, canary, ask(host, path, {"Canary": canary}, node)))
    return answers


def check_random_changes():
    choose = random.Random(int(os.environ.get("SEED", 1))).choice
    for number in range(15):
        for _ in range(10):
            change_something(choose)
            settle()
        pid = get_pid("agent-2")
        os.kill(pid, signal.SIGKILL)
        assert until_ok(10, lambda old=pid: get_pid("agent-2") != old)
        until_ok(5, lambda: describe(NODE) == describe(FRESH))
        check_equal(f"changed_process.answers_like_a_new_one.{number}", describe(NODE) ^ describe(FRESH), set())


def main():
    checks = {"connections": check_connections, "verified_backend": check_verified_backend, "guards": check_guards,
              "random_changes": check_random_changes}
    server = socketserver.ThreadingTCPServer((BACKENDS, 8011), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    put_certificate("edge", "first")
    put_gateway()
    apply("Middleware", "strip", spec={"stripPrefix": {"prefixes": ["/x"]}})
    for name in "password", "other":
        apply("Secret", name, stringData={"auth": USERS})
        apply("Middleware", name, spec={"basicAuth": {"secret": name}})
    for name in sys.argv[3:] or checks:
        checks[name]()
    return exit_status()


if __name__ == "__main__":
    sys.exit(main())
