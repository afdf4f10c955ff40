# SPDX-License-Identifier: Apache-2.0
"""A machine: namespaces and cgroups of its own, a link to the site's bridge, and a loop device with ext4."""
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from servers import run

HERE = Path(__file__).resolve().parent
CONFINE = HERE.parent / "confine"
COVER_KERNEL = HERE.parent / "originals/kubelet/cover-kernel"
GATEWAY = "10.0.0.254"
SERVICES = "10.96.0.0/12"
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/run"}
SCAFFOLDING = ("unshare", "isolate", "boot", "supervise")  # The processes that stand for hardware and init system.


def only_child(pid):
    return int(run("pgrep", "--parent", str(pid)).stdout)


def find_cgroups(pid):
    """The directory of a process in each hierarchy. That of cgroup v2 has an empty name."""
    groups = {}
    for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines():
        _, hierarchy, path = line.split(":", 2)
        top = Path("/sys/fs/cgroup", hierarchy.removeprefix("name="))
        if (top / "cgroup.procs").exists():
            groups[hierarchy] = top / path.lstrip("/")
    return groups


class Machine:
    def __init__(self, number):
        self.number = number
        self.name = f"m{number}"
        self.address = f"10.0.0.{number}"
        self.disk = tempfile.TemporaryFile()  # Without a name, it does not outlast a run that is killed.
        self.confine = self.init = None
        run("mkfs.ext4", "-q", "-E", "lazy_journal_init", f"/proc/{os.getpid()}/fd/{self.disk.fileno()}", "20G")

    def power_on(self):
        """In a session of its own, the machine survives Ctrl-C until its logs are read."""
        disk = self.disk.fileno()
        self.confine = subprocess.Popen([CONFINE, HERE / "boot", self.name, self.address, GATEWAY, f"/proc/self/fd/{disk}"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=ENVIRONMENT, pass_fds=[disk], start_new_session=True)
        if not self.confine.stdout.readline():
            raise RuntimeError(f"{self.name} does not boot")
        self.init = only_child(only_child(self.confine.pid))
        run("ip", "link", "add", self.name, "up", "master", "br0", "type", "veth",
            "peer", "name", "eth0", "address", f"02:00:00:00:00:{self.number:02x}", "netns", str(self.init))
        self.run("ip", "-batch", "-", stdin=f"address add {self.address}/24 dev eth0\nlink set eth0 up\nroute add {SERVICES} via {GATEWAY}\n")

    def unplug(self):
        run("ip", "link", "set", self.name, "nomaster")

    def power_off(self):
        """No peer is told. Processes, mounts and the disk's page cache are lost, but not the writes that were in it."""
        if self.init is None:
            return
        run("ip", "link", "delete", self.name)
        self.confine.communicate()  # With the first process, the kernel kills all others.
        self.init = None

    def command(self, *words):
        """A command line that runs these words on the machine."""
        joins = "".join(f"echo $$ >{group}/cgroup.procs; " for group in find_cgroups(self.init).values())
        environment = ENVIRONMENT | {"OUTER_NAMESPACES": os.environ["OUTER_NAMESPACES"]}
        return ["sh", "-ec", joins + 'exec "$@"', "-", "nsenter", "--all", "--target", str(self.init),
                "env", "-i", *(f"{name}={value}" for name, value in environment.items()), *map(str, words)]

    def run(self, *words, stdin=None):
        return run(*self.command(*words), timeout=600, stdin=stdin).stdout

    def supervise(self, name, *words):
        self.run(HERE / "supervise", name, *words)

    def path(self, name):
        """Where a file of the running machine is for the caller."""
        return Path(f"/proc/{self.init}/root{name}")

    def write(self, name, text, mode=0o600):
        self.path(name).parent.mkdir(parents=True, exist_ok=True)
        self.path(name).write_text(text)
        self.path(name).chmod(mode)

    def install(self, programs, directory="/usr/local/bin"):
        self.path(directory).mkdir(parents=True, exist_ok=True)
        for program in programs:
            shutil.copy(program, self.path(directory))
