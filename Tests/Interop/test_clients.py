"""Clients of several kinds: each is notified of the new owner of an address, whichever broadcasts it ignores."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator

import pytest
from lab.cluster import Cluster
from lab.frames import table
from lab.kinds import Kind, become
from lab.lan import Host, Lan
from lab.neighbours import address6, knock, neighbour, resolve, trust_neighbours
from lab.order import twin
from lab.sniffer import open_socket
from lab.waiting import eventually

ADDRESSES = ("192.168.2.200", "fd00:2::1000")
"""What the frames of the table are about; gooseberry sends them, and the client is 192.168.2.50."""

HEEDED = {
    "arp-announcement-request": {Kind.LINUX},
    "arp-announcement-reply": {Kind.LINUX},
    "arp-notice-request": set(Kind),
    "arp-notice-reply": {Kind.LINUX, Kind.ANDROID},
    "ndp-announcement": {Kind.LINUX, Kind.WINDOWS},
    "ndp-notice": set(Kind),
}
"""The kinds that learn from each frame that a new owner sends."""


@pytest.fixture(scope="module")
def lan() -> Iterator[Lan]:
    """Blackberry's kernel has both addresses."""
    with Lan() as lan, address6(lan.client):
        for address, length in zip(ADDRESSES, (24, 64)):
            lan.nodes["blackberry"].namespace.ip("address", "add", f"{address}/{length}", "dev", "eth0", "nodad")
        # Else an entry of the last second stays what it is, whatever the filter lets through.
        lan.client.namespace.sysctl("net.ipv4.neigh.eth0.locktime", 0)
        yield lan


@pytest.mark.parametrize("kind", Kind, ids=lambda kind: kind.value)
def test_a_kind_heeds_what_it_is_known_to(lan: Lan, kind: Kind) -> None:
    """Frame by frame. What it has asked for, each kind learns."""
    former, new = lan.nodes["blackberry"].mac, lan.nodes["gooseberry"].mac
    become(lan.client, kind)
    with contextlib.closing(open_socket(lan.nodes["gooseberry"])) as opened:
        for name, kinds in HEEDED.items():
            address = ADDRESSES[name.startswith("ndp")]
            assert resolve(lan.client, address) == former
            opened.send(table()[name])
            if kind in kinds:
                eventually(f"it heeds {name}", lambda: neighbour(lan.client, address)[0] == new, pause=0.01)
            else:
                time.sleep(0.1)
                assert neighbour(lan.client, address)[0] == former, f"it heeds {name}"


@pytest.fixture
def clients(six: Cluster) -> Iterator[list[Host]]:
    """One of each kind, on the cluster's LAN."""
    with contextlib.ExitStack() as stack:
        hosts = []
        for number, kind in enumerate(Kind, start=60):
            hosts.append(six.lan.add_client(kind.value, number))
            stack.enter_context(address6(hosts[-1]))
            become(hosts[-1], kind)
            trust_neighbours(hosts[-1])
        yield hosts


@pytest.mark.parametrize("end", ["killed", "drained", "cut"])
def test_each_client_follows_the_address(six: Cluster, clients: list[Host], end: str) -> None:
    """While it goes on sending to the former owner."""
    four = "192.168.2.200"
    addresses = four, twin(six.nodes, four, (f"fd00:2::{number:x}" for number in range(0x1000, 0x1100)))
    six.expose_both(addresses)
    owner = six.owner(four)
    pairs = [(client, address) for client in clients for address in addresses]
    for client, address in pairs:
        assert resolve(client, address) == owner.host.mac
    others = {node.host.mac for node in six.nodes.values() if node is not owner}

    def all_follow() -> bool:
        for client, address in pairs:
            knock(client, address)
            assert neighbour(client, address)[0] in others, f"{client.name} sends to {owner.name} for {address}"
        return True

    # Whom the owner has only just answered, no other node knows.
    time.sleep(1)
    with six.sniffer.move(four):
        if end == "killed":
            owner.die()
        elif end == "drained":
            owner.exclude()
        else:
            six.lan.set_cable(owner.name, False)
        eventually("each client follows", all_follow)
