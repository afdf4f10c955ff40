# SPDX-License-Identifier: Apache-2.0
"""Clusters for scripts: three members of etcd or of Tripod, with TLS, on loopback or each in a network namespace of its own.

The caller ends each cluster with close(). Processes are started and ended by their ids and have time limits.
"""
import json
import os
import signal
import subprocess
import time

from script import until_ok

TREE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("BUILD", os.path.join(TREE, "build/release"))
TOOLS = os.environ.get("TOOLS", os.path.join(TREE, "build/tools/bin"))
MEMBERS = 3
CLIENT_PORT = 2379


def run(*command, timeout=60, check=True, stdin=None):
    """Output is captured; stdin is text or None."""
    r = subprocess.run(command, timeout=timeout, capture_output=True, text=True, input=stdin or "")
    if check and r.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: exit status {r.returncode}: {r.stdout}{r.stderr}")
    return r


class Loopback:
    """Members on addresses of 127/8, in the namespace that the script runs in."""

    def __init__(self, subnet):
        self.subnet = subnet

    def address(self, i):
        return f"127.{self.subnet}.{i + 1}"

    def in_member(self, i):
        return []

    def in_client(self):
        return []

    def close(self):
        pass


class Namespaces:
    """A bridge in a namespace, where the client runs, and a namespace for each member."""

    def __init__(self, name):
        self.name = name
        self.fabric = name
        self.made = []
        self.add(self.fabric)
        self.ip(self.fabric, "link", "add", "br0", "type", "bridge")
        self.ip(self.fabric, "addr", "add", "10.211.7.254/24", "dev", "br0")
        self.ip(self.fabric, "link", "set", "br0", "up")
        for i in range(MEMBERS):
            space = self.member(i)
            self.add(space)
            run("ip", "link", "add", f"p{i}", "netns", self.fabric, "type", "veth", "peer", "name", "eth0", "netns", space)
            self.ip(self.fabric, "link", "set", f"p{i}", "master", "br0", "up")
            self.ip(space, "addr", "add", f"{self.address(i)}/24", "dev", "eth0")
            self.ip(space, "link", "set", "eth0", "up")

    def add(self, space):
        run("ip", "netns", "add", space)
        self.made.append(space)
        self.ip(space, "link", "set", "lo", "up")

    def ip(self, space, *command):
        run("ip", "-n", space, *command)

    def member(self, i):
        return f"{self.name}-{i}"

    def address(self, i):
        return f"10.211.7.{i + 1}"

    def in_member(self, i):
        return ["ip", "netns", "exec", self.member(i)]

    def in_client(self):
        return ["ip", "netns", "exec", self.fabric]

    def link(self, i, state):
        self.ip(self.fabric, "link", "set", f"p{i}", state)

    def close(self):
        for space in reversed(self.made):
            run("ip", "netns", "del", space, check=False)


class System:
    """Three members. A subclass says how one is started."""

    name = watches_metric = ""

    def __init__(self, net, directory, build=BUILD, tools=TOOLS):
        self.net = net
        self.dir = directory
        self.build = build
        self.tools = tools
        self.processes = [None] * MEMBERS
        os.makedirs(directory, mode=0o700)
        self.prepare()

    def start(self, i):
        log = open(os.path.join(self.dir, f"m{i}.log"), "ab")
        self.processes[i] = subprocess.Popen(
            [*self.net.in_member(i), *self.command(i)], stdout=log, stderr=log, stdin=subprocess.DEVNULL
        )
        log.close()

    def stop(self, i, how=signal.SIGTERM, timeout=20):
        p = self.processes[i]
        if p is None:
            return
        p.send_signal(how)
        try:
            p.wait(timeout)
        except subprocess.TimeoutExpired:
            p.kill()
            p.wait()
        self.processes[i] = None

    def start_all(self):
        for i in range(MEMBERS):
            self.start(i)
        return self.wait_healthy(range(MEMBERS))

    def stop_all(self):
        for i in range(MEMBERS):
            if self.processes[i] is not None:
                self.processes[i].send_signal(signal.SIGTERM)
        for i in range(MEMBERS):
            self.stop(i)

    def kill_all(self):
        for i in range(MEMBERS):
            self.stop(i, signal.SIGKILL)

    def pids(self):
        return [p.pid for p in self.processes if p is not None]

    def endpoints(self):
        return [f"{self.net.address(i)}:{CLIENT_PORT}" for i in range(MEMBERS)]

    def healthy(self, i):
        """The member answers a consistent read: what /health stands for on both."""
        r = subprocess.run(
            [*self.net.in_client(), "curl", "-sf", "-m", "1", "--cacert", self.ca, "--cert", self.cert,
             "--key", self.key, f"https://{self.net.address(i)}:{CLIENT_PORT}/health"],
            capture_output=True, text=True)
        return r.returncode == 0 and '"true"' in r.stdout

    def wait_healthy(self, members, timeout=60):
        begin = time.monotonic()
        while not all(self.healthy(i) for i in members):
            if time.monotonic() - begin > timeout:
                raise RuntimeError(f"{self.name} is not healthy after {timeout} s, see {self.dir}")
            time.sleep(0.01)
        return time.monotonic() - begin

    def leader(self):
        """Waits for the end of an election."""
        def leaders():
            entries = json.loads(self.etcdctl("endpoint", "status", "-w", "json").stdout)
            return [e["Endpoint"] for e in entries if e["Status"].get("leader") == e["Status"]["header"]["member_id"]]

        if not (found := until_ok(10, leaders)):
            raise RuntimeError(f"{self.name} has no leader")
        return self.endpoints().index(found[0].removeprefix("https://"))

    def watches(self, i):
        """The number of watches that a member serves."""
        r = run(*self.net.in_client(), "curl", "-sSf", "--cacert", self.ca, "--cert", self.cert, "--key", self.key,
                f"https://{self.endpoints()[i]}/metrics")
        return next(int(line.split()[1]) for line in r.stdout.splitlines() if line.startswith(self.watches_metric + " "))

    def etcdctl(self, *command, check=True, timeout=60, members=range(MEMBERS), stdin=None):
        return run(*self.net.in_client(), f"{self.tools}/etcdctl", "--cacert", self.ca, "--cert", self.cert, "--key", self.key,
                   "--endpoints", ",".join(f"https://{self.net.address(i)}:{CLIENT_PORT}" for i in members), *command,
                   check=check, timeout=timeout, stdin=stdin)

    def tls(self):
        return ["--ca", self.ca, "--cert", self.cert, "--key", self.key]

    def load(self, mode, *options, endpoints=None, background=False, timeout=300):
        command = [*self.net.in_client(), f"{self.build}/tests/bench/etcdload", mode,
                   "--endpoints", ",".join(endpoints or self.endpoints()), *self.tls(), "--pids", ",".join(map(str, self.pids())), *options]
        if background:
            return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        r = subprocess.run(command, timeout=timeout, capture_output=True, text=True)
        if r.returncode != 0:
            raise RuntimeError(f"{self.name}: {mode} failed: {r.stdout}{r.stderr}")
        return json.loads(r.stdout)


