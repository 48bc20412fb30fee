"""A Service of a `PodCluster` that suffers short outages."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from . import objects
from .node import LbdNode
from .outages import Target, passing_tables
from .pod_cluster import EchoPod, PodCluster, load_balancer_addresses, wait_for_pods
from .traffic import Flow
from .waiting import eventually


def wait_until_calm(cluster: PodCluster) -> None:
    """Waits until the running daemons count on each other, and none has a table of a fault or a move."""
    running = {name for name, node in cluster.nodes.items() if node.is_running}

    def is_calm(node: LbdNode) -> bool:
        members = node.status()["members"]
        fit = {each["name"] for each in members if each.get("kubeProxy") == "healthy" and "problem" not in each}
        assert fit >= running, members
        assert all(node.group().get(name) == "alive" for name in running - {node.name}), node.group()
        assert not (tables := passing_tables(node.host)), tables
        return True

    for name in running:
        eventually(f"{name} is calm", lambda: is_calm(cluster.nodes[name]))


def restart(cluster: PodCluster, programs: dict[str, Path] | None = None) -> None:
    """Restarts every daemon, on some nodes with another program."""
    for name, node in cluster.nodes.items():
        node.process.argv[0] = str((programs or {}).get(name, node.process.argv[0]))
        assert node.restart() == 0
        wait_until_calm(cluster)


class PodTarget(Target):
    """Has an address of each family."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], owner: str) -> None:
        """The addresses begin at `owner`."""
        wait_until_calm(cluster)
        self.addresses = load_balancer_addresses(cluster.add_service(name, pods, owner))
        flows = [Flow(cluster.lan.client.namespace, address) for address in self.addresses]
        super().__init__(cluster.lan, flows, 53, {pod.name: pod.host.name for pod in pods})
        self._cluster, self._name, self._echo_pods, self._owner = cluster, name, pods, owner

    def close(self) -> None:
        """Deletes the Service."""
        self._cluster.control.api("DELETE", f"{objects.SERVICES}/{self._name}")

    def owners(self) -> set[str]:
        """The nodes whose daemons say that they announce one of the addresses."""
        return {
            name
            for name, node in self._cluster.nodes.items() if node.is_running
            for service in node.status()["services"] if service["name"] == self._name
            for address in service["addresses"]
            if address.get("owner") == name and address.get("announcedSeconds") is not None
        }

    def settle(self) -> str:
        """The addresses have to be where they began."""
        wait_until_calm(self._cluster)
        eventually(f"{self._owner} announces {self._name}", lambda: self.owners() == {self._owner})
        for node in self._cluster.nodes.values():
            if node.is_running:
                wait_for_pods(Flow(node.host.namespace, self.addresses[0]), self._echo_pods)
        for flow in self.flows:
            wait_for_pods(flow, self._echo_pods)
        return self._owner

    @contextlib.contextmanager
    def paused(self, node: str) -> Iterator[None]:
        """Inside, the node's daemon is stopped by SIGSTOP."""
        self._cluster.nodes[node].freeze()
        try:
            yield
        finally:
            self._cluster.nodes[node].thaw()
