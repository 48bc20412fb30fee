"""lbd on three nodes or more with a real API server, under what stands for systemd."""

from __future__ import annotations

import os
import select
import signal

from lab.lan import NODES, Host
from lab.manager import ServiceManager
from lab.neighbours import address6
from lab.node import LbdNode
from lab.process import Process
from lab.varlink import VarlinkError, call

from .. import objects
from ..bed import Bed
from ..comparison import released_name, released_program
from .kubernetes import POOL6, KubernetesContender

_TIMEOUT_SECONDS = 15
_PAGE_PORT = 7472
_READERS = 20


class Lbd(KubernetesContender):
    """On a bed of its own, with ten Services; one address is probed."""

    can_upgrade = True

    def __init__(
        self, names: tuple[str, ...] = NODES, has_readers: bool = False, is_released: bool = False,
        has_kube_proxy: bool = False,
    ) -> None:
        """On nodes of these names. With `has_readers`, clients ask for the page of each node all the time, and take their
        time to read it. With `is_released`, the last release runs. With `has_kube_proxy`, each node looks like
        a healthy one of Kubernetes before its daemon starts."""
        self.name = "lbd" if names == NODES else f"lbd on {len(names)} nodes"
        if has_readers:
            self.name += ", slow readers of its page"
        if is_released:
            self.name = released_name()
        self._is_released = is_released
        self._has_readers = has_readers
        self._has_kube_proxy = has_kube_proxy
        self._names = names
        self._managers: dict[str, ServiceManager] = {}
        self._nodes: dict[str, LbdNode] = {}

    def _begin(self) -> None:
        self.bed = self._open.enter_context(Bed(self._names))
        self._choose_programs()
        self.lan = self.bed.lan
        self.bed.set_pools(f"{objects.pools()}- {{name: six, protocol: layer2, addresses: ['{POOL6}']}}\n")
        for node in self.bed.nodes:
            self._open.enter_context(address6(node.host))
            self._nodes[node.name] = node
            self._managers[node.name] = self._open.enter_context(ServiceManager(node.process, node.folder))
            # Before the manager and the bed go.
            self._open.callback(node.close)
        if self._has_kube_proxy:
            for host in self.lan.nodes.values():
                host.namespace.sysctl("net.ipv6.conf.all.forwarding", 1)
            self.bed.imitate_kube_proxy()
        self.bed.start_daemons()
        self._serve()
        if self._has_readers:
            for host in self.lan.nodes.values():
                self._read(host)

    @property
    def processes(self) -> dict[str, Process]:
        """The daemons."""
        return {name: node.process for name, node in self._nodes.items()}

    def _choose_programs(self) -> None:
        if self._is_released:
            self.bed.use(released_program())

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

    def start(self, host: Host) -> None:
        """Starts the daemon, with what is stored for it."""
        self._managers[host.name].prepare()
        self._nodes[host.name].start()

    def stop(self, host: Host) -> None:
        """SIGTERM; what is stored goes with it, as with a unit that is stopped."""
        self._nodes[host.name].stop(_TIMEOUT_SECONDS)
        self._managers[host.name].forget()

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
