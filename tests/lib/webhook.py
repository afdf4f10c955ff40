#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""For tests of admission and of conversion: a webhook over HTTPS that does as its path says.

  webhook.py [ADDRESS:]PORT CERT KEY LOG

Each question becomes a line of LOG: {"path": ..., "resumed": whether the TLS session was,
"earlier": requests on the same connection, "request": {...}}

  /allow  /deny  /warn  /note: an audit annotation   /label/NAME/VALUE: sets a label   /copy/FROM/TO: a label from another one
  /silent: no answer until the client gives up   /odd: no AdmissionReview   /status/N   /long: without an end

Conversions, between v1 {size: 2, saucer: X} and v2 {volume: "2 ml", plate: X}:

  /once      allows; closes the connection instead if it had an earlier request
  /convert   /rename: to objects of other names   /lose: to none   /refuse
"""
import base64
import http.server
import json
import ssl
import sys
import threading

address, _, port = sys.argv[1].rpartition(":")
cert, key, log = sys.argv[2:5]
lock = threading.Lock()


def label(name, value, request):
    if "labels" not in request["object"]["metadata"]:
        return [{"op": "add", "path": "/metadata/labels", "value": {name: value}}]
    return [{"op": "add", "path": "/metadata/labels/" + name, "value": value}]


def respond(words, request):
    """The AdmissionResponse but its uid."""
    if words[0] == "deny":
        return {"allowed": False, "status": {"code": 403, "reason": "Forbidden", "message": "not on a Friday"}}
    answer = {"allowed": True}
    patch = []
    if words[0] == "note":
        answer["auditAnnotations"] = {"seen": "yes"}
    if request["object"] is None:
        return answer
    if words[0] == "warn":
        answer["warnings"] = ["this is old"]
    elif words[0] == "label":
        patch = label(words[1], words[2], request)
    elif words[0] == "copy":
        value = request["object"]["metadata"].get("labels", {}).get(words[1])
        patch = label(words[2], value, request) if value else []
    if patch:
        answer.update(patchType="JSONPatch", patch=base64.b64encode(json.dumps(patch).encode()).decode())
    return answer


def convert(words, request):
    """The ConversionResponse but its uid."""
    version = request["desiredAPIVersion"]
    if words[0] == "refuse":
        return {"result": {"status": "Failed", "message": "the handle is missing"}}
    for o in request["objects"]:
        spec = o.get("spec", {})
        if version.endswith("/v2") and "size" in spec:
            spec["volume"] = f"{spec.pop('size')} ml"
        elif version.endswith("/v1") and "volume" in spec:
            spec["size"] = int(spec.pop("volume").split()[0])
        old, new = ("saucer", "plate") if version.endswith("/v2") else ("plate", "saucer")
        if old in spec:
            spec[new] = spec.pop(old)
        o["apiVersion"] = version
        if words[0] == "rename":
            o["metadata"]["name"] = "other"
    return {"result": {"status": "Success"}, "convertedObjects": [] if words[0] == "lose" else request["objects"]}


class Webhook(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    earlier = 0  # Requests on this connection.

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review["request"]
        path = self.path.split("?")[0]
        words = path.strip("/").split("/")
        with lock, open(log, "a", encoding="utf-8") as f:
            f.write(json.dumps({"path": path, "target": self.path, "resumed": self.connection.session_reused, "earlier": self.earlier,
                                "request": request}) + "\n")
        self.earlier += 1
        if words[0] == "once" and self.earlier > 1:
            self.close_connection = True
            return
        if words[0] == "silent":
            self.connection.recv(1)  # Until the other end is closed.
            self.close_connection = True
            return
        answer = convert if review["kind"] == "ConversionReview" else respond
        response = dict(answer(words, request), uid=request["uid"])
        body = json.dumps({"kind": review["kind"], "apiVersion": review["apiVersion"], "response": response}).encode()
        if words[0] == "odd":
            body = b"it works!"
        self.send_response(int(words[1]) if words[0] == "status" else 200)
        self.send_header("Content-Type", "application/json")
        if words[0] != "long":
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if words[0] != "long":
            self.wfile.write(body)
            return
        self.close_connection = True
        while True:
            self.wfile.write(b" " * 65536)

    def log_message(self, *args):
        pass


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 100

    def finish_request(self, request, client_address):
        # In the thread of the connection: a silent client does not delay others.
        try:
            super().finish_request(context.wrap_socket(request, server_side=True), client_address)
        except OSError:
            pass


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(cert, key)
Server((address, int(port)), Webhook).serve_forever()
