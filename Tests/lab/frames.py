"""The frames that lbd sends: those of the table that the module tests read too, and those that tcpdump captures."""

from __future__ import annotations

import struct
from pathlib import Path

from .namespace import Namespace
from .node import REPOSITORY
from .process import Process
from .scope import Scope
from .waiting import eventually

TABLE = REPOSITORY / "Tests/lab/frames.txt"


def table() -> dict[str, bytes]:
    """The frames of the table by their names."""
    found: dict[str, str] = {}
    name = ""
    for line in TABLE.read_text().splitlines():
        if line.startswith("  "):
            found[name] = found.get(name, "") + line
        elif line and not line.startswith("#"):
            name = line
    return {name: bytes.fromhex(text) for name, text in found.items()}


class Capture(Scope):
    """What tcpdump captures on an interface of what comes in there, from `with` to the end of it."""

    def __init__(self, namespace: Namespace, interface: str, folder: Path, expression: str = "arp or ip6") -> None:
        """With the files in `folder`; `expression` says which frames (pcap-filter(7))."""
        folder.mkdir(parents=True, exist_ok=True)
        self._file = folder / f"{interface}.pcap"
        argv = ["tcpdump", "-i", interface, "-Q", "in", "-n", "-U", "--immediate-mode", "-Z", "root"]
        argv += ["-w", str(self._file), expression]
        self._process = Process("tcpdump", namespace, argv, folder / "tcpdump.log")

    def _begin(self) -> None:
        self._process.start()
        self._open.callback(self._process.end)
        self._process.wait_for_line("listening on")

    @property
    def frames(self) -> list[bytes]:
        """All frames so far, oldest first."""
        data = self._file.read_bytes() if self._file.exists() else b""
        # A header of 24 bytes; before each frame 16, of which the third word is the number of bytes that follow.
        found, offset = [], 24
        while offset + 16 <= len(data):
            (length,) = struct.unpack_from("=I", data, offset + 8)
            start, offset = offset + 16, offset + 16 + length
            if offset <= len(data):
                found.append(data[start:offset])
        return found

    def wait_for(self, frame: bytes, what: str, timeout: float = 10) -> None:
        """Waits until this frame has come."""

        def look() -> bool:
            seen = self.frames
            assert frame in seen, "\n".join(each.hex() for each in seen[-20:])
            return True

        eventually(f"{what}, {frame.hex()}", look, timeout)
