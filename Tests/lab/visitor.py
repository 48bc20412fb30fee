"""A client that keeps connecting, and counts which Services reply."""

from __future__ import annotations

import collections
import itertools
import selectors
import socket
import struct
import threading
import time
from dataclasses import replace

from .scope import Scope, in_background
from .traffic import Flow
from .waiting import eventually

_PERIOD = 0.01
_CONNECT_SECONDS = 3.5
"""Includes two repeated SYNs, which may arrive after the address has changed hands."""
_REPLY_SECONDS = 10
_SOURCE_PORTS = itertools.cycle(range(1024, 65536))
"""The kernel would reuse one within seconds. A router's conntrack keeps an unanswered SYN for two minutes, and
translates the next one from that port alike, even if the forward is gone."""


class Visitor(Scope):
    """From `with` to the end of it, begins a TCP connection every 10 ms, without waiting for earlier ones. A pod of
    `lab.echo` that is named `APP-NODE` counts for `APP`."""

    def __init__(self, flow: Flow) -> None:
        self._flow = flow
        self._ended = threading.Event()
        self._results: list[tuple[float, str | None]] = []
        """When each finished attempt began, and who replied."""

    def _begin(self) -> None:
        self._thread = self._open.enter_context(in_background(self._run, self._ended.set))

    def reached(self, since: float = 0) -> collections.Counter[str]:
        """How many of the connections that began after this monotonic time each app has replied to."""
        return collections.Counter(app for began, app in list(self._results) if app and began > since)

    def wait_for(self, app: str) -> None:
        """Waits until the app replies to a new connection."""
        now = time.monotonic()
        eventually(f"{self._flow} reaches {app}", lambda: self.reached(now)[app], pause=0.02)

    def go_on(self, count: int = 50) -> collections.Counter[str]:
        """Waits for the end of so many new attempts, and returns whom they have reached."""
        now = time.monotonic()
        assert self._thread.is_alive()
        eventually(f"{count} more attempts", lambda: sum(began > now for began, _ in list(self._results)) >= count)
        return self.reached(now)

    def _run(self) -> None:
        with selectors.DefaultSelector() as pending:
            due = time.monotonic()
            while not self._ended.is_set():
                if (now := time.monotonic()) >= due:
                    due = max(due + _PERIOD, now)
                    opened = replace(self._flow, source_port=next(_SOURCE_PORTS)).open()
                    opened.setblocking(False)
                    # A reset leaves nothing in TIME_WAIT.
                    opened.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    opened.connect_ex((self._flow.address, self._flow.port))
                    pending.register(opened, selectors.EVENT_WRITE, (opened, now))
                for key, _ in pending.select(due - time.monotonic()):
                    self._step(pending, key)
                for key in list(pending.get_map().values()):
                    if now - key.data[1] > (_REPLY_SECONDS if key.events == selectors.EVENT_READ else _CONNECT_SECONDS):
                        self._finish(pending, key)
            for key in list(pending.get_map().values()):
                self._finish(pending, key)

    def _step(self, pending: selectors.BaseSelector, key: selectors.SelectorKey) -> None:
        opened = key.data[0]
        try:
            if key.events == selectors.EVENT_WRITE:
                opened.send(b"?")
                pending.modify(opened, selectors.EVENT_READ, key.data)
            else:
                self._finish(pending, key, opened.recv(100).decode().partition("-")[0])
        except OSError:
            self._finish(pending, key)

    def _finish(self, pending: selectors.BaseSelector, key: selectors.SelectorKey, app: str | None = None) -> None:
        opened, began = key.data
        pending.unregister(opened)
        opened.close()
        self._results.append((began, app))
