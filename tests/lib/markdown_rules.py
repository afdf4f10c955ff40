# SPDX-License-Identifier: Apache-2.0
"""The rules of tests/tidy for Markdown: short lines, links that lead somewhere, names of files that exist,
and short guides that tell no history (docs/internals/manual.md).

It reads the Markdown that this tree writes: headings with #, inline links, code spans and fenced blocks.
"""
import fnmatch
import posixpath
import re
from collections.abc import Iterator
from pathlib import Path

COLUMNS = 100
INDEX = "docs/README.md"
INTERNALS = "docs/internals/"
GUIDES = ("docs/start/", "docs/install/", "docs/applications/", "docs/operate/", "docs/repair/")
GUIDE_WORDS = 900
FORMATS_PAGE = "docs/reference/versions.md"

FENCED = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
SPAN = re.compile(r"`([^`]+)`")
LINK = re.compile(r"\]\(([^)\s]*)\)")
HEADING = re.compile(r"^#+ (.*)", re.MULTILINE)
# Not one with a placeholder, as in tests/e2e/SUBJECT.
PATH = re.compile(r"(?!.*\b(?:NAME|SUBJECT|DIR)\b)[\w.*-]+(?:/[\w.*-]*)*")
INDENTED = re.compile(r"(?<=\n\n)(?: {4}.*\n)+")
FORMATS_TABLE = re.compile(r"(?<=^## Data formats\n)(?:(?![|#]).*\n)*((?:\|.*\n)+)", re.MULTILINE)
# After the word commit, or in a version. A hash that stands alone needs a digit and a letter.
NAMED_COMMIT = re.compile(r"(?:\b[Cc]ommits?\s+`?|\d-g)([0-9a-f]{7,40})\b")
LONE_COMMIT = re.compile(r"(?<![\w-])(?=[a-f]*\d)(?=\d*[a-f])([0-9a-f]{7,12}|[0-9a-f]{40})\b")
FUNCTION = re.compile(r"`(\w+)\(\)`\s+in\s+`([\w-]+/[\w/-]+\.[ch])`")
TEST_PATH = re.compile(r"(?<![\w-])(?<!internals/)tests/")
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

        self.read = read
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
    in_module = posixpath.basename(page) == "README.md" and posixpath.dirname(page) not in ("", "docs", "docs/internals")
    for match in SPAN.finditer(blank(FENCED, tree.pages[page])):
        name = (match[1].split() or [""])[0].removeprefix("./")
        if not PATH.fullmatch(name) or name.startswith(".") or "/out/" in name:
            continue
        from_top = "/" in name and name.split("/")[0] in tree.directories
        by_end = name.endswith(SOURCE_ENDINGS) or (in_module and name.endswith("/"))
        if (from_top or by_end) and not tree.has(f"*/{name}") and not tree.has(f"/{name}.h"):
            yield place(page, match, f"there is no {name}")


def missing_functions(tree: Tree, page: str) -> Iterator[str]:
    """With the words `name()` in `dir/file.c`, that file must define or declare the function."""
    for match in FUNCTION.finditer(tree.pages[page]):
        name, path = match.groups()
        if path not in tree.files or not re.search(rf"^(\w.*\W)?{name}\(", tree.read(path), re.MULTILINE):
            yield place(page, match, f"{path} has no function {name}")


def named_commits(tree: Tree, page: str) -> Iterator[str]:
    """Examples in blocks of code have other ids that look like a hash."""
    text = tree.pages[page]
    if page == FORMATS_PAGE and (table := FORMATS_TABLE.search(text)):
        text = text[: table.start(1)] + re.sub(r"[^\n]", " ", table[1]) + text[table.end(1) :]
    prose = blank(INDENTED, blank(FENCED, text))
    matches = {match.start(1): match for match in [*NAMED_COMMIT.finditer(text), *LONE_COMMIT.finditer(prose)]}
    for _, match in sorted(matches.items()):
        yield place(page, match, f"{match[1]} names a commit")


def faults_of_a_guide(tree: Tree, page: str) -> Iterator[str]:
    if page.startswith(GUIDES):
        if (words := len(tree.pages[page].split())) > GUIDE_WORDS:
            yield f"{page}: {words} words, at most {GUIDE_WORDS}"
        for match in TEST_PATH.finditer(tree.pages[page]):
            yield place(page, match, "a guide names no tests")


def misplaced_pages(tree: Tree) -> Iterator[str]:
    pages = [page for page in tree.pages if page.startswith("docs/") and not page.startswith(INTERNALS)]
    for page in pages:
        if page != INDEX and not page.startswith((*GUIDES, "docs/reference/")):
            yield f"{page}: in none of the manual's directories"


def missing_pages(tree: Tree) -> Iterator[str]:
    """The index of the users links that of the developers, which links their other pages."""
    inner = f"{INTERNALS}README.md"
    listed = {index: {path for _, path, _ in tree.links(index)} for index in (INDEX, inner) if index in tree.pages}
    for page in tree.pages:
        index = inner if page.startswith(INTERNALS) and page != inner else INDEX
        if page.startswith("docs/") and page != INDEX and page not in listed.get(index, ()):
            yield f"{index}: no link to {page}"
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
        yield from missing_functions(tree, page)
        yield from named_commits(tree, page)
        yield from faults_of_a_guide(tree, page)
    yield from misplaced_pages(tree)
    yield from missing_pages(tree)
