# SPDX-License-Identifier: Apache-2.0
"""Splits C source into its definitions at file scope: functions, macros, types, variables."""
import re
from typing import Iterator, NamedTuple

COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""",
                                re.S)
# Includes and include guards, which change when files move.
FILE_NAMES = re.compile(r"^#(include .*|ifndef \w+_H|define \w+_H)$", re.M)


class Definition(NamedTuple):
    first: int  # Line numbers.
    last: int
    text: str  # Without comments.

    def key(self) -> str:
        """Equal for definitions that differ only in layout and comments."""
        return "".join(self.text.replace("\\\n", "").split()).replace('""', "")

    def is_function(self) -> bool:
        """By .clang-format, only the brace of a function stands alone in the first column."""
        return "\n{\n" in self.text

    def macro(self) -> str:
        """The name of the macro that is defined; empty for other definitions."""
        found = re.match(r"#\s*define\s+(\w+)", self.text)
        return found[1] if found else ""

    def uses(self, name: str) -> bool:
        return name in self.text and re.search(rf"\b{name}\b", self.text) is not None


def without_file_names(source: str) -> str:
    return FILE_NAMES.sub("", source)


def replace_comment(match: re.Match[str]) -> str:
    return "\n" * match[0].count("\n") if match[0][0] == "/" else match[0]


def split(source: str) -> Iterator[Definition]:
    text = COMMENT_OR_LITERAL.sub(replace_comment, without_file_names(source))
    lines = [line.rstrip() for line in text.split("\n")]
    structure = COMMENT_OR_LITERAL.sub(lambda match: "\n" * match[0].count("\n"), text)
    first = depth = 0
    for number, line in enumerate(structure.split("\n"), 1):
        if not first and not lines[number - 1]:
            continue
        first = first or number
        line = line.rstrip()
        if lines[first - 1].startswith("#"):
            ends = not line.endswith("\\")
        else:
            depth += line.count("{") - line.count("}")
            ends = depth == 0 and line.endswith((";", "}"))
        if ends:
            yield Definition(first, number, "\n".join(lines[first - 1:number]))
            first = 0
    if first:  # The rows of a table that is included elsewhere.
        yield Definition(first, len(lines), "\n".join(lines[first - 1:]))
