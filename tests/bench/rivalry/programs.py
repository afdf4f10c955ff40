# SPDX-License-Identifier: Apache-2.0
"""Ends the benchmark before its first measurement if a program is missing or unfit."""
import re
import shutil
import sys
from pathlib import Path

from rival.k0s import refuse_embedded_programs
from rival.site import join_search_path
from servers import run

ALWAYS_NEEDED = ("busybox", "docker-registry", "mkfs.ext4", "tripod-pause")
# The argument that asks for the version, and a pattern for the answer.
VERSIONS = {
    "tripod": ("--version", "tripod"),
    "runc": ("--version", "runc"),
    "k0s": ("version", "k0s"),
    "kubelet": ("--version", "Kubernetes"),
    "etcd": ("--version", "etcd"),
    "containerd": ("--version", " v?1[.]7[.]"),
    "kube-burner": ("version", "Version"),
}


def print_version(path, argument, pattern):
    try:
        version = run(path, argument).stdout.partition("\n")[0]
    except (OSError, RuntimeError) as error:
        sys.exit(f"{path} does not run: {error}")
    if not re.search(pattern, version):
        sys.exit(f'{path} has the wrong version "{version}"; see --help')
    print(f"{path}: {version}")


def require(names, directories):
    search_path = join_search_path(directories)
    paths = {name: shutil.which(name, path=search_path) for name in (*ALWAYS_NEEDED, *names)}
    if missing := [name for name, path in paths.items() if not path]:
        sys.exit(f"missing programs: {', '.join(missing)}; see --help")
    if "k0s" in paths:
        refuse_embedded_programs(paths["k0s"])
    # Only a release knows its version, but each build has the path of its module.
    if "kube-burner" in paths and b"kube-burner/v2" not in Path(paths["kube-burner"]).read_bytes():
        sys.exit(f"{paths['kube-burner']} is not kube-burner 2")
    for name, question in VERSIONS.items():
        if name in paths:
            print_version(paths[name], *question)
