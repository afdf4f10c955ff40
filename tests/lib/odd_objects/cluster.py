# SPDX-License-Identifier: Apache-2.0
"""The cluster under test: one connection to its API, and the observation of its daemons."""
import collections
import contextlib
import glob
import http.client
import json
import os
import re
import signal
import time

from script import Lab, UnixConnection

DAEMONS = ("master-1", "agent-1")
FATAL = re.compile(rb"Sanitizer|assertion failed|runtime error:|out of memory|a thread hangs|starting after a crash")
WAIT_S = 180
SETTLE_S, BUSY_S = 1, 30  # Of CPU.
# The answers with status 500 that kube-apiserver gives too.
ALSO_IN_KUBERNETES = re.compile(b"|".join((
    rb"no preferred addresses|declared merge key|container not found|failed to create typed patch",
    rb"target.name: Required|target.kind: Unsupported",  # BindingREST.Create returns the errors of its validation as they are.
    rb'"message":"resourceVersion: Invalid value: ',  # InterpretGetError passes the storage's error on.
    rb'"message":"unsupported role reference kind: ',  # GetRoleReferenceRules runs before the validation.
    rb"the spec replicas field .* does not exist",  # ScaleREST.Get of custom resources.
    rb"failed to allocate a nodePort: range is full",  # initNodePorts.
)))
IS_THOROUGH = "THOROUGH" in os.environ
FEATURES = {
    "alerts": {"webhookURL": "http://127.0.0.1:9/", "for": "30s", "workloads": True, "notices": True},
    "audit": {"auditPolicyFile": "policy.json", "auditLogPath": "/var/log/audit.log"},
    "acme": {"server": "https://127.0.0.1:9/", "domains": [{"name": "test", "namespaces": ["*"]}]},
}


class Finding(Exception):
    pass


def read_stat(path):
    """The fields of a stat file in /proc, from the state on."""
    try:
        with open(path) as f:
            return f.read().rsplit(")", 1)[1].split()
    except (OSError, IndexError):
        return ["Z"] + ["0"] * 12


def seconds_of(stat):
    return (int(stat[11]) + int(stat[12])) / os.sysconf("SC_CLK_TCK")


class Api:
    """Requests on one connection. A subclass has connect(), and check(), which raises a Finding about a daemon."""

    def __init__(self):
        self.connection = self.connect()
        self.statuses = collections.Counter()
        self.internal_errors = {}  # One example for each beginning of a message.
        self.last_request = ""

    def call(self, method, path, body=None, media="json", accept="json", user=None, stream=False):
        """The status and the body. Of a stream only the status is read."""
        headers = {"Content-Type": "application/" + media, "Accept": "application/" + accept}
        if user:
            headers["Impersonate-User"] = user
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body, separators=(",", ":"), ensure_ascii=False).encode()
        if len(body or b"") > 3 << 20:  # The server would close the connection before it has all.
            return 413, b""
        self.last_request = f"{method} {path[:300]} ({media}, accepts {accept})"
        connection = self.connect() if stream else self.connection
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            self.statuses[response.status] += 1
            answer = b"" if stream and response.status != 500 else response.read()
            if response.status == 500 and not ALSO_IN_KUBERNETES.search(answer):
                self.internal_errors[re.sub(rb'^.*?"message":|[0-9]', b"", answer[:200])[:50]] = f"{self.last_request[:120]}: {answer[:300]}"
            return response.status, answer
        except (OSError, http.client.HTTPException) as e:
            connection.close()
            time.sleep(1)
            self.check()
            raise Finding(f"no response: {e!r}")
        finally:
            if stream:
                connection.close()

    def get(self, path, accept="json"):
        """None if there is no such object. Any other failure is a finding."""
        status, body = self.call("GET", path, accept=accept)
        if status not in (200, 404):
            raise Finding(f"cannot read: {status} {body[:300]}")
        return json.loads(body) if status == 200 else None


