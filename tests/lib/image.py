#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Makes an OCI archive from a directory, for tests that run a program of this machine in a pod: image.py ROOT NAME ARCHIVE [ARCHITECTURE]"""
import hashlib
import io
import json
import sys
import tarfile


def main(root, name, archive, architecture="amd64", process=None):
    blobs = {}

    def put(data):
        digest = hashlib.sha256(data).hexdigest()
        blobs["blobs/sha256/" + digest] = data
        return {"digest": "sha256:" + digest, "size": len(data)}

    def owned_by_root(info):
        info.uid = info.gid = 0
        return info

    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        tar.add(root, ".", filter=owned_by_root)
    content = put(layer.getvalue())
    config = put(json.dumps({"architecture": architecture, "os": "linux", "config": process or {"Env": ["PATH=/bin"]},
                             "rootfs": {"type": "layers", "diff_ids": [content["digest"]]}}).encode())
    kinds = "application/vnd.oci.image."
    manifest = put(json.dumps({"schemaVersion": 2, "mediaType": kinds + "manifest.v1+json",
                               "config": {"mediaType": kinds + "config.v1+json", **config},
                               "layers": [{"mediaType": kinds + "layer.v1.tar", **content}]}).encode())
    index = {"schemaVersion": 2, "manifests": [{"mediaType": kinds + "manifest.v1+json", **manifest,
                                                "annotations": {"io.containerd.image.name": name}}]}
    with tarfile.open(archive, "w") as tar:
        for path, data in [("oci-layout", b'{"imageLayoutVersion": "1.0.0"}'), ("index.json", json.dumps(index).encode()), *blobs.items()]:
            info = tarfile.TarInfo(path)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))


if __name__ == "__main__":
    main(*sys.argv[1:])
