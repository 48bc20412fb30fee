"""A client that fetches a page over and over, and what the nodes say of their bypasses."""

from __future__ import annotations

import json
import logging
import socket
import struct
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

from lab.lan import Host
from lab.scope import Scope, in_background
from lab.waiting import eventually

from .machine import Machine

_INTERVAL_SECONDS = 0.02
_CONNECT_SECONDS = 0.9
"""TCP repeats a SYN after a second, which would hide that the first was lost. Only kernels take part in a handshake."""
_CLOSE_BY_RESET = struct.pack("ii", 1, 0)
"""For SO_LINGER. A normal close leaves a socket in TIME_WAIT in the pod. kube-proxy's masquerading may choose that
socket's port again, and Linux then rejects the SYN, which has nothing to do with lbd."""


class Visitor(Scope):
    """Opens a connection to port 80 every 20 ms, from `with` to the end of it, without waiting for the earlier ones."""

    def __init__(self, host: Host, address: str) -> None:
        self._host = host
        self._address = address
        self._ended = threading.Event()
        self._requests: list[tuple[float, Future[str]]] = []

    def _begin(self) -> None:
        self._threads = self._open.enter_context(ThreadPoolExecutor(128))
        self._open.enter_context(in_background(self._run, self._ended.set))

    def next_pages(self, count: int = 60) -> set[str]:
        """The pages that the next requests get; an empty one if any fails. Each pod has a page of its own."""
        first = len(self._requests)
        eventually(f"{count} more requests", lambda: len(self._requests) >= first + count)
        return {page.result() for _, page in self._requests[first:first + count]}

    def failed(self, since: float = 0) -> list[float]:
        """When each failed request began, of those from `since` until now, on the monotonic clock."""
        return [began for began, page in list(self._requests) if began >= since and not page.result()]

    def _run(self) -> None:
        while not self._ended.wait(_INTERVAL_SECONDS):
            self._requests.append((time.monotonic(), self._threads.submit(self._fetch)))

    def _fetch(self) -> str:
        with self._host.namespace.entered(), socket.socket() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, _CLOSE_BY_RESET)
            try:
                connection.settimeout(_CONNECT_SECONDS)
                connection.connect((self._address, 80))
                connection.settimeout(10)
                connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
                return connection.makefile().read().partition("\n\n")[2]
            except OSError as error:
                logging.warning("%.3f: the request from port %d: %s", time.time(), connection.getsockname()[1], error)
                return ""


def bypassed(machine: Machine, service: str) -> dict[str, str]:
    """The nodes that a machine bypasses for NAMESPACE/NAME, each with the cause."""
    status = json.loads(machine.run("lbd", "status", "--json").stdout)
    assert "bypassProblem" not in status, status["bypassProblem"]
    return {
        one["node"]: one["cause"]
        for one in status.get("bypasses", []) if (one["service"], one["state"]) == (service, "bypassed")
    }


def has_table(machine: Machine) -> bool:
    """Whether lbd's nftables table is in the machine's kernel."""
    return "table ip lbd\n" in machine.host.namespace.run("nft", "list", "tables").stdout
