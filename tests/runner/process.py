# SPDX-License-Identifier: Apache-2.0
"""Runs a job below a supervisor process that adopts whatever the job starts.

Daemons and containers leave the process group of their script. Since the supervisor is their
subreaper, their CPU time counts for the job, and none of them outlives it.
"""
import contextlib
import ctypes
import math
import os
import signal
import time
import traceback
from pathlib import Path
from typing import NamedTuple

from tests.runner.job import Job

PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36
CANNOT_START = 127
STOP_SIGNALS = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP}
SIGNALS = STOP_SIGNALS | {signal.SIGCHLD}


def start(job: Job, log: Path, grace_s: float) -> int:
    """Returns the process id of the supervisor, which ends with the status of the command.

    The caller has blocked SIGNALS. SIGTERM to the supervisor, or the end of the caller, interrupts
    the command as Ctrl-C would; it then has `grace_s` to take its cluster down.
    """
    with log.open("wb") as output:
        pid = os.fork()
        if pid != 0:
            return pid
        status = CANNOT_START
        try:
            os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
            os.dup2(output.fileno(), 1)
            os.dup2(output.fileno(), 2)
            status = supervise(job, grace_s)
        except OSError as error:
            os.write(2, f"cannot run {job.command[0]}: {error.strerror}\n".encode())
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(status)


def supervise(job: Job, grace_s: float) -> int:
    libc = ctypes.CDLL(None)
    libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    libc.prctl(PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)
    # Not a new session: with autogroup scheduling, niceness only counts within one.
    os.setpgid(0, 0)
    os.nice(job.niceness)
    if job.directory:
        job.directory.mkdir(parents=True, exist_ok=True)
        os.chdir(job.directory)
    ignored = {signal.SIGPIPE, signal.SIGXFSZ, signal.SIGQUIT}  # By Python, or by a calling shell.
    pid = os.posix_spawnp(
        job.command[0], job.command, os.environ | job.environment, setpgroup=0, setsigmask=(),
        setsigdef=STOP_SIGNALS | ignored,
    )
    try:
        return wait_for(pid, grace_s)
    finally:
        kill_children()


def wait_for(command: int, grace_s: float) -> int:
    """bash 5.2 loses a signal that arrives between two command substitutions of one word, so the
    interrupt is repeated. The libraries of the scripts ignore it while they clean up."""
    deadline = next_interrupt = math.inf
    while time.monotonic() < deadline:
        pid, status = os.waitpid(-1, os.WNOHANG)
        if pid == command:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code
        if pid != 0:
            continue
        received = signal.sigtimedwait(SIGNALS, min(grace_s / 4, 1))
        now = time.monotonic()
        if received and received.si_signo in STOP_SIGNALS and deadline == math.inf:
            deadline, next_interrupt = now + grace_s, now + grace_s / 4
            for group in groups_of(command):
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(group, signal.SIGINT)
        elif now >= next_interrupt:
            next_interrupt = now + grace_s / 4
            os.killpg(command, signal.SIGINT)
    return 128 + signal.SIGKILL


class Process(NamedTuple):
    name: str
    parent: int
    group: int
    session: int


def processes() -> dict[int, Process]:
    found = {}
    for path in Path("/proc").glob("[0-9]*"):
        try:
            head, _, fields = (path / "stat").read_text(errors="replace").rpartition(")")
        except OSError:
            continue
        if fields:
            found[int(path.name)] = Process(head.partition("(")[2], *map(int, fields.split()[1:4]))
    return found


def groups_of(command: int) -> list[int]:
    """Its own process group first. timeout(1) makes another, and bash runs no trap while it waits for that."""
    in_session = {pid: p for pid, p in processes().items() if p.session == os.getsid(0)}
    groups, generation = [command], {command}
    while generation := {pid for pid, p in in_session.items() if p.parent in generation}:
        groups += [pid for pid in generation if in_session[pid].group == pid]
    return groups


def children() -> dict[int, str]:
    """Names by process id."""
    return {pid: p.name for pid, p in processes().items() if p.parent == os.getpid()}


def kill_children() -> None:
    """Until there is none: those of a killed child are adopted in turn."""
    deadline = time.monotonic() + 10  # A process that waits for a dead file server cannot end.
    named = set()
    while (left := children()) and time.monotonic() < deadline:
        for pid, name in left.items():
            os.kill(pid, signal.SIGKILL)
            if os.waitpid(pid, os.WNOHANG)[0] == 0 and pid not in named:
                named.add(pid)
                os.write(2, f"# killed what was left: {name} ({pid})\n".encode())
        time.sleep(0.01)
