"""The API server is away; the addresses are not."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Iterable, Iterator

import pytest
from lab.asking import Asking
from lab.cluster import Cluster
from lab.node import LbdNode
from lab.pools import POOL
from lab.waiting import HANG_SECONDS, eventually

MINUTE_SECONDS = 60

AFTER_OUTAGE_SECONDS = 60
"""How long a daemon may take to see a Service just after an outage, an earlier test's: an API server that has just started
refuses for a while, and the waits between attempts have grown."""


@contextlib.contextmanager
def always_answered(cluster: Cluster, addresses: Iterable[str]) -> Iterator[None]:
    """Inside, every ARP request for these addresses gets a reply."""
    with Asking(cluster.lan.client, addresses, 0.1) as client:
        yield
        client.assert_all_answered()


def test_a_minute_without_the_api_server(cluster: Cluster) -> None:
    """Every address is answered throughout, by the same node, though every Lease has ended meanwhile."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    addresses = cluster.services(namespace, [f"service-{number}" for number in range(6)])
    owners = {address: cluster.owner(address) for address in addresses.values()}
    eventually("all Events", lambda: len(cluster.events(namespace)) == 12, AFTER_OUTAGE_SECONDS)
    events = cluster.events(namespace)
    # kube-proxy cannot learn of a Service during the outage.
    for address in addresses.values():
        eventually("the page", lambda: cluster.curl(address))

    began = time.monotonic()
    with always_answered(cluster, owners):
        cluster.control.stop()
        for second in range(0, MINUTE_SECONDS, 10):
            time.sleep(max(0.0, began + second + 10 - time.monotonic()))
            for address in addresses.values():
                assert cluster.curl(address).startswith("hello from web-")
        cluster.control.start()
        cluster.wait_settled()
        # What a daemon that took the outage for its peers' deaths would do, it would do soon after the first list.
        cluster.wait_caught_up()
    ended = time.monotonic()

    for address, owner in owners.items():
        macs = cluster.sniffer.macs_between(address, began, ended)
        assert macs == {owner.host.mac}, f"{address} was {owner.name}'s: {macs}"
    assert cluster.addresses(namespace) == addresses
    assert cluster.events(namespace) == events


def test_a_node_that_loses_the_api_server_alone_goes_on(cluster: Cluster) -> None:
    """An owner cut off for less than its Lease keeps answering, and says nothing new when it is back."""
    namespace, address = cluster.expose()
    owner = cluster.owner(address)
    leader_is_cut = cluster.leader() == owner.name
    eventually("all Events", lambda: len(cluster.events(namespace)) == 2, AFTER_OUTAGE_SECONDS)
    events = cluster.events(namespace)
    began = time.monotonic()
    with always_answered(cluster, [address]):
        cluster.lan.set_management(owner.name, False)
        time.sleep(12)
        cluster.lan.set_management(owner.name, True)
        cluster.wait_settled()
        time.sleep(3)
    ended = time.monotonic()
    assert cluster.sniffer.macs_between(address, began, ended) == {owner.host.mac}
    assert cluster.events(namespace) == events, f"the leader was cut: {leader_is_cut}"


