# SPDX-License-Identifier: Apache-2.0
"""unsafe_methods.py DIRECTORY BACKENDS NODE VERSION: servers and clients for tests/e2e/long/proxy/unsafe-methods.

VERSION is that of HTTP which a client gets if it offers both.
"""
import concurrent.futures
import contextlib
import hashlib
import http.client
import http.server
import itertools
import os
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import grpc

sys.path.insert(0, str(Path(__file__).parents[1]))
import failing_pods
import script

directory, backends, node, version = sys.argv[1:]
CURL = ["-sk", "-m", "60", "--connect-to", f"::{node}:"]
WAYS = {"http": ("http", "--http1.1"), "https": ("https", "--http1.1"), "h2": ("https", "--http2")}
FRAMINGS = {"length": "Expect:", "continue": "Expect: 100-continue", "chunked": "Transfer-Encoding: chunked"}
BODY = os.urandom(5_000_000)
DIGEST = hashlib.sha1(BODY).hexdigest()
released, lost, seen = threading.Event(), [], []


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def read_body(self):
        if not self.headers["Transfer-Encoding"]:
            return self.rfile.read(int(self.headers["Content-Length"] or 0))
        chunks = iter(lambda: self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2], b"")
        return b"".join(chunks)

    def answer(self, text):
        self.wfile.write(f"HTTP/1.1 200 X\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    def do_GET(self):
        if self.path == "/slow":
            time.sleep(5)  # Longer than HAProxy lets Lua run, and than an upload needs to fill all buffers.
        elif self.path == "/release":
            released.set()
        elif self.path == "/late":
            released.wait()
        body = self.read_body()
        if self.path == "/upgrade":
            self.wfile.write(b"HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: lines\r\n\r\n")
            self.wfile.write(self.rfile.readline())
        elif self.path == "/until-close":
            self.wfile.write(b"HTTP/1.0 200 X\r\n\r\nall")
        elif self.path == "/lost":
            lost.append(self.command)
        elif self.path == "/ntlm":
            seen.append((self, None))
            self.wfile.write(b"HTTP/1.1 401 X\r\nWWW-Authenticate: NTLM abcd\r\nContent-Length: 0\r\n\r\n")
            return
        else:
            seen.append((self, self.headers["Connection"]))
            self.answer(f"{self.command} {hashlib.sha1(body).hexdigest()}")
            return
        self.close_connection = True

    do_POST = do_PUT = do_PATCH = do_DELETE = do_PROPFIND = do_GET


def curl(*arguments):
    return subprocess.run(["curl", *CURL, *arguments], capture_output=True, text=True, check=False).stdout


def check_bodies(way):
    scheme, option = WAYS[way]
    url = f"{scheme}://web.example"
    common = [option, "--data-binary", f"@{directory}/body", "-w", " %{http_code} %{num_connects},"]
    for method, framing in zip(("POST", "PUT", "PATCH", "DELETE", "PROPFIND"), itertools.cycle(FRAMINGS)):
        lost.clear()
        answers = curl(*common, "-X", method, "-H", FRAMINGS[framing], "-o-", url, "-o/dev/null", f"{url}/lost")
        script.check_equal(f"{way}.{method.lower()}_with_{framing}", (answers, lost), (f"{method} {DIGEST} 200 1, 502 0,", [method]))
    script.check_equal(f"{way}.answer_without_length", curl(*common, f"{url}/until-close"), "all 200 1,")


def check_connections(url):
    """Node.js resets the connection after refusing an upload with "Connection: close", and the proxy then loses the answer."""
    cases = {"small": (["-dx", "-HConnection: keep-alive"], "close"), "delete": (["-XDELETE"], "close"),
             "large": (["--data-binary", f"@{directory}/body"], None), "chunked": (["-dx", "-H", FRAMINGS["chunked"]], None),
             "own_header": (["--http1.1", "-dx", "-HConnection: TE"], "TE")}
    for name, (options, header) in cases.items():
        seen.clear()
        curl(*options, url, url)
        script.check_equal(f"{url.split(':')[0]}.{name}_gets_a_new_connection", list(dict(seen).values()), [header] * 2)


def check_ntlm():
    seen.clear()
    curl("-dx", "-HAuthorization: NTLM abcd", "http://web.example/{ntlm,}")
    script.check_equal("ntlm.keeps_its_connection", (len(seen), len(dict(seen))), (2, 1))


def check_upgrade(method):
    with socket.create_connection((node, 80), 60) as connection, connection.makefile("rb") as stream:
        connection.sendall(f"{method} /upgrade HTTP/1.1\r\nHost: web.example\r\nConnection: Upgrade\r\nUpgrade: lines\r\n\r\n".encode())
        status = stream.readline().split()[1]
        http.client.parse_headers(stream)
        connection.sendall(b"line\n")
        script.check_equal(f"upgrade.by_{method.lower()}", (status, stream.read()), (b"101", b"line\n"))


def check_grpc():
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler(
        "Echo", {"Stream": grpc.stream_stream_rpc_method_handler(lambda messages, _: (m for m in messages))})])
    server.add_insecure_port(f"{backends}:8022")
    server.start()
    options = [("grpc.ssl_target_name_override", "grpc.example"), ("grpc.enable_http_proxy", 0)]
    channel = grpc.secure_channel(f"ipv4:{node}:443", grpc.ssl_channel_credentials(Path(directory, "site.crt").read_bytes()), options)
    messages = [b"a", BODY[:1_000_000], b"z"]
    script.check("grpc.streams", list(channel.stream_stream("/Echo/Stream")(iter(messages), 60)) == messages)
    script.check_equal("grpc.gets_errors", channel.unary_unary("/Echo/Other").future(b"", 60).code(), grpc.StatusCode.UNIMPLEMENTED)
    server.stop(0)


def check_late_reader(host):
    """The third request begins when the second ends. Only then does the pod read the first."""
    released.clear()
    quiet = ["-o/dev/null", "-w", "%{http_code},"]
    answers = curl("-Z", "--parallel-max", "2", *quiet, "-T", f"{directory}/large", f"https://{host}/late",
                   "--next", *CURL, *quiet, f"https://{host}/{{slow,release}}")
    script.check_equal(f"{host.split('.')[0]}.stalled_upload_blocks_no_request", answers, "200," * 3)


Path(directory, "body").write_bytes(BODY)
Path(directory, "large").write_bytes(BODY * 6)
failing_pods.start(backends, 8021, Handler)
for host in "web.example", "added.example", "route.example:8443":
    script.check(f"{host.split('.')[0]}.speaks_http{version[0]}", script.until_ok(
        30, lambda host=host: curl("-o/dev/null", "-w", "%{http_code} %{http_version}", f"https://{host}") == f"200 {version}"))
    if version == "1.1":
        check_late_reader(host)
check_grpc()
if version == "2":
    for way in WAYS:
        check_bodies(way)
    for method in "GET", "POST":
        check_upgrade(method)
    script.check_equal("post.may_be_slow", curl("-T", f"{directory}/body", "https://web.example/slow"), f"PUT {DIGEST}")
    for url in "http://web.example", "https://added.example":
        check_connections(url)
    check_ntlm()
sys.exit(script.exit_status())
