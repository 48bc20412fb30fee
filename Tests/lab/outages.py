"""Faults that pass without the end of any pod, and what they do to open connections."""

from __future__ import annotations

import abc
import contextlib
import enum
import os
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from .lan import Host, Lan
from .streams import Stream, Use, streams
from .traffic import Flow
from .waiting import eventually

GRACE_SECONDS = 5
"""For so long after a fault, lbd destroys no connection."""
RECOVERY_SECONDS = 10
"""So long after a fault has passed, clients have what they had before."""

_WAKE_SECONDS = 1
"""So long after an outage, the idle connections send again."""
_FLAP_SECONDS = 0.7
"""For so long a flapping link is up."""


class Part(enum.Enum):
    """What is out."""

    OWNER = "the owner's cable"
    DAEMON = "the owner's daemon"
    CRASH = "the owner's process"
    BYSTANDER = "a bystander's cable"
    SWITCH = "the switch"


@dataclass(frozen=True)
class Outage:
    """One part is out for so many seconds, so many times in a row."""

    part: Part
    seconds: float
    loses_carrier: bool = False
    times: int = 1

    def __str__(self) -> str:
        verb = {Part.DAEMON: "paused", Part.CRASH: "killed"}.get(self.part, "out")
        repeated = f"{self.times} times " if self.times > 1 else ""
        return f"{self.part.value} {verb} {repeated}for {self.seconds:g} s{', no carrier' * self.loses_carrier}"

    @property
    def label(self) -> str:
        """Its name in a test's id."""
        repeated = f"{self.times}x" if self.times > 1 else ""
        return f"{self.part.name.lower()}-{repeated}{self.seconds:g}s{'-carrier' * self.loses_carrier}"


def matrix(pod_count: int) -> list[Outage]:
    """The outages that every connection to a Service with so many pods has to survive."""
    owner = [Outage(Part.OWNER, seconds) for seconds in (0.5, 1, 3)]
    # With other pods to go to, clients are told to reconnect after the grace time.
    long = [Outage(Part.OWNER, 8)] if pod_count == 1 else []
    return [*owner, *long, Outage(Part.DAEMON, 1), Outage(Part.BYSTANDER, 8), Outage(Part.SWITCH, 8)]


def passing_tables(host: Host) -> set[str]:
    """Those of the host's nftables tables that lbd only has during a fault or a move."""
    listed = host.namespace.run("nft", "list", "tables").stdout
    return {"lbd", "lbd-handover", "lbd-takeover", "lbd-redirects"}.intersection(listed.split())


def assert_calm(host: Host, status: dict[str, Any], running: set[str]) -> bool:
    """The daemon with this status counts on all running ones, and has no table of a fault or a move."""
    members = [each for each in status["members"] if each["alive"] and "problem" not in each]
    assert {each["name"] for each in members if each.get("kubeProxy") != "silent"} >= running, status["members"]
    gossiping = {each["name"] for each in status["gossip"] if each["status"] == "alive"}
    assert gossiping >= running - {host.name}, status["gossip"]
    assert not (tables := passing_tables(host)), tables
    return True


def announcers(statuses: dict[str, dict[str, Any]], service: str) -> set[str]:
    """The nodes whose own status says that they announce an address of the Service."""
    return {
        node
        for node, status in statuses.items()
        for each in status["services"] if each["name"] == service
        for address in each["addresses"] if address.get("owner") == node
    }


@dataclass(frozen=True)
class Result:
    """What an outage did. The instants are on the monotonic clock."""

    streams: list[Stream]
    began: float
    checked: float
    """A stream that got a reply after this has survived."""

    @property
    def survivors(self) -> list[Stream]:
        """The streams that still reach their pod from the same source."""
        return [stream for stream in self.streams if stream.works_since(self.checked)]

    @property
    def problems(self) -> list[str]:
        """A line for each stream that broke, or is still blocked when the grace time is over."""
        return [f"{stream}: {problem}" for stream in self.streams if (problem := self._problem(stream))]

    @property
    def longest_pause(self) -> float:
        """The longest time for which a survivor got no reply."""
        return max((end - begin for stream in self.survivors for begin, end in stream.pauses()), default=0)

    def __str__(self) -> str:
        longest = f", longest pause {self.longest_pause:.1f} s" if self.survivors else ""
        return f"{len(self.survivors)} of {len(self.streams)} live{longest}"

    def assert_harmless(self) -> None:
        """Every stream lives. How long they pause is for the benchmarks."""
        assert not self.problems, "\n".join([str(self), *self.problems])

    def _problem(self, stream: Stream) -> str:
        if stream.broken_at is not None:
            return f"{stream.error!r} {stream.broken_at - self.began:.1f} s after the outage began"
        if not stream.works_since(self.checked):
            return stream.stranger or "no reply any more"
        if stream.use is Use.DORMANT and stream.first_retransmissions > 1:
            return f"its first request after the outage needed {stream.first_retransmissions} retransmissions"
        return ""


