"""lbd on three nodes or more with a real API server, under what stands for systemd."""

from __future__ import annotations

import ipaddress
import os
import select
import signal

from lab.lan import NODES, Host
from lab.manager import ServiceManager
from lab.neighbours import address6
from lab.node import LbdNode
from lab.order import twin
from lab.process import Process
from lab.varlink import VarlinkError, call

from .. import objects
from ..bed import Bed
from ..comparison import released_name, released_program
from .contender import Contender
from .prober import prepare

SERVICES = 10
_POOL6 = "fd00:2::1:0/112"
_TIMEOUT_SECONDS = 15
_PAGE_PORT = 7472
_READERS = 20


class Lbd(Contender):
    """On a bed of its own, with ten Services; one address is probed."""

    can_upgrade = True

    def __init__(self, names: tuple[str, ...] = NODES, has_readers: bool = False, is_released: bool = False) -> None:
        """On nodes of these names. With `has_readers`, clients ask for the page of each node all the time, and take their
        time to read it. With `is_released`, the last release runs."""
        self.name = "lbd" if names == NODES else f"lbd on {len(names)} nodes"
        if has_readers:
            self.name += ", slow readers of its page"
        if is_released:
            self.name = released_name()
        self._is_released = is_released
        self._has_readers = has_readers
        self._names = names
        self._marks: dict[str, int] = {}
        self._managers: dict[str, ServiceManager] = {}
        self._nodes: dict[str, LbdNode] = {}

    def _begin(self) -> None:
        self.bed = self._open.enter_context(Bed(self._names))
        self._choose_programs()
        self.lan = self.bed.lan
        self.bed.set_pools(f"{objects.pools()}- {{name: six, protocol: layer2, addresses: ['{_POOL6}']}}\n")
        for node in self.bed.nodes:
            self._open.enter_context(address6(node.host))
            self._nodes[node.name] = node
            self._managers[node.name] = self._open.enter_context(ServiceManager(node.process, node.folder))
            # Before the manager and the bed go.
            self._open.callback(node.close)
        self.bed.start_daemons()
        names = self.bed.services.ensure(SERVICES)
        address = self.bed.services.addresses[names[0]]
        assert address is not None, f"{names[0]} has no address"
        self.address = address
        self.address6 = self._serve6()
        for host in self.lan.nodes.values():
            prepare(host, self.address, self.address6)
            if self._has_readers:
                self._read(host)

    def _choose_programs(self) -> None:
        if self._is_released:
            self.bed.use(released_program())

    def _serve6(self) -> str:
        """The address of one more Service, by IPv6."""
        names, address = ["six"], twin(self._names, self.address, map(str, ipaddress.IPv6Network(_POOL6)))
        self.bed.services.create(names, is_floor=False, ipFamilies=["IPv6"], loadBalancerIP=address)
        self.bed.services.create_endpoints(names, "IPv6")
        self.bed.services.wait_served(names)
        return address

    def join(self, host: Host) -> str:
        """By the pool's network."""
        address = self.bed.pool_network_address(host.number)
        host.namespace.ip("address", "add", f"{address}/16", "dev", "eth0")
        return address

    def _read(self, host: Host) -> None:
        slow = f"curl --silent --limit-rate 1k --max-time 15 --output /dev/null http://{host.address}:{_PAGE_PORT}/"
        script = f"while :; do for reader in $(seq {_READERS}); do {slow} & done; wait; sleep 0.2; done"
        client = self.lan.client.namespace
        readers = Process(f"readers of {host.name}", client, ["sh", "-c", script], self.bed.folder / "readers.log")
        self._open.callback(readers.end)
        readers.start()

    def stop_server(self) -> None:
        """The API server goes, and stays away."""
        self.bed.control.stop()

    def set_server(self, serves: bool) -> None:
        """SIGSTOP to the API server, or SIGCONT."""
        if serves:
            self.bed.control.thaw()
        else:
            self.bed.control.freeze()

    def start(self, host: Host) -> None:
        """Starts the daemon, with what is stored for it."""
        self._managers[host.name].prepare()
        self._nodes[host.name].start()

    def stop(self, host: Host) -> None:
        """SIGTERM; what is stored goes with it, as with a unit that is stopped."""
        self._nodes[host.name].stop(_TIMEOUT_SECONDS)
        self._managers[host.name].forget()

    def kill(self, host: Host) -> None:
        """SIGKILL; what is stored stays, as for a unit that systemd will start again."""
        self._nodes[host.name].kill()

    def freeze(self, host: Host) -> None:
        """SIGSTOP."""
        self._nodes[host.name].freeze()

    def thaw(self, host: Host) -> None:
        """SIGCONT."""
        self._nodes[host.name].thaw()

    def drain(self, host: Host) -> None:
        """By the node's label."""
        self._nodes[host.name].exclude()

    def readmit(self, host: Host) -> None:
        """By the node's label."""
        self._nodes[host.name].exclude(False)

    def upgrade(self, host: Host) -> None:
        """SIGUSR1, and a new daemon as soon as the old one has ended."""
        process = self._nodes[host.name].process
        # Python's own way to wait with a time limit looks every now and then only.
        ended = os.pidfd_open(process.pid)
        try:
            process.signal(signal.SIGUSR1)
            assert select.select([ended], [], [], _TIMEOUT_SECONDS)[0], process.tail()
        finally:
            os.close(ended)
        process.wait()
        self.start(host)

    def is_settled(self, owner: Host) -> bool:
        """Whether every daemon has all nodes among its members, alive both by Lease and by gossip, and the same owner."""
        return all(self._sees_all(node, owner) for node in self._nodes.values())

    def _sees_all(self, node: LbdNode, owner: Host) -> bool:
        try:
            status = call(node.folder / "run/io.lbd", "io.lbd.GetStatus")
        except (OSError, VarlinkError, AssertionError):
            return False
        others = set(self._nodes) - {node.name}
        gossip = {member["name"] for member in status["gossip"] if member["status"] == "alive"}
        members = {member["name"] for member in status["members"] if member["alive"]}
        owners = {
            address["owner"]
            for service in status["services"]
            for address in service["addresses"]
            if address["address"] == self.address and "owner" in address
        }
        return others <= gossip and set(self._nodes) <= members and owners == {owner.name}

    def mark(self) -> None:
        """Forgets what was logged."""
        self._marks = {name: node.process.mark() for name, node in self._nodes.items()}

    def told(self) -> str:
        """What was logged since, for a person."""
        return "\n".join(
            f"  {name}: {line}"
            for name, node in self._nodes.items()
            for line in node.process.lines(self._marks.get(name, 0))
        )
