#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Helps to follow a release of Kubernetes; docs/internals/dist/kubernetes-release.md is the checklist."""
from __future__ import annotations

import argparse
import sys
from pathlib import Path

sys.dont_write_bytecode = True

import inventory
from declarations import Declarations
from go_types import Source

FACTS = "tests/unit/api_machinery/facts.tbl"
FACTS_HEAD = """/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fields of the Go types of Kubernetes, written by proto/upstream/follow.py:
 * FACT(group, version, message, JSON name, protobuf number, type, representation, omit).
 * Representation: p pointer, v value, s slice, m map. Inlined fields stand with their own message only.
 */
"""


def release(text: str) -> Path:
    path = Path(text)
    if not path.is_file() and not (path / "staging/src/k8s.io/api").is_dir():
        raise argparse.ArgumentTypeError(f"{text} is neither a file nor a source tree of Kubernetes")
    return path


def compare(old: Path, new: Path) -> list[str]:
    if old.is_dir() != new.is_dir():
        raise ValueError("a source tree cannot be compared with an OpenAPI document")
    return list(inventory.compare(inventory.read(old), inventory.read(new)))


def write(new: Path, tree: Path) -> list[str]:
    if not new.is_dir():
        raise ValueError("write needs a source tree: OpenAPI has no protobuf numbers")
    declarations = Declarations(tree / "proto/k8s", Source(new), inventory.read_gates(new))
    declarations.update()
    (tree / FACTS).write_text(FACTS_HEAD + "".join(declarations.facts()), encoding="utf-8")
    return sorted(set(declarations.notes))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    command = commands.add_parser("compare", help="list what differs between two source trees or OpenAPI documents")
    command.add_argument("old", type=release)
    command.add_argument("new", type=release)
    command = commands.add_parser("write", help="update proto/k8s and facts.tbl from a source tree")
    command.add_argument("new", type=release)
    command.add_argument("--tree", type=Path, default=Path(__file__).resolve().parents[2], help="Tripod's source tree")
    arguments = parser.parse_args()
    try:
        lines = compare(arguments.old, arguments.new) if arguments.command == "compare" else write(arguments.new, arguments.tree)
    except (OSError, ValueError) as error:
        sys.exit(f"follow: {error}")
    for line in lines:
        print(line)


if __name__ == "__main__":
    main()
