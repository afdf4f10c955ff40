#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""patient.py DIR NAME: a pod's server on port 80 that keeps connections, and appends slow requests to DIR/requests.

/wait, /stream and an upgrade end when DIR/go exists. /stream has sent its head by then. /second takes a second, and
other paths 50 ms.
"""
import contextlib
import http.server
import sys
import time
from pathlib import Path

DIRECTORY, NAME = Path(sys.argv[1]), sys.argv[2]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def record(self):
        with open(DIRECTORY / "requests", "a") as file:
            file.write(f"{NAME} {self.command} {self.path}\n")

    def wait(self):
        self.record()
        while not (DIRECTORY / "go").exists():
            time.sleep(0.05)

    def do_GET(self):
        head, path = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(NAME), self.path.partition("?")[0]
        time.sleep(0.05)
        if self.headers["Upgrade"]:
            self.wfile.write(b"HTTP/1.1 101 X\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n")
            self.wait()
            self.wfile.write(self.rfile.readline())
            self.close_connection = True
            return
        if path == "/stream":
            self.wfile.write(head)
            head = b""
        if path == "/second":
            self.record()
            time.sleep(1)
        if path in ("/wait", "/stream"):
            self.wait()
        self.wfile.write(head + NAME.encode())

    do_POST = do_GET


http.server.ThreadingHTTPServer.request_queue_size = 512
http.server.ThreadingHTTPServer(("", 80), Handler).serve_forever()
