"""Which parts of the packaged program the daemon keeps in memory."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from debian import run
from lab.fixtures import nodes_alone
from lab.waiting import eventually


def test_only_the_code_of_the_daemon_is_read(unpacked: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The program's code has two sections. All of the first is in memory, and most of the second is not.

    The daemon runs outside a container, where it would not be allowed to lock memory."""
    program = unpacked / "usr/bin/lbd"
    sections = run("size", "-A", program).stdout
    needed, unused = (int(re.search(rf"(?m)^{name} +(\d+)", sections)[1]) for name in (".text", ".text.unlocked"))
    monkeypatch.setenv("LBD_BINARY", str(program))
    with nodes_alone(tmp_path, "gooseberry") as (node,):
        node.start()

        def locked_bytes() -> int:
            smaps = Path(f"/proc/{node.process.pid}/smaps").read_text()
            parts = re.findall(r"(?ms) r-xp [^\n]*/usr/bin/lbd$.*?^Rss: +(\d+).*?^VmFlags:([^\n]*)", smaps)
            return 1024 * sum(int(size) for size, flags in parts if "lo" in flags.split())

        eventually("the daemon's code is locked", lambda: locked_bytes() >= needed)
        node.status()
        assert locked_bytes() < needed + unused / 2
