"""A Service of a `PodCluster` that suffers short outages."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from .outages import Target, announcers, assert_calm
from .pod_cluster import STREAM_PORTS, EchoPod, PodCluster, load_balancer_addresses, wait_for_pods
from .traffic import Flow
from .waiting import eventually


def wait_until_calm(cluster: PodCluster) -> None:
    """Waits until the running daemons count on each other, and none has a table of a fault or a move."""
    running = {name for name, node in cluster.nodes.items() if node.is_running}
    for node in (cluster.nodes[name] for name in running):
        eventually(f"{node.name} is calm", lambda: assert_calm(node.host, node.status(), running))


def restart(cluster: PodCluster, programs: dict[str, Path] | None = None) -> None:
    """Restarts every daemon, on some nodes with another program."""
    for name, node in cluster.nodes.items():
        node.process.argv[0] = str((programs or {}).get(name, node.process.argv[0]))
        assert node.restart() == 0
        wait_until_calm(cluster)


class PodService(Target):
    """Has an address of each family. A subclass creates it, and has some daemon announce the addresses."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], addresses: list[str]) -> None:
        flows = [Flow(cluster.lan.client.namespace, address) for address in addresses]
        super().__init__(cluster.lan, flows, 443, {pod.name: pod.host.name for pod in pods})
        self.addresses = addresses
        self._cluster, self.name, self._echo_pods = cluster, name, pods

    def close(self) -> None:
        """Deletes the Service."""
        self._cluster.delete_service(self.name)

    def wait_for_pods(self) -> None:
        """Waits until the client reaches the pods, and so does the kube-proxy of each node that may take over."""
        hosts = {pod.host for pod in self._cluster.echo_pods.values() if pod.process.is_running}
        for flow in [*(Flow(host.namespace, self.addresses[0]) for host in hosts), *self.flows]:
            wait_for_pods(flow, self._echo_pods)


class PodTarget(PodService):
    """A LoadBalancer of lbd."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], owner: str, **spec: object) -> None:
        """The addresses begin at `owner`."""
        wait_until_calm(cluster)
        service = cluster.add_service(name, pods, owner, ports=STREAM_PORTS, **spec)
        super().__init__(cluster, name, pods, load_balancer_addresses(service))
        self._owner = owner

    def owners(self) -> set[str]:
        """The nodes whose daemons say that they announce one of the addresses."""
        statuses = {name: node.status() for name, node in self._cluster.nodes.items() if node.is_running}
        return announcers(statuses, self.name)

    def settle(self) -> str:
        """The addresses have to be where they began."""
        wait_until_calm(self._cluster)
        eventually(f"{self._owner} announces {self.name}", lambda: self.owners() == {self._owner})
        self.wait_for_pods()
        return self._owner

    def freeze(self, node: str) -> None:
        """SIGSTOP to the node's daemon."""
        self._cluster.nodes[node].freeze()

    def thaw(self, node: str) -> None:
        """SIGCONT."""
        self._cluster.nodes[node].thaw()

    @contextlib.contextmanager
    def killed(self, node: str) -> Iterator[None]:
        """SIGKILL to the node's daemon, and a new one at the end."""
        self._cluster.nodes[node].kill()
        try:
            yield
        finally:
            self._cluster.nodes[node].start()
