"""Stops a tree of processes, as an error of the SD card does. The kernel goes on replying."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path


@contextmanager
def stopped(leader: int) -> Iterator[None]:
    """Inside, neither this process nor any of its descendants runs."""
    with ExitStack() as ends:
        for pid in _tree(leader):
            ends.callback(_send, pid, signal.SIGCONT)
            _send(pid, signal.SIGSTOP)
        yield


def _tree(pid: int) -> Iterator[int]:
    """A process's children are read after the caller has stopped it, so it cannot start one that is missed."""
    yield pid
    for task in Path(f"/proc/{pid}/task").glob("*"):
        with suppress(FileNotFoundError, ProcessLookupError):
            for child in (task / "children").read_text().split():
                yield from _tree(int(child))


def _send(pid: int, number: signal.Signals) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)
