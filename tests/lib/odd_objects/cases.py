# SPDX-License-Identifier: Apache-2.0
"""A case: related objects in a namespace of their own, with changes that follow from seed and number.

Each change is tried in a dry run and kept if the server accepts it, so that one stored object has several."""
import base64
import collections
import functools
import json
import os
import pathlib
import random
import re
import subprocess

import pairs
import values
import yaml
from calls import Calls
from objects import MERGE, METADATA, TABLE, Object, force_deletion, quote
from schema import Schemas, get

HERE = pathlib.Path(__file__).resolve().parent
MODES = ("values", "values", "empty", "numbers", "lists", "lists", "nesting", "annotations")
LIST_BYTES = 700000  # For the long lists of an object. With managedFields that is near the limit of the store.
COPIES, COPY_BYTES = 100, 30000  # In the mode "many".
Recipe = collections.namedtuple("Recipe", "path usual mark levels is_valid")
QUOTA = {"count/pods": "8", "persistentvolumeclaims": "8"}


def describe(value):
    text = json.dumps(value)
    return text if len(text) < 80 else f"{text[:60]}... ({len(text)} bytes)"


def read_groups():
    """Name -> the objects as JSON."""
    def openssl(*words):
        return subprocess.run(["openssl", "req", "-newkey", "ed25519", "-nodes", "-keyout", "-", "-subj", "/CN=odd", *words],
                              capture_output=True, check=True).stdout.split(b"-----END PRIVATE KEY-----\n")[1]

    request = openssl("-new")
    text = (HERE / "groups.yaml").read_text().replace("$REQUEST_DER", "".join(request.decode().splitlines()[1:-1]))
    text = text.replace("$REQUEST", base64.b64encode(request).decode()).replace("$CERTIFICATE", json.dumps(openssl("-x509").decode()))
    groups = {}
    for name, objects in yaml.safe_load(text).items():
        objects = [dict(o) for o in objects]  # Groups share objects.
        for o in objects:
            o["apiVersion"], o["kind"] = o.pop("is").split()
            o["metadata"] = {} if o["kind"].endswith("Review") else {"name": "$NAME", "labels": {"a": "b"}, **o.get("metadata", {})}
        groups[name] = [json.dumps(o) for o in objects]
    return groups


def find_annotations():
    """The keys that the source knows, except those that could restart the machine."""
    keys = set()
    for directory in ("api", "ctrl", "sched", "agent"):
        for path in (HERE.parents[2] / directory).rglob("*.[ch]"):
            keys.update(re.findall(r'"([a-z0-9.-]*(?:kubernetes|tripod)\.io/[\w.-]+)"', path.read_text()))
    return sorted(key for key in keys if not re.search("fenc|reboot|upgrade|order|default-class", key))


class Generator:
    """What all cases of a run share."""

    def __init__(self, cluster):
        self.cluster, self.items_max = cluster, int(os.environ.get("ITEMS", 60000))
        self.schemas, self.groups, self.annotations = Schemas(cluster), read_groups(), find_annotations()
        self.lists = {}  # Whether the server has accepted further items, by the end of the path.
        for text in [*(text for texts in self.groups.values() for text in texts), *(HERE / "examples.json").read_text().splitlines()]:
            o = json.loads(text)
            if kind := self.schemas.kinds.get((o["apiVersion"], o["kind"])):
                self.schemas.learn(kind.schema, json.loads(re.sub(r"\$[A-Z]+", "a", text)))

    @functools.cached_property
    def calls(self):
        return Calls(self.schemas)