class Cluster(Lab, Api):
    Error = Finding

    def __init__(self, directory):
        Lab.__init__(self, directory)
        Api.__init__(self)
        self.pids, self.logs = {}, {}

    def connect(self):
        return UnixConnection(f"{self.dir}/master-1/api.sock", WAIT_S)

    def enable_features(self):
        """Their servers do not exist."""
        for setting in ("traefikMiddlewares", "volumeSnapshots"):
            self.run("settings", "set", setting, "true")
        with open(f"{self.dir}/policy.json", "w") as f:
            json.dump({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "RequestResponse", "users": ["odd"]}]}, f)
        for setting, document in FEATURES.items():
            with open(f"{self.dir}/setting.json", "w") as f:
                json.dump(document, f)
            self.run("settings", "set", setting, f.name)
        for path in ("traefik.io/v1alpha1/middlewares", *(f"snapshot.storage.k8s.io/v1/volumesnapshot{s}" for s in ("s", "classes", "contents"))):
            self.wait(f"{path} is served", lambda: self.call("GET", "/apis/" + path)[0] == 200)
        self.run("user", "create", "odd", "--out", f"{self.dir}/odd.conf")

    def create(self):
        self.logs, self.starts = {}, collections.Counter()
        self.start()
        for setting in ("gatewayAPI", "helmCharts"):
            self.run("settings", "set", setting, "true")
        if IS_THOROUGH:
            self.enable_features()
        # The sanitizers slow a thread down about fourfold. The watchdog warns at half of its limit.
        with open(f"{self.dir}/conf/master-1.json", "r+") as f:
            config = {**json.load(f), "stallMs": 20000}
            f.seek(0)
            json.dump(config, f)
            f.truncate()
        self.restart()
        for path in ("gateway.networking.k8s.io/v1/gatewayclasses/tripod", "helm.cattle.io/v1/helmcharts"):
            self.wait(f"{path} is served", lambda: self.call("GET", "/apis/" + path)[0] == 200)

    def destroy(self):
        for pid in self.pids.values():
            if self.is_running(pid):
                os.kill(pid, signal.SIGKILL)
        self.pids = {}
        self.run("lab", "down", "--purge", "--yes")

    def start(self):
        self.connection.close()
        self.starts.update(DAEMONS)
        self.run("lab", "up", "--masters", "1", "--agents", "1")
        for name in DAEMONS:
            self.pids[name] = self.pid_of(name)
            if name not in self.logs:
                self.logs[name] = open(f"{self.dir}/log/{name}.log", "rb")

    def stop(self):
        """An orderly end, at which LeakSanitizer reports."""
        self.connection.close()
        for name in reversed(DAEMONS):
            self.check()
            pid = self.pids.pop(name)
            os.kill(pid, signal.SIGTERM)
            self.wait(f"{name} stops", lambda: not self.is_running(pid))
        self.check()

    def restart(self):
        self.stop()
        self.start()

    @staticmethod
    def is_running(pid):
        return read_stat(f"/proc/{pid}/stat")[0] != "Z"

    def check(self):
        """A daemon may restart itself and keep its pid, so its log counts too."""
        for name, log in self.logs.items():
            text = log.read()
            if found := FATAL.search(text):
                time.sleep(5)  # A report takes time to write.
                report = text[text.rfind(b"\n", 0, found.start()) + 1:] + log.read()
                raise Finding(f"{name}: {report[:4000].decode(errors='replace')}")
            self.starts[name] -= text.count(b"msg=starting ")
            if self.starts[name] < 0:
                raise Finding(f"{name} has restarted itself")
        for name, pid in self.pids.items():
            if not self.is_running(pid):
                raise Finding(f"{name} has ended")

    def cpu_seconds(self):
        return sum(seconds_of(read_stat(f"/proc/{pid}/stat")) for pid in self.pids.values())

    def running_threads(self):
        """Their CPU time, by directory, name and the number of times that they have slept."""
        threads = {}
        for path in (path for pid in self.pids.values() for path in glob.glob(f"/proc/{pid}/task/*")):
            if (stat := read_stat(path + "/stat"))[0] == "R":
                with contextlib.suppress(OSError), open(path + "/status") as f:
                    threads[(path, *re.findall(r"(?m)^(?:Name|voluntary_ctxt_switches):\s(.*)", f.read()))] = seconds_of(stat)
        return threads

    def settle(self):
        """Waits for controllers, scheduler and agent. Judges by CPU time, which does not depend on the machine's load."""
        end, pause, awake_since = self.cpu_seconds() + SETTLE_S, 0.05, {}
        while True:
            time.sleep(pause)
            pause = min(1.5 * pause, 1)
            self.check()
            threads = self.running_threads()
            # Controllers may undo each other's work forever, but they sleep in between.
            if not threads or self.cpu_seconds() > end and not threads.keys() & awake_since.keys():
                return
            for thread, seconds in threads.items():
                if seconds - awake_since.setdefault(thread, seconds) > BUSY_S:
                    raise Finding(f"the thread {thread[1]} is busy for {BUSY_S} s without a pause")

    def wait(self, what, condition):
        end, pause = time.monotonic() + WAIT_S, 0.02
        while not condition():
            self.check()
            if time.monotonic() > end:
                raise Finding(f"waited in vain until {what}")
            time.sleep(pause)
            pause = min(2 * pause, 1)
