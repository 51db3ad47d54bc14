"""Reads the fenced blocks of the users' pages."""

import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
NOT_FOR_USERS = {
    "CONTRIBUTING.md",
    "maintainers.md",
    "architecture.md",
    "commands.md",
    "CHANGELOG.md",
}
# The README replaces the index of docs/, which has the same name and no examples.
PAGES = {
    path.stem: path
    for path in [*sorted(ROOT.glob("docs/*.md")), *sorted(ROOT.glob("docs/*/*.md")), ROOT / "README.md"]
    if path.name not in NOT_FOR_USERS
}
# How the README puts its one build on the PATH, and into the Python package.
USE_BUILD = 'export PATH="$PWD/target/debug:$PATH"'
INSTALL_BUILD = 'LOOKBACK_PROGRAMS="$PWD/target/debug" '


class Wrong(Exception):
    """An example, or the test of one, is not as it has to be."""


def require(holds: object, message: str) -> None:
    """Raise `Wrong` unless a condition holds."""
    if not holds:
        raise Wrong(message)


@dataclass(frozen=True)
class Part:
    """A command of a shell block without its comment, or the whole of any other block."""

    page: str
    line: int
    text: str
    comment: str = ""

    @property
    def builds(self) -> bool:
        """Whether it compiles or installs, for which it needs a checkout and a registry."""
        is_cargo = re.match(r"(\w+=\S+ )*cargo ", self.text) is not None
        return is_cargo or self.text.startswith(("pip install ", "python3 -m venv ", USE_BUILD, INSTALL_BUILD))

    def __str__(self) -> str:
        """Return the place and the first line."""
        return f"{PAGES[self.page].relative_to(ROOT)}:{self.line}: {self.text.splitlines()[0]}"


@dataclass(frozen=True)
class Block:
    """A fenced block. `start` is the offset of its text in the page, and `section` the `##` heading above it."""

    language: str
    text: str
    start: int
    section: str
    introduction: str
    parts: tuple[Part, ...]


def source(path: str | Path) -> str:
    """Return a file of the checkout."""
    return (ROOT / path).read_text(encoding="utf-8")


def _commands(page: str, first_line: int, text: str) -> Iterator[Part]:
    """Yield the commands of a block. One goes on after a backslash, and inside a loop or single quotes."""
    lines: list[str] = []
    for number, line in enumerate(text.splitlines(), first_line):
        code, comment = [*re.split(r"(?:^|\s+)# ", line.removeprefix("$ "), maxsplit=1), ""][:2]
        lines.append(code)
        command = re.sub(r"\s*\\\n\s*", " ", "\n".join(lines))
        is_in_loop = len(re.findall(r"; do\b", command)) > len(re.findall(r"\bdone\b", command))
        if not (code.endswith("\\") or is_in_loop or command.count("'") % 2):
            if command.strip():
                yield Part(page, number + 1 - len(lines), command, comment)
            lines = []
    require(not lines, f"{PAGES[page]}:{first_line}: a command of this block does not end")


@functools.cache
def blocks(page: str) -> list[Block]:
    """Return the blocks of a page, which is named without folder and ending."""
    text = source(PAGES[page])
    found = []
    for match in re.finditer(r"^```(\w*)\n(.*?)^```$", text, re.M | re.S):
        (language, body), before = match.groups(), text[: match.start()]
        line = before.count("\n") + 2
        parts = _commands(page, line, body) if language in ("sh", "console") else [Part(page, line, body)]
        section = ["", *re.findall("^## (.*)", before, re.M)][-1]
        introduction = before.rstrip().rpartition("\n\n")[2]
        found.append(Block(language, body, match.start(2), section, introduction, tuple(parts)))
    fences = re.findall(r"^[ >]*(?:```|~~~)", text, re.M)
    require(len(fences) == 2 * len(found), f"{PAGES[page]}: write each fence as ``` at the start of a line")
    return found


def block(page: str, text: str) -> Block:
    """Return the one block of a page that contains a text."""
    found = [it for it in blocks(page) if text in it.text]
    require(len(found) == 1, f"{len(found)} blocks of {PAGES[page].name} contain {text!r}, which has to name one")
    return found[0]


def shows(output: str, shown: str, varying: str = "") -> bool:
    """Return whether an output has the text of the page.

    An ellipsis there stands for anything, and a match of the regular expression `varying` for any one word.
    """

    def pattern(text: str) -> str:
        return r" *\S+".join(map(re.escape, re.split(varying, text) if varying else [text]))

    return re.search(".*?".join(map(pattern, re.split("…\n?", shown))), output, re.S) is not None
