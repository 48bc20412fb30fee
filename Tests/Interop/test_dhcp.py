"""Services that have their addresses from the router: dnsmasq and ISC dhcpd as home routers have them."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.cluster import Cluster
from lab.dhcp import Dhcpd, Dnsmasq, Server
from lab.node import LbdNode
from lab.waiting import eventually

pytestmark = pytest.mark.standin

POOL = "address-pools:\n- {name: home, protocol: layer2, addresses: [dhcp]}\n"
FIRST, LAST = "192.168.2.60", "192.168.2.99"
LEASE_SECONDS = 30
"""A server may look for three seconds whether somebody has an address, and lbd for seven."""


@pytest.fixture
def router(cluster: Cluster, tmp_path: Path) -> Iterator[Dnsmasq]:
    """The router of a cluster whose pool has its addresses from there."""
    with Dnsmasq(cluster.lan, tmp_path, FIRST, LAST) as server:
        cluster.pools(POOL)
        yield server
        cluster.delete_all()


def leader(cluster: Cluster) -> LbdNode:
    """The node that asks the router."""
    name = cluster.leader()
    assert name is not None
    return cluster.nodes[name]


def test_a_service_is_a_device_of_the_router(cluster: Cluster, router: Dnsmasq) -> None:
    """By its name, which resolves; and the lease ends with the Service."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "pihole", cluster.nodes)
    cluster.service(namespace, "pihole")
    address = cluster.address(namespace, "pihole", LEASE_SECONDS)
    lease = router.leases()[address]
    assert lease.name == "pihole" and lease.station not in {node.host.mac for node in cluster.nodes.values()}
    assert router.resolve("pihole") == address
    assert eventually("the page", lambda: cluster.curl(address)).startswith("hello from pihole-")
    status = leader(cluster).status()
    assert status["pools"][0]["addresses"] == ["dhcp", f"{address}-{address}"] and status["problems"] == []
    cluster.delete_services()
    eventually("the lease ends", lambda: router.leases() == {}, 30)


def test_a_device_keeps_its_name_beside_a_service(cluster: Cluster, router: Dnsmasq) -> None:
    """dnsmasq would give the name to the one that asked last."""
    udhcpc = ("busybox", "udhcpc", "-fqn", "-t", "10", "-i", "eth0", "-s", "/bin/true", "-x", "hostname:nas")
    cluster.lan.client.namespace.run(*udhcpc)
    (device,) = eventually("its lease", router.leases)
    namespace = cluster.namespace()
    cluster.service(namespace, "nas")
    address = cluster.address(namespace, "nas", 2 * LEASE_SECONDS)
    assert (router.resolve("nas"), router.resolve(f"nas-{namespace}")) == (device, address)


def test_the_lease_outlives_leader_and_owner(cluster: Cluster, router: Dnsmasq) -> None:
    """The next leader goes on with it, also if the router was restarted without its leases."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    cluster.service(namespace, "web")
    address = cluster.address(namespace, "web", LEASE_SECONDS)
    before = router.leases()
    for forgets in (False, True):
        router.restart(forgets=forgets)
        for node in {leader(cluster), cluster.owner(address)}:
            with cluster.sniffer.move(address):
                node.process.kill()
                eventually("another leader", lambda: leader(cluster) is not node, 60)  # noqa: B023
                eventually("the lease", lambda: router.leases() == before, 60)
                eventually("the page", lambda: cluster.curl(address), 10)
            assert cluster.addresses(namespace) == {"web": address}
            node.start()
            cluster.wait_settled()


def test_the_router_gives_another_address(cluster: Cluster, router: Dnsmasq) -> None:
    """It was given another range and refuses the old address (DHCPNAK): the Service has both for a while."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    cluster.service(namespace, "web")
    old = cluster.address(namespace, "web", LEASE_SECONDS)
    router.restart("192.168.2.30", "192.168.2.39", forgets=True)
    assert leader(cluster).stop() == 0

    def moved() -> list[str] | None:
        ingress = cluster.ingress(namespace, "web")
        return ingress if len(ingress) == 2 else None

    new, former = eventually("another address", moved, 90)
    assert former == old and new in router.leases()
    for address in (new, old):
        eventually("the page", lambda: cluster.curl(address), 10)  # noqa: B023


def test_services_that_wait_for_a_busy_server_get_no_warning(cluster: Cluster, router: Dnsmasq) -> None:
    """dnsmasq pings each new address for three seconds, and serves nobody else meanwhile."""
    namespace, names = cluster.namespace(), [f"app{number}" for number in range(5)]
    cluster.pods(namespace, "web", cluster.nodes)
    for name in names:
        cluster.service(namespace, name, "web")
    assert {cluster.address(namespace, name, 3 * LEASE_SECONDS) for name in names} <= set(router.leases())
    assert [each for each in cluster.events(namespace) if "DHCP server" in each] == []


def test_a_full_range_is_told(cluster: Cluster, router: Dnsmasq) -> None:
    """The next Service has the address once the first is gone."""
    router.restart(FIRST, FIRST, forgets=True)
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    cluster.service(namespace, "first", "web")
    assert cluster.address(namespace, "first", LEASE_SECONDS) == FIRST
    cluster.service(namespace, "second", "web")
    words = "no DHCP server offers an address for the pool"
    eventually("that is told", lambda: any(words in each for each in cluster.events(namespace)), 40)
    cluster.delete_services(f"{namespace}/first")
    assert cluster.address(namespace, "second", 120) == FIRST


def test_an_address_that_was_in_use_is_probed_when_the_router_gives_it_again(cluster: Cluster, router: Dnsmasq) -> None:
    """The Service does not wait five minutes for the next regular probe."""
    address = "192.168.2.45"
    router.options = ("--no-ping",)
    router.restart(address, address, forgets=True)
    namespace = cluster.namespace()
    device = cluster.lan.client.namespace
    device.run("ip", "address", "add", f"{address}/32", "dev", "eth0")
    try:
        cluster.service(namespace, "printer")
        eventually("lbd declines it", lambda: "DHCPDECLINE" in (router.folder / "dhcp.log").read_text())
    finally:
        device.run("ip", "address", "del", f"{address}/32", "dev", "eth0")
    assert cluster.address(namespace, "printer", 3 * LEASE_SECONDS) == address


def test_the_server_is_on_the_node_that_asks(cluster: Cluster, tmp_path: Path) -> None:
    """Pi-hole on a node: what the node sends by the wire does not reach its own programs."""
    with Dnsmasq(cluster.lan, tmp_path, FIRST, LAST, leader(cluster).host) as server:
        cluster.pools(POOL)
        namespace = cluster.namespace()
        cluster.pods(namespace, "web", cluster.nodes)
        cluster.service(namespace, "web")
        address = cluster.address(namespace, "web", LEASE_SECONDS)
        assert server.leases()[address].name == "web"
        cluster.delete_all()
        eventually("the lease ends", lambda: server.leases() == {}, 30)


def test_fifty_services_at_once(cluster: Cluster, tmp_path: Path) -> None:
    """ISC's server this time."""
    server: Server
    with Dhcpd(cluster.lan, tmp_path, "192.168.2.30", "192.168.2.99") as server:
        cluster.pools(POOL)
        namespace = cluster.namespace()
        cluster.pods(namespace, "web", cluster.nodes)
        names = [f"web-{number}" for number in range(50)]
        addresses = cluster.services(namespace, names, 120)
        leases = server.leases()
        assert {name: leases[address].name for name, address in addresses.items()} == {name: name for name in names}
        cluster.delete_all()
        eventually("the leases end", lambda: server.leases() == {}, 60)
