# SPDX-License-Identifier: Apache-2.0
"""clang-tidy on new C code: one parse gives the compiler's warnings and the checks of .clang-tidy.

A definition is new if no old version of a changed file has it. The analyzer, which takes most of
the time, starts only in new functions, and follows their calls into old ones. But a changed file
that is newer than the linters is read whole, since a change can break an unchanged caller.
"""
import functools
import os
import re
import shlex
import subprocess
from pathlib import Path
from typing import Iterator, NamedTuple

from .c_definitions import Definition, split, without_file_names
from .changes import TREE, Changes, files_older_than_linters, git_paths, in_parallel, read_text

# Program states for each function, instead of 225,000. Short paths are explored first.
ANALYZER_NODES = 10000
# Old functions that are analyzed for a changed macro that no new function uses.
MACRO_USERS = 3
MEMORY_MODEL = "tests/linters/memory_model.h"
MODELLED = re.compile(rf"base/(err|mem)\.[ch]|{MEMORY_MODEL}")
DIAGNOSTIC = re.compile(r"^(?:(\S+):(\d+):\d+: )?(warning|error|note): (.*)$", re.M)

Selection = dict[str, list[Definition]]  # By path.


class Finding(NamedTuple):
    message: str
    places: list[tuple[str, int]]  # Its own, then those of its notes.

    def is_of_compiler(self) -> bool:
        return "[clang-diagnostic-" in self.message

    def __str__(self) -> str:
        path, line = self.places[0]
        callers = [f" (from {p}:{n})" for p, n in self.places
                   if p.endswith(".c") and path.endswith(".h")]
        return f"{path}:{line}: {self.message}{''.join(callers[-1:])}"


@functools.cache
def source_of(path: str) -> str:
    return read_text(TREE / path)


@functools.cache
def definitions_of(path: str) -> list[Definition]:
    return list(split(source_of(path)))


def find_new_definitions(changes: Changes) -> Selection:
    old = {without_file_names(read_text(changes.old_tree / p)) for p in changes.old_files("c")}
    new = {path: without_file_names(source_of(path)) for path in changes.new_files("c")}
    known = {d.key() for source in old - set(new.values()) for d in split(source)}
    found = {path: [d for d in definitions_of(path) if d.key() not in known]
             for path, source in new.items() if source not in old}
    return {path: definitions for path, definitions in found.items() if definitions}


def widen_to_whole_files(new: Selection) -> Selection:
    older = files_older_than_linters()
    return {path: definitions if path in older or not path.endswith(".c") else definitions_of(path)
            for path, definitions in new.items()}


def files_with(text: str) -> list[str]:
    return git_paths("grep", "--untracked", "-lwF", "-e", text, "--", "*.[ch]", check=False)


def find_users(macro: str, path: str) -> Iterator[tuple[str, Definition]]:
    for user in [path] if path.endswith(".c") else files_with(macro):
        for definition in definitions_of(user):
            if not definition.macro() and definition.uses(macro):
                yield user, definition


def select_units(new: Selection) -> Selection:
    """The files to compile, each with the functions in which the analyzer starts."""
    units = {path: list(definitions) for path, definitions in new.items()
             if path.endswith(".c") or any(d.is_function() for d in definitions)}
    used = {word for definitions in units.values() for d in definitions if not d.macro()
            for word in re.findall(r"\w+", d.text)}
    for path, definitions in new.items():
        for macro in filter(None, (d.macro() for d in definitions)):
            if macro not in used:
                for _, (user, definition) in zip(range(MACRO_USERS), find_users(macro, path)):
                    units.setdefault(user, []).append(definition)
    for path in sorted(new.keys() - units.keys()):
        if any(f'#include "{path}"' in source_of(unit) for unit in units):
            continue
        # A header compiles alone, a table only where it is included.
        for unit in [path] if path.endswith(".h") else files_with(f'#include "{path}"')[:1]:
            units[unit] = []
    return units


