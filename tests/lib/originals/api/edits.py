# SPDX-License-Identifier: Apache-2.0
"""Random changes of an object, and the patches that express them."""
import collections

import trees
from schemas import NUMBERS, SET_BY_SERVERS, WORDS

Edit = collections.namedtuple("Edit", "op path value")  # As in a JSON patch.
WEIGHTS = {"add": 60, "invent": 25, "odd": 20, "drop": 15, "null": 6, "empty": 8, "repeat": 12, "reverse": 12, "mistype": 1, "unknown": 2,
           "switch": 120}
IDENTITY = [("apiVersion",), ("kind",), ("metadata", "name")]
FIXED = {*IDENTITY, *(("metadata", name) for name in ("namespace", *SET_BY_SERVERS))}
LIST_KEYS = ("name", "containerPort", "port", "mountPath", "ip", "topologyKey", "type", "uid")
ATTEMPTS = 90


def propose(chance, schemas, schema, path, value):
    """An edit at this place, or None if the chosen sort does not fit it."""
    field = next((step for step in reversed(path) if isinstance(step, str)), None)
    match chance.choices(list(WEIGHTS), WEIGHTS.values())[0], value:
        case "add", dict():
            name, inner = schemas.invent_member(chance, schema, value)
            return Edit("add", (*path, str(name)), inner)
        case "add", list():
            return Edit("add", (*path, chance.randint(0, len(value))), schemas.invent(chance, schemas.below(schema, 0), field))
        case "unknown", dict():
            return Edit("add", (*path, "unknown"), "a")
        case "invent", _:
            return Edit("replace", path, schemas.invent(chance, schema, field))
        case "switch", str() if others := [option for option in schema.get("enum", ()) if option != value]:
            return Edit("replace", path, chance.choice(others))  # Only a valid value shows whether a field may change.
        case "odd", bool():
            return Edit("replace", path, not value)
        case "odd", str():
            return Edit("replace", path, chance.choice(WORDS))
        case "odd", int() | float():
            return Edit("replace", path, chance.choice(NUMBERS))
        case "drop", _:
            return Edit("remove", path, None)
        case "null", _:
            return Edit("replace", path, None)
        case "empty", _ if value:
            return Edit("replace", path, type(value)())
        case "repeat", [first, *_]:
            return Edit("add", (*path, len(value)), trees.copy(first))
        case "reverse", [_, _, *_]:
            return Edit("replace", path, trees.copy(value[::-1]))
        case "mistype", _:
            return Edit("replace", path, chance.choice([5, 1.5, "5", True, ["a"], {"a": "b"}]))
    return None


def perform(content, edit):
    parent, step = trees.get(content, *edit.path[:-1]), edit.path[-1]
    if edit.op == "remove":
        del parent[step]
    elif edit.op == "add" and isinstance(parent, list):
        parent.insert(step, trees.copy(edit.value))
    else:
        parent[step] = trees.copy(edit.value)


def change(chance, schemas, schema, content, count, focus=()):
    """Returns a copy with up to `count` edits, which are below the focus if that exists, and those edits."""
    content, edits = trees.copy(content), []
    for _ in range(count):
        part = trees.get(content, *focus)
        places = trees.walk(content) if part is None else trees.walk(part, focus)
        for _ in range(ATTEMPTS):
            path, value = chance.choice(places)
            edit = propose(chance, schemas, schemas.below(schema, *path), path, value)
            if edit and edit.path not in ((), ("metadata",)) and edit.path[:2] not in FIXED:
                perform(content, edit)
                edits.append(edit)
                break
    return content, edits


def json_patch(edits):
    patch = []
    for op, path, value in edits:
        pointer = "".join("/" + str(step).replace("~", "~0").replace("/", "~1") for step in path)
        patch.append({"op": op, "path": pointer} if op == "remove" else {"op": op, "path": pointer, "value": value})
    return patch


def merge_patch(old, new):
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    removed = {name: None for name in old if name not in new}
    return removed | {name: merge_patch(old.get(name), value) for name, value in new.items() if old.get(name, trees.ABSENT) != value}


def has_keys(items, key):
    return isinstance(items, list) and all(isinstance(trees.get(item, key), (str, int)) for item in items)


def strategic_patch(schemas, schema, old, new, directives):
    """With `directives`, it also has those that kubectl apply adds."""
    patch = merge_patch(old, new)
    if patch is new:
        return patch
    for name in [name for name in patch if name in old and name in new]:
        field, inner = trees.get(schema, "properties", name) or {}, schemas.below(schema, name)
        key, strategy = field.get("x-kubernetes-patch-merge-key"), field.get("x-kubernetes-patch-strategy", "")
        if key and has_keys(old[name], key) and has_keys(new[name], key):
            patch[name] = list_patch(schemas, schemas.below(inner, 0), key, old[name], new[name], directives)
            if directives:
                patch[f"$setElementOrder/{name}"] = [{key: item[key]} for item in new[name]]
            continue
        patch[name] = strategic_patch(schemas, inner, old[name], new[name], directives)
        if directives and "retainKeys" in strategy and isinstance(new[name], dict):
            patch[name] = {**patch[name], "$retainKeys": sorted(new[name])}
        elif directives and strategy == "merge" and not key and isinstance(new[name], list):
            patch[f"$deleteFromPrimitiveList/{name}"] = [item for item in old[name] if item not in new[name]]
    return patch


def list_patch(schemas, schema, key, old, new, directives):
    before, kept = {item[key]: item for item in old}, {item[key] for item in new}
    changed = [item for item in new if before.get(item[key]) != item]
    patch = [{key: item[key], **strategic_patch(schemas, schema, before.get(item[key], {}), item, directives)} for item in changed]
    return patch + [{key: name, "$patch": "delete"} for name in before if name not in kept]


def part_of(value, paths):
    """Only these paths, with the keys of the list items on the way: what a second manager applies."""
    if () in paths or not isinstance(value, (dict, list)):
        return value
    below = collections.defaultdict(list)
    for step, *rest in paths:
        below[step].append(tuple(rest))
    if isinstance(value, dict):
        return {name: part_of(inner, below[name]) for name, inner in value.items() if name in below}
    keys = [(key,) for key in LIST_KEYS]
    return [part_of(item, below[index] + keys) for index, item in enumerate(value) if index in below]
