#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""For tests of API aggregation: an API server for one group that trusts the headers of a front proxy.

  aggregated.py [ADDRESS:]PORT CERT KEY CLIENT-CA GROUP VERSION

GROUP/VERSION has the namespaced resource `notes` (list, watch, get, create, delete, deletecollection). Further paths:

  .../notes/NAME/whoami   the user and the headers that arrived       .../notes/NAME/echo   an upgraded connection that repeats its input
  .../notes/NAME/size     POST: the length of the body                .../notes/NAME/large  10 MB
  .../notes/NAME/silent   no answer until the client gives up         .../notes/NAME/once   as whoami; closes a used connection instead
  .../notes/NAME/moved    a redirect                                  .../notes/NAME/unsized, short  the connection ends the body, too early
  /metrics-of-tests       POST: values for custom.metrics.k8s.io and external.metrics.k8s.io, {"NAME": "500m"}
                          With {"stall": FILE}, /openapi/v2 creates the file and sends a header without its body.
"""
import http.server
import json
import queue
import ssl
import sys
import threading
import urllib.parse
import uuid

address, _, port = sys.argv[1].rpartition(":")
cert, key, client_ca, group, version = sys.argv[2:7]
lock = threading.Lock()
notes = {}  # (namespace, name) -> object
watches = []
revision = 1
values = {}
prefix = f"/apis/{group}/{version}"
VERBS = ["create", "delete", "deletecollection", "get", "list", "watch"]


def resources():
    if group.endswith("metrics.k8s.io"):
        return [{"name": f"pods/{name}", "singularName": "", "namespaced": True, "kind": "MetricValueList", "verbs": ["get"]}
                for name in values]
    return [{"name": "notes", "singularName": "note", "namespaced": True, "kind": "Note", "verbs": VERBS, "shortNames": ["nt"]},
            {"name": "notes/whoami", "singularName": "", "namespaced": True, "kind": "Note", "verbs": ["get"]}]


def openapi_v2():
    note = {"type": "object", "description": "A note of the test server.",
            "properties": {"text": {"type": "string", "description": "What it says."}},
            "x-kubernetes-group-version-kind": [{"group": group, "version": version, "kind": "Note"}]}
    return {"swagger": "2.0", "info": {"title": "test", "version": "1"},
            "paths": {f"{prefix}/notes": {"get": {"operationId": "listNotes", "responses": {
                "200": {"description": "OK", "schema": {"$ref": "#/definitions/com.example.Note"}}}}}},
            "definitions": {"com.example.Note": note, "com.example.Unused": {"type": "object"}}}


def openapi_v3():
    document = openapi_v2()
    listing = {"x-kubernetes-action": "list", "x-kubernetes-group-version-kind": {"group": group, "version": version, "kind": "Note"}}
    return {"openapi": "3.0.0", "info": document["info"],
            "paths": {f"{prefix}/namespaces/{{namespace}}/notes": {"get": listing}},
            "components": {"schemas": document["definitions"]}}


def status(code, reason, message):
    return code, {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "reason": reason,
                  "message": message, "code": code}


def is_selected(note, ns, query):
    """The only field selector is metadata.name=NAME."""
    metadata = note["metadata"]
    return ns in ("", metadata["namespace"]) and query.get("fieldSelector", "") in ("", f"metadata.name={metadata['name']}")


def change(kind, note):
    """With the lock held."""
    global revision
    revision += 1
    note["metadata"]["resourceVersion"] = str(revision)
    for w in watches:
        w.put({"type": kind, "object": note})


class Server(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True  # Header and body are two writes.
    answers = 0  # On this connection.

    def answer(self, code, body):
        self.answers += 1
        data = json.dumps(body).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))

    def read_body(self):
        """In chunks or whole. Large bodies are counted, not kept."""
        kept, length = bytearray(), 0
        if self.headers.get("Transfer-Encoding") == "chunked":
            while size := int(self.rfile.readline(), 16):
                part = self.rfile.read(size)
                self.rfile.readline()
                length += size
                kept += part[:(1 << 20) - len(kept)]
            self.rfile.readline()
        else:
            left = int(self.headers.get("Content-Length", 0))
            while left > 0:
                part = self.rfile.read(min(left, 65536))
                left -= len(part)
                length += len(part)
                kept += part[:(1 << 20) - len(kept)]
        return bytes(kept), length

    def watch(self, ns, query):
        """Always starts with the existing objects. With sendInitialEvents, clients wait for a bookmark after them."""
        events = queue.Queue()
        with lock:
            for note in notes.values():
                events.put({"type": "ADDED", "object": note})
            if query.get("sendInitialEvents") == "true":
                metadata = {"resourceVersion": str(revision), "annotations": {"k8s.io/initial-events-end": "true"}}
                events.put({"type": "BOOKMARK", "object": {"kind": "Note", "apiVersion": f"{group}/{version}", "metadata": metadata}})
            watches.append(events)
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        while True:
            event = events.get()
            if event["type"] == "BOOKMARK" or is_selected(event["object"], ns, query):
                self.chunk(json.dumps(event).encode() + b"\n")

    def upgrade(self):
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", self.headers["Upgrade"])
        self.end_headers()
        while data := self.connection.recv(65536):
            self.connection.sendall(data)
        self.close_connection = True

    def special(self, what, body, length):
        if what == "once" and self.answers > 0:
            self.close_connection = True
        elif what in ("whoami", "once"):
            self.answer(200, {"earlier": self.answers, "user": self.headers.get("X-Remote-User"), "groups": self.headers.get_all("X-Remote-Group"),
                              "headers": {k.lower(): v for k, v in self.headers.items()},
                              "proxy": dict(x[0] for x in self.connection.getpeercert()["subject"])["commonName"]})
        elif what == "size":
            self.answer(200, {"size": length})
        elif what == "large":
            self.send_response(200)
            self.send_header("Content-Length", str(10_000_000))
            self.end_headers()
            for _ in range(100):
                self.wfile.write(b"x" * 100_000)
        elif what == "moved":
            # One write, so that the master reads the body together with the header.
            self.wfile.write(b"HTTP/1.1 302 Found\r\nLocation: https://elsewhere.invalid/\r\n"
                             b"Content-Length: 5\r\n\r\nmoved")
        elif what in ("unsized", "short"):
            self.send_response(200)
            if what == "short":
                self.send_header("Content-Length", "100")
            self.end_headers()
            self.wfile.write(b'{"size": 1}')
            self.close_connection = True
        elif what == "silent":
            self.connection.recv(1)
            self.close_connection = True
        elif what == "echo":
            self.upgrade()
        else:
            self.answer(*status(404, "NotFound", "no such subresource"))

    def metric(self, parts, query):
        """custom: namespaces/NS/KIND/NAME/METRIC; external: namespaces/NS/METRIC."""
        name = parts[-1]
        if name not in values:
            self.answer(*status(404, "NotFound", f"{name} is not known"))
            return
        items = []
        for about, value in values[name].items():
            item = {"metricName": name, "timestamp": "2026-01-01T00:00:00Z", "value": value}
            if group.startswith("custom"):
                item.update(metric={"name": name, "selector": None},
                            describedObject={"kind": "Pod", "namespace": parts[1], "name": about, "apiVersion": "/v1"})
            else:
                item["metricLabels"] = {}
            items.append(item)
        kind = "MetricValueList" if group.startswith("custom") else "ExternalMetricValueList"
        self.answer(200, {"kind": kind, "apiVersion": f"{group}/{version}", "metadata": {}, "items": items})

    def objects(self, method, ns, name, query, body):
        with lock:
            if method == "POST":
                note = json.loads(body)
                note["metadata"].update(namespace=ns, uid=str(uuid.uuid4()))
                notes[ns, note["metadata"]["name"]] = note
                change("ADDED", note)
                return 201, note
            found = [v for (_, m), v in notes.items() if is_selected(v, ns, query) and name in ("", m)]
            if method == "DELETE":
                for note in found:
                    del notes[note["metadata"]["namespace"], note["metadata"]["name"]]
                    change("DELETED", note)
            if name and not found:
                return status(404, "NotFound", f'notes.{group} "{name}" not found')
            if name:
                return 200, found[0]
            return 200, {"kind": "NoteList", "apiVersion": f"{group}/{version}", "metadata": {"resourceVersion": str(revision)},
                         "items": found}

    def stall(self, marker):
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.flush()
        with open(marker, "w", encoding="ascii"):
            self.connection.recv(1)
        self.close_connection = True

    def serve(self):
        path, _, query = self.path.partition("?")
        query = dict(urllib.parse.parse_qsl(query))
        body, length = self.read_body()
        if path == "/metrics-of-tests":
            values.clear()
            values.update(json.loads(body))
            self.answer(200, {})
        elif self.headers.get("X-Remote-User") is None or not self.connection.getpeercert():
            self.answer(*status(401, "Unauthorized", "Unauthorized"))
        elif path == prefix:
            self.answer(200, {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": f"{group}/{version}",
                              "resources": resources()})
        elif path == "/openapi/v2" and "stall" in values:
            self.stall(values["stall"])
        elif path == "/openapi/v2":
            self.answer(200, openapi_v2())
        elif path == "/openapi/v3":
            self.answer(200, {"paths": {prefix[1:]: {"serverRelativeURL": f"/openapi/v3{prefix}?hash=ABC123"}}})
        elif path == "/openapi/v3" + prefix:
            self.answer(200, openapi_v3())
        elif not path.startswith(prefix + "/"):
            self.answer(*status(404, "NotFound", "no such path"))
        else:
            parts = path[len(prefix) + 1:].split("/")
            if group.endswith("metrics.k8s.io"):
                self.metric(parts, query)
                return
            ns = ""
            if parts[0] == "namespaces":
                ns, parts = parts[1], parts[2:]
            if len(parts) > 2:
                self.special(parts[2], body, length)
            elif "watch" in query and self.command == "GET":
                self.watch(ns, query)
            else:
                self.answer(*self.objects(self.command, ns, parts[1] if len(parts) > 1 else "", query, body))

    do_GET = do_POST = do_DELETE = do_PUT = serve

    def log_message(self, *args):
        pass


class Listener(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 100

    def finish_request(self, request, client_address):
        try:
            super().finish_request(context.wrap_socket(request, server_side=True), client_address)
        except OSError:
            pass


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(cert, key)
context.load_verify_locations(client_ca)
context.verify_mode = ssl.CERT_OPTIONAL
Listener((address, int(port)), Server).serve_forever()
