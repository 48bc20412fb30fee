"""How long the status, the page and the metrics take with many Services."""

from __future__ import annotations

import statistics
import time
from collections.abc import Callable

from lab.waiting import eventually

from .bed import Bed
from .table import Row

_TRIALS = 5
_PAUSE_FACTOR = 6
"""The web server keeps an answer for five times as long as it took, and at least for a second."""


def rows(bed: Bed, services: int) -> list[Row]:
    """The median times on one of the running daemons."""
    node = bed.nodes[0]

    def is_announced() -> bool:
        found = [each for each in node.status()["services"] if each["addresses"] and "owner" in each["addresses"][0]]
        return len(found) >= services

    eventually("every Service is announced", is_announced, 180, pause=3)
    time.sleep(15)
    outlets: dict[str, Callable[[], object]] = {
        "lbd status": lambda: node.command("status"),
        "lbd status --json": lambda: node.command("status", "--json"),
        "the page": node.page,
        "the metrics": lambda: node.page("/metrics"),
    }
    return [Row(f"{name} with {services} Services", "ms", 1000 * _median(ask)) for name, ask in outlets.items()]


def _median(ask: Callable[[], object]) -> float:
    times = []
    for _ in range(_TRIALS):
        begin = time.monotonic()
        assert ask()
        times.append(time.monotonic() - begin)
        time.sleep(max(1.2, _PAUSE_FACTOR * times[-1]))
    return statistics.median(times)
