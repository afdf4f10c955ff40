# SPDX-License-Identifier: Apache-2.0
"""One of the two copies of a pod: its requests to the API, and what is known of it."""
import contextlib
import itertools
import json
import struct
import threading
import urllib.parse
from pathlib import Path

from nodes import AGENT, DIR
from script import Client, must

CGROUP_PARENTS = ("kubepods", "kubepods/burstable", "kubepods/besteffort", f"tripod/{AGENT}", f"tripod/{AGENT}/besteffort")
CGROUP_FILES = ("cpu.shares", "cpu.cfs_quota_us", "memory.limit_in_bytes", "pids.max", "cpu.weight", "cpu.max", "memory.max")

api = Client(DIR / "data/master/api.sock", timeout=900)
twins = {}  # By namespace and name.


def follow(resource):
    for line in api.begin("GET", f"/api/v1/{resource}?watch=1&timeoutSeconds=86400").getresponse():
        change = json.loads(line)
        item = change["object"]
        subject = item.get("involvedObject", item["metadata"])
        twin = twins.get((subject.get("namespace"), subject.get("name")))
        if twin and resource == "events":
            twin.events.append(item | {"afterDeletion": twin.is_deleted})
        elif twin:
            twin.pod = item
            twin.addresses |= {entry["ip"] for entry in item["status"].get("podIPs", [])}
            twin.is_gone = change["type"] == "DELETED"


def start_watches():
    for resource in ("pods", "events"):
        threading.Thread(target=follow, args=[resource], daemon=True).start()


def read_channels(stream):
    """The bytes of each channel of a WebSocket of exec."""
    channels = [b""] * 4
    while (head := stream.read(2)) and head[0] != 0x88:
        length = struct.unpack(">H", stream.read(2))[0] if head[1] == 126 else head[1]
        frame = stream.read(length)
        if head[0] == 0x82:
            channels[frame[0]] += frame[1:]
    return channels


class Twin:
    def __init__(self, node, name):
        self.node = node
        self.path = f"/api/v1/namespaces/{node}/pods/{name}"
        self.pod = {"metadata": {}, "status": {}}
        self.events = []
        self.addresses = set()
        self.answers = {}  # Of logs, exec and the cgroup.
        self.requests = set()  # That its server has got.
        self.port = None  # Of its server.
        self.is_deleted = self.is_gone = False
        self.shared = DIR / "shared" / node / name
        self.shared.mkdir(parents=True)
        self.shared.chmod(0o777)
        self.touch("journal")
        twins[node, name] = self

    def touch(self, name):
        (self.shared / name).touch()
        (self.shared / name).chmod(0o666)

    def note(self, line):
        with open(self.shared / "journal", "a") as journal:
            print(line, file=journal)

    def journal(self):
        return (self.shared / "journal").read_text().splitlines()

    def container(self, name="main"):
        """Its status."""
        for key in ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses"):
            for status in self.pod["status"].get(key, []):
                if status["name"] == name:
                    return status
        return {"state": {}, "restartCount": 0, "ready": False}

    def has_event(self, reason):
        return any(event["reason"] == reason for event in self.events)

    def fill_in(self, item):
        text = json.dumps(item).replace("@NODE@", self.node).replace("@SHARED@", str(self.shared))
        return json.loads(text.replace('"@PORT@"', str(self.port)))

    def create(self, resource, item):
        must(api.request("POST", f"/api/v1/namespaces/{self.node}/{resource}", self.fill_in(item)))

    def patch(self, change, subresource=""):
        must(api.request("PATCH", self.path + subresource, self.fill_in(change), Content_Type="application/strategic-merge-patch+json"))

    def delete(self):
        self.is_deleted = True
        api.request("DELETE", self.path)

    def read_log(self, query=""):
        answer = api.request("GET", f"{self.path}/log?container=main&{query}")
        self.answers[f"log {query}"] = answer.body.decode(errors="replace") if answer.status == 200 else answer.status

    def read_cgroup(self):
        """That of the pod, which its containers cannot see."""
        for name in CGROUP_FILES:
            controller = name.partition(".")[0]
            for top, parent in itertools.product(("", controller), CGROUP_PARENTS):
                path = Path("/sys/fs/cgroup", top, parent, f"pod{self.pod['metadata']['uid']}", name)
                if path.exists():
                    self.answers[f"pod's {name}"] = path.read_text()
        assert "pod's pids.max" in self.answers, f"no cgroup {self.node}"

    def execute(self, command, terminal=False):
        query = {"container": "main", "command": command, "stdout": 1}
        query |= {"tty": 1, "stdin": 1} if terminal else {"stderr": 1}
        connection = api.begin("GET", f"{self.path}/exec?{urllib.parse.urlencode(query, doseq=True)}", Connection="Upgrade",
                               Upgrade="websocket", Sec_WebSocket_Version="13", Sec_WebSocket_Key="A" * 22 + "==",
                               Sec_WebSocket_Protocol="v4.channel.k8s.io")
        with contextlib.closing(connection):
            response = connection.getresponse()
            assert response.status == 101, f"exec {self.node}: {response.read()}"
            channels = read_channels(response.fp)
        status = json.loads(channels[3])
        self.answers["exec"] = [channels[1].decode(), channels[2].decode(), status["status"], status.get("details")]
