"""Hosts that are no nodes use addresses of the pool: real kernels that answer for them."""

from __future__ import annotations

import contextlib
import itertools
import time
from typing import Any

from lab import objects
from lab.lan import Host
from lab.node import LbdNode
from lab.pools import home
from lab.sniffer import Sniffer, open_socket, request
from lab.waiting import eventually

RANGE = "192.168.2.128-192.168.2.131"

PROBING_SECONDS = 15
"""RFC 5227 takes seven at most; a busy machine some more."""


def _squatter(node: LbdNode, *addresses: str) -> Host:
    """A host that has these addresses besides its own."""
    host = node.lan.add_client("squatter", 66)
    for address in addresses:
        extra = ["nodad"] if ":" in address else []
        host.namespace.ip("address", "add", f"{address}/{64 if ':' in address else 24}", "dev", "eth0", *extra)
    return host


def _start(node: LbdNode, ranges: str, **settings: Any) -> None:
    node.pools.write_text(home(ranges))
    node.write_settings(**settings)
    node.start()


def test_what_another_host_uses_is_skipped_and_told(single: LbdNode) -> None:
    """In the journal, in the status and as a Kubernetes Event, each with the Ethernet address."""
    squatter = _squatter(single, "192.168.2.128", "192.168.2.130")
    single.control.apply(objects.service("one"), objects.service("two"))
    _start(single, RANGE)
    assert single.control.address("one") == "192.168.2.129"
    assert single.control.address("two") == "192.168.2.131"
    text = f'192.168.2.128 of the pool "home" is used by another host, {squatter.mac}: no Service gets it'
    single.wait_for_line(text)
    (pool,) = single.status()["pools"]
    assert pool["conflicts"] == [
        {"address": address, "station": squatter.mac} for address in ("192.168.2.128", "192.168.2.130")
    ]
    assert pool["free"] == 0
    shown = single.command("status", "--all")
    assert f"other hosts use 192.168.2.128 ({squatter.mac})" in shown
    events = [event for event in single.control.events("default") if event["reason"] == "AddressInUse"]
    assert sorted(event["involvedObject"]["kind"] for event in events) == ["Node", "Node"]
    assert text in [event["message"] for event in events]
    # What is left is all in use.
    single.control.apply(objects.service("three"))
    single.wait_for_line('"default/three": no free IPv4 address in any pool with auto-assign')


def test_who_asks_for_it_is_told_who_has_it(single: LbdNode) -> None:
    squatter = _squatter(single, "192.168.2.140")
    single.control.apply(objects.service("web", loadBalancerIP="192.168.2.140"))
    _start(single, "192.168.2.128/25")
    single.wait_for_line(f'"default/web": 192.168.2.140 is used by another host, {squatter.mac}', PROBING_SECONDS)
    assert single.control.ingress("web") == []


def test_a_host_with_an_ipv6_address_is_heard_too(single: LbdNode) -> None:
    """Its kernel defends the address against duplicate address detection (RFC 4862)."""
    single.host.namespace.ip("address", "add", "fd00:2::11/64", "dev", "eth0", "nodad")
    squatter = _squatter(single, "fd00:2::1000")
    single.control.apply(objects.service("web", ipFamilies=["IPv6"]))
    _start(single, "fd00:2::1000-fd00:2::10ff")
    assert single.control.address("web") == "fd00:2::1001"
    single.wait_for_line(f'fd00:2::1000 of the pool "home" is used by another host, {squatter.mac}')


def test_probes_keep_to_the_pace_and_to_the_standard(single: LbdNode) -> None:
    """Three for each address, a second or two apart, in nobody's name, 50 frames a second at most; and none for what is in
    use, none again while all is as it was."""
    client = single.lan.client
    with Sniffer(client) as sniffer:
        _start(single, "192.168.2.128-192.168.2.227")
        single.control.apply(objects.service("web"))
        address = single.control.address("web")
        assert address == "192.168.2.128"

        def probes() -> list[tuple[float, str]]:
            return [
                (packet.time, packet.target_ip) for packet in sniffer.packets
                if packet.opcode == 1 and packet.sender_ip == "0.0.0.0" and packet.sender_mac == single.host.mac
            ]

        eventually("all probes", lambda: len(probes()) == 300, 30)
        time.sleep(5)
        seen = probes()
    assert len(seen) == 300
    for number in range(128, 228):
        times = [when for when, target in seen if target == f"192.168.2.{number}"]
        assert len(times) == 3, (number, times)
        for before, after in itertools.pairwise(times):
            assert after - before > 0.99
    for index in range(len(seen) - 50):
        assert seen[index + 50][0] - seen[index][0] > 0.9, "more than 50 in a second"


