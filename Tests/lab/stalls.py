"""Stalls of the machine: times in which a CPU core ran no program, as when a hypervisor suspends it.

A real-time process on each core records them, independently of lbd and the tests. They do not count towards a test's
time limits, and the report of a failure lists them. Without a watcher, as in the benchmarks, there are none.
"""

from __future__ import annotations

import contextlib
import os
import select
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

_VARIABLE = "LBD_STALLS"
"""Names the file of stalls, also for pytest's workers. Each line has a beginning and an end on the monotonic clock."""
_TICK_SECONDS = 0.02
_SHORTEST_SECONDS = 0.03
PRIORITY = 50
"""Above the daemons, so that a busy daemon does not pass for a stall."""


@contextlib.contextmanager
def watched() -> Iterator[None]:
    """Inside, stalls are recorded for this process and those that it starts. Needs root."""
    with tempfile.NamedTemporaryFile(prefix="lbd-stalls-") as file, contextlib.ExitStack() as ends:
        for core in os.sched_getaffinity(0):
            argv = [sys.executable, "-IS", __file__, str(core), file.name]
            # In a session of its own, so that it ends with its standard input and not by Ctrl-C.
            watcher = ends.enter_context(
                subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)
            )
            assert watcher.stdout and watcher.stdout.readline(), "the stall watcher needs real-time scheduling"
        os.environ[_VARIABLE] = file.name
        ends.callback(os.environ.pop, _VARIABLE)
        yield


def between(since: float, until: float) -> list[tuple[float, float]]:
    """The beginning and end of each stall in this time. Overlapping stalls of several cores count as one."""
    if _VARIABLE not in os.environ:
        return []
    _visit_cores()
    found: list[tuple[float, float]] = []
    lines = Path(os.environ[_VARIABLE]).read_text().splitlines()
    for begin, end in sorted(tuple(map(float, line.split())) for line in lines):
        begin, end = max(begin, found[-1][1] if found else since), min(end, until)
        if begin < end:
            found.append((found.pop()[0] if found and found[-1][1] == begin else begin, end))
    return found


def running_seconds(since: float, until: float) -> float:
    """The time between two instants, without the stalls."""
    return until - since - sum(end - begin for begin, end in between(since, until))


def exceeds(seconds: float, since: float, until: float | None = None) -> bool:
    """Whether the machine has run for longer than this since an instant, until now or another one."""
    until = time.monotonic() if until is None else until
    return until - since > seconds and running_seconds(since, until) > seconds


def describe(since: float) -> str:
    """The stalls since an instant, for a person."""
    lines = [f"{1000 * (end - begin):.0f} ms from {begin:.2f}" for begin, end in between(since, time.monotonic())]
    return "\n".join(lines) or f"none of {1000 * _SHORTEST_SECONDS:.0f} ms or more"


def _visit_cores() -> None:
    """Runs on each core in turn. A stall that was under way has then ended, and its watcher has recorded it."""
    cores = os.sched_getaffinity(0)
    for core in cores:
        os.sched_setaffinity(0, {core})
    os.sched_setaffinity(0, cores)


def _watch(core: int, path: str) -> None:
    os.sched_setaffinity(0, {core})
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(PRIORITY))
    with open(path, "a", buffering=1) as file:
        due = time.monotonic() + _TICK_SECONDS
        print(flush=True)
        while not select.select([sys.stdin], [], [], _TICK_SECONDS)[0]:
            now = time.monotonic()
            if now - due >= _SHORTEST_SECONDS:
                file.write(f"{due} {now}\n")
            due = now + _TICK_SECONDS


if __name__ == "__main__":
    _watch(int(sys.argv[1]), sys.argv[2])
