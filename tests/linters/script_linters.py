# SPDX-License-Identifier: Apache-2.0
"""ShellCheck, Pyflakes, mypy and ESLint.

A linter reads each changed file whole. What it also finds in the old versions of the changed
files, with the same message on a line of the same text, is not new.
"""
import collections
import functools
import json
import os
import re
import subprocess
from pathlib import Path
from typing import Callable, NamedTuple, Union

from .changes import TREE, Changes, git_paths, in_parallel, language_of, read_text

TOOLS = Path(os.environ.get("TOOLS", TREE / "build/tools/bin"))
ESLINT_MODULES = TOOLS.parent / "eslint/node_modules"


class Finding(NamedTuple):
    path: str
    line: int
    message: str


class Linter(NamedTuple):
    language: str
    run: Callable[[Path, list[str]], list[Finding]]  # On files of a tree.


class LinterFailed(Exception):
    pass


def run_program(tree: Path, *command: Union[str, Path], ok: tuple[int, ...] = (0, 1)) -> str:
    """Status 1 means findings."""
    try:
        run = subprocess.run(command, cwd=tree, capture_output=True, text=True, errors="replace",
                             env={**os.environ, "NODE_PATH": str(ESLINT_MODULES),
                                  "PATH": f"{TOOLS}:{os.environ['PATH']}"})
    except FileNotFoundError:
        raise LinterFailed(f"{command[0]} is missing: run dist/packages --test") from None
    if run.returncode not in ok:
        raise LinterFailed(f"{command[0]}: status {run.returncode}: {run.stdout}{run.stderr}")
    return run.stdout + run.stderr


def parse_lines(output: str) -> list[Finding]:
    """Lines of the form PATH:LINE:[COLUMN:] MESSAGE."""
    found = re.findall(r"^([^:\n]+):(\d+):(?:\d+:?)? (.*)$", output, re.M)
    return [Finding(path, int(line), message) for path, line, message in found]


def is_shared_variable(tree: Path, finding: Finding) -> bool:
    """ShellCheck reads one file at a time, since following sourced files takes three times as
    long. So it calls a variable unused or unset that a script shares with such a file."""
    found = re.match(r"warning: (\w+) .*\[SC(2034|2154)\]$", finding.message)
    if not found:
        return False
    use = rf"\$\{{?#?{found[1]}\b"
    assignment = rf"\b{found[1]}(\[.*\])?\+?=|\b(declare|mapfile|read) [-\w ]*\b{found[1]}\b"
    other_side = use if found[2] == "2034" else assignment
    scripts = shell_scripts()
    is_sourced = not read_text(tree / finding.path).startswith("#!")
    return any(re.search(other_side, text) for path, text in scripts.items()
               if path != finding.path and (is_sourced or not text.startswith("#!")))


@functools.cache
def shell_scripts() -> dict[str, str]:
    paths = git_paths("ls-files", "--cached", "--others", "--exclude-standard")
    return {path: read_text(TREE / path) for path in paths if language_of(TREE / path) == "shell"}


def shellcheck(tree: Path, paths: list[str]) -> list[Finding]:
    def run(path: str) -> str:
        # A file without an interpreter is sourced by bash scripts.
        shell = [] if read_text(tree / path).startswith("#!") else ["--shell=bash"]
        return run_program(tree, "shellcheck", "--norc", "--format=gcc", "--severity=warning",
                           "--exclude=SC1090",  # The name of a sourced file is not constant.
                           *shell, path)

    found = parse_lines("".join(in_parallel(run, paths)))
    return [finding for finding in found if not is_shared_variable(tree, finding)]


def pyflakes(tree: Path, paths: list[str]) -> list[Finding]:
    # `import *` is reported once, and not again for each name.
    found = parse_lines(run_program(tree, "pyflakes3", *paths))
    return [finding for finding in found if "defined from star imports" not in finding.message]


def mypy(tree: Path, paths: list[str]) -> list[Finding]:
    found = []
    for path in paths:  # One by one: all scripts have the module name __main__.
        if not path.startswith("tests/"):
            # mypy looks for no modules beside a script whose name lacks .py.
            modules = [] if path.endswith(".py") else sorted((tree / path).parent.glob("*.py"))
            output = run_program(tree, "mypy", "--strict", "--cache-dir=/dev/null", path,
                                 *(str(module.relative_to(tree)) for module in modules),
                                 ok=(0, 1, 2))  # 2 is also the status for a syntax error.
            errors = [f for f in parse_lines(output) if f.message.startswith("error")]
            if not errors and not output.startswith("Success"):
                raise LinterFailed(f"mypy: {output}")
            found += errors
    return found


def eslint(tree: Path, paths: list[str]) -> list[Finding]:
    output = run_program(tree, ESLINT_MODULES / ".bin/eslint", "--format=json", "--config",
                         TREE / "tests/linters/eslint.config.cjs", *paths)
    files, _ = json.JSONDecoder().raw_decode(output)
    return [Finding(os.path.relpath(file["filePath"], tree), m.get("line", 1),
                    f"{m['message']} [{m['ruleId']}]")
            for file in files for m in file["messages"]]


def identity(tree: Path, finding: Finding) -> tuple[str, str]:
    """What stays the same when the line moves. Messages may name other lines."""
    lines = read_text(tree / finding.path).split("\n")
    text = lines[finding.line - 1] if finding.line <= len(lines) else ""
    return re.sub(r"line \d+", "", finding.message), text.strip()


def find_new(linter: Linter, changes: Changes) -> list[str]:
    old_tree = changes.old_tree
    paths = changes.new_files(linter.language)
    try:
        found = [(identity(TREE, f), f) for f in linter.run(TREE, paths)] if paths else []
        # Only old files that have one of the lines can have the same finding.
        lines = {text for (_, text), _ in found}
        old_paths = [path for path in changes.old_files(linter.language)
                     if lines & {line.strip() for line in read_text(old_tree / path).split("\n")}]
        old = linter.run(old_tree, old_paths) if old_paths else []
    except LinterFailed as error:
        return [str(error)]
    known = collections.Counter(identity(old_tree, finding) for finding in old)
    new = []
    for key, finding in found:
        known[key] -= 1
        if known[key] < 0:
            new.append(f"{finding.path}:{finding.line}: {finding.message}")
    return new


RULES = {
    "shellcheck": Linter("shell", shellcheck),
    "pyflakes": Linter("python", pyflakes),
    "mypy": Linter("python", mypy),
    "eslint": Linter("javascript", eslint),
}