class Case:
    MODES_OF_ALL = ("pairs", "many")  # They change every object of the group.

    def __init__(self, search, number, group, mode, turn):
        self.search, self.cluster, self.schemas = search, search.cluster, search.schemas
        self.number, self.group, self.mode, self.turn = number, group, mode, turn
        self.name = self.namespace = f"odd-{number}"
        self.objects, self.changed, self.copied, self.notes = [], [], [], []
        self.attempt, self.index = "", 0  # The index is that of the object that is being stored.

    def chance_for(self, *purpose):
        """Separate sequences, so that an answer which depends on timing changes no other object."""
        return random.Random(repr((self.search.seed, self.number, *purpose)))

    def create_namespace(self):
        labels = {"pod-security.kubernetes.io/enforce": "baseline", "odd": self.namespace}
        for path, body in (("", {"metadata": {"name": self.namespace, "labels": labels}}),
                           (f"/{self.namespace}/resourcequotas", {"metadata": {"name": "bound"}, "spec": {"hard": QUOTA}})):
            self.cluster.wait("a namespace is created", lambda: self.cluster.call("POST", "/api/v1/namespaces" + path, body)[0] == 201)

    def store(self):
        chance, texts = self.chance_for(), self.search.groups[self.group]
        longest = self.mode != "valid" and chance.random() < 0.2
        self.create_namespace()
        words = {"$NS": self.namespace, "$NAME": self.name.ljust(63 if longest else 0, "a"),
                 "$DOMAIN": f"{self.name}.{values.subdomain(245 - len(self.name)) if longest else 'test'}"}
        count = 0 if self.mode == "valid" else chance.choice((1, 2, 3, 4) if self.mode in ("lists", "many") else (2, 4, len(texts)))
        chosen, custom = chance.sample(range(len(texts)), min(count, len(texts))), None
        for i, text in enumerate(texts):
            for word, meaning in words.items():
                text = text.replace(word, meaning)
            content = json.loads(text)
            kind = self.schemas.kinds.get((content["apiVersion"], content["kind"]), custom)
            o = Object(self.cluster, kind, self.namespace, content, self.chance_for(i))
            self.index = i
            self.store_object(o, i in chosen or self.mode in self.MODES_OF_ALL)
            words["$UID"] = words.get("$UID") or o.uid or "none"
            if content["kind"] == "CustomResourceDefinition":
                custom = self.schemas.custom_kind(content)
            if content["kind"] in ("CustomResourceDefinition", "RoleBinding"):
                self.cluster.settle()
        self.cluster.settle()

    def store_object(self, o, is_odd):
        if is_odd:
            self.change(o)
        o.create()
        if o.path:
            self.objects.append(o)
            if is_odd or "Thing" in o.content["kind"]:
                self.changed.append(o)
            if "status" in o.kind.subresources:
                if is_odd:
                    self.change(o)
                o.refusal = b""
                if "status" in o.content:
                    o.write(o.content)
            if is_odd and self.mode == "many" and o.kind.namespaced:
                self.store_copies(o)
        if o.refusal:
            self.notes.append(f"{o.content['kind']} is refused: {o.refusal.decode(errors='replace')}")

    def store_copies(self, o):
        """With hosts of their own, and the references of the original."""
        self.copied.append(o)
        for i in range(COPIES):
            content = json.loads(json.dumps(o.content).replace(f'"{self.name}.', f'"c{i}.{self.name}.'))
            content["metadata"].update(name=f"{self.name}-{self.index}-{i}", labels={**(content["metadata"].get("labels") or {}), "copy": self.name})
            content["metadata"].pop("finalizers", None)
            if o.send("POST", o.collection, content) is None:
                break
        self.notes.append(f"{o.content['kind']} gets {i + (not o.refusal)} copies")

    def delete_copies(self):
        for o in self.copied:
            self.cluster.call("DELETE", f"{o.collection}?labelSelector=copy%3D{self.name}&gracePeriodSeconds=0&propagationPolicy=Background")

    def change(self, o):
        """Before the creation all but the status, afterwards the status."""
        reach = {"nesting": 4, "pairs": 20}.get(self.mode) or o.chance.choice((1, 2, 3, 8))
        places = [p for p in self.schemas.places(o.kind.schema, o.content, reach) if (p.path[0] == "status") == bool(o.path)]
        lists = [p for p in places if p.schema.get("type") == "array" or "additionalProperties" in p.schema]
        if self.mode == "pairs":
            self.lengthen(o, [p for p in lists if pairs.is_long(self.turn, (self.search.seed, self.index, p.path))])
            return
        if self.mode in ("lists", "many"):
            if self.mode == "lists" and o.chance.random() < 0.25:  # Work for each item may repeat a long text.
                for p in self.choose(o, [p for p in places if p.schema.get("type") == "string"], (4,)):
                    self.try_value(o, p.path, "a" * 2 * self.search.items_max)
            self.lengthen(o, self.choose(o, lists, (1, 2, 2, 3, 6, 12)))
            return
        if self.mode == "annotations":
            changes = [((*p.path, key), values.odd_text("1", o.chance)[:20000])
                       for p in places if p.path[-2:] == ("metadata", "annotations") for key in o.chance.sample(self.search.annotations, 12)]
        elif self.mode == "empty":
            changes = [(p.path, values.empty_value(p.schema, o.chance)) for p in self.choose(o, places, (5, 20, 80))]
        else:
            if self.mode == "numbers":
                places = [p for p in places if p.schema.get("type") in ("integer", "number") or "leaf" in p.schema or "enum" in p.schema]
            elif self.mode == "nesting":
                places = [p for p in places if values.can_nest(p.schema) or str(p.path[-1]).lower().endswith("path")]
            changes = [(p.path, values.odd_value(p.schema, self.usual(o, p), o.chance))
                       for p in self.choose(o, places, (1, 3) if self.mode == "nesting" else (3, 10, 40))]
        # Large values come last, since all later dry runs repeat them.
        for size, i in sorted((len(json.dumps(value)), i) for i, (_, value) in enumerate(changes)):
            if size < 20 * self.search.items_max:
                self.try_value(o, *changes[i])

    @staticmethod
    def choose(o, places, counts):
        """Prefers the fields that the object has, since those relate it to the others. Metadata is alike in all kinds."""
        if o.chance.random() < 0.7:
            places = [p for p in places if p.path[0] != "metadata"]
        return sorted(places, key=lambda p: o.chance.expovariate(1) * 4**min(p.missing, 2))[:o.chance.choice(counts)]

    def usual(self, o, place):
        return get(o.content, place.path) or self.schemas.sample(place.schema, o.chance)

    def try_value(self, o, path, value):
        self.attempt = f"{o.content['kind']} {'.'.join(map(str, path))} = {describe(value)}"
        content = self.schemas.replace(o.kind.schema, o.content, path, value, o.chance)
        # Protobuf counts the depth in another way, so the server sometimes gets such an object anyway.
        if not o.is_accepted(content) and not (b"max depth" in o.refusal and o.chance.random() < 0.3):
            return False
        o.content = content
        self.notes.append(self.attempt)
        return True

    def add_items(self, o, content, plans):
        """Inner lists first, while their paths still lead to them."""
        for path, usual, items in sorted(plans, key=lambda plan: -len(plan[0])):
            present = get(content, path)
            longer = values.lengthened(present if isinstance(present, type(usual)) else usual, items)
            content = self.schemas.replace(o.kind.schema, content, path, longer, o.chance)
        return content

    def prepare_list(self, o, place):
        """Searches for items that the server accepts, and gives the object a short list at this place."""
        name, mark = ".".join([step for step in (o.content["kind"], *place.path) if isinstance(step, str)][-2:]), o.chance.choice("xxy")
        self.attempt = f"{o.content['kind']} with a few items in {place.path}"
        for attempt, levels in enumerate(o.chance.sample((0, 1, 2, 3), 4)):
            usual = self.usual(o, place)
            if not usual or not isinstance(usual, (list, dict)):
                return None
            if place.path[-1] == "ownerReferences":  # Keeps the garbage collector from deleting the object.
                uid = self.cluster.get("/api/v1/namespaces/" + self.namespace)["metadata"]["uid"]
                usual = [*(get(o.content, place.path) or ()), {"apiVersion": "v1", "kind": "Namespace", "name": self.namespace, "uid": uid}]
            short = self.schemas.replace(o.kind.schema, o.content, place.path, usual, o.chance, bare=attempt % 2 == 1)
            longer = self.add_items(o, short, [(place.path, usual, values.further_items(usual, 3, mark, levels))])
            if is_valid := o.is_accepted(longer):
                o.content = short
                break
        self.search.lists[name] = self.search.lists.get(name) or is_valid
        return Recipe(place.path, usual, mark, levels, is_valid)

    def make_plans(self, recipes):
        """For each list its path, its usual items and the further ones. The lists get equal shares of the bytes."""
        for path, usual, mark, levels, _ in recipes:
            item_bytes = len(json.dumps(values.further_items(usual, 1, mark, levels))) + 4
            count = min((COPY_BYTES if self.mode == "many" else LIST_BYTES) // len(recipes) // item_bytes, self.search.items_max)
            if self.mode == "pairs":  # Metadata is alike in all kinds.
                count = min(count, pairs.items_max(self.turn) // (4 if "metadata" in path else 1))
            if self.group == "running" and str(path[-1]).lower().endswith("containers"):
                count = 12
            yield path, usual, values.further_items(usual, count, mark, levels)

    def lengthen(self, o, places):
        recipes = [recipe for place in sorted(places, key=lambda p: len(p.path)) if (recipe := self.prepare_list(o, place))]
        self.attempt = f"{o.content['kind']} with these lists long: {[r.path for r in recipes]}"
        plans = list(self.make_plans([r for r in recipes if r.is_valid]))
        if len(plans) < len(recipes):
            o.is_accepted(self.add_items(o, o.content, self.make_plans(recipes)))
        for path, usual, items in plans:
            while len(items) > 3 and not o.is_accepted(self.add_items(o, o.content, [(path, usual, items)])):
                limit = re.search(rb"(?:more than|at most) (\d+)", o.refusal)
                # Leaves room for what admission adds.
                room = int(limit[1]) - len(usual) - 3 if limit else 0
                del items[room if 0 < room < len(items) else len(items) // 4:]
        # Lists that are valid alone may be too large together, or contradict each other.
        while len(plans) > 1 and any(items for _, _, items in plans) and not o.is_accepted(self.add_items(o, o.content, plans)):
            named = [items for path, _, items in plans if items and (str(path[-1]).encode() in o.refusal or
                                                                    b"different resources" in o.refusal and isinstance(items[0], tuple))]
            for items in named or [items for _, _, items in plans]:
                del items[len(items) // (4 if named else 2):]
        o.content = self.add_items(o, o.content, plans)
        self.notes += [f"{o.content['kind']} {'.'.join(map(str, path))} gets {len(items)} items: {describe(items[:2])}" for path, _, items in plans]

    def use(self):
        self.attempt = ""
        for o in self.changed:
            if self.mode == "pairs" and o.chance.random() < 0.8:
                self.cluster.get(o.path, TABLE)
                o.send("PATCH", o.path, {"metadata": {"labels": {"changed": "yes"}}}, MERGE)
                continue
            o.read()
            o.update()
        if any(o.kind.plural in ("customresourcedefinitions", "apiservices") for o in self.objects):
            self.cluster.call("GET", "/apis", accept="json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")
            self.cluster.call("GET", "/openapi/v3" + self.objects[-1].kind.prefix)
            self.cluster.call("GET", "/openapi/v2", accept="com.github.proto-openapi.spec.v2@v1.0+protobuf")
        name = quote(values.odd_text("a", self.chance_for("metrics"))[:4097])
        self.cluster.call("GET", f"/apis/metrics.k8s.io/v1beta1/namespaces/{name}/pods")
        self.cluster.settle()

    def delete(self):
        """One by one, as collections, or by the namespace controller."""
        self.delete_copies()
        way = self.chance_for("deletion").choice(("object", "collection", "namespace"))
        if self.group == "admission":  # Its webhooks and policies may refuse deletions until they are gone.
            way = "namespace"
        for o in self.objects:
            if way == "object" or not o.kind.namespaced:
                o.delete()
            elif way == "collection":
                self.cluster.call("DELETE", o.collection)
        self.cluster.call("DELETE", "/api/v1/namespaces/" + self.namespace)

    def is_gone(self):
        self.objects = [o for o in self.objects if o.kind.namespaced or not o.is_gone()]
        namespace = self.cluster.get("/api/v1/namespaces/" + self.namespace)
        if namespace is None:
            return not any(not o.kind.namespaced for o in self.objects)
        remaining = " ".join(c["message"] for c in namespace["status"].get("conditions", ()) if c["status"] == "True")
        self.attempt = remaining[:500]
        kinds = [*self.schemas.kinds.values(), *(o.kind for o in self.objects)]
        for collection in {f"{k.prefix}/namespaces/{self.namespace}/{k.plural}" for k in kinds
                           if f" {k.plural}." in remaining and "metrics" not in k.prefix}:
            for item in get(self.cluster.get(collection, METADATA % "List"), ("items",)) or ():
                force_deletion(self.cluster, f"{collection}/{quote(item['metadata']['name'])}")
        return False
