# SPDX-License-Identifier: Apache-2.0
"""The rules of tests/tidy for Markdown: short lines, links that lead somewhere, names of files that exist.

It reads the Markdown that this tree writes: headings with #, inline links, code spans and fenced blocks.
"""
import fnmatch
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path

COLUMNS = 100
INDEX = "docs/README.md"

FENCED = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
SPAN = re.compile(r"`([^`]+)`")
LINK = re.compile(r"\]\(([^)\s]*)\)")
HEADING = re.compile(r"^#+ (.*)", re.MULTILINE)
# Not one with a placeholder, as in tests/e2e/SUBJECT.
PATH = re.compile(r"(?!.*\b(?:NAME|SUBJECT|DIR)\b)[\w.*-]+(?:/[\w.*-]*)*")
SOURCE_ENDINGS = (".c", ".h", ".tbl", ".proto", ".mk", ".md", ".js", ".lua", ".py", ".sh")


def blank(pattern: re.Pattern[str], text: str) -> str:
    """The text with spaces in place of the matches, so that positions stay the same."""
    return pattern.sub(lambda match: re.sub(r"[^\n]", " ", match[0]), text)


def place(page: str, match: re.Match[str], problem: str) -> str:
    line = match.string.count("\n", 0, match.start()) + 1
    return f"{page}:{line}: {problem}"


def anchors(text: str) -> set[str]:
    """As GitHub makes them: a repeated heading gets -1, -2 ..."""
    found: set[str] = set()
    for heading in HEADING.findall(blank(FENCED, text)):
        first = name = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        number = 0
        while name in found:
            number += 1
            name = f"{first}-{number}"
        found.add(name)
    return found


class Tree:
    def __init__(self, top: str, files: list[str]) -> None:
        def read(path: str) -> str:
            return Path(top, path).read_text(encoding="utf-8")

        self.pages = {path: read(path) for path in files if path.endswith(".md")}
        self.directories = {str(parent) for path in files for parent in Path(path).parents} - {"."}
        # Programs that make builds have a name, but are no files of the tree.
        built = {word for path in files if path.endswith("local.mk") for word in read(path).split()}
        self.files = set(files)
        self.names = sorted(f"/{name}" for name in self.files | self.directories | built)

    def has(self, pattern: str) -> bool:
        return bool(fnmatch.filter(self.names, pattern.rstrip("/")))

    def links(self, page: str) -> Iterator[tuple[re.Match[str], str, str]]:
        """Each link into the tree, with the path from the top and the anchor."""
        for match in LINK.finditer(blank(SPAN, blank(FENCED, self.pages[page]))):
            if not re.match(r"[a-z]+:", match[1]):
                path, _, anchor = match[1].partition("#")
                beside = posixpath.join(posixpath.dirname(page), path)
                yield match, posixpath.normpath(beside) if path else page, anchor


def long_lines(tree: Tree, page: str) -> Iterator[str]:
    """The row of a table cannot be wrapped, so the targets of its links do not count."""
    for number, line in enumerate(tree.pages[page].expandtabs().split("\n"), 1):
        if line.lstrip().startswith("|"):
            line = LINK.sub("]", line)
        if len(line) > COLUMNS:
            yield f"{page}:{number}: {len(line)} columns, at most {COLUMNS}"


def broken_links(tree: Tree, page: str) -> Iterator[str]:
    for match, path, anchor in tree.links(page):
        if path not in tree.files and path not in tree.directories:
            yield place(page, match, f"there is no {path}")
        elif anchor and anchor not in anchors(tree.pages.get(path, "")):
            yield place(page, match, f"{path} has no heading #{anchor}")


def missing_files(tree: Tree, page: str) -> Iterator[str]:
    """A path that begins like one of the tree must exist. Source files, and directories in the README of a
    module, may be named by the end of their path. api/client/cache stands for its .c and .h file."""
    in_module = posixpath.basename(page) == "README.md" and posixpath.dirname(page) not in ("", "docs")
    for match in SPAN.finditer(blank(FENCED, tree.pages[page])):
        name = (match[1].split() or [""])[0].removeprefix("./")
        if not PATH.fullmatch(name) or name.startswith(".") or "/out/" in name:
            continue
        from_top = "/" in name and name.split("/")[0] in tree.directories
        by_end = name.endswith(SOURCE_ENDINGS) or (in_module and name.endswith("/"))
        if (from_top or by_end) and not tree.has(f"*/{name}") and not tree.has(f"/{name}.h"):
            yield place(page, match, f"there is no {name}")


def missing_pages(tree: Tree) -> Iterator[str]:
    listed = {path for _, path, _ in tree.links(INDEX)} | {INDEX}
    for page in tree.pages:
        if page.startswith("docs/") and page not in listed:
            yield f"{INDEX}: no link to {page}"
    for directory in sorted(tree.directories):
        is_module = "/" not in directory and tree.has(f"/{directory}/*local.mk")
        if is_module and f"{directory}/README.md" not in tree.pages:
            yield f"{directory}: a module without README.md"


def problems(top: str, files: list[str]) -> Iterator[str]:
    """files: all of the tree, from its directory `top`."""
    tree = Tree(top, files)
    for page in tree.pages:
        yield from long_lines(tree, page)
        yield from broken_links(tree, page)
        yield from missing_files(tree, page)
    yield from missing_pages(tree)
