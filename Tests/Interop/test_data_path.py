"""A node answers for addresses only while its kube-proxy carries on what comes, where another node's does."""

from __future__ import annotations

import time
from collections.abc import Iterator

import pytest
from lab.cluster import Cluster
from lab.proxies import KubeProxies
from lab.waiting import HANG_SECONDS, eventually


@pytest.fixture
def proxies(cluster: Cluster) -> Iterator[KubeProxies]:
    """The nodes' kube-proxies, known to all daemons as healthy; they all run again after the test."""
    found = cluster.data_path
    assert isinstance(found, KubeProxies)
    _wait_for_health(cluster, dict.fromkeys(cluster.nodes, "healthy"))
    yield found
    for name in cluster.nodes:
        found.start(name)


def _wait_for_health(cluster: Cluster, health: dict[str, str]) -> None:
    """Waits until each daemon's status tells this of the nodes' kube-proxies."""

    def is_told() -> bool:
        told = {
            node.name: {member["name"]: member.get("kubeProxy") for member in node.status()["members"]}
            for node in cluster.nodes.values() if node.is_running
        }
        assert all(health.items() <= each.items() for each in told.values()), told
        return True

    eventually(f"the status tells {health}", is_told, 30)


def test_an_owner_whose_kubernetes_has_died_is_replaced(cluster: Cluster, proxies: KubeProxies) -> None:
    """kube-proxy and its rules are gone, the host and lbd live: the client gets the page again."""
    address, owner = cluster.served()
    with cluster.sniffer.move(address):
        died = time.monotonic()
        proxies.remove(owner.name)
        packet = cluster.sniffer.wait_for_answer(address, HANG_SECONDS, since=died, other_than=owner.host.mac)
        heir = cluster.node_with(packet.sender_mac)
        assert eventually("the page", lambda: cluster.curl(address)).startswith("hello from web-")
    _wait_for_health(cluster, {owner.name: "silent", heir.name: "healthy"})
    assert any("kube-proxy is unhealthy or not responding" in problem for problem in owner.status()["problems"])
    proxies.start(owner.name)
    _wait_for_health(cluster, {owner.name: "healthy"})
    time.sleep(3)
    assert cluster.owner(address) is heir, "nothing moves back"


def test_a_node_that_boots_without_kubernetes_takes_nothing(cluster: Cluster, proxies: KubeProxies) -> None:
    """Neither new Services nor a third node's addresses, while there is a node that is better off."""
    address, owner = cluster.served()
    sick, other = (node for node in cluster.nodes.values() if node is not owner)
    assert sick.stop() == 0
    proxies.remove(sick.name)
    sick.start()
    _wait_for_health(cluster, {sick.name: "silent", owner.name: "healthy", other.name: "healthy"})
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    names = [f"web-{number}" for number in range(6)]
    for name in names:
        cluster.service(namespace, name, app="web")
    fresh = [cluster.address(namespace, name) for name in names]
    assert sick not in [cluster.owner(each) for each in fresh]
    with cluster.sniffer.move():
        assert owner.stop() == 0
        for each in [address, *fresh]:
            eventually(f"{other.name} answers for {each}", lambda each=each: cluster.owner(each) is other)
            assert eventually("the page", lambda each=each: cluster.curl(each)).startswith("hello from web-")


def test_a_short_restart_of_kube_proxy_moves_nothing(cluster: Cluster, proxies: KubeProxies) -> None:
    """Its rules stay in the kernel meanwhile, and clients are served by them."""
    address, owner = cluster.served()
    proxies.kill(owner.name)
    time.sleep(1)
    assert cluster.curl(address).startswith("hello from web-")
    proxies.start(owner.name)
    until = time.monotonic() + 8
    while time.monotonic() < until:
        assert cluster.owner(address) is owner
        time.sleep(0.2)


def test_where_no_node_is_better_off_those_that_answer_go_on(cluster: Cluster, proxies: KubeProxies) -> None:
    """k3s is stopped everywhere, as for an upgrade by hand: it is a rank, no veto."""
    address, _ = cluster.served()
    with cluster.sniffer.move(address):
        for name in cluster.nodes:
            proxies.kill(name)
        _wait_for_health(cluster, dict.fromkeys(cluster.nodes, "silent"))
    assert cluster.curl(address).startswith("hello from web-")
