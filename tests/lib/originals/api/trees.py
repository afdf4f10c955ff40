# SPDX-License-Identifier: Apache-2.0
"""JSON values. A path is a tuple of keys and indexes."""
import marshal

ABSENT = "(absent)"


def copy(value):
    return marshal.loads(marshal.dumps(value, 2))  # Later formats would keep shared parts shared.


def children(value):
    """Pairs of a step and a value, in an order that does not depend on the server."""
    if isinstance(value, dict):
        return sorted(value.items())
    if isinstance(value, list):
        return enumerate(value)
    return ()


def walk(value, path=()):
    """All paths with their values."""
    found = [(path, value)]
    for parent, container in found:
        if isinstance(container, (dict, list)):
            found.extend([((*parent, step), inner) for step, inner in children(container)])
    return found


def get(value, *path):
    for step in path:
        try:
            value = value[step]
        except (IndexError, KeyError, TypeError):
            return None
    return value


def differences(ours, theirs, path=""):
    """Yields the dotted path and both values of each."""
    if ours == theirs:
        return
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in sorted({*ours, *theirs}):
            yield from differences(ours.get(key, ABSENT), theirs.get(key, ABSENT), f"{path}.{key}")
    elif isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        for index, pair in enumerate(zip(ours, theirs)):
            yield from differences(*pair, f"{path}[{index}]")
    else:
        yield path, ours, theirs
