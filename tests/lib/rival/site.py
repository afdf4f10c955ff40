# SPDX-License-Identifier: Apache-2.0
"""What surrounds the machines: a bridge, a resolver that knows no name, and a registry."""
import contextlib
import json
import os
import re
import shutil
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import image
from servers import run

from .machine import CONFINE, GATEWAY, HERE, Machine
from .waiting import wait_for

REGISTRY_PORT = 5000
REGISTRY = f"{GATEWAY}:{REGISTRY_PORT}"


def confine_self():
    """Executes the running script again below `confine`, unless it is there."""
    if "OUTER_NAMESPACES" not in os.environ:
        if os.geteuid() != 0:
            sys.exit("run this as root")
        os.execv(CONFINE, ["confine", sys.executable, "-B", *sys.argv])


def join_search_path(directories):
    return os.pathsep.join([*map(str, directories), os.environ["PATH"]])


class Resolver(socketserver.BaseRequestHandler):
    def handle(self):
        query, sock = self.request
        no_such_name = b"\x81\x83"
        sock.sendto(query[:2] + no_such_name + query[4:], self.client_address)


def copy_with_libraries(source, root, name):
    libraries = re.findall(r"(/\S+) \(0x", run("ldd", str(source), check=False).stdout)
    for original, path in [(source, name), *zip(libraries, libraries)]:
        target = Path(root + path)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(original, target)


class Site(contextlib.ExitStack):
    """Programs are sought in `directories`, and then in PATH."""

    def __init__(self, directories):
        assert "OUTER_NAMESPACES" in os.environ, "call confine_self() first"
        super().__init__()
        self.search_path = join_search_path(directories)
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/run")))  # That of `confine`, which ends with it.
        run("ip", "link", "add", "br0", "up", "address", "02:00:00:00:00:fe", "type", "bridge")
        self.callback(run, "ip", "link", "delete", "br0")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "br0")
        self.start_resolver()
        self.start_registry()

    def find(self, program):
        if path := shutil.which(program, path=self.search_path):
            return path
        sys.exit(f"{program} is not in {self.search_path}")

    def start_resolver(self):
        server = self.enter_context(socketserver.UDPServer((GATEWAY, 53), Resolver))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.callback(server.shutdown)

    def start_registry(self):
        config = self.directory / "registry.json"
        storage = {"filesystem": {"rootdirectory": str(self.directory / "registry")}}
        config.write_text(json.dumps({"version": "0.1", "storage": storage, "http": {"addr": REGISTRY}}))
        server = subprocess.Popen([self.find("docker-registry"), "serve", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.callback(self.enter_context(server).kill)
        wait_for("the registry", lambda: socket.create_connection((GATEWAY, REGISTRY_PORT)), 60).close()

    def publish(self, name, programs, **process):
        """Makes the image REGISTRY/name:1. `programs` maps its paths to files here, `process` has fields of its configuration."""
        archive = self.directory / "image.tar"
        with tempfile.TemporaryDirectory(dir=self.directory) as root:
            Path(root).chmod(0o755)
            for path, source in programs.items():
                copy_with_libraries(source, root, path)
            architecture = run("dpkg", "--print-architecture").stdout.strip()
            image.main(root, name, archive, architecture, {"Env": ["PATH=/bin"], **process})
        run(sys.executable, str(HERE.parent / "registry.py"), "push", str(archive), f"http://{REGISTRY}", name, "1")

    def add_machines(self, numbers):
        machines = [Machine(number) for number in numbers]
        for machine in machines:
            self.enter_context(machine.disk)
            self.callback(machine.power_off)
            machine.power_on()
        return machines
