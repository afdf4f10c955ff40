# SPDX-License-Identifier: Apache-2.0
"""The life of one object: it is created, written in all ways and versions, read, and deleted."""
import edits
import trees
import wire
from aliases import REVISION_ALIAS, UID_ALIAS
from catalog import STANDING
from servers import JSON, MERGE, Request

APPLY = "application/apply-patch+yaml"
METADATA = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
STEPS = 16
# The part of the object that a subresource is for.
FOCUS = {"status": ("status",), "approval": ("status",), "finalize": ("spec",), "resize": ("spec", "containers", 0, "resources"),
         "ephemeralcontainers": ("spec", "ephemeralContainers")}
DELETE_OPTIONS = {"gracePeriodSeconds": [0, 1, 5, 60, -1], "propagationPolicy": ["Orphan", "Foreground", "Background", "a"],
                  "orphanDependents": [True, False], "dryRun": [["All"]],
                  "preconditions": [{"uid": UID_ALIAS}, {"uid": "a"}, {"resourceVersion": REVISION_ALIAS}, {"resourceVersion": "1"}]}


class Story:
    def __init__(self, chance, catalog, pair, example):
        self.chance, self.catalog, self.pair = chance, catalog, pair
        self.schemas = catalog.schemas
        self.name = example["metadata"]["name"]
        self.manifest = example  # What its user has last created or applied.

    @property
    def kind(self):
        return self.pair.kind

    @property
    def path(self):
        return f"{self.kind.collection}/{self.name}"

    def happens(self, probability):
        return self.chance.random() < probability

    def change(self, content, focus=()):
        schema = self.kind.schema
        if content["kind"] != self.kind.name:
            schema = self.schemas.of_kind(content["apiVersion"], content["kind"])
        if not focus and self.happens(0.7):
            focus = ("spec",)
        return edits.change(self.chance, self.schemas, schema, content, self.chance.choice((0, 1, 1, 1, 1, 2, 2, 3)), focus)

    def encoding(self):
        return wire.MEDIA if not self.kind.is_custom and self.happens(0.4) else JSON

    def write(self, method, path, body, media, manager):
        query = {"fieldManager": manager}
        if self.kind.name in STANDING or self.happens(0.03):
            query["dryRun"] = "All"
        if self.happens(0.2):
            query["fieldValidation"] = self.chance.choice(("Strict", "Strict", "Ignore"))
        if media == APPLY and self.happens(0.6):
            query["force"] = "true"
        return self.pair.write(self.path, Request(method, path, body, media, query))

    def create(self):
        self.use_version(self.catalog.kind_of(self.manifest))
        content, _ = self.change(self.manifest)
        if self.write("POST", self.kind.collection, content, self.encoding(), "creator"):
            self.manifest = content

    def apply(self):
        self.use_version(self.catalog.kind_of(self.manifest))
        content, _ = self.change(self.manifest)
        if self.write("PATCH", self.path, content, APPLY, "user"):
            self.manifest = content

    def modify(self, path, old, focus=()):
        """Sends a changed object in one of the ways that clients have."""
        start, made = old, []
        if focus and trees.get(old, *focus[:-1]) and (not trees.get(old, *focus) or self.happens(0.3)):
            part = self.schemas.invent(self.chance, self.schemas.below(self.kind.schema, *focus), focus[-1])
            start, made = trees.copy(old), [edits.Edit("add", focus, part)]
            edits.perform(start, made[0])
        new, further = self.change(start, focus)
        made += further
        match self.chance.choice(("update", "update", "merge", "json", "apply", "merge" if self.kind.is_custom else "strategic")):
            case "update":
                if self.happens(0.1):
                    new["metadata"]["resourceVersion"] = self.chance.choice(("", "", "1"))
                self.write("PUT", path, new, self.encoding(), "updater")
            case "merge":
                self.write("PATCH", path, edits.merge_patch(old, new), MERGE, "patcher")
            case "json":
                self.write("PATCH", path, edits.json_patch(made), "application/json-patch+json", "patcher")
            case "strategic":
                patch = edits.strategic_patch(self.schemas, self.kind.schema, old, new, self.happens(0.6))
                self.write("PATCH", path, patch, "application/strategic-merge-patch+json", "editor")
            case "apply":
                self.write("PATCH", path, edits.part_of(new, edits.IDENTITY + [edit.path for edit in made]), APPLY, "operator")

    def update(self):
        self.modify(self.path, self.pair.stored)

    def replace(self):
        """Like kubectl replace: without what the server has filled in."""
        self.use_version(self.catalog.kind_of(self.manifest))
        content, _ = self.change(self.manifest)
        content["metadata"]["resourceVersion"] = REVISION_ALIAS
        self.write("PUT", self.path, content, self.encoding(), "updater")

    def write_subresource(self):
        names = [name for name in self.kind.subresources if name in (*FOCUS, "scale", "binding", "eviction")]
        if not names or self.kind.name in STANDING:
            return
        name = self.chance.choice(names + ["status"] * ("status" in names))
        path, metadata = f"{self.path}/{name}", {"name": self.name}
        writes = self.pair.counts["writes"]
        try:
            if name == "scale":
                if (scale := self.pair.ask(Request("GET", path))).is_success:
                    self.modify(path, scale.content)
            elif name == "binding":
                binding = {"apiVersion": "v1", "kind": "Binding", "metadata": metadata, "target": {"kind": "Node", "name": "a"}}
                self.write("POST", path, self.change(binding)[0], self.encoding(), "scheduler")
            elif name == "eviction":
                eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata, "deleteOptions": self.delete_options()}
                self.write("POST", path, eviction, self.encoding(), "drainer")
            else:
                self.modify(path, self.pair.stored, FOCUS[name] if self.happens(0.85) else ())
        finally:
            self.pair.counts["writes of subresources"] += self.pair.counts["writes"] - writes

    def delete_options(self):
        return {name: self.chance.choice(values) for name, values in DELETE_OPTIONS.items() if self.happens(0.25)}

    def delete(self):
        if self.kind.name not in STANDING:
            options = {"apiVersion": "v1", "kind": "DeleteOptions", **self.delete_options()}
            self.pair.write(self.path, Request("DELETE", self.path, options, self.encoding()))

    def read(self):
        self.pair.ask(Request("GET", self.path, accept=self.chance.choice((f"{wire.MEDIA},{JSON}", f"{wire.MEDIA},{JSON}", METADATA))))

    def use_version(self, kind):
        if kind is not self.kind:
            self.pair.kind = kind
            self.pair.counts["conversions"] += 1
            self.pair.load(self.path)

    def convert(self):
        self.use_version(self.chance.choice(self.catalog.versions_of(self.kind)))

    def run(self):
        if self.kind.name in STANDING:
            self.pair.load(self.path)
        actions = {self.update: 40, self.apply: 14, self.replace: 5, self.write_subresource: 30, self.convert: 12, self.read: 3,
                   self.delete: 6, self.create: 20 if self.kind.name in STANDING else 1}
        for _ in range(STEPS):
            if self.pair.stored:
                self.chance.choices(list(actions), actions.values())[0]()
            else:
                self.chance.choice((self.create, self.create, self.apply))()
