# SPDX-License-Identifier: Apache-2.0
"""Servers that count each POST to /POINT/END/ID, and then fail at that point in that way.

The one for HTTP/2 serves only HAProxy, which does not compress the path of a request.
"""
import collections
import contextlib
import re
import socket
import socketserver
import struct
import threading
import time

HEAD = b"HTTP/1.1 200 OK\r\nAccess-Control-Allow-Origin: *\r\nContent-Length: 2\r\n\r\n"
DATA, HEADERS, RST_STREAM, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
END_STREAM, END_HEADERS, INTERNAL_ERROR = 1, 4, 2
STATUS_200, STATUS_103 = b"\x88\x0f\x0d\x012", b"\x08\x03103"  # In HPACK; the first with content-length 2.
# What a server has sent when it fails. At the first point it has not read the body of the request.
HTTP1_POINTS = {"head": b"", "body": b"", "hints": b"HTTP/1.1 103 Early Hints\r\n\r\n", "status": HEAD[:11], "header": HEAD[:-5],
                "headers": HEAD, "content": HEAD + b"o", "garbage": b"Traceback\r\n\r\n",
                "chunk": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nTraceback\r\n"}
HTTP2_POINTS = {"head": [], "body": [], "hints": [(HEADERS, END_HEADERS, STATUS_103)], "headers": [(HEADERS, END_HEADERS, STATUS_200)],
                "content": [(HEADERS, END_HEADERS, STATUS_200), (DATA, 0, b"o")]}
HTTP1_ENDS = ["close", "reset", "stall"]
HTTP2_ENDS = [*HTTP1_ENDS, "cancel", "goaway"]
STALL_S = 3

executions = collections.Counter()  # By path.


def count(head):
    """Returns point and end; empty ones for a request that is to succeed."""
    match = re.search(rb"/([a-z]+)/([a-z]+)/\d{6}", head)
    if not match:
        return "", ""
    executions[match[0].decode()] += 1
    return match[1].decode(), match[2].decode()


class Handler(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, struct.error):
            end = self.serve()
            if end == "stall":
                time.sleep(STALL_S)
            elif end == "reset":
                self.request.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                self.request.close()


class Http1(Handler):
    def serve(self):
        while head := b"".join(iter(lambda: self.rfile.readline().strip(b"\r\n"), b"")):
            point, end = count(head)
            length = re.search(rb"(?i)content-length: (\d+)", head)
            if length and point != "head":
                self.rfile.read(int(length[1]))
            self.wfile.write(HTTP1_POINTS[point] if point else HEAD + b"ok")
            if point:
                return end
            if b"/first-request-only" in head:  # The idle connection expires just when the next request arrives.
                self.rfile.read(1)
                break
        return "close"


class Http2(Handler):
    def send(self, stream, *frames):
        self.wfile.write(b"".join(struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data for kind, flags, data in frames))

    def serve(self):
        window = struct.pack(">I", 1 << 30)
        requests = {}
        self.rfile.read(24)
        self.send(0, (SETTINGS, 0, b"\0\4" + window), (SETTINGS, 1, b""), (WINDOW_UPDATE, 0, window))
        while True:
            first, flags, stream = struct.unpack(">IBI", self.rfile.read(9))
            kind, data = first & 0xff, self.rfile.read(first >> 8)
            if kind == HEADERS:
                requests[stream] = count(data)
            if stream not in requests or not (flags & END_STREAM or requests[stream][0] == "head"):
                continue
            point, end = requests.pop(stream)
            if not point:
                self.send(stream, (HEADERS, END_HEADERS, STATUS_200), (DATA, END_STREAM, b"ok"))
            elif end == "cancel":
                self.send(stream, *HTTP2_POINTS[point], (RST_STREAM, 0, struct.pack(">I", INTERNAL_ERROR)))
            else:
                self.send(stream, *HTTP2_POINTS[point])
                if end == "goaway":
                    self.send(0, (GOAWAY, 0, struct.pack(">II", (1 << 31) - 1, INTERNAL_ERROR)))
                return end


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = allow_reuse_address = True
    request_queue_size = 256


def start(address, port, handler):
    threading.Thread(target=Server((address, port), handler).serve_forever, daemon=True).start()
