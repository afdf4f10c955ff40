#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Generates images and compares their root file systems.

  layers.py generate SEED COUNT DIR   writes DIR/iN.tar, the OCI archive of layers.test/iN:1
  layers.py list ROOT                 prints everything below ROOT as JSON
  layers.py compare THEIRS OURS       prints the differences of two such lists; fails if there is one

The layers avoid the deliberate differences of docs/internals/agent/images.md, which unit tests cover.
"""
import gzip
import hashlib
import io
import json
import os
import random
import stat
import struct
import sys
import tarfile

LATEST = 1600000000  # Later times are those of the unpacking.
DIRECTORIES = ["usr", "srv", "caf\u00e9", "cafe\u0301", "a b", "d" * 120]
FILES = ["f", "g", ".hidden", "._f", "n\u0303", "\udce9latin", "x:y,z", "l" * 200, "usr"]
CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)
ACL = struct.pack("<I" + "HHi" * 5, 2, 1, 6, -1, 2, 4, 1234, 4, 4, -1, 16, 4, -1, 32, 0, -1)
ATTRIBUTES = {"user.note": b"text", "user.binary": b"\0\xff", "trusted.note": b"x", "security.capability": CAPABILITY,
              "system.posix_acl_access": ACL}


class Image:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.kinds = {}  # Type of each path that exists.
        self.removed = set()
        self.files = set()  # Paths that were no directory in some layer; containerd fails on entries below them.

    def remove(self, path, itself=True):
        for p in [p for p in self.kinds if p.startswith(path + "/") or (itself and p == path)]:
            del self.kinds[p]
            self.removed.add(p)

    def spell(self, path):
        return self.random.choice(["", "", "", "./", "/", "../", "gone/../", ".//"]) + path

    def header(self, path, kind):
        pick = self.random.choice
        info = tarfile.TarInfo(self.spell(path))
        info.type = kind
        info.mode = pick([0o644, 0o755, 0o700, 0, 0o4755, 0o2775, 0o1777])
        info.uid, info.gid = pick([0, 0, 1000, 65534, 3000000]), pick([0, 0, 50, 1000660000])
        info.mtime = pick([0, 1, 1234567890, 1500000000.25])
        if kind != tarfile.LNKTYPE and self.random.random() < 0.25:
            name = pick([n for n in ATTRIBUTES if kind == tarfile.REGTYPE or n.startswith(("user.", "trusted."))])
            info.pax_headers["SCHILY.xattr." + name] = ATTRIBUTES[name].decode("utf-8", "surrogateescape")
        return info

    def entries(self):
        """Yields headers and contents of one layer."""
        pick, here, plain = self.random.choice, set(), []
        for _ in range(self.random.randint(1, 25)):
            parts = [pick(DIRECTORIES) for _ in range(self.random.randint(0, 3))]
            parents = ["/".join(parts[:n + 1]) for n in range(len(parts))]
            what = pick(["file"] * 5 + ["directory"] * 3 + ["symlink", "link", "fifo", "device", "whiteout", "whiteout", "opaque"])
            path = "/".join(parts + [pick(DIRECTORIES if what == "directory" else FILES)])
            if what == "whiteout" and self.kinds:
                path = pick(sorted(self.kinds))
                parts = path.split("/")[:-1]
                parents = ["/".join(parts[:n + 1]) for n in range(len(parts))]
            if any(p in self.files or (p in self.removed and p not in self.kinds) for p in parents):
                continue
            touched = [p for p in here if p == path or p.startswith(path + "/")]
            if what == "opaque":
                if not parts or any(p.startswith(parents[-1] + "/") for p in here):
                    continue
                self.remove(parents[-1], itself=False)
                yield tarfile.TarInfo(parents[-1] + "/.wh..wh..opq"), b""
            elif what == "whiteout":
                if touched:
                    continue
                self.remove(path)
                self.removed.add(path)
                self.files.add(path)
                here.add(path)
                yield tarfile.TarInfo("/".join(parts + [".wh." + path.split("/")[-1]])), b""
            else:
                kind = {"file": tarfile.REGTYPE, "directory": tarfile.DIRTYPE, "symlink": tarfile.SYMTYPE, "link": tarfile.LNKTYPE,
                        "fifo": tarfile.FIFOTYPE, "device": tarfile.CHRTYPE}[what]
                targets = [p for p in plain if self.kinds.get(p) == tarfile.REGTYPE and p not in touched]
                # Only an entry of the same type replaces one of its own layer.
                if (touched and self.kinds.get(path) != kind) or (what == "link" and not targets):
                    continue
                info, data = self.header(path, kind), b""
                if what == "file":
                    data = self.random.randbytes(pick([0, 1, 511, 512, 513, 300000]))
                    info.size = len(data)
                    plain = [p for p in plain if p != path] + ([] if info.pax_headers else [path])
                elif what == "symlink":
                    info.linkname = pick(["f", "/nowhere", "../..", "e\u0301", "t" * 300])
                elif what == "link":
                    info.linkname = self.spell(pick(targets))
                elif what == "device":
                    info.devmajor, info.devminor = 1, pick([3, 300])
                if kind != tarfile.DIRTYPE:
                    self.remove(path)
                    self.files.add(path)
                self.kinds[path] = kind
                here.add(path)
                yield info, data
            self.kinds.update((p, tarfile.DIRTYPE) for p in parents)
            here.update(parents)

    def layer(self):
        pick = self.random.choice
        if self.random.random() < 0.05:
            return pick([b"", bytes(1024)])
        dialect = pick([tarfile.PAX_FORMAT, tarfile.PAX_FORMAT, tarfile.GNU_FORMAT])
        out, padding = b"", b""
        if self.random.random() < 0.2:
            root = tarfile.TarInfo("./")
            root.type, root.mode = tarfile.DIRTYPE, 0o700
            out = root.tobuf(dialect)
        for info, data in self.entries():
            out += padding + info.tobuf(dialect, "utf-8", "surrogateescape") + data
            padding = bytes(-len(data) % 512)
        return out + pick([padding + bytes(1024)] * 4 + [padding + bytes(10240), padding, b""])

    def pack(self, layer):
        how = self.random.choice(["plain", "gzip", "members"])
        if how == "plain":
            return layer, ""
        cut = len(layer) // 2 if how == "members" else 0
        return b"".join(gzip.compress(part, 1, mtime=0) for part in ([layer[:cut]] if cut else []) + [layer[cut:]]), "+gzip"


def write_archive(path, name, image):
    files, kinds = {"oci-layout": b'{"imageLayoutVersion":"1.0.0"}'}, "application/vnd.oci.image."

    def put(data, kind):
        digest = hashlib.sha256(data).hexdigest()
        files["blobs/sha256/" + digest] = data
        return {"mediaType": kinds + kind, "digest": "sha256:" + digest, "size": len(data)}

    layers = [image.layer() for _ in range(image.random.randint(1, 5))]
    config = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine], "os": "linux", "config": {},
              "rootfs": {"type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in layers]}}
    manifest = {"schemaVersion": 2, "mediaType": kinds + "manifest.v1+json", "config": put(json.dumps(config).encode(), "config.v1+json"),
                "layers": [put(data, "layer.v1.tar" + suffix) for data, suffix in map(image.pack, layers)]}
    entry = {**put(json.dumps(manifest).encode(), "manifest.v1+json"), "annotations": {"io.containerd.image.name": name}}
    files["index.json"] = json.dumps({"schemaVersion": 2, "manifests": [entry]}).encode()
    with tarfile.open(path, "w") as tar:
        for member, data in files.items():
            info = tarfile.TarInfo(member)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))


def generate(seed, count, directory):
    for n in range(int(count)):
        write_archive(f"{directory}/i{n}.tar", f"layers.test/i{n}:1", Image(f"{seed}/{n}"))


def list_tree(root):
    found = {}
    for directory, names, files in os.walk(root):
        for path in (os.path.join(directory, name) for name in names + files):
            try:
                st = os.lstat(path)
            except FileNotFoundError:  # overlayfs lists a whiteout in a directory that only one layer has.
                continue
            facts = {"mode": stat.filemode(st.st_mode), "owner": [st.st_uid, st.st_gid], "device": st.st_rdev,
                     "attributes": {n: os.getxattr(path, n, follow_symlinks=False).hex() for n in os.listxattr(path, follow_symlinks=False)}}
            if st.st_mtime < LATEST:
                facts["time"] = st.st_mtime_ns
            if stat.S_ISLNK(st.st_mode):
                facts["target"] = os.readlink(path)
            if stat.S_ISREG(st.st_mode):
                with open(path, "rb") as f:
                    facts.update(content=hashlib.sha256(f.read()).hexdigest(), links=st.st_nlink)
            found[os.path.relpath(path, root)] = facts
    json.dump(found, sys.stdout)


def compare(their_file, our_file):
    with open(their_file) as a, open(our_file) as b:
        theirs, ours = json.load(a), json.load(b)
    lines = [f"only in {'containerd' if p in theirs else 'Tripod'}: {p!a}" for p in sorted(theirs.keys() ^ ours.keys())]
    lines += [f"{fact}: containerd {value!a}, Tripod {ours[p].get(fact)!a}: {p!a}"
              for p in sorted(theirs.keys() & ours.keys()) for fact, value in theirs[p].items() if value != ours[p].get(fact)]
    sys.exit("\n".join(lines) if lines else 0)


{"generate": generate, "list": list_tree, "compare": compare}[sys.argv[1]](*sys.argv[2:])
