"""Clients of the pods that run `lab.echo`."""

from __future__ import annotations

import contextlib
import itertools
import select
import socket
import struct
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from .namespace import Namespace
from .scope import in_background

SAMPLE = 40
"""So many connections miss one of three pods with a probability of 1e-7."""

_REPLY_SECONDS = 10
_OWN_PORTS = itertools.count(20000)
"""Below the node ports and the ephemeral ports, of which the kernel gives one to several sockets."""
_TOTAL_RETRANS = struct.Struct("100xI")
"""`tcpi_total_retrans` in `struct tcp_info`."""


class Reply(NamedTuple):
    """Which pod replied, and which source address it saw."""

    pod: str
    peer: str


def ask(connection: socket.socket, timeout: float = _REPLY_SECONDS, request: bytes = b"?") -> Reply:
    """One request and its reply. An error of the socket is a failed assertion."""
    connection.settimeout(timeout)
    try:
        connection.send(request)
        data = connection.recv(100)
    except OSError as error:
        raise AssertionError(f"no reply on {connection}: {error!r}") from None
    assert data, f"the pod closed {connection}"
    return Reply(*data.decode().split())


def retransmissions(connection: socket.socket) -> int:
    """How many segments this end of a TCP connection has repeated."""
    info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TOTAL_RETRANS.size)
    return int(_TOTAL_RETRANS.unpack(info)[0])


def is_reset(connection: socket.socket) -> bool:
    """Whether a reset has arrived. Sends nothing."""
    events = select.poll()
    events.register(connection, select.POLLHUP)
    return bool(events.poll(0))


@dataclass(frozen=True)
class Flow:
    """From a namespace, and optionally a source address, to an address and port."""

    client: Namespace
    address: str
    port: int = 80
    kind: socket.SocketKind = socket.SOCK_STREAM
    source: str = ""
    source_port: int = 0

    def __str__(self) -> str:
        return f"{self.kind.name} from {self.source or self.client.label} to {self.address} port {self.port}"

    def open(self) -> socket.socket:
        """A socket that is not connected yet."""
        with self.client.entered():
            opened = socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET, self.kind)
        if self.source or self.source_port:
            try:
                opened.bind((self.source, self.source_port))
            except OSError:
                opened.close()
                raise
        return opened

    def connect(self, may_retransmit: bool = False, timeout: float = _REPLY_SECONDS) -> socket.socket:
        """A new connection. By default its first SYN must succeed, or a second one could hide a wrong rule. Only
        kernels take part in a handshake, so a busy machine causes no retransmission."""
        opened = self.open()
        try:
            opened.settimeout(timeout)
            opened.connect((self.address, self.port))
            if self.kind == socket.SOCK_STREAM and not may_retransmit and retransmissions(opened):
                raise OSError("a SYN was lost")
        except OSError as error:
            opened.close()
            raise AssertionError(f"{self}: {error!r}") from None
        return opened

    def ask(self, may_retransmit: bool = False, timeout: float = _REPLY_SECONDS) -> Reply:
        """One request on a new connection."""
        with self.connect(may_retransmit, timeout) as connection:
            return ask(connection, timeout)

    def replies(self, timeout: float = _REPLY_SECONDS) -> set[Reply]:
        """The replies on `SAMPLE` new connections, none of which may fail."""
        return {self.ask(timeout=timeout) for _ in range(SAMPLE)}

    def pods(self, timeout: float = _REPLY_SECONDS) -> set[str]:
        """The pods that sent these replies."""
        return {reply.pod for reply in self.replies(timeout)}

    def from_unused_port(self) -> Flow:
        """The flow from a port that no later connection gets."""
        return replace(self, source_port=next(_OWN_PORTS))

    def again(self, connection: socket.socket) -> Flow:
        """Closes a connection of `connect_to` by a reset, which frees its port. Returns the flow from that port."""
        flow = replace(self, source_port=connection.getsockname()[1])
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        connection.close()
        return flow

    def connect_to(self, pod: str, has_own_port: bool = False) -> socket.socket:
        """An open connection, or a UDP socket with a fixed port, that leads to this pod. `again` needs an own port."""
        for _ in range(2 * SAMPLE):
            connection = (self.from_unused_port() if has_own_port else self).connect()
            if ask(connection).pod == pod:
                return connection
            connection.close()
        raise AssertionError(f"{self} never leads to {pod}")


def connected(flows: list[Flow], seconds: float = 1.5) -> set[str]:
    """Those of these TCP flows on which at least one of `SAMPLE` connections is established within this time."""
    with contextlib.ExitStack() as ends:
        attempts = [(flow, ends.enter_context(flow.open())) for flow in flows for _ in range(SAMPLE)]
        for flow, opened in attempts:
            opened.setblocking(False)
            opened.connect_ex((flow.address, flow.port))
        time.sleep(seconds)
        found = set()
        for flow, opened in attempts:
            with contextlib.suppress(OSError):
                opened.getpeername()
                found.add(str(flow))
        return found


@contextlib.contextmanager
def without_loss(*flows: Flow) -> Iterator[None]:
    """Inside, each flow gets a new connection about every 10 ms, and each must be established by its first SYN."""
    lost: list[str] = []
    ended = threading.Event()

    def run() -> None:
        while not ended.wait(0.01):
            for flow in flows:
                try:
                    flow.connect(timeout=3).close()
                except AssertionError as error:
                    lost.append(f"{time.monotonic() - began:.2f} s: {error}")

    began = time.monotonic()
    with in_background(run, ended.set, 3 * len(flows) + _REPLY_SECONDS):
        yield
    assert not lost, lost
