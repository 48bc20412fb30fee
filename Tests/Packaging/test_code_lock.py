"""Which parts of the packaged program the daemon keeps in memory."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from booted import Booted
from debian import Package, run
from lab.waiting import eventually


def test_only_the_code_of_the_daemon_is_read(booted: Booted, package: Package, unpacked: Path, tmp_path: Path) -> None:
    """The program's code has two sections. All of the first is in memory, and most of the second is not."""
    sections = run("size", "-A", unpacked / "usr/bin/lbd").stdout
    needed, unused = (int(re.search(rf"(?m)^{name} +(\d+)", sections)[1]) for name in (".text", ".text.unlocked"))
    shutil.copy(package.path, tmp_path)
    booted.run("dpkg", "--install", f"/mnt/{package.path.name}")

    def resident_bytes() -> int:
        smaps = booted.run("cat", f"/proc/{booted.property('MainPID')}/smaps")
        return 1024 * sum(map(int, re.findall(r"(?ms) r-xp [^\n]*/usr/bin/lbd$.*?^Rss: +(\d+)", smaps)))

    eventually("the daemon's code is read", lambda: resident_bytes() >= needed)
    assert resident_bytes() < needed + unused / 2
