# SPDX-License-Identifier: Apache-2.0
"""What the clusters of both distributions share. Each machine is master and node."""
import abc
import functools
import http.client

from script import Client, admin_tls

from .waiting import wait_for


def is_ready(pod_or_node):
    return any((c["type"], c["status"]) == ("Ready", "True") for c in pod_or_node["status"].get("conditions", []))


class Distribution(abc.ABC):
    admin_directory: str  # It has admin.conf.
    needed_programs: tuple  # Names or paths.
    log_directories = ("/var/log",)

    def __init__(self, site, machines):
        self.site, self.machines = site, machines

    @abc.abstractmethod
    def install(self):
        """Copies programs and configuration to the machines, and starts nothing."""

    @abc.abstractmethod
    def form(self):
        """Makes a cluster of the first machine, and lets the others join one after the other."""

    @abc.abstractmethod
    def start(self, machine):
        """Does what the service manager would do at a boot."""

    @abc.abstractmethod
    def leaders(self):
        """The names of the machines whose controllers or scheduler are active."""

    def create(self):
        self.form()
        wait_for("ready nodes", self.has_ready_nodes)

    def has_ready_nodes(self):
        return sum(map(is_ready, self.get("/api/v1/nodes")["items"])) == len(self.machines)

    @functools.cached_property
    def tls(self):
        return admin_tls(self.machines[0].path(self.admin_directory))

    def api(self, machine=None):
        return Client(((machine or self.machines[0]).address, 6443), self.tls, timeout=30)

    def get(self, path, machine=None):
        answer = self.api(machine).request("GET", path)
        if answer.status != http.client.OK:
            raise http.client.HTTPException(answer)
        return answer.json()

    def kubeconfig(self):
        """The path of a kubeconfig that works outside the machines."""
        first, path = self.machines[0], self.site.directory / f"{type(self).__name__}.conf"
        path.write_text(first.path(f"{self.admin_directory}/admin.conf").read_text().replace("//localhost:", f"//{first.address}:"))
        return path
