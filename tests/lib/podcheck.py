# SPDX-License-Identifier: Apache-2.0
"""For tests/e2e/agent/pod-*: drives tests/e2e/podcheck (real containers, a cluster in memory).

    import podcheck
    t = podcheck.Test()
    pod = t.run("name", {"containers": [...]})
    t.check("what is shown", condition)
    t.end()

Everything is below one directory and one cgroup of its own. end() removes both, also when the
test fails, and reports what was left behind as a failure.
"""
import atexit
import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import uuid

import image as oci_image
from script import BUSY, check, exit_status, failures, until_ok

TREE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("BUILD", TREE + "/build/release")
CRI = os.environ.get("CRI_SOCKET")  # Of a runtime that replaces the built-in one; see long/pods-on-cri.
BACK_END = os.environ.get("BACK_END")
OCI_RUNTIME = os.environ.get("OCI_RUNTIME", "runc")
APPLETS = "sh sleep cat echo ls env id hostname true false dd head tail kill ps touch test grep wget nc chmod mount printf seq unshare tr readlink"


def container(name, script, **more):
    return {"name": name, "image": "busybox", "command": ["sh", "-c", script], **more}


class Test:
    def __init__(self, disk=None):
        """disk: everything lies on a file system of that size ("64m")."""
        subprocess.run([TREE + "/tests/lib/hosts/unit-limits", str(os.getpid()), TREE + "/dist/tripod-agent.service.in"], check=True)
        self.dir = tempfile.mkdtemp(prefix="tripod-pods.", dir="/tmp")
        if disk:
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=" + disk, "disk", self.dir], check=True)
        name = "pods-" + uuid.uuid4().hex[:7]
        self.work = f"{self.dir}/{name}"
        self.cgroup = "podcheck-" + name
        self.process = None
        self.runtime = "unix://" + CRI if CRI else OCI_RUNTIME
        os.mkdir(self.work)
        self.make_root()
        atexit.register(self.remove)
        signal.signal(signal.SIGTERM, lambda *a: sys.exit(1))
        self.start([])

    def make_root(self):
        root = self.dir + "/root"
        for d in ("bin", "etc", "tmp", "proc", "sys", "dev"):
            os.makedirs(root + "/" + d)
        shutil.copy("/bin/busybox" if os.path.exists("/bin/busybox") else "/usr/bin/busybox", root + "/bin/busybox")
        for name in APPLETS.split():
            os.symlink("busybox", root + "/bin/" + name)
        open(root + "/etc/passwd", "w").write("root:x:0:0::/:/bin/sh\napp:x:1000:1000::/:/bin/sh\n")
        open(root + "/etc/group", "w").write("root:x:0:\nstaff:x:50:app\n")
        os.chmod(root + "/tmp", 0o1777)
        if CRI:
            self.import_root(root)

    def import_root(self, root):
        """It is also the image of sandboxes."""
        shutil.copy(BUILD + "/tripod-pause", root + "/pause")
        archive = self.dir + "/image.tar"
        oci_image.main(root, "busybox", archive, subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip(),
                       {"Env": ["FROM_IMAGE=yes"], "Cmd": ["/pause"]})
        for name in "docker.io/library/busybox:latest", "registry.k8s.io/pause:3.10":
            subprocess.run(["bash", "-c", '. "$tree/tests/lib/cri.sh"; cri_import "$@"', "-", archive, name], check=True)

    # ---- the driver ----

    def start(self, pods):
        """pods: what the cluster has when the agent begins to look; None: it does not reach the cluster."""
        self.log = open(self.dir + "/log", "a")
        self.process = subprocess.Popen(
            [BUILD + "/tests/e2e/podcheck", self.work, self.dir + "/root", BUILD + "/tripod-pause", self.runtime],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, text=True)
        line = self.process.stdout.readline().strip()
        if line != "ready":
            print("FAIL the driver starts: " + open(self.dir + "/log").read()[-300:])
            sys.exit(1)
        if pods is None:
            return
        for pod in pods:
            self.put(pod)
        self.send("watch")

    def send(self, command):
        try:
            self.process.stdin.write(command + "\n")
            self.process.stdin.flush()
            answer = self.process.stdout.readline()
        except BrokenPipeError:
            answer = ""
        if not answer:
            print(f"FAIL the driver lives: {self.process.wait()}\n--- log\n" + open(self.dir + "/log").read()[-6000:])
            sys.exit(1)
        return answer.strip()

    def kill(self):
        """As kill -9 of an agent. What the cluster had is kept for put_back."""
        self.process.kill()
        self.process.wait()

    def quit(self):
        self.process.stdin.write("quit\n")
        self.process.stdin.flush()
        return self.process.wait(timeout=60)

    # ---- objects ----

    def put(self, obj):
        path = self.dir + "/object.json"
        json.dump({"apiVersion": "v1", "kind": "Pod", **obj}, open(path, "w"))
        answer = self.send("put " + path)
        if answer != "ok":
            print(f"FAIL the driver takes a pod: {answer}\n--- log\n" + open(self.dir + "/log").read()[-4000:])
            sys.exit(1)

    def get(self, name, resource="pods"):
        text = self.send(f"get {resource} {name}")
        return None if text == "none" else json.loads(text)

    def events(self, name):
        return self.send("events " + name)

    def pod(self, name, spec, **meta):
        return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default", "uid": str(uuid.uuid4()), **meta},
                "spec": {"nodeName": "node-1", "terminationGracePeriodSeconds": 1, "dnsPolicy": "Default", **spec}}

    def run(self, name, spec, until=None, seconds=10, **meta):
        self.put(self.pod(name, spec, **meta))
        return self.wait(name, until or (lambda p: phase(p) == "Running" and ready(p)), seconds)

    def wait(self, name, until, seconds=10):
        end = time.monotonic() + BUSY * seconds
        while True:
            pod = self.get(name)
            if until(pod) or time.monotonic() > end:
                return pod
            time.sleep(0.02)

    def delete(self, name, grace=None, seconds=15):
        pod = self.get(name)
        if grace is None:
            grace = pod["spec"]["terminationGracePeriodSeconds"]
        self.send(f"delete {name} {grace}")
        return self.wait(name, lambda p: p is None, seconds) is None

    def logs(self, name, c="c", n=0):
        for path in glob.glob(f"{self.work}/logs/default_{name}_*/{c}/{n}.log"):
            return open(path).read()
        return ""

    def text(self, name, c="c", n=0):
        """A log without its prefixes."""
        if BACK_END == "docker":
            return "".join(json.loads(line)["log"] for line in self.logs(name, c, n).split("\n")[:-1])
        return "".join(line.split(" ", 3)[3] for line in self.logs(name, c, n).splitlines(True) if line.count(" ") >= 3)

    def pid(self, name, c="c", n=0):
        pod = self.get(name)
        path = f"{self.work}/pods/{pod['metadata']['uid']}/containers/{c}/{n}"
        if CRI:
            until_ok(10, lambda: os.path.exists(path + "/layer"))
        return int(open(path + "/pidfile").read()), None if CRI else int(open(path + "/conmon.pid").read())

    # ---- reports ----

    def check(self, name, ok, shown=""):
        check(name, ok, shown)

    def mounts(self):
        return [line.split()[1] for line in open("/proc/mounts") if self.dir + "/" in line.split()[1]]

    def cgroups(self):
        found = []
        for root, directories, _ in os.walk("/sys/fs/cgroup"):
            found += [root + "/" + f for f in directories if f == self.cgroup or self.cgroup + "/" in root + "/"]
            directories[:] = [f for f in directories if f != self.cgroup]
        return found

    def processes(self):
        found = []
        for path in glob.glob("/proc/[0-9]*"):
            try:
                line = open(path + "/cmdline").read().replace("\0", " ")
                state = open(path + "/stat").read().rsplit(")", 1)[1].split()[0]
            except OSError:
                continue
            if self.dir in line and state != "Z" and int(path[6:]) not in (os.getpid(), self.process.pid):
                found.append(line)
        return found

    def gone(self, seconds=10):
        """All pods are deleted: waits until nothing of them is left."""
        until_ok(seconds, lambda: self.send("idle") == "ok")
        until_ok(seconds, lambda: not self.processes())

    def end(self):
        self.gone()
        left = [p for directory in ("pods", "images", "logs", "log-links") for p in glob.glob(f"{self.work}/{directory}/*")]
        left += [p for p in glob.glob(self.work + "/runtime/*") if len(os.path.basename(p)) == 64]
        self.check("no directory is left", not left, left)
        self.check("no mount is left", not self.mounts(), self.mounts())
        self.check("no process is left", not self.processes(), self.processes())
        # The agent keeps a cgroup with processes, which include zombies that the machine's init has yet to reap.
        counts = [pathlib.Path(path, "pids.current") for path in self.cgroups()]
        until_ok(10, lambda: all(not count.exists() or count.read_text() == "0\n" for count in counts))
        self.check("the driver closes", self.quit() == 0)
        self.check("no control group is left", not self.cgroups(), self.cgroups())
        if failures:
            print("--- log\n" + open(self.dir + "/log").read()[-4000:])
        sys.exit(exit_status())

    def remove(self):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)  # A second one would leave containers behind.
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        for path in glob.glob(self.work + "/pods/*/containers/*/*/pidfile") + glob.glob(
                self.work + "/pods/*/containers/*/*/conmon.pid") + glob.glob(self.work + "/pods/*/sandbox/pause"):
            try:
                os.kill(int(open(path).read().split()[0]), signal.SIGKILL)
            except (OSError, ValueError, IndexError):
                pass
        for _ in range(50):
            left = self.mounts()
            for path in reversed(left):
                subprocess.run(["umount", "-l", path], stderr=subprocess.DEVNULL)
            for path in reversed(self.cgroups()):
                for root, directories, _ in os.walk(path, topdown=False):
                    try:
                        os.rmdir(root)
                    except OSError:
                        pass
            if not left and not self.cgroups():
                break
            time.sleep(0.1)
        subprocess.run(["umount", "-l", self.dir], stderr=subprocess.DEVNULL)
        shutil.rmtree(self.dir, ignore_errors=True)


def phase(pod):
    return (pod or {}).get("status", {}).get("phase")


def condition(pod, kind):
    for c in (pod or {}).get("status", {}).get("conditions", []):
        if c["type"] == kind:
            return c
    return {}


def ready(pod):
    return condition(pod, "Ready").get("status") == "True"


def status(pod, name="c"):
    s = (pod or {}).get("status", {})
    for c in s.get("containerStatuses", []) + s.get("initContainerStatuses", []) + s.get("ephemeralContainerStatuses", []):
        if c["name"] == name:
            return c
    return {}


def state(pod, name="c", kind="terminated"):
    """With the members that a zero hides."""
    found = status(pod, name).get("state", {}).get(kind, {})
    return {"exitCode": 0, "reason": "", "message": "", **found} if found else {}


def last(pod, name="c"):
    found = status(pod, name).get("lastState", {}).get("terminated", {})
    return {"exitCode": 0, **found} if found else {}


def restarts(pod, name="c"):
    return status(pod, name).get("restartCount", 0)
