# SPDX-License-Identifier: Apache-2.0
"""Tripod as `tripod init` and `tripod join` set it up."""
import json
import re

from .distribution import Distribution
from .site import REGISTRY

TRIPOD = ("env", "TRIPOD_MASTER_USER=64123", "tripod")  # As with its service, the master gives up root.


class Tripod(Distribution):
    admin_directory = "/etc/tripod"
    needed_programs = ("tripod", "tripod-pause", "runc", "conmon")
    log_directories = ("/var/log", "/var/lib/tripod/log")

    def install(self):
        for machine in self.machines:
            machine.install(map(self.site.find, self.needed_programs))
            machine.write("/etc/tripod/registries.yaml", json.dumps({"mirrors": {REGISTRY: {"endpoint": [f"http://{REGISTRY}"]}}}))

    def form(self):
        first, *others = self.machines
        first.run(*TRIPOD, "init")
        token = re.search(r"--token (\S+)", first.run(*TRIPOD, "token", "create", "--role", "master"))[1]
        for machine in others:
            machine.run(*TRIPOD, "join", first.address, "--token", token)

    def start(self, machine):
        for daemon in ("master", "agent"):
            machine.supervise(f"tripod-{daemon}", *TRIPOD, daemon, "--config", f"/etc/tripod/{daemon}.json")

    def leaders(self):
        status = json.loads(self.machines[0].run(*TRIPOD, "status", "-o", "json"))
        return {member["name"] for member in status["members"] if member["role"] == "leader"}
