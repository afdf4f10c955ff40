#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""listeners.py PID: lists the sockets that listen in the network of this agent, with the rights of their processes.

Fails if one is not in EXPECTED, or is served with more rights than its row gives. The agent may hold a socket that
another process serves, but must not wait for input on it. It does for port 10250 while that has no
listener, so connect there first. docs/reference/security.md has the same list.
"""
import re
import sys
from pathlib import Path
from typing import NamedTuple

TCP_LISTEN, UDP_UNCONNECTED, UNIX_ACCEPTS = "0A", "07", "00010000"


class Rights(NamedTuple):
    name: str
    uid: int
    capabilities: int
    seccomp: bool
    no_new_privs: bool

    def is_confined(self) -> bool:
        return self.uid != 0 and self.capabilities == 0 and self.seccomp and self.no_new_privs


# The socket; the name of the process that serves it; and why that is not confined, or None.
EXPECTED = [
    (r"(tcp|udp) \d+", "tripod-dns", None),
    (r"tcp 10250", "tripod-port", None),
    (r"udp 8473|packet (0806|86dd)", "tripod-announce", None),
    (r"unix @tripod-logins-\w+", "tripod-logins", None),
    (r"(tcp|udp) \d+|unix @tripod-logins-.*", "haproxy", "HAProxy changes to a user of its own, without a filter"),
    (r"tcp 179|udp \d+", "bird", "BIRD runs as root, and only while a BGP peer is configured"),
    (r"packet 88b5|raw (1|58)", "tripod", "the agent compares a few bytes of its tests of routes"),
    (r"udp 847[24]|tcp 10[678]\d\d", "kernel", "VXLAN, WireGuard and copies of volumes"),
]


def read_rows(pid: int, table: str) -> list[list[str]]:
    path = Path(f"/proc/{pid}/net/{table}")
    return [line.split() for line in path.read_text().splitlines()[1:]] if path.exists() else []


def list_sockets(pid: int) -> list[tuple[int, str]]:
    """Inodes and names. Unix sockets with a file are left out: its mode keeps pods away."""
    found = []
    for kind, state in (("tcp", TCP_LISTEN), ("udp", UDP_UNCONNECTED), ("raw", UDP_UNCONNECTED)):
        rows = read_rows(pid, kind) + read_rows(pid, kind + "6")
        found += [(int(row[9]), f"{kind} {int(row[1].split(':')[1], 16)}") for row in rows if row[3] == state]
    found += [(int(row[8]), f"packet {row[3]}") for row in read_rows(pid, "packet")]
    for row in read_rows(pid, "unix"):
        if row[3] == UNIX_ACCEPTS and row[-1].startswith("@"):
            found.append((int(row[6]), "unix " + row[-1].rstrip("@")))
    return found


def read_rights(process: Path) -> Rights:
    status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
    return Rights(status["Name"].strip(), min(map(int, status["Uid"].split())), int(status["CapPrm"], 16),
                  int(status["Seccomp"]) != 0, int(status["NoNewPrivs"]) != 0)


def read_inodes(process: Path, only_polled: bool) -> set[int]:
    held, polled = set(), set()
    for fd in (process / "fd").iterdir():
        try:
            target = str(fd.readlink())
            if target.startswith("socket:["):
                held.add(int(target[8:-1]))
            elif "eventpoll" in target:
                polled.update(int(i, 16) for i in re.findall(r"tfd:.* ino:(\w+)", (process / "fdinfo" / fd.name).read_text()))
        except FileNotFoundError:
            continue
    return held & polled if only_polled else held


def find_servers(agent: int) -> dict[int, set[Rights]]:
    servers = {}
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "ns/net").readlink() != Path(f"/proc/{agent}/ns/net").readlink():
                continue
            for inode in read_inodes(process, only_polled=process.name == str(agent)):
                servers.setdefault(inode, set()).add(read_rights(process))
        except OSError:  # It has ended.
            continue
    return servers


def judge(socket: str, rights: Rights) -> tuple[bool, str]:
    for pattern, name, reason in EXPECTED:
        if re.fullmatch(pattern, socket) and rights.name == name:
            if reason is not None:
                return True, reason
            return (True, "confined") if rights.is_confined() else (False, "NOT CONFINED")
    return False, "UNEXPECTED"


def main() -> int:
    agent = int(sys.argv[1])
    sockets, servers = list_sockets(agent), find_servers(agent)
    lines, failed = set(), False
    for inode, socket in sockets:
        for r in servers.get(inode, {Rights("kernel", 0, 0, seccomp=False, no_new_privs=False)}):
            is_expected, verdict = judge(socket, r)
            failed |= not is_expected
            lines.add((not is_expected, f"{socket}: {r.name} uid={r.uid} capabilities={r.capabilities:x} "
                                        f"seccomp={r.seccomp:d} no_new_privs={r.no_new_privs:d}: {verdict}"))
    for _, line in sorted(lines):
        print(line)
    return int(failed or not sockets)


if __name__ == "__main__":
    sys.exit(main())