def write_unit(path: str, starts: list[Definition], copy: Path) -> list[int]:
    """Writes a copy in which line markers make all other functions look included: the analyzer
    starts in no included function. Returns the original number of each line of the copy."""
    others = [d for d in definitions_of(path) if d.is_function() and d not in starts]
    firsts, lasts = {d.first for d in others}, {d.last for d in others}
    lines = []
    for number, line in enumerate(source_of(path).split("\n"), 1):
        if number in firsts:
            lines.append((number, f'# {number} "old" 1'))
        lines.append((number, line))
        if number in lasts:
            lines.append((number, f'# {number + 1} "{copy}" 2'))
    copy.parent.mkdir(parents=True, exist_ok=True)
    copy.write_text("\n".join(line for _, line in lines), encoding="utf-8")
    return [0] + [number for number, _ in lines]


def run_clang_tidy(path: str, starts: list[Definition], flags: list[str], build: str,
                   scratch: str) -> list[Finding]:
    copy = Path(scratch, "units", path + ".c")
    numbers = write_unit(path, starts, copy)
    command = ["clang-tidy", "--quiet", f"--config-file={TREE}/.clang-tidy", str(copy), "--",
               *flags, "-Wno-error", "-Xclang", "-analyzer-config", "-Xclang",
               f"max-nodes={ANALYZER_NODES}"]
    if not MODELLED.fullmatch(path):
        command += ["-include", f"{TREE}/{MEMORY_MODEL}"]
    if path.endswith(".h"):
        command += ["-Wno-unused-function", "-Wno-unused-const-variable"]
    run = subprocess.run(command, cwd=build, capture_output=True, text=True, errors="replace")
    found: list[Finding] = []
    for file, line, severity, message in DIAGNOSTIC.findall(run.stdout):
        if file in ("", str(copy)):
            place = path, numbers[int(line or 1)]
        else:
            place = os.path.relpath(os.path.realpath(os.path.join(build, file)), TREE), int(line)
        if severity != "note":
            found.append(Finding(message, [place]))
        elif found:
            found[-1].places.append(place)
    if run.returncode != 0 and not any(finding.is_of_compiler() for finding in found):
        found.append(Finding(f"{run.stderr.strip()[:500]} [clang-diagnostic-error]", [(path, 1)]))
    return found


def is_freed_by_scope(finding: Finding) -> bool:
    """The analyzer does not run the cleanup functions of scoped_free and scoped_err."""
    leak = re.match(r"Potential leak of memory pointed to by '(\w+)'", finding.message)
    path, line = finding.places[0]
    return leak is not None and any(
        re.search(rf"\bscoped_\w+ [^;]*\*{leak[1]} =", d.text)
        for d in definitions_of(path) if d.first <= line <= d.last)


def frees_static_error(finding: Finding) -> bool:
    """err_free accepts such an error, unlike the free() of its model."""
    return finding.places[0][0] == MEMORY_MODEL and "address of the global" in finding.message


def touches(finding: Finding, new: Selection) -> bool:
    return any(d.first <= line <= d.last for path, line in finding.places
               for d in new.get(path, []))


def find_new(changes: Changes, build: str, scratch: str) -> tuple[list[str], list[str]]:
    """The compiler's warnings, and the findings of the checks."""
    new = widen_to_whole_files(find_new_definitions(changes))
    units = select_units(new)
    output = subprocess.run(["make", "-s", "-C", build, "print-lint-flags"], check=True,
                            stdout=subprocess.PIPE, text=True).stdout
    flags = shlex.split(output.splitlines()[-1])
    print(f"  {sum(map(len, new.values()))} new C definitions; compiling {len(units)} files",
          flush=True)
    results = in_parallel(lambda p: run_clang_tidy(p, units[p], flags, build, scratch), units)
    found = [finding for findings in results for finding in findings]
    warnings = [f for f in found if f.is_of_compiler()]
    faults = [f for f in found
              if not f.is_of_compiler() and touches(f, new) and not is_freed_by_scope(f)
              and not frees_static_error(f)]
    return list(dict.fromkeys(map(str, warnings))), list(dict.fromkeys(map(str, faults)))
