"""A client that asks for addresses all the time, and knows how long nobody answered, or two did."""

from __future__ import annotations

import select
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from . import stalls
from .lan import Host
from .scope import Scope, in_background
from .sniffer import decode, open_socket, request
from .waiting import eventually

_INTERVAL_SECONDS = 0.01
_PATIENCE_SECONDS = 0.3
_SO_RCVBUFFORCE = 33
_NAMES = [f"192.168.2.{number}" for number in range(70, 120)]
"""Whose turn comes again after more than the patience."""


@dataclass(eq=False)
class _Question:
    """One request for one address."""

    asked: float
    answerers: set[str] = field(default_factory=set)


class Asking(Scope):
    """Asks for each address every 10 ms, or at another `interval`, from `with` to the end of it. It does so in another
    name each time, so that it knows which request an answer is to."""

    def __init__(self, host: Host, addresses: Iterable[str], interval: float = _INTERVAL_SECONDS) -> None:
        self._host = host
        self._interval = interval
        self._owed: Counter[tuple[str, str]] = Counter()
        self._is_asking = True
        self._questions: dict[str, list[_Question]] = {address: [] for address in addresses}
        self._ended = threading.Event()

    def _begin(self) -> None:
        self._socket = self._open.enter_context(open_socket(self._host))
        self._socket.setblocking(False)
        # A flood of other frames must not push an answer out.
        self._socket.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 64 << 20)
        self._open.enter_context(in_background(self._run, self._ended.set))

    def _run(self) -> None:
        latest: dict[tuple[str, str], _Question] = {}
        number = 0
        while not self._ended.is_set():
            end = time.monotonic() + self._interval
            name = _NAMES[number % len(_NAMES)]
            number += 1
            for address, questions in self._questions.items() if self._is_asking else ():
                self._owed[address, name] += 1
                latest[address, name] = question = _Question(time.monotonic())
                questions.append(question)
                self._socket.send(request(self._host, address, name))
            while (left := end - time.monotonic()) > 0 and select.select([self._socket], [], [], left)[0]:
                packet = decode(self._socket.recv(2048), time.monotonic())
                if packet is not None and packet.opcode == 2 and (packet.sender_ip, packet.target_ip) in latest:
                    latest[packet.sender_ip, packet.target_ip].answerers.add(packet.sender_mac)
                    self._owed[packet.sender_ip, packet.target_ip] -= 1

    def unanswered(self) -> int:
        """Stops asking. How many requests have no answer yet; a late one counts."""
        self._is_asking = False
        return sum(count for count in list(self._owed.values()) if count > 0)

    def assert_all_answered(self) -> None:
        """Stops asking. Each request has to get a reply, however late."""

        def is_done() -> bool:
            assert not (count := self.unanswered()), f"{count} have none"
            return True

        eventually("a reply to each ARP request", is_done, 20)

    def _recent(self, address: str) -> list[_Question]:
        """The last requests for an address that an answer can be awaited to by now."""
        now = time.monotonic()
        recent = self._questions[address][-len(_NAMES) * 2:]
        return [each for each in recent if _PATIENCE_SECONDS < now - each.asked < 2 * _PATIENCE_SECONDS]

    def owners(self) -> dict[str, str]:
        """The MAC of the only one who answers for each address of late; empty where that is nobody or several."""
        found = {}
        for address in self._questions:
            macs = {tuple(each.answerers) for each in self._recent(address)}
            found[address] = "".join(macs.pop()) if len(macs) == 1 and len(next(iter(macs))) == 1 else ""
        return found

    def is_served_by(self, owners: dict[str, str]) -> bool:
        """Whether each address has this owner alone, by its MAC."""
        assert (found := self.owners()) == owners, found
        return True

    def is_served(self) -> bool:
        """Whether each address has one owner."""
        assert all(owners := self.owners().values()), owners
        return True

    def answerers(self) -> set[str]:
        """The MACs of all who ever answered."""
        return set[str]().union(*(each.answerers for questions in self._questions.values() for each in questions))

    def silences(self, limit: float, since: float = 0) -> dict[str, float]:
        """The addresses for which nobody answered for longer than `limit`, in seconds, and how long that was."""
        return self._longest(lambda question: not question.answerers, limit, since)

    def disputes(self, limit: float, since: float = 0) -> dict[str, float]:
        """The addresses for which two answered for longer than `limit`, in seconds, and how long that was."""
        return self._longest(lambda question: len(question.answerers) > 1, limit, since)

    def _longest(self, is_bad: Callable[[_Question], bool], limit: float, since: float) -> dict[str, float]:
        until = time.monotonic()
        time.sleep(_PATIENCE_SECONDS)
        found = {}
        for address, questions in self._questions.items():
            longest = 0.0
            began: float | None = None
            for each in list(questions):
                if not since <= each.asked <= until:
                    continue
                if began is not None and each.asked - began > limit:
                    longest = max(longest, stalls.running_seconds(began, each.asked))
                if not is_bad(each):
                    began = None
                elif began is None:
                    began = each.asked
            if longest > limit:
                found[address] = round(longest, 3)
        return found
