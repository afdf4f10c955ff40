# SPDX-License-Identifier: Apache-2.0
"""The table with the latest result of each test."""
import enum
import os
from dataclasses import astuple, dataclass
from pathlib import Path

from tests.runner.job import Ending

PATH = "build/results.tsv"
RELEASED_PATH = "tests/results.tsv"  # The table of the last release.
HEADER = ["test", "commit", "result", "attempts", "seconds", "cpu_seconds"]


class Outcome(enum.StrEnum):
    PASS = "pass"
    FLAKY = "flaky"  # Has passed with a commit with which it has also failed.
    FAIL = "fail"
    SKIP = "skip"  # At least one of its checks.
    NONE = "none"  # Has never run.


@dataclass(frozen=True)
class Row:
    commit: str = "-"
    outcome: Outcome = Outcome.NONE
    attempts: int = 0  # With this commit. Skipped and interrupted runs do not count.
    seconds: int = 0
    cpu_seconds: int = 0

    @property
    def is_complete(self) -> bool:
        """All checks have run, so the times tell what the test costs."""
        return self.outcome in (Outcome.PASS, Outcome.FLAKY)


Table = dict[str, Row]  # By the name of the job.


class Damaged(Exception):
    """The file is no such table, for example after a conflict in a merge."""


def after_run(before: Row, commit: str, verdicts: set[str], ending: Ending) -> Row:
    failures = before.attempts if before.commit == commit else 0
    times = round(ending.seconds), round(ending.cpu_seconds)
    if "FAIL" in verdicts:
        return Row(commit, Outcome.FAIL, failures + 1, *times)
    if "SKIP" in verdicts:  # A machine that cannot run the test does not undo a failure.
        return before if failures else Row(commit, Outcome.SKIP, 0, *times)
    return Row(commit, Outcome.FLAKY if failures else Outcome.PASS, failures + 1, *times)


def read(path: Path) -> Table:
    table: Table = {}
    lines = path.read_text(encoding="utf-8-sig").splitlines() if path.exists() else []
    for number, line in enumerate(lines, 1):
        if line.split() in (HEADER, []):
            continue
        try:
            name, commit, outcome, attempts, seconds, cpu_seconds = line.split()
            row = Row(commit, Outcome(outcome), int(attempts), int(seconds), int(cpu_seconds))
        except ValueError:
            raise Damaged(f"{path}:{number}: not a row of results") from None
        if name in table:
            raise Damaged(f"{path}:{number}: a second row for {name}")
        table[name] = row
    return table


def latest(tree: Path) -> Table:
    """A clone begins with the table of the last release."""
    return read(tree / PATH if (tree / PATH).exists() else tree / RELEASED_PATH)


def write(path: Path, table: Table) -> None:
    """A kill or a power cut leaves the old table or the new one."""
    path.parent.mkdir(exist_ok=True)
    draft = path.with_name(f"{path.name}~")
    with draft.open("w") as file:
        print(*HEADER, sep="\t", file=file)
        for name, row in sorted(table.items()):
            print(name, *astuple(row), sep="\t", file=file)
        file.flush()
        os.fsync(file.fileno())
    draft.replace(path)
