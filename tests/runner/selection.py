# SPDX-License-Identifier: Apache-2.0
"""Which tests the arguments of ./runtests mean."""
import enum
import os
from pathlib import Path

from tests.runner.catalog import Test


class Extent(enum.Enum):
    QUICK = enum.auto()
    BASIC = enum.auto()
    REST = enum.auto()  # ALL without BASIC.
    ALL = enum.auto()  # Long tests only if they are named.
    LONG = enum.auto()

    def has(self, test: Test) -> bool:
        narrow = {Extent.QUICK: test.is_quick, Extent.BASIC: test.is_basic, Extent.REST: not test.is_basic}
        return narrow.get(self, True)


class NoMatch(Exception):
    """An argument selects nothing."""


def is_within(path: str, directory: str) -> bool:
    return f"{path}/".startswith(f"{directory}/")


def names_long_tests(word: str) -> bool:
    return any(is_within(os.path.normpath(word), top) for top in ("long", "tests/e2e/long"))


def named_by(word: str, tests: list[Test], tree: Path) -> list[Test]:
    """A source directory without tests of its own stands for the one that contains it."""
    path = os.path.normpath(word)
    while path not in ("", "/"):
        found = [t for t in tests if any(is_within(p, path) for p in [t.job.name, *t.subjects])]
        if found:
            return found
        if is_within(path, "tests") or not (tree / path).exists():
            break
        path = os.path.dirname(path)
    raise NoMatch(word)


def filtered(tests: list[Test], text: str) -> list[Test]:
    """Jobs whose name has the text. Unless it can only be a part of such a name, other programs of
    unit tests get it as their own filter."""
    is_of_a_job = "/" in text or any(is_within(test.job.name, text) for test in tests)
    found = []
    for test in tests:
        if text in f"{test.job.name}/":
            found.append(test)
        elif test.is_unit and not is_of_a_job:
            test.job.command += ["--filter", text]
            test.job.may_be_empty = True
            found.append(test)
    return found


def select(
    tests: list[Test], tree: Path, words: list[str], text: str = "", extent: Extent = Extent.ALL,
) -> list[Test]:
    usual = [test for test in tests if extent is Extent.LONG or not test.is_long]
    chosen = usual
    if words:
        found = [named_by(word, tests if names_long_tests(word) else usual, tree) for word in words]
        chosen = list({test.job.name: test for some in found for test in some}.values())
    chosen = [test for test in chosen if extent.has(test)]
    if text:
        chosen = filtered(chosen, text)
    if not chosen:
        raise NoMatch(" ".join([*words, text]).strip())
    return chosen