class Etcd(System):
    name = "etcd"
    watches_metric = "etcd_debugging_mvcc_watcher_total"

    def prepare(self):
        pki = os.path.join(self.dir, "pki")
        os.makedirs(pki)
        self.ca, self.cert, self.key = (os.path.join(pki, n) for n in ("ca.crt", "client.crt", "client.key"))
        # 127.0.0.1 too: etcd compares a peer's certificate with the address that the connection comes from.
        names = ",".join(f"IP:{a}" for a in [*(self.net.address(i) for i in range(MEMBERS)), "127.0.0.1"])
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=ca",
            "-keyout", f"{pki}/ca.key", "-out", self.ca)
        for name in ("server", "client"):
            self.sign(pki, name, names)
        self.version = run(f"{self.tools}/etcd", "--version").stdout.split()[2]

    def sign(self, pki, name, names):
        run("openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}", "-keyout",
            f"{pki}/{name}.key", "-out", f"{pki}/{name}.csr")
        with open(f"{pki}/{name}.ext", "w") as f:
            f.write(f"subjectAltName={names}\nextendedKeyUsage=serverAuth,clientAuth\n")
        run("openssl", "x509", "-req", "-in", f"{pki}/{name}.csr", "-CA", self.ca, "-CAkey", f"{pki}/ca.key", "-CAcreateserial",
            "-days", "2", "-extfile", f"{pki}/{name}.ext", "-out", f"{pki}/{name}.crt")

    def command(self, i):
        pki = os.path.join(self.dir, "pki")
        address = self.net.address(i)
        cluster = ",".join(f"m{k}=https://{self.net.address(k)}:2380" for k in range(MEMBERS))
        identity = [f"{pki}/server.crt", f"{pki}/server.key", self.ca]
        return [f"{self.tools}/etcd", "--name", f"m{i}", "--data-dir", os.path.join(self.dir, f"m{i}"),
                "--listen-client-urls", f"https://{address}:2379", "--advertise-client-urls", f"https://{address}:2379",
                "--listen-peer-urls", f"https://{address}:2380", "--initial-advertise-peer-urls", f"https://{address}:2380",
                "--initial-cluster", cluster, "--log-level", "warn",
                "--cert-file", identity[0], "--key-file", identity[1], "--trusted-ca-file", identity[2], "--client-cert-auth",
                "--peer-cert-file", identity[0], "--peer-key-file", identity[1], "--peer-trusted-ca-file", identity[2],
                "--peer-client-cert-auth"]


class Tripod(System):
    name = "tripod"
    watches_metric = "tripod_etcd_watches"

    def prepare(self):
        self.program = os.path.join(self.build, "tripod")
        pki = os.path.join(self.dir, "pki")
        run(self.program, "certs", "init", "--pki-dir", pki)
        self.ca, self.cert, self.key = (os.path.join(pki, n) for n in ("etcd-ca.crt", "etcd-client.crt", "etcd-client.key"))
        for i in range(MEMBERS):
            with open(os.path.join(self.dir, f"m{i}.json"), "w") as f:
                json.dump({"cluster": "bench", "name": f"m{i}", "dir": os.path.join(self.dir, f"m{i}"), "pki": pki, "storeOnly": True,
                           "masters": [{"name": f"m{k}", "address": self.net.address(k)} for k in range(MEMBERS)],
                           "historyMs": -1}, f)  # As etcd: old revisions stay until a client compacts.
        self.version = run(self.program, "--version", check=False).stdout.strip() or "this tree"

    def command(self, i):
        return [self.program, "master", "--config", os.path.join(self.dir, f"m{i}.json")]
