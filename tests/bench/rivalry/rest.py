# SPDX-License-Identifier: Apache-2.0
"""What a machine at rest spends on all but the application. Figures are means of the machines.

The totals of CPU and writes come from cgroup and device, so they include short-lived processes and the file system's journal.
"""
import collections
import contextlib
import os
import time
from pathlib import Path

from rival.machine import SCAFFOLDING, find_cgroups
from servers import run

from . import application, memory

WRITEBACK_SECONDS = 30  # The default of vm.dirty_expire_centisecs, whatever this machine has.
SECTOR_BYTES = 512
COLUMNS = {"count": "processes", "memory": "MiB", "anonymous": "anonymous", "cpu": "CPU, %", "written": "kB/s"}


def accounting_group(pid):
    groups = find_cgroups(pid)
    return next(group for group in groups.values() if (group / "cpuacct.usage").exists() or (group / "cgroup.type").exists())


def group_seconds(group):
    if (group / "cpuacct.usage").exists():
        return int((group / "cpuacct.usage").read_text()) / 1e9
    return int((group / "cpu.stat").read_text().split()[1]) / 1e6


def name_process(pid):
    """With its subcommand, if it has one."""
    name = Path(f"/proc/{pid}/comm").read_text().strip()
    if name in ("tripod", "k0s"):
        return " ".join([name, *Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1:2]])
    return name


def read_process(pid):
    nanoseconds = sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))
    written = int(Path(f"/proc/{pid}/io").read_text().split("write_bytes:")[1].split()[0])
    return collections.Counter(cpu=nanoseconds / 1e7, written=written / 1000)


class Reading:
    """The counters of a machine. Divided by seconds, they are in percent of a core and in kB/s."""

    def __init__(self, machine):
        top = accounting_group(machine.init)
        if top.name == "daemons":  # In the hierarchy of the CPU, `confine` moves its command there.
            top = top.parent
        self.names, self.processes, containers = {}, {}, set()
        for pid in (pid for path in top.rglob("cgroup.procs") for pid in path.read_text().split()):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                name = name_process(pid)
                if name == application.PROGRAM:
                    containers.add(accounting_group(pid))
                elif name not in SCAFFOLDING:
                    self.names[pid], self.processes[pid] = name, read_process(pid)
        for group in containers:
            assert self.names.keys().isdisjoint((group / "cgroup.procs").read_text().split()), "only the application is subtracted"
        device = machine.path("/var/lib").stat().st_dev
        sectors = int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6])
        seconds = group_seconds(top) - sum(map(group_seconds, containers))
        self.total = collections.Counter(cpu=seconds * 100, written=sectors * SECTOR_BYTES / 1000)
        self.time = time.monotonic()


def idle(machines, seconds):
    for passed in range(0, seconds, WRITEBACK_SECONDS):
        time.sleep(min(seconds - passed, WRITEBACK_SECONDS))
        run("sync", "--file-system", *(str(machine.path("/var/lib")) for machine in machines))


def divide(figures, divisor):
    return {key: value / divisor for key, value in figures.items()}


def list_costs(before, after):
    """Yields pairs of a program's name, or "all", and figures to add to it."""
    seconds = after.time - before.time
    yield "all", divide(after.total - before.total, seconds)
    for pid in before.processes.keys() & after.processes.keys():
        yield after.names[pid], divide(after.processes[pid] - before.processes[pid], seconds)
    for pid, share in memory.share_out(after.names):
        for name in ("all", after.names[pid]):
            yield name, {"count": 1, **share}


def print_costs(costs):
    print(f"{'':20}", *(f"{title:>10}" for title in COLUMNS.values()))
    for name in sorted(costs, key=lambda name: -costs[name]["memory"]):
        print(f"{name:20}", *(f"{costs[name][key]:10.2f}" for key in COLUMNS))


def measure(cluster, settling_seconds, seconds):
    idle(cluster.machines, settling_seconds)
    first = list(map(Reading, cluster.machines))
    idle(cluster.machines, seconds)
    last = list(map(Reading, cluster.machines))
    costs = collections.defaultdict(collections.Counter)
    for before, after in zip(first, last):
        for name, figures in list_costs(before, after):
            costs[name].update(divide(figures, len(cluster.machines)))
    print_costs(costs)
    return {key: costs["all"][key] for key in COLUMNS}
