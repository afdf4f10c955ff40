#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""A registry with one image of six layers: layered_registry.py PORT FILE

Each layer begins with `sums`, the checksums of its files. The last one uses a directory that only the lowest one contains, and that is
not sent while FILE exists. The tag "small" has only the second layer, as has "moving" unless FILE exists.
"""
import gzip
import hashlib
import http.server
import io
import json
import os
import sys
import tarfile
import time

blobs = {}


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def put(data):
    blobs[digest(data)] = data
    return {"digest": digest(data), "size": len(data)}


def make_layer(prefix, directories=()):
    files = {f"{prefix}{i}": os.urandom(1000) * 10 for i in range(20)}
    sums = "".join(f"{digest(data)[7:]}  {name}\n" for name, data in files.items())
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for name, data in {"sums": sums.encode(), **files}.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))
        for name in directories:
            info = tarfile.TarInfo(name)
            info.type, info.mode = tarfile.DIRTYPE, 0o1777
            tar.addfile(info)
    return layer.getvalue()


class Registry(http.server.BaseHTTPRequestHandler):
    def handle(self):
        if self.rfile.peek(1)[:1].isalpha():  # The agent tries TLS first.
            super().handle()

    def do_GET(self):
        name = self.path.rsplit("/", 1)[1]
        if name == "moving":
            name = "1" if os.path.exists(sys.argv[2]) else "small"
        if name == layers[0]["digest"]:
            print(f"lowest layer of {self.path}\n", end="", flush=True)
        while name == layers[0]["digest"] and os.path.exists(sys.argv[2]):
            time.sleep(0.05)
        self.send_response(200)
        self.send_header("Content-Length", str(len(blobs[name])))
        self.send_header("Docker-Content-Digest", digest(blobs[name]))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(blobs[name])

    do_HEAD = do_GET


tars = [make_layer("a", ["shared"]), *map(make_layer, "bcde"), make_layer("shared/")]
layers = [put(gzip.compress(tar)) for tar in tars]
config = put(json.dumps({"rootfs": {"diff_ids": list(map(digest, tars))}}).encode())
blobs["1"] = json.dumps({"config": config, "layers": layers}).encode()
config = put(json.dumps({"rootfs": {"diff_ids": [digest(tars[1])]}}).encode())
blobs["small"] = json.dumps({"config": config, "layers": layers[1:2]}).encode()
Server = http.server.ThreadingHTTPServer
Server.request_queue_size = 64
server = Server(("127.0.0.1", int(sys.argv[1])), Registry)
print("listening", flush=True)
server.serve_forever()