def test_a_late_lease_renewal_revives_no_stopped_daemon(cluster: Cluster) -> None:
    """The last daemon misses the others' last renewals, and reads them after those daemons have left."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    addresses = cluster.services(namespace, [f"service-{number}" for number in range(6)]).values()
    cluster.wait_caught_up()
    last, *others = cluster.nodes.values()

    def renewals() -> set[str]:
        return {cluster.leases()[f"lbd-node-{node.name}"]["spec"]["renewTime"] for node in others}

    with cluster.sniffer.move(returns=True):
        cluster.lan.set_management(last.name, False)
        try:
            seen = renewals()
            eventually("a renewal of each", lambda: renewals().isdisjoint(seen))
            cluster.control.stop()
            for node in others:
                node.stop()
            time.sleep(4)
        finally:
            cluster.lan.set_management(last.name, True)
        mark = last.process.mark()
        with always_answered(cluster, addresses):
            cluster.control.start()
            cluster.service(namespace, "later", "web")
            address = cluster.address(namespace, "later", AFTER_OUTAGE_SECONDS * 2)
            assert cluster.owner(address) is last
    assert not [line for line in last.process.lines(mark) if "no longer announcing" in line or "7946" in line]


def test_boot_without_the_api_server(cluster: Cluster) -> None:
    """The mirrored file serves: the pools are in force before the API server is there."""
    node = cluster.nodes["gooseberry"]
    cluster.stop_all()
    text = node.pools.read_text()
    assert text.endswith(POOL)
    cluster.control.stop()
    try:
        mark = node.process.mark()
        node.start()
        node.wait_for_line(r"address-pool-1|pools", since=mark)
        time.sleep(2)
        assert node.is_running
        assert node.pools.read_text() == text
    finally:
        cluster.control.start()
    for other in cluster.nodes.values():
        if not other.is_running:
            other.start()
    cluster.wait_settled()
    namespace = cluster.namespace()
    cluster.service(namespace, "web")
    assert cluster.address(namespace, "web", 20) == "192.168.2.128"


def test_all_daemons_start_without_the_api_server(cluster: Cluster) -> None:
    """They are killed and start anew: what they knew last is answered for, each address by one node, and by another where that
    one dies; but for what another host has taken meanwhile. When the API server is back, nothing moves."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    for number in range(5):
        cluster.service(namespace, f"service-{number}", "web")
    taken = "192.168.2.250"
    cluster.service(namespace, "taken", "web", loadBalancerIP=taken)
    addresses = eventually(
        "the addresses", lambda: len(cluster.addresses(namespace)) == 6 and cluster.addresses(namespace), AFTER_OUTAGE_SECONDS
    )
    kept = [address for address in addresses.values() if address != taken]
    for service in addresses:
        cluster.wait_known(namespace, service)
    cluster.sniffer.wait_for_answer(taken)

    def remembered(node: LbdNode) -> set[str]:
        return set(json.loads(node.saved.read_text()).get("remembered", ())) if node.saved.exists() else set()

    for node in cluster.nodes.values():
        eventually(f"{node.name} has saved them", lambda node=node: remembered(node) == set(addresses.values()))
    client = cluster.lan.client.namespace
    marks = {}
    with cluster.sniffer.move(returns=True):
        cluster.control.stop()
        for name, node in cluster.nodes.items():
            node.kill()
            marks[name] = node.process.mark()
        client.ip("address", "add", f"{taken}/24", "dev", "eth0")
        try:
            started = time.monotonic()
            for node in cluster.nodes.values():
                node.start()
            owners = {a: cluster.node_with(cluster.sniffer.wait_for_answer(a, 30, since=started).sender_mac) for a in kept}
            cluster.wait_for_lines("serving the last known state, 6 addresses", marks)
            for node in cluster.nodes.values():
                assert any("serving the last known state" in problem for problem in node.status()["problems"])
            # For longer than it takes to be sure of an owner.
            time.sleep(12)
            for address, owner in owners.items():
                assert cluster.sniffer.macs_between(address, started, time.monotonic()) == {owner.host.mac}, address
            assert any("is used by another host" in node.tail(200) for node in cluster.nodes.values())

            dead = owners[kept[0]]
            dead.die()
            died = time.monotonic()
            for address in (address for address, owner in owners.items() if owner is dead):
                answer = cluster.sniffer.wait_for_answer(address, HANG_SECONDS, since=died, other_than=dead.host.mac)
                owners[address] = cluster.node_with(answer.sender_mac)
            with always_answered(cluster, owners):
                dead.start()
                cluster.control.start()
                cluster.wait_settled()
                back = time.monotonic()
                cluster.wait_caught_up()
            for address, owner in owners.items():
                assert cluster.owner(address) is owner
                assert cluster.sniffer.macs_between(address, back, time.monotonic()) == {owner.host.mac}, address
            assert cluster.addresses(namespace) == addresses
            nodes = {node.host.mac for node in cluster.nodes.values()}
            assert not cluster.sniffer.macs_between(taken, started, time.monotonic()) & nodes, "another host has it"
            for node in cluster.nodes.values():
                assert not any("serving the last known state" in problem for problem in node.status()["problems"])
        finally:
            client.ip("address", "delete", f"{taken}/24", "dev", "eth0")
