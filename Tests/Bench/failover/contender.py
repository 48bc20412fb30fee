"""What is measured: a daemon on three nodes of a LAN that lets one of them answer for an address."""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager

from lab.kinds import Kind, become
from lab.lan import Host, Lan
from lab.neighbours import address6
from lab.process import Process
from lab.scope import Scope

from .prober import Client, Prober


class Contender(Scope):
    """From `with` to the end of it, with a daemon on each node running."""

    name: str
    lan: Lan
    address: str
    address6: str
    """One of IPv6, which the same node has."""
    can_upgrade = False
    """Whether a daemon can be replaced by a new one with a word of warning to the others."""
    settle_seconds = 60
    """How long it may take after a repair until all is as before."""
    _marks: Mapping[str, int] = {}

    @property
    @abstractmethod
    def processes(self) -> dict[str, Process]:
        """The daemons, by node."""

    @abstractmethod
    def start(self, host: Host) -> None:
        """Starts the daemon."""

    @abstractmethod
    def stop(self, host: Host) -> None:
        """The planned stop; returns when the daemon has ended."""

    @abstractmethod
    def kill(self, host: Host) -> None:
        """SIGKILL to all its processes."""

    @abstractmethod
    def freeze(self, host: Host) -> None:
        """SIGSTOP to all its processes."""

    @abstractmethod
    def thaw(self, host: Host) -> None:
        """SIGCONT."""

    def upgrade(self, host: Host) -> None:
        """Replaces the daemon by a new one; returns when that was started."""
        raise NotImplementedError

    def drain(self, host: Host) -> None:
        """Has another node take over while this one works on; by the planned stop where there is no other way."""
        self.stop(host)

    def readmit(self, host: Host) -> None:
        """Ends a `drain`."""
        self.start(host)

    def set_server(self, serves: bool) -> None:
        """Lets the API server hang, or serve again, where there is one."""

    @abstractmethod
    def is_settled(self, owner: Host) -> bool:
        """Whether all is as before any fault, where the address is `owner`'s: every daemon hears all others."""

    def mark(self) -> None:
        """Forgets what the daemons have logged."""
        self._marks = {name: process.mark() for name, process in self.processes.items()}

    def told(self) -> str:
        """What the daemons have logged since `mark`, for a person."""
        return "\n".join(
            f"  {name}: {line}"
            for name, process in self.processes.items()
            for line in process.lines(self._marks.get(name, 0))
        )

    def join(self, host: Host) -> str:
        """Has a host of the LAN reach the address; gives its own in that network."""
        return host.address

    @contextmanager
    def probed(self) -> Iterator[Prober]:
        """Inside, both addresses are probed by a client of each kind, and the first by a newcomer."""
        newcomer = self.lan.add_client("newcomer", 51)
        newcomer_address = self.join(newcomer)
        clients = []
        with ExitStack() as stack:
            for number, kind in enumerate(Kind, start=52):
                host = self.lan.add_client(kind.value, number)
                self.join(host)
                stack.enter_context(address6(host))
                become(host, kind)
                clients += [Client(kind, host, address) for address in (self.address, self.address6)]
            yield stack.enter_context(Prober(clients, newcomer, newcomer_address, list(self.lan.nodes.values())))
