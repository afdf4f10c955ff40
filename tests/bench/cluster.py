# SPDX-License-Identifier: Apache-2.0
"""For benchmarks: three masters of `tripod lab up` in a temporary directory, and requests as their administrator."""
import http.client
import json
import os
import sys
import tempfile
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lib"))
from script import Lab  # noqa: E402

CONNECTIONS = 8


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Cluster(Lab):
    """Masters are numbered from 0."""

    def __init__(self, build, name):
        super().__init__(tempfile.mkdtemp(prefix=f"tripod-bench-{name}.", dir="/tmp"), build)

    def up(self, *options):
        super().up(*options, *(() if "--agents" in options else ("--agents", "0")))
        self.hosts = list(self.addresses.values())
        self.pids = [self.pid_of(name) for name in self.addresses]

    def leader(self):
        return list(self.addresses).index(self.leader_name())

    def connect(self, master=0):
        return http.client.HTTPSConnection(self.hosts[master % 3], 6443, context=self.context, timeout=120)

    def ask(self, c, method, path, body=None):
        """The body of the response. An object that exists already is no error."""
        c.request(method, path, json.dumps(body) if body is not None else None, {"Content-Type": "application/json"})
        r = c.getresponse()
        data = r.read()
        if r.status >= 300 and r.status != 409:
            raise RuntimeError(f"{method} {path}: {r.status} {data[:300]!r}")
        return data

    def create(self, make, begin, end):
        """Objects begin to end, over several connections. make(i) returns the path and the object."""
        failures = []

        def run(k):
            c = self.connect(k)
            try:
                for i in range(begin + k, end, CONNECTIONS):
                    self.ask(c, "POST", *make(i))
            except (RuntimeError, OSError) as e:
                failures.append(e)

        threads = [threading.Thread(target=run, args=(k,)) for k in range(CONNECTIONS)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        if failures:
            raise failures[0]

    def cpu(self):
        """CPU seconds of all masters."""
        return sum(cpu_seconds(pid) for pid in self.pids)

    def rss_kib(self):
        """Private memory of the largest master that runs."""
        sizes = [0]
        for master in (1, 2, 3):
            try:
                with open(f"/proc/{self.pid_of(f'master-{master}')}/status") as f:
                    sizes += [int(line.split()[1]) for line in f if line.startswith("RssAnon:")]
            except (FileNotFoundError, ProcessLookupError, ValueError):
                pass
        return max(sizes)
