"""What each contender costs while nothing happens. All run at the same time, because idle CPU drifts."""

from __future__ import annotations

import contextlib
import statistics
import time
from dataclasses import dataclass
from pathlib import Path

from .. import usage
from ..progress import say
from ..table import aligned
from . import speakers
from .contender import Contender
from .keepalived import Keepalived
from .lbd import Lbd
from .metallb import MetalLB

CONTROLLER = f"{speakers.NAME}'s controller"
_SETTLE_SECONDS = 70
"""Until lbd has probed its addresses and repeated its announcements."""


@dataclass(frozen=True)
class Sample:
    """The mean of a program's nodes."""

    program: str
    usage: usage.Usage


def _family(pid: int) -> list[int]:
    """With its children: keepalived is two processes."""
    return [pid, *map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())]


def _check_health(lbd: Lbd) -> None:
    """A daemon that doubts an app looks at it again and again, and so is not idle."""
    for node in lbd.bed.nodes:
        status = node.status()
        assert not status["problems"] and {app["state"] for app in status["apps"]} == {"up"}, status


def measure() -> list[Sample]:
    """The use of each."""
    say(f"idle: {_SETTLE_SECONDS} s to settle, then {usage.WINDOWS} windows of {usage.WINDOW_SECONDS} s")
    # lbd does more beside a kube-proxy.
    lbd, metallb = Lbd(has_kube_proxy=True), MetalLB() if speakers.directory() else None
    contenders: list[Contender] = [each for each in (lbd, metallb, Keepalived(1), Keepalived(0.1)) if each]
    with contextlib.ExitStack() as stack:
        for contender in contenders:
            stack.enter_context(contender)
        time.sleep(_SETTLE_SECONDS)
        _check_health(lbd)
        nodes = {each.name: [_family(process.pid) for process in each.processes.values()] for each in contenders}
        if metallb:
            nodes[CONTROLLER] = [[metallb.speakers.controller.pid]]
        pids = [pid for families in nodes.values() for family in families for pid in family]
        used = usage.watch(pids, usage.WINDOW_SECONDS, daemons=[process.pid for process in lbd.processes.values()])

    def mean(families: list[list[int]], figure: str) -> float:
        return statistics.mean(sum(getattr(used[pid], figure) for pid in family) for family in families)

    figures = ("anonymous_mb", "resident_mb", "core_percent")
    return [Sample(name, usage.Usage(*(mean(each, figure) for figure in figures))) for name, each in nodes.items()]


def cells(one: Sample) -> list[str]:
    """The resident set, the private memory and the CPU time."""
    return [f"{one.usage.resident_mb:.0f} MB", f"{one.usage.anonymous_mb:.1f} MB", f"{one.usage.core_percent:.2f} %"]


def table(samples: list[Sample]) -> str:
    """A line for each program, in Markdown."""
    heading = ["idle, per node", "resident set", "RssAnon", "CPU"]
    return aligned([heading, *([one.program, *cells(one)] for one in samples)])
