# SPDX-License-Identifier: Apache-2.0
"""Backends for tests of Gateways: servers.py ADDRESS CERTIFICATE KEY.

Ports 8001 and 8002 speak HTTP and UDP, 8003 HTTPS. Each answers with its name, and HTTP also with the request.
The body of /held follows once /release has been requested. A POST to a path with /lost/ is printed and gets no answer.
"""
import http.server
import socket
import ssl
import sys
import threading

NAMES = {8001: "one", 8002: "two", 8003: "secure"}
RELEASED = threading.Event()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_GET(self):
        if self.path == "/silent":
            threading.Event().wait()
        body = f"{NAMES[self.server.server_port]} {self.path}\n{self.headers}".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.path == "/held":
            self.wfile.flush()
            RELEASED.wait()
        elif self.path == "/release":
            RELEASED.set()
        self.wfile.write(body)

    def do_POST(self):
        if "/lost/" not in self.path:
            self.do_GET()
            return
        self.wfile.flush()  # Any "100 Continue".
        self.rfile.read(int(self.headers["Content-Length"]))
        print("executed", self.path, flush=True)
        self.close_connection = True

    def log_message(self, *arguments):
        pass


class Server(http.server.ThreadingHTTPServer):
    def server_bind(self):
        """Without the lookup of the address in DNS."""
        self.socket.bind(self.server_address)
        self.server_port = self.server_address[1]


def answer_datagrams(udp, name):
    while True:
        udp.sendto(name.encode(), udp.recvfrom(100)[1])


address, certificate, key = sys.argv[1:]
Server.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
for port, name in NAMES.items():
    server = Server((address, port), Handler)
    if name == "secure":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    udp = socket.socket(Server.address_family, socket.SOCK_DGRAM)
    udp.bind((address, port))
    threading.Thread(target=server.serve_forever).start()
    threading.Thread(target=answer_datagrams, args=(udp, name)).start()
print("listening", flush=True)
threading.Event().wait()
