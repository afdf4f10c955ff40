# SPDX-License-Identifier: Apache-2.0
"""For benchmarks: three masters of `tripod up` in a temporary directory, and requests as their administrator."""
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import threading

CONNECTIONS = 8


def cpu_seconds(pid):
    with open(f"/proc/{pid}/stat") as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Cluster:
    """Masters are numbered from 0."""

    def __init__(self, build, name):
        self.tripod = os.path.join(build, "tripod")
        self.dir = tempfile.mkdtemp(prefix=f"tripod-bench-{name}.", dir="/tmp")

    def up(self, *options):
        """Also starts masters that have ended."""
        subprocess.run([self.tripod, "up", "--agents", "0", "--dir", self.dir, *options], check=True, timeout=1800, capture_output=True)
        with open(f"{self.dir}/conf/master-1.json") as f:
            self.hosts = [m["address"] for m in json.load(f)["masters"]]
        self.pids = [self.pid_of(f"master-{i + 1}") for i in range(3)]
        self.context = ssl.create_default_context(cafile=f"{self.dir}/pki/ca.crt")
        self.context.load_cert_chain(f"{self.dir}/pki/admin.crt", f"{self.dir}/pki/admin.key")

    def down(self):
        subprocess.run([self.tripod, "down", "--purge", "--dir", self.dir], timeout=120, capture_output=True)
        shutil.rmtree(self.dir, ignore_errors=True)

    def pid_of(self, daemon):
        with open(f"{self.dir}/run/{daemon}.pid") as f:
            return int(f.read())

    def leader(self):
        out = subprocess.run([self.tripod, "status", "--dir", self.dir, "-o", "json"], timeout=60, capture_output=True).stdout
        return next(int(m["name"].split("-")[1]) - 1 for m in json.loads(out)["members"] if m["role"] == "leader")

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
