# SPDX-License-Identifier: Apache-2.0
"""The types of kube-apiserver's OpenAPI documents, and values for their fields."""
import collections
import re

import trees

NAMES = ["a", "b", "c", "web", "a.test", "a.test/b"]
WORDS = [*NAMES, "/a", "/a/../b", "..", "a/", "Upper", "a b", " a", "a_b", "a-", "1a", "a.", "a:b", "a,b", "é<", "*", "*.a.test", "1", "0", "-1",
         "50%", "0%", "101%", "true", "None", "x" * 63, "x" * 64, "x" * 254, "192.0.2.1", "192.0.2.01", "192.0.2.0/24", "192.0.2.1/24",
         "127.0.0.1", "2001:db8::1", "2001:DB8:0::1", "2001:db8::/64", "::ffff:192.0.2.1", "5m", "kubernetes.io/a", "https://a.test/b",
         "a.test/b c"]
NUMBERS = [0, 0, 1, 1, 2, 3, 10, 80, 100, 101, 420, 512, 600, 3600, -1, 65535, 65536, 100001, 2**31 - 1, 2**31]
TIMES = ["2020-01-01T00:00:00Z", "2020-06-01T12:00:00+02:00", "2020-03-01T00:00:00.5Z"]
# By the name of a type, or by a format.
SCALARS = {
    "Quantity": ["1", "2", "0", "500m", "1000m", "1Gi", "1.5Gi", "1024Mi", "2Mi", "1e3", "0.0001", "-1", "1k", 2, 0.5],
    "IntOrString": [0, 1, 2, 80, -1, 65536, "web", "1", "0%", "50%", "100%", "101%"],
    "MicroTime": ["2020-01-01T00:00:00.000000Z", "2020-06-01T12:00:00.123456+02:00"],
    "date-time": TIMES,
    "byte": ["YQ==", "Yg==", "e30=", ""],
}
FREE_FORMS = [{"a": "b"}, {"a": {"b": 1}}, {"a": [{"b": None}, 1.5]}, {}, "a", 1, [1]]
SET_BY_SERVERS = {"uid", "resourceVersion", "managedFields", "creationTimestamp", "deletionTimestamp", "selfLink"}
# Alpha fields of 1.36 that 1.37 has replaced. Their feature is off.
REPLACED = {"nodeAllocatableResourceClaimStatuses", "nodeAllocatableResourceMappings"}
DEPTH_MAX = 6


class Schemas:
    def __init__(self):
        self.types = {}
        self.examples = collections.defaultdict(list)  # By the id of a schema.
        self.texts = collections.defaultdict(list)  # By the name of a field.

    def add(self, document):
        for name, schema in document["components"]["schemas"].items():
            self.types.setdefault(name, {**schema, "name": name.rpartition(".")[2]})

    def of_kind(self, api_version, kind):
        """None until a document with this kind is added."""
        group, _, version = api_version.rpartition("/")
        wanted = {"group": group, "version": version, "kind": kind}
        return next((schema for schema in self.types.values() if wanted in schema.get("x-kubernetes-group-version-kind", ())), None)

    def below(self, schema, *path):
        """Empty for a place without a schema."""
        for step in path:
            if isinstance(step, int):
                schema = schema.get("items")
            else:
                schema = schema.get("properties", {}).get(step) or schema.get("additionalProperties")
            if not isinstance(schema, dict):
                return {}
            if reference := schema.get("allOf", [schema])[0].get("$ref"):
                name = reference.rpartition("/")[2]
                schema = self.types[re.sub(r"(?<=JSONSchemaProps)Or\w+", "", name)]
        return schema

    def learn(self, schema, value, field=None):
        """Keeps the parts of a valid object as examples, because schemas omit most rules."""
        if not schema:
            return
        if value not in self.examples[id(schema)]:
            self.examples[id(schema)].append(value)
        if isinstance(value, str) and value not in self.texts[field]:
            self.texts[field].append(value)
        for step, inner in trees.children(value):
            self.learn(self.below(schema, step), inner, step if isinstance(step, str) else field)

    def invent_member(self, chance, schema, present, depth=0):
        """The name and value of a further member of an object."""
        names = [name for name in schema.get("properties", ()) if name not in present and name not in SET_BY_SERVERS and name not in REPLACED]
        known = [member for example in self.examples.get(id(schema), ()) for member in trees.children(example)]
        if not names and known and chance.random() < 0.7:
            return trees.copy(chance.choice(known))
        name = chance.choice(names or NAMES * 8 + WORDS)
        return name, self.invent(chance, self.below(schema, name), name, depth + 1)

    def invent_object(self, chance, schema, depth):
        value = {name: self.invent(chance, self.below(schema, name), name, depth + 1) for name in schema.get("required", ())}
        for _ in range(chance.randint(1, 2) if depth < DEPTH_MAX - 2 * bool(value) else 0):
            if len(value) != len(schema.get("properties", NAMES)):
                name, inner = self.invent_member(chance, schema, value, depth)
                value[name] = inner
        return value

    def invent(self, chance, schema, field, depth=0):
        """A value that is often valid."""
        listed = schema.get("enum") or SCALARS.get(schema.get("name")) or SCALARS.get(schema.get("format"))
        if not listed and chance.random() < 0.6:
            listed = self.examples.get(id(schema))
        if listed:
            return trees.copy(chance.choice(listed))
        if "properties" in schema or "additionalProperties" in schema:
            return self.invent_object(chance, schema, depth)
        match schema.get("type"):
            case "array":
                return [self.invent(chance, self.below(schema, 0), field, depth + 1) for _ in range(chance.choice((1, 1, 2)))]
            case "boolean":
                return chance.random() < 0.5
            case "integer" | "number":
                return chance.choice([1, 2] * 10 + NUMBERS)
            case "string":
                return chance.choice(chance.choice((self.texts.get(field) or NAMES, NAMES[:4])))
        return trees.copy(chance.choice(FREE_FORMS))
