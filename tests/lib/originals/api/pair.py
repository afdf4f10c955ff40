# SPDX-License-Identifier: Apache-2.0
"""Sends each request of a story to both servers, and compares the answers."""
import collections
import dataclasses
import json

import accepted
import owners
import trees
import wire
from aliases import Aliases, compact
from catalog import STANDING
from servers import JSON, MERGE, Request


@dataclasses.dataclass
class Answer:
    status: int
    content: dict  # With aliases, and without managedFields.
    owners: list  # The managedFields of each object in it, by manager.
    text: str

    @property
    def is_success(self):
        return self.status // 100 == 2

    @property
    def message(self):
        return "" if self.is_success else self.content.get("message", "")

    @property
    def causes(self):
        return {(cause.get("field", ""), cause.get("reason", "")) for cause in trees.get(self.content, "details", "causes") or ()}


@dataclasses.dataclass
class Difference(Exception):
    """As an exception it ends a story, because the servers may now hold different objects."""
    level: str  # acceptance, object, owners; or for two refusals: status, causes
    kind: object
    request: Request
    before: dict  # The stored object.
    owners_before: dict
    ours: Answer
    theirs: Answer
    places: list  # Of trees.differences.
    unchanged: Answer | None = None  # If only kube-apiserver finds an update invalid: its answer to an empty patch.


class Pair:
    def __init__(self, servers, kind):
        self.servers, self.kind = servers, kind
        self.aliases = [Aliases(), Aliases()]
        self.stored, self.stored_owners = None, {}
        self.requests = []
        self.counts = collections.Counter()
        self.refusals = []  # Differences between two refusals. The story goes on after them.

    def parse(self, side, status, body):
        text = compact(wire.decode(body)) if body.startswith(wire.MAGIC) else body.decode()
        if not text.startswith("{"):
            text = compact({"message": text})
        content = json.loads(self.aliases[side].hide(text))
        if trees.get(content, "metadata", "continue") == "":
            del content["metadata"]["continue"]
        objects = content.get("items") or [content]
        for item in objects if status // 100 == 2 else ():
            if self.kind.name == "ResourceSlice" and "spec" in item:  # 1.34 shows null for no devices.
                item["spec"].setdefault("devices", None)
            for *parents, name in accepted.UNCOMPARED_FIELDS.get(self.kind.name, ()):
                (trees.get(item, *parents) or {}).pop(name, None)
        return Answer(status, content, [owners.take(item) for item in objects], text)

    def send(self, side, request):
        body = b"" if request.body is None else self.aliases[side].reveal(compact(request.body)).encode()
        if request.media == wire.MEDIA:
            if encoded := wire.encode(json.loads(body)):
                body = encoded
            else:
                request.media = JSON
        self.servers[side].send(request, body)

    def receive(self, side):
        return self.parse(side, *self.servers[side].receive())

    def exchange(self, *requests):
        """Takes a request for each server. They work at the same time."""
        self.requests.append(requests[0])
        for side, request in enumerate(requests):
            self.send(side, request)
        return self.receive(0), self.receive(1)

    def compare(self, request, ours, theirs):
        def difference(level, our_part, their_part):
            places = list(trees.differences(our_part, their_part))
            return Difference(level, self.kind, request, self.stored, self.stored_owners, ours, theirs, places)

        if ours.status != theirs.status and (ours.is_success or theirs.is_success):
            found = difference("acceptance", ours.status, theirs.status)
            is_update = request.method in ("PUT", "PATCH") or request.path.endswith("/eviction")  # That writes the status.
            if self.stored and theirs.status == 422 and is_update:
                self.send(1, Request("PATCH", request.path.replace("/eviction", "/status"), {}, MERGE, {"dryRun": "All"}))
                found.unchanged = self.receive(1)
            raise found
        if ours.status != theirs.status:
            self.refusals.append(difference("status", ours.status, theirs.status))
        elif not ours.is_success:
            if ours.causes != theirs.causes:
                self.refusals.append(difference("causes", str(sorted(ours.causes - theirs.causes)), str(sorted(theirs.causes - ours.causes))))
        elif ours.content != theirs.content:
            raise difference("object", ours.content, theirs.content)
        elif ours.owners != theirs.owners:
            raise difference("owners", ours.owners, theirs.owners)

    def ask(self, request):
        """Returns the answer of kube-apiserver."""
        ours, theirs = self.exchange(request, request)
        if request.method == "GET":
            self.counts["reads"] += 1
        else:
            self.counts.update({"writes": 1, "accepted writes": theirs.is_success, "writes in protobuf": request.media == wire.MEDIA,
                                "deletes": request.method == "DELETE"})
        self.compare(request, ours, theirs)
        return theirs

    def load(self, path, cause=None, theirs=None):
        """Compares and keeps the stored object. kube-apiserver is not asked if its answer is given."""
        request = Request("GET", path)
        self.send(0, request)
        if not theirs:
            self.send(1, request)
            theirs = self.receive(1)
        ours = self.receive(0)
        self.compare(cause or request, ours, theirs)
        for aliases, answer in zip(self.aliases, (ours, theirs)):
            aliases.remember(answer.text)
        self.stored = theirs.content if theirs.is_success else None
        self.stored_owners = theirs.owners[0]

    def write(self, path, request):
        """Returns whether the write has taken effect on the object of this path."""
        answer = self.ask(request)
        if not answer.is_success:
            if request.path.endswith("/eviction"):  # kube-apiserver evicts in two steps.
                self.load(path, request)
            return False
        is_dry = "dryRun" in request.query
        # kube-apiserver decodes its answer from the bytes that it has stored.
        shows_stored = (not is_dry and request.method != "DELETE" and answer.content.get("kind") == self.kind.name
                        and "deletionTimestamp" not in answer.content["metadata"])
        if self.kind.name not in STANDING:
            self.load(path, request, dataclasses.replace(answer, status=200) if shows_stored else None)
        return not is_dry

    def remove(self, path):
        """Cleans up, whatever each server holds."""
        for server in self.servers:
            status, body = server.call("DELETE", path, {"gracePeriodSeconds": 0, "propagationPolicy": "Background"})
            if status != 404 and b'"finalizers"' in body:
                server.call("PATCH", path, {"metadata": {"finalizers": None}}, MERGE)
            if status != 404 and self.kind.name == "Namespace":
                server.call("PUT", f"{path}/finalize", {"metadata": {"name": path.rpartition("/")[2]}})
                server.call("DELETE", path)
