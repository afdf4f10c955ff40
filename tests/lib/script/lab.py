# SPDX-License-Identifier: Apache-2.0
"""A cluster of `tripod lab up`, like cluster.sh."""
import json
import os
import shutil
import subprocess

from .api import admin_tls
from .checks import until_ok

TREE = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
BUILD = os.environ.get("BUILD", f"{TREE}/build/release")
TOOLS = os.environ.get("TOOLS", f"{TREE}/build/tools/bin")
COMMAND_S = 1800  # Thousands of hollow nodes need minutes.


class Lab:
    """After `up`, `addresses` has the address of each master by its name, and `context` the administrator's TLS."""

    Error = RuntimeError  # What a failed command raises.

    def __init__(self, directory, build=BUILD):
        self.dir = str(directory)
        self.tripod = os.path.join(build, "tripod")

    def run(self, *words, statuses=(0,)):
        """The output of a command of tripod for this cluster."""
        done = subprocess.run([self.tripod, *words, "--cluster", self.dir], capture_output=True, text=True, check=False, timeout=COMMAND_S)
        if done.returncode not in statuses:
            raise self.Error(f"tripod {' '.join(words)} failed: {done.stderr[-500:]}")
        return done.stdout

    def up(self, *options):
        """Also starts daemons that have ended."""
        self.run("lab", "up", *options)
        with open(f"{self.dir}/conf/master-1.json") as f:
            config = json.load(f)
        self.addresses = {m["name"]: m["address"] for m in config["masters"]}
        self.virtual_ip = config.get("virtualIP")
        self.context = admin_tls(self.dir)

    def down(self):
        """Removes the directory too. Also after a failed `up`."""
        subprocess.run([self.tripod, "lab", "down", "--purge", "--yes", "--cluster", self.dir], capture_output=True, check=False, timeout=COMMAND_S)
        shutil.rmtree(self.dir, ignore_errors=True)

    def pid_of(self, daemon):
        with open(f"{self.dir}/run/{daemon}.pid") as f:
            return int(f.read())

    def log_of(self, daemon):
        with open(f"{self.dir}/log/{daemon}.log", errors="replace") as f:
            return f.read()

    def roles(self):
        """During an election the command reports them with exit status 1."""
        status = self.run("status", "-o", "json", statuses=(0, 1))
        return {m["name"]: m["role"] for m in json.loads(status)["members"]}

    def leader_name(self, other_than=None):
        """Waits for the end of an election. None: there is no such leader."""
        return until_ok(20, lambda: next((name for name, role in self.roles().items() if role == "leader" and name != other_than), None))
