"""The commands of a page in docs/, as its readers take them from it."""

from __future__ import annotations

import re
import shlex
from dataclasses import dataclass

from .node import REPOSITORY

_PIECE = re.compile(
    r"^## (?P<section>[^\n]+)$|^```\n(?P<block>.*?)^```$|^```\w+\n.*?^```$"
    r"|`(?P<span>(?:sudo|systemctl|kubectl|helm) [^`]+)`",
    re.M | re.S,
)


@dataclass(frozen=True)
class Command:
    """One command."""

    section: str
    """The heading above it."""
    text: str
    remark: str
    """The comment behind it."""


def commands(page: str) -> list[Command]:
    """All commands of a page: those in its blocks that name no language, and those of two words or more in its text."""
    found, section = [], ""
    for piece in _PIECE.finditer((REPOSITORY / "docs" / page).read_text()):
        section = piece["section"] or section
        if piece["span"]:
            found.append(Command(section, " ".join(piece["span"].split()), ""))
        found += [Command(section, *each) for each in _split(piece["block"] or "")]
    return found


def _split(block: str) -> list[tuple[str, str]]:
    """The commands of a block, some of which take several lines, and their comments."""
    found, text = [], ""
    for line in block.splitlines(keepends=True):
        text += line
        if _is_whole(text):
            command, _, remark = text.strip().partition("  # ")
            found.append((command.rstrip(), remark))
            text = ""
    assert not text, f"a command has no end: {text}"
    return found


def _is_whole(text: str) -> bool:
    """Whether a shell would run it, instead of waiting for the next line."""
    try:
        shlex.split(text, comments=True)
    except ValueError:
        return False
    return not text.endswith("\\\n")