def test_where_it_is_switched_off_nothing_is_probed(single: LbdNode) -> None:
    _squatter(single, "192.168.2.128")
    single.control.apply(objects.service("web"))
    with Sniffer(single.lan.client) as sniffer:
        _start(single, "192.168.2.128-192.168.2.131", addresses={"probe": False})
        assert single.control.address("web") == "192.168.2.128"
        assert not [packet for packet in sniffer.packets if packet.sender_ip == "0.0.0.0"]


# Who appears later


def test_who_takes_a_free_address_is_heard(single: LbdNode) -> None:
    """By what it sends to all, though what is known to be free is not probed again for half an hour."""
    _start(single, RANGE)
    time.sleep(9)
    squatter = _squatter(single, "192.168.2.128")
    squatter.namespace.run("arping", "-q", "-c", "1", "-w", "2", "-I", "eth0", "-S", "192.168.2.128", "192.168.2.1", check=False)
    single.wait_for_line(f'192.168.2.128 of the pool "home" is used by another host, {squatter.mac}')
    single.control.apply(objects.service("web"))
    assert single.control.address("web") == "192.168.2.129"


def test_an_owner_defends_its_address(single: LbdNode) -> None:
    """A client that was misled learns better at once; the Service hears of it."""
    _start(single, RANGE)
    address = single.serve()
    client = single.lan.client
    client.namespace.ip("neighbour", "replace", address, "lladdr", single.host.mac, "nud", "reachable", "dev", "eth0")
    squatter = _squatter(single, address)
    # As a host does that has just taken an address.
    squatter.namespace.run("arping", "-q", "-c", "1", "-w", "2", "-U", "-I", "eth0", "-S", address, address, check=False)

    def believed() -> str:
        return str(client.namespace.ip("neighbour", "show", address))

    single.wait_for_line(f'{address} of "default/web" is also used by another host, {squatter.mac}')
    eventually("the client knows better", lambda: single.host.mac in believed(), 5)
    events = [event for event in single.control.events("default", "web") if event["reason"] == "AddressConflict"]
    assert len(events) == 1 and squatter.mac in events[0]["message"]
    assert any(squatter.mac in problem for problem in single.status()["problems"])
    assert single.control.ingress("web") == [address]


def test_an_address_is_withdrawn_where_defending_it_is_in_vain(single: LbdNode) -> None:
    """Where the settings want that: nobody answers for it, and the Service keeps it and hears why."""
    _start(single, RANGE, addresses={"conflicts": "withdraw"})
    address = single.serve()
    squatter = _squatter(single, address)
    for _ in range(2):
        squatter.namespace.run("arping", "-q", "-c", "1", "-w", "2", "-U", "-I", "eth0", "-S", address, address, check=False)
    single.wait_for_line(
        f'no node announces {address} of "default/web" until another host, {squatter.mac}, releases it'
    )
    single.wait_for_line(f"no longer announcing {address}")
    with Sniffer(single.lan.client) as sniffer:
        single.lan.client.namespace.run("arping", "-q", "-c", "2", "-w", "3", "-I", "eth0", address, check=False)
        answers = {packet.sender_mac for packet in sniffer.packets if packet.sender_ip == address and packet.opcode == 2}
    assert answers == {squatter.mac}
    assert single.control.ingress("web") == [address]
    (service,) = single.status()["services"]
    assert "another host also uses the address" in service["problem"]


def test_who_asks_whether_an_address_is_free_hears_that_it_is_not(single: LbdNode) -> None:
    """As `arping -D`, or any host before it takes an address. That is no conflict, however often it is done."""
    _start(single, RANGE, addresses={"conflicts": "withdraw"})
    address = single.serve()
    client = single.lan.client
    with Sniffer(client) as sniffer, contextlib.closing(open_socket(client)) as probing:
        for _ in range(2):
            probing.send(request(client, address, "0.0.0.0"))
            time.sleep(3)
        answers = [packet.sender_mac for packet in sniffer.answers_for(address) if packet.target_ip == "0.0.0.0"]
    assert answers == [single.host.mac] * 2
    status = single.status()
    assert "problem" not in status["services"][0] and status["services"][0]["addresses"][0]["owner"] == single.name
    assert not [event for event in single.control.events("default", "web") if event["reason"] == "AddressConflict"]
