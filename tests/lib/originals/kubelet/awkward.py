# SPDX-License-Identifier: Apache-2.0
"""Awkward servers for probes and hooks. Each pod has its own on 127.0.0.1, which records the requests."""
import concurrent.futures
import contextlib
import enum
import re
import socket
import ssl
import struct
import threading

import grpc
from nodes import ADDRESS, AGENT, DIR


class Step(enum.Enum):
    WORK = "takes a moment, and records whether the client has waited"
    HANG = "until the client gives up"
    RESET = "ends the connection with RST"


def head(status, *headers):
    return "\r\n".join([f"HTTP/1.1 {status} Text", *headers, "", ""])


def empty(status, *headers):
    return [head(status, "Content-Length: 0", *headers)]


CHUNKED = "Transfer-Encoding: chunked"
MOVED = [Step.WORK, *empty(200)]  # The answer for targets with "moved".
ANSWERS = {
    **{f"status {status}": empty(status) for status in (101, 200, 204, 299, 300, 304, 399, 400, 503, 999)},
    **{f"redirect {status}": empty(status, "Location: /moved/") for status in (301, 303, 305, 308)},
    "redirect, relative": empty(302, "Location: ../x/./moved?a=b#c"),
    "redirect, absolute": empty(307, "Location: {scheme}://{host}:{port}/moved"),
    "redirect, no scheme": empty(302, "Location: //{host}:{port}/moved"),
    "redirect, password": empty(302, "Location: {scheme}://me:word@{host}:{port}/moved"),
    "redirect, blank": empty(302, "Location: /moved here"),
    "redirect, other host": empty(302, "Location: http://127.0.0.2:{port}/moved"),
    "redirect, closed port": empty(302, "Location: http://{host}:1/"),
    "redirect, other scheme": empty(302, "Location: ftp://{host}:{port}/moved"),
    "redirect, malformed": empty(302, "Location: http://[/"),
    "redirect, nowhere": empty(302),
    "redirect, endless": empty(302, "Location: /again"),
    "redirect, body breaks off": [head(302, "Location: /moved", "Content-Length: 9"), "a"],
    "late header": [Step.WORK, *empty(200)],
    "late body": [head(200, "Content-Length: 4"), Step.WORK, "done"],
    "late body of an error": [head(500, "Content-Length: 4"), Step.WORK, "done"],
    "late chunk": [head(200, CHUNKED), "1\r\na\r\n", Step.WORK, "0\r\nTrailer: a\r\n\r\n"],
    "padded chunk": [head(200, CHUNKED), "1  \r\na\r\n0\r\n\r\n"],
    "late close": ["HTTP/1.0 200 OK\r\n\r\n", Step.WORK],
    "late long body": [head(200, "Content-Length: 20000"), Step.WORK, "a" * 20000],
    "endless body": [head(200), "a" * 11000, Step.HANG],
    "stays open": [*empty(200), Step.HANG],
    "early hints": [head(100), head(103, "Link: </a>"), *empty(200)],
    "bare line feeds": ["HTTP/1.1 200 OK\nContent-Length: 2\n\nok"],
    "no reason": ["HTTP/1.1 200\r\n\r\n"],
    "folded header": empty(200, "A: b", " c"),
    "blank in a name": empty(200, "A b: c"),
    "long header": empty(200, "A: " + "b" * 100000),
    "many headers": empty(200, *["A: b"] * 500),
    "length twice": empty(200, "Content-Length: 0"),
    "length and chunks": [head(200, "Content-Length: 50", CHUNKED), "0\r\n\r\n"],
    "surplus body": [head(200, "Content-Length: 1") + "surplus"],
    "length without content": [head(204, "Content-Length: 5"), Step.HANG],
    "header without colon": empty(200, "nonsense"),
    "header with two lengths": empty(200, "Content-Length: 1"),
    "header breaks off": ["HTTP/1.1 200 OK\r\n"],
    "header hangs": ["HTTP/1.1 200 OK\r\n", Step.HANG],
    "body breaks off": [head(200, "Content-Length: 9"), "a"],
    "body has a bad chunk": [head(200, CHUNKED), "x\r\n"],
    "body hangs": [head(200, "Content-Length: 9"), Step.HANG],
    "body of an error breaks off": [head(500, "Content-Length: 9"), "a"],
    "server hangs": [Step.HANG],
    "closes": [],
    "resets": [Step.RESET],
    "other protocol": ["SSH-2.0-server\r\n"],
}
# Encoded HealthCheckResponses, or errors.
GRPC_ANSWERS = {
    "serving": b"\x08\x01", "not serving": b"\x08\x02", "empty": b"", "further field": b"\x08\x01\x12\x01a", "malformed": b"\x08",
    "not found": grpc.StatusCode.NOT_FOUND, "unimplemented": grpc.StatusCode.UNIMPLEMENTED,
}


def tls_context(twin, is_old):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(DIR / AGENT / f"{AGENT}.crt", DIR / AGENT / f"{AGENT}.key")
    context.sni_callback = lambda connection, name, _: twin.requests.add(("handshake", "name", str(name)))
    if is_old:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers("ECDHE+AES+SHA1")
    return context


class HttpServer:
    def __init__(self, twin, answer, tls, host, work_s):
        self.twin, self.answer, self.tls, self.host, self.work_s = twin, answer, tls, host, work_s
        self.scheme = "https" if tls else "http"
        self.listener = socket.create_server(("127.0.0.1", 0))
        twin.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, connection):
        with contextlib.suppress(OSError):
            if self.tls:
                connection = self.tls.wrap_socket(connection, server_side=True)
            request = connection.recv(65536).decode("latin-1")
            if request.startswith("GET "):
                target = self.record(request)
                for step in MOVED if target == "moved" else self.answer:
                    self.take(step, connection, target)
            else:
                connection.sendall(head(400).encode())
        connection.close()

    def record(self, request):
        request = re.sub(r"(kube-\w+)/1\.\d+", r"\1", request.replace(f":{self.twin.port}", ":PORT"))
        line, *headers = request.strip().split("\r\n")
        target = next((word for word in ("moved", "again") if word in line), "first")
        self.twin.requests.add((target, "line", line))
        for header in headers:
            name, _, value = header.partition(":")
            self.twin.requests.add((target, name.lower(), value.strip()))
        return target

    def take(self, step, connection, target):
        if step is Step.WORK:
            connection.settimeout(self.work_s)
            try:
                connection.recv(1)
            except TimeoutError:
                self.twin.requests.add((target, "patience", "the client waits"))
        elif step is Step.HANG:
            connection.recv(1)
        elif step is Step.RESET:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        else:
            connection.sendall(step.format(scheme=self.scheme, host=self.host, port=self.twin.port).encode())


class GrpcServer:
    """On the node's address, since such a probe has no host."""

    def __init__(self, twin, answer):
        self.twin, self.answer = twin, answer
        service = grpc.method_handlers_generic_handler("grpc.health.v1.Health", {"Check": grpc.unary_unary_rpc_method_handler(self.serve)})
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [service], options=[("grpc.so_reuseport", 0)])
        twin.port = self.server.add_insecure_port(f"{ADDRESS}:0")
        self.server.start()

    def close(self):
        self.server.stop(0)

    def serve(self, request, context):
        self.twin.requests.add(("Check", "message", request.hex()))
        self.twin.requests.add(("Check", "user-agent", dict(context.invocation_metadata()).get("user-agent", "").partition("/")[0]))
        if isinstance(self.answer, grpc.StatusCode):
            context.abort(self.answer, "refused")
        return self.answer
