"""Open connections to pods that run `lab.echo`, which note what happens to them during a fault."""

from __future__ import annotations

import contextlib
import enum
import itertools
import select
import socket
import threading
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace

from .scope import in_background
from .traffic import Flow, ask, retransmissions
from .waiting import eventually

_INTERVAL_SECONDS = 0.1


class Use(enum.Enum):
    """What a client does with its connection."""

    BUSY = "busy"
    DOWNLOAD = "download"
    """Only the pod sends."""
    IDLE = "idle"
    """Silent until `Stream.wake`, and busy from then on."""
    DORMANT = "dormant"
    """The same, for a connection that stays silent until all is over."""
    UDP = "UDP"


class Stream:
    """A TCP connection or a UDP flow to one pod. Its times are on the monotonic clock."""

    def __init__(self, use: Use, pod: str, connection: socket.socket) -> None:
        self.use = use
        self.pod = pod
        self._connection = connection
        self._address = connection.getpeername()[0]
        self._expected = " ".join(ask(connection, request=b"@")).encode()
        self._is_awake = threading.Event()
        self._is_ended = threading.Event()
        self.times: list[float] = []
        """When it began to send, and then each time that its pod replied to the same source address and port."""
        self.stranger = ""
        """The last reply, if it came from another pod or named another source."""
        self.error: OSError | None = None
        self.broken_at: float | None = None
        self.first_retransmissions = 0
        """How often the first request was repeated."""
        if use not in (Use.IDLE, Use.DORMANT):
            self.wake()

    def __str__(self) -> str:
        return f"{self.use.value} to {self.pod} at {self._address}"

    def wake(self) -> None:
        """Begins to send."""
        self.times.append(time.monotonic())
        self._is_awake.set()

    def works_since(self, instant: float) -> bool:
        """Whether its pod has replied after this instant."""
        return len(self.times) > 1 and self.times[-1] > instant and self.error is None

    def pauses(self) -> list[tuple[float, float]]:
        """The beginning and end of each time between two replies."""
        return list(itertools.pairwise(self.times))

    @contextlib.contextmanager
    def running(self) -> Iterator[Stream]:
        """Inside, it is in use."""

        def end() -> None:
            self._is_ended.set()
            self._is_awake.set()

        with in_background(self._run, end):
            yield self

    def _run(self) -> None:
        self._is_awake.wait()
        try:
            if self.use is Use.UDP:
                self._send_datagrams()
            elif self.use is Use.DOWNLOAD:
                self._connection.send(b">")
                while self._receive():
                    self.times.append(time.monotonic())
            else:
                self._send_requests()
        except OSError as error:
            self.broken_at, self.error = time.monotonic(), error

    def _send_requests(self) -> None:
        before = retransmissions(self._connection)
        while not self._is_ended.is_set():
            self._connection.send(b"@")
            if reply := self._receive():
                if len(self.times) == 1:
                    self.first_retransmissions = retransmissions(self._connection) - before
                self._note(reply)
            self._is_ended.wait(_INTERVAL_SECONDS)

    def _send_datagrams(self) -> None:
        self._connection.setblocking(False)
        while not self._is_ended.wait(_INTERVAL_SECONDS):
            # An ICMP error ends no stream.
            with contextlib.suppress(OSError):
                self._connection.send(b"@")
            with contextlib.suppress(OSError):
                for _ in range(100):
                    self._note(self._connection.recv(100))

    def _receive(self) -> bytes:
        """The next data; none if the stream is ended first."""
        events = select.poll()
        events.register(self._connection, select.POLLIN)
        while not self._is_ended.is_set():
            if events.poll(1000 * _INTERVAL_SECONDS):
                if data := self._connection.recv(1 << 20):
                    return data
                raise ConnectionAbortedError("the pod closed the connection")
        return b""

    def _note(self, reply: bytes) -> None:
        if reply == self._expected:
            self.stranger = ""
            self.times.append(time.monotonic())
        else:
            self.stranger = f"{reply.decode()!r} replies in place of {self._expected.decode()!r}"


@contextlib.contextmanager
def streams(
    tcp: Iterable[Flow], udp_port: int, pods: Iterable[str], uses: Iterable[Use] = Use
) -> Iterator[list[Stream]]:
    """Inside, there is a stream of each use on each flow to each pod."""
    with contextlib.ExitStack() as ends:
        opened = []
        for flow, pod, use in itertools.product(tcp, pods, uses):
            own = replace(flow, port=udp_port, kind=socket.SOCK_DGRAM) if use is Use.UDP else flow
            # A packet that is lost before the fault is not the subject.
            connection = eventually(f"{own} leads to {pod}", lambda: own.connect_to(pod))
            opened.append(Stream(use, pod, ends.enter_context(connection)))
        yield [ends.enter_context(stream.running()) for stream in opened]
