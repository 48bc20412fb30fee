"""The generated parts of the manual's pages."""

from __future__ import annotations

import os
import platform
import re
import subprocess
import time
from pathlib import Path

from lab.node import REPOSITORY, lbd_binary


def hardware() -> str:
    """The machine, for a person."""
    models = re.findall(r"(?m)^(?:model name|Model)\s*: (.*)$", Path("/proc/cpuinfo").read_text())
    kernel = platform.release().split("-")[0]
    return ", ".join([platform.machine(), *models[:1], f"{os.cpu_count()} cores", f"Linux {kernel}"])


def provenance(command: str, machine: str) -> str:
    """Says what was measured, when, how and where."""
    version = subprocess.run([lbd_binary(), "--version"], check=True, text=True, stdout=subprocess.PIPE).stdout.strip()
    return f"{version}, measured on {time.strftime('%-d %B %Y')} by `sudo make {command}`:\n{machine}."


def filled(text: str, parts: dict[str, str]) -> str:
    """The text with each part between the markers of its name."""
    for name, part in parts.items():
        begin, end = f"<!-- begin generated: {name} -->", f"<!-- end generated: {name} -->"
        text = f"{text[:text.index(begin)]}{begin}\n\n{part}\n\n{text[text.index(end):]}"
    return text


def renew(folder: Path, tables: dict[str, str], command: str, machine: str) -> None:
    """Writes bench.md into `folder`, with these tables. Each names its run, since a run may renew only some."""
    page = folder / "bench.md"
    text = (page if page.exists() else REPOSITORY / "docs/bench.md").read_text()
    run = provenance(command, machine)
    page.write_text(filled(text, {name: f"{table}\n\n{run}" for name, table in tables.items()}))
