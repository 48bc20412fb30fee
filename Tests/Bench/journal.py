"""A stand-in for journald, so that a benchmark can count a daemon's messages by MESSAGE_ID instead of by their text."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable
from pathlib import Path

from lab.process import Process
from lab.scope import Scope, in_background

# lbd uses journald's socket if JOURNAL_STREAM names its standard error. The mount exists only for this process.
_REDIRECT = """set -e
mount -t tmpfs journal /run
mkdir -p /run/systemd/journal
ln -s "$0" /run/systemd/journal/socket
JOURNAL_STREAM=$(stat -L -c %d:%i /proc/self/fd/2) exec "$@"
"""


class Journal(Scope):
    """Receives the messages of a daemon that starts inside `with`, and appends each to its log, with the ID last."""

    def __init__(self, process: Process) -> None:
        self._process = process
        self._path: Path = process.log.with_name("journal.socket")

    def _begin(self) -> None:
        self._socket = self._open.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self._socket.bind(str(self._path))
        self._open.enter_context(in_background(self._receive, lambda: self._socket.shutdown(socket.SHUT_RD)))
        self._process.argv = ["unshare", "--mount", "sh", "-c", _REDIRECT, str(self._path), *self._process.argv]

    def _receive(self) -> None:
        while datagram := self._socket.recv(1 << 16):
            fields = dict(re.findall(r"^(MESSAGE|MESSAGE_ID)=(.*)$", datagram.decode(errors="replace"), re.MULTILINE))
            with self._process.log.open("a") as log:
                print(f"{fields.get('MESSAGE', '')} [{fields.get('MESSAGE_ID', '')}]", file=log)


def with_id(lines: Iterable[str], *message_ids: str) -> list[str]:
    """The lines of such a log that have one of these MESSAGE_IDs."""
    endings = tuple(f" [{message_id}]" for message_id in message_ids)
    return [line for line in lines if line.endswith(endings)]
