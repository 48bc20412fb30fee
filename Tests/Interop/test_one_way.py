"""A firewall on one node drops the gossip that comes in, and lets out what the node sends."""

from __future__ import annotations

import time

import pytest
from lab.cluster import Cluster
from lab.firewall import without_first_arp_replies, without_gossip
from lab.waiting import eventually

pytestmark = pytest.mark.standin


def test_a_deaf_node_silences_nobody(cluster: Cluster) -> None:
    """Clients find every address all the time, and the status of all nodes names the deaf one and the port."""
    served = dict(cluster.served() for _ in range(6))
    deaf = next(iter(served.values()))

    def is_named() -> bool:
        for node in cluster.nodes.values():
            problems = " ".join(node.status()["problems"])
            assert "UDP port 7946" in problems and "firewall" in problems, f"{node.name}: {problems}"
            assert node is deaf or f'"{deaf.name}"' in problems
        return True

    # For an instant the deaf node may take an address that is not free.
    with cluster.sniffer.move(settle=5, returns=True):
        with without_gossip(deaf.host):
            _watch(cluster, list(served), 25)
            eventually("every node names the port", is_named)
        eventually("no problem", lambda: not any(node.status()["problems"] for node in cluster.nodes.values()))
    cluster.wait_settled()
    _watch(cluster, list(served), 1)


def _watch(cluster: Cluster, addresses: list[str], seconds: float) -> None:
    """Each address is answered for all the time, and by one node alone at the end."""
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        for address in addresses:
            cluster.owner(address, 5)
        time.sleep(0.1)
    for address in addresses:
        assert len(cluster.sniffer.macs_between(address, until - min(seconds, 5), until)) == 1, address


def test_a_deaf_node_without_an_address_is_named(cluster: Cluster) -> None:
    """It misses nobody's beats, and answers the gossip by TCP."""
    address, owner = cluster.served()
    deaf = next(node for node in cluster.nodes.values() if node is not owner)
    with cluster.sniffer.move(settle=5, returns=True):
        with without_gossip(deaf.host):
            for node in cluster.nodes.values():
                port = "arrive on UDP port 7946" if node is deaf else f'reach "{deaf.name}" on UDP port 7946'
                eventually(f"{node.name} names it", lambda: port in " ".join(node.status()["problems"]))
            _watch(cluster, [address], 3)
        eventually("no problem", lambda: not any(node.status()["problems"] for node in cluster.nodes.values()))
    cluster.wait_settled()


def test_a_deaf_node_takes_nothing_from_an_owner_that_replies_late(cluster: Cluster) -> None:
    """The deaf node asks for the address by ARP, and gets a reply only to its third request, after 100 ms."""
    address, owner = cluster.served()
    for deaf in [node for node in cluster.nodes.values() if node is not owner]:
        began = time.monotonic()
        with without_first_arp_replies(deaf.host, address, 2), without_gossip(deaf.host):
            eventually("it misses the owner", lambda: f'"{owner.name}"' in " ".join(deaf.status()["problems"]))
        eventually("no problem", lambda: not any(node.status()["problems"] for node in cluster.nodes.values()))
        assert cluster.sniffer.macs_between(address, began, time.monotonic()) == {owner.host.mac}