def _next_retransmission(began: float, instant: float) -> float:
    """By when TCP retransmits after this instant, if nothing has passed since `began`. Each wait is as long as all
    before it together, and the kernel's timers are up to an eighth late."""
    return began + 2 * 1.125 * (instant - began) + 0.5


class Target(abc.ABC):
    """A Service whose pods run `lab.echo`, and whose addresses all have one owner."""

    def __init__(self, lan: Lan, flows: list[Flow], udp_port: int, pods: dict[str, str]) -> None:
        """`flows` lead to its TCP port at each address. `pods` has each pod's node by the pod's name."""
        self.lan = lan
        self.flows = flows
        self.udp_port = udp_port
        self.pods = pods

    @abc.abstractmethod
    def settle(self) -> str:
        """Waits until no trace of an earlier fault is left, and returns the owner."""

    @abc.abstractmethod
    def freeze(self, node: str) -> None:
        """SIGSTOP to the node's daemon."""

    @abc.abstractmethod
    def thaw(self, node: str) -> None:
        """SIGCONT."""

    @contextlib.contextmanager
    def _paused(self, node: str) -> Iterator[None]:
        try:
            self.freeze(node)
            yield
        finally:
            self.thaw(node)

    def killed(self, node: str) -> contextlib.AbstractContextManager[None]:
        """SIGKILL to the node's daemon, and a new one at the end."""
        raise NotImplementedError(f"{type(self).__name__} cannot restart a daemon")

    def suffer(self, outage: Outage) -> Result:
        """Opens streams of each use, inflicts the outage, and watches them until lbd's grace time is over."""
        owner = self.settle()
        bystander = next(node for node in self.lan.nodes if node != owner)
        # The connections to a node that stays away for longer than the grace time are reset on purpose.
        pods = [pod for pod, node in self.pods.items() if outage.part is not Part.BYSTANDER or node != bystander]
        nodes = {Part.BYSTANDER: [bystander], Part.SWITCH: list(self.lan.nodes)}.get(outage.part, [owner])
        with streams(self.flows, self.udp_port, pods) as opened:
            time.sleep(0.3)
            began = time.monotonic()
            silence = {Part.DAEMON: self._paused, Part.CRASH: self.killed}.get(outage.part)
            # A restarted daemon must not inherit the priority.
            with contextlib.nullcontext() if silence else _real_time():
                for number in range(outage.times):
                    time.sleep(_FLAP_SECONDS if number else 0)
                    with silence(owner) if silence else self.lan.unplugged(nodes, outage.loses_carrier):
                        time.sleep(outage.seconds)
            over = time.monotonic()
            time.sleep(_WAKE_SECONDS)
            woken = time.monotonic()
            _wake(opened, Use.IDLE)
            time.sleep(max(0, over + GRACE_SECONDS + 1 - time.monotonic()))
            checked = time.monotonic()
            _wake(opened, Use.DORMANT)
            # Until the second retransmission, to tell a late connection from a lost one.
            deadline = max(_next_retransmission(began, _next_retransmission(began, woken)), checked + 5)
            with contextlib.suppress(AssertionError):
                eventually("each end", lambda: all(_is_decided(each, checked) for each in opened), deadline - checked)
        return Result(opened, began, checked)


@contextlib.contextmanager
def _real_time() -> Iterator[None]:
    """Inside, this thread and its commands run before the daemons. On a busy machine they would otherwise stretch a
    short outage beyond the grace time."""
    before = os.sched_getscheduler(0), os.sched_getparam(0)
    os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(2))
    try:
        yield
    finally:
        os.sched_setscheduler(0, *before)


def _wake(opened: list[Stream], use: Use) -> None:
    for stream in opened:
        if stream.use is use:
            stream.wake()


def _is_decided(stream: Stream, checked: float) -> bool:
    return bool(stream.error or stream.stranger) or stream.works_since(checked)
