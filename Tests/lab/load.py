"""Steady requests to pods that run `lab.echo`, and which of them were lost."""

from __future__ import annotations

import contextlib
import itertools
import math
import selectors
import socket
import struct
import threading
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

from . import stalls
from .requests import LATE_SECONDS, LOST_SECONDS
from .scope import Scope, in_background
from .traffic import Flow
from .waiting import eventually

AT_ONCE_SECONDS = 8
"""Enough for a busy machine, and well below kube-proxy's lag and the time for which lbd probes."""

_INTERVAL_SECONDS = 0.1
_DIRECT_SECONDS = 3
"""Without a proxy, a request is lost after this time. That allows for one retransmission."""
_REUSED_COUNT = 10
_REUSED_PORTS = itertools.cycle(range(5000, 8000))
_PORTS = itertools.cycle(range(10000, 20000))
"""In turn, since a UDP query from a port that the kernel gives out again would count as part of a stream."""
_GET = b"GET / HTTP/1.1\r\nHost: lab\r\n\r\n"


@dataclass(frozen=True)
class Client:
    """Sends each request from a new socket, and repeats none."""

    name: str
    flow: Flow
    pods: frozenset[str]
    """The pods that may reply."""
    is_http: bool = False
    reuses_ports: bool = False
    """Whether it has only a few source ports."""


@dataclass
class Request:
    """Its times are on the monotonic clock."""

    client: Client
    begin: float
    pod: str = ""
    problem: str = ""
    """Why it is lost."""
    is_late: bool = False
    """It succeeded, but slowly, as after a retransmitted SYN."""


class Load(Scope):
    """From `with` to the end of it, each client begins ten requests a second. The end waits for the last replies."""

    def __init__(self, clients: Iterable[Client]) -> None:
        self._ports: dict[Client, Iterator[int]] = {}
        for client in clients:
            own = [next(_REUSED_PORTS) for _ in range(_REUSED_COUNT)] if client.reuses_ports else []
            self._ports[client] = itertools.cycle(own) if own else _PORTS
        self._ended = threading.Event()
        self._is_complete = False
        self.requests: list[Request] = []

    def _begin(self) -> None:
        self.began = time.monotonic()
        self._pending = self._open.enter_context(selectors.DefaultSelector())
        self._open.enter_context(in_background(self._run, self._ended.set, 3 * LOST_SECONDS))

    def unused(self, clients: Iterable[Client], pod: str | None = None, seconds: float = AT_ONCE_SECONDS) -> list[str]:
        """Waits until each of these clients has a new reply from this pod, or from all its pods. Returns a line for
        each that has not within this time."""
        first, wanted = len(self.requests), {client: {pod} if pod else set(client.pods) for client in clients}

        def is_done() -> bool:
            for request in self.requests[first:]:
                wanted.get(request.client, set()).discard(request.pod)
            return not any(wanted.values())

        with contextlib.suppress(AssertionError):
            eventually("the replies", is_done, seconds)
        return [f"{client.name}: {sorted(left)} not used within {seconds} s" for client, left in wanted.items() if left]

    def losses(self, since: float = 0, until: float = math.inf, clients: Iterable[Client] | None = None) -> list[str]:
        """After the end: a line for each client that lost a request which began in this time."""
        assert self._is_complete, "the requests have not ended, or their thread has failed"
        lines = []
        for client in self._ports if clients is None else clients:
            sent = [each for each in self.requests if each.client == client and since <= each.begin < until]
            assert sent, f"{client.name} has sent nothing"
            if lost := [each for each in sent if each.problem]:
                first, last = (each.begin - self.began for each in (lost[0], lost[-1]))
                problems = dict(Counter(each.problem for each in lost))
                lines.append(f"{client.name}: {len(lost)} of {len(sent)} from {first:.1f} to {last:.1f} s: {problems}")
        return lines

    def _run(self) -> None:
        due = time.monotonic()
        while not self._ended.is_set() or self._pending.get_map():
            now = time.monotonic()
            if now >= due:
                due = now + _INTERVAL_SECONDS
                for client in [] if self._ended.is_set() else self._ports:
                    self._send(client)
            for key, _ in self._pending.select(max(0, due - time.monotonic())):
                self._advance(key)
            for key in list(self._pending.get_map().values()):
                request = key.data[0]
                if stalls.exceeds(LOST_SECONDS if request.client.is_http else _DIRECT_SECONDS, request.begin, now):
                    self._finish(key, "no reply")
        self._is_complete = True

    def _send(self, client: Client) -> None:
        try:
            opened = replace(client.flow, source_port=next(self._ports[client])).open()
        except OSError:
            return  # An earlier request still waits at this port.
        request = Request(client, time.monotonic())
        self.requests.append(request)
        opened.setblocking(False)
        if client.flow.kind == socket.SOCK_STREAM:
            # A reset frees the port at once.
            opened.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        opened.connect_ex((client.flow.address, client.flow.port))
        self._pending.register(opened, selectors.EVENT_WRITE, (request, opened))

    def _advance(self, key: selectors.SelectorKey) -> None:
        request, opened = key.data
        try:
            if key.events == selectors.EVENT_WRITE:
                opened.send(_GET if request.client.is_http else b"?")
                self._pending.modify(opened, selectors.EVENT_READ, key.data)
                return
            head, _, body = opened.recv(4096).decode().rpartition("\r\n\r\n")
        except OSError as error:
            self._finish(key, str(error.strerror))
            return
        if head and not head.startswith("HTTP/1.1 200"):
            self._finish(key, head.splitlines()[0])
        elif body or not head:
            request.pod = body.partition(" ")[0]
            self._finish(key, "" if request.pod in request.client.pods else f"{request.pod or 'nobody'} replied")

    def _finish(self, key: selectors.SelectorKey, problem: str) -> None:
        request, opened = key.data
        request.problem = problem
        request.is_late = not problem and time.monotonic() - request.begin > LATE_SECONDS
        self._pending.unregister(opened)
        opened.close()
