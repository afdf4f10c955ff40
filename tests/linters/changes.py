# SPDX-License-Identifier: Apache-2.0
"""The files in which the work tree differs from a commit, in both versions."""
import concurrent.futures
import os
import re
import subprocess
from pathlib import Path
from typing import Callable, Iterable, Optional, TypeVar

TREE = Path(__file__).resolve().parents[2]
SUFFIXES = {".c": "c", ".h": "c", ".tbl": "c", ".sh": "shell", ".bash": "shell", ".py": "python",
            ".js": "javascript", ".mjs": "javascript", ".cjs": "javascript"}
INTERPRETERS = {rb"(ba|da)?sh": "shell", rb"python[\d.]*": "python", rb"node": "javascript"}
Item = TypeVar("Item")
Result = TypeVar("Result")


def git(*arguments: str, check: bool = True) -> str:
    return subprocess.run(["git", "-C", TREE, *arguments], stdout=subprocess.PIPE, text=True,
                          check=check).stdout


def git_paths(command: str, *arguments: str, check: bool = True) -> list[str]:
    return git(command, "-z", *arguments, check=check).split("\0")[:-1]


def files_older_than_linters() -> set[str]:
    """Their present paths. Moves are followed commit by commit, so later edits do not hide them."""
    first = git("log", "--diff-filter=A", "--format=%H", "--", "tests/lint").split()[-1]
    paths = set(git_paths("ls-tree", "-r", "--name-only", first))
    moves = ("--find-renames", "-l0", "--diff-filter=R", "--name-status")
    fields = git_paths("log", *moves, "--format=", "--topo-order", "--reverse", f"{first}..HEAD")
    fields += git_paths("diff", *moves, "HEAD")
    for old, new in zip(fields[1::3], fields[2::3]):
        if old in paths:
            paths.remove(old)
            paths.add(new)
    return paths


def is_work_tree() -> bool:
    return (TREE / ".git").exists()


def in_parallel(function: Callable[[Item], Result], items: Iterable[Item]) -> list[Result]:
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return list(pool.map(function, items))


def read_text(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")


def language_of(path: Path) -> Optional[str]:
    if path.is_symlink() or not path.is_file():
        return None
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with open(path, "rb") as file:
        head = file.read(500)
    for name, language in INTERPRETERS.items():
        if re.match(rb"#!(\S*/env +|\S*/)" + name + rb"\s", head):
            return language
    return "shell" if b"\n# shellcheck shell=" in head else None


class Changes:
    """A moved file is an old one and a new one: the linters compare contents, not names."""

    def __init__(self, base: Optional[str], only: list[str], scratch: str):
        """Without a base all files are new. `only` restricts the new files, unless it is empty."""
        self.old_tree = Path(scratch, "old")
        self.old_paths = []
        if base is None:
            paths = git_paths("ls-files", "--", *only)
        else:
            diff = ("diff", "--name-only", "--no-renames", base, "--")
            paths = git_paths(*diff, *only)
            self.old_paths = git_paths(*diff)
            # All of it, because scripts read other scripts.
            git("archive", "--output", f"{scratch}/old.tar", base)
            self.old_tree.mkdir()
            subprocess.run(["tar", "-C", self.old_tree, "-xf", f"{scratch}/old.tar"], check=True)
        untracked = git_paths("ls-files", "--others", "--exclude-standard", "--", *only)
        self.new_paths = sorted({*paths, *untracked})

    def new_files(self, language: str) -> list[str]:
        return [path for path in self.new_paths if language_of(TREE / path) == language]

    def old_files(self, language: str) -> list[str]:
        return [path for path in self.old_paths if language_of(self.old_tree / path) == language]
