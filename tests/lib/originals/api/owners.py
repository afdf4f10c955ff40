# SPDX-License-Identifier: Apache-2.0
"""managedFields. A field is a tuple of steps as in FieldsV1, and a claim is a manager with one of its fields."""
import collections
import json

import trees

Manager = collections.namedtuple("Manager", "name operation api_version subresource")
SERVERS_MANAGERS = ("kube-apiserver", "validatingadmissionpolicy-status")


def take(content):
    """Removes them from the object. Entries are sorted by their times, so their order is not compared."""
    entries = {}
    for entry in (content.get("metadata") or {}).pop("managedFields", None) or ():
        if entry.get("manager") not in SERVERS_MANAGERS:
            name = " ".join(entry.get(key, "") for key in ("manager", "operation", "apiVersion", "subresource"))
            entries[name] = entry.get("fieldsV1")
            (trees.get(entries[name], "f:spec") or {}).pop("f:preventPodSchedulingIfMissing", None)  # A newer default.
    return entries


def claims(entries):
    found = set()
    for name, fields in entries.items():
        for field, below in trees.walk(fields):
            if field and field[-1] != "." and (not below or "." in below):
                found.add((Manager(*name.split(" ")), field))
    return found


def select(value, step):
    """What a step names in a value. Keys may repeat, so that is a list."""
    sort, _, text = step.partition(":")
    if sort == "f":
        return [value[text]] if isinstance(value, dict) and text in value else []
    items, wanted = value if isinstance(value, list) else [], json.loads(text)
    if sort == "v":
        return [item for item in items if item == wanted]
    return [item for item in items if all((trees.get(item, key) or None) == (wanted[key] or None) for key in wanted)]


def values_of(content, field):
    values = [content]
    for step in field:
        values = [inner for value in values for inner in select(value, step)]
    return values


def spell(field):
    """As a conflict names it."""
    spelled = ""
    for step in field:
        sort, _, text = step.partition(":")
        if sort == "f":
            spelled += f".{text}"
            continue
        keys = json.loads(text) if sort == "k" else {"": json.loads(text)}
        spelled += "[" + ",".join(f"{key}={json.dumps(value, ensure_ascii=False)}" for key, value in keys.items()) + "]"
    return spelled
