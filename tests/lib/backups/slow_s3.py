# SPDX-License-Identifier: Apache-2.0
"""A proxy in front of an S3 server that makes some requests slow.

slow_s3.py HOST PORT SERVER_PORT CA RULE_FILE

While the first line of a request matches the pattern in RULE_FILE, its body, or else its response, moves at 2 kB/s. Such requests are printed.
"""

import http.client
import http.server
import re
import socket
import socketserver
import ssl
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

HOST, PORT, SERVER_PORT, CA, RULE_FILE = sys.argv[1:]
CONTEXT = ssl.create_default_context(cafile=CA)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def is_slow(self) -> bool:
        rule = Path(RULE_FILE).read_text().strip()
        return bool(rule and re.search(rule, self.requestline))

    def read_pieces(self, source: BinaryIO, left: int) -> Iterator[bytes]:
        while left > 0:
            slow = self.is_slow()
            piece = source.read(min(left, 1000 if slow else 65536))
            if not piece:
                raise ConnectionResetError
            left -= len(piece)
            yield piece
            time.sleep(0.5 * slow)

    def forward(self) -> None:
        if self.is_slow():
            print(self.requestline, flush=True)
        body = b"".join(self.read_pieces(self.rfile, int(self.headers.get("Content-Length", 0))))
        server = http.client.HTTPSConnection(HOST, int(SERVER_PORT), context=CONTEXT)
        server.request(self.command, self.path, body or None, dict(self.headers))
        response = server.getresponse()
        self.send_response_only(response.status)
        self.send_header("Content-Length", str(response.length))
        self.end_headers()
        self.wfile.writelines(self.read_pieces(response, response.length))
        server.close()

    do_GET = do_PUT = do_DELETE = forward


class Server(socketserver.ThreadingTCPServer):
    def server_bind(self) -> None:
        # With large buffers a client would send everything at once, and then see a server that hangs.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        super().server_bind()


Server((HOST, int(PORT)), Handler).serve_forever()
