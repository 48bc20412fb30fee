"""Hosts that go by one node's name: two cards written from one image, or a second cluster restored from a backup."""

from __future__ import annotations

import json
from contextlib import ExitStack, closing
from pathlib import Path

from lab.asking import Asking
from lab.lan import Lan
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.site import SECRET, Site
from lab.waiting import eventually

VIP = "192.168.2.53"
FIRST = [f"192.168.2.{number}" for number in range(128, 132)]
SECOND = [f"192.168.2.{number}" for number in range(200, 204)]


def is_warned(node: LbdNode, *words: str) -> bool:
    """Whether the doctor on a host has a warning with all these words."""
    assert any(words[0] in problem for problem in node.status()["problems"]), node.status()["problems"]
    done = node.host.namespace.run(str(lbd_binary()), "doctor", "--config", str(node.config), "--json", check=False)
    warnings = [json.dumps(each) for each in json.loads(done.stdout)["findings"] if each["level"] == "warning"]
    assert any(all(word in warning for word in words) for warning in warnings), warnings
    return True


def test_of_three_plain_hosts_with_one_name_one_announces(tmp_path: Path) -> None:
    """The one with the lowest address, although it starts last. Each has a lower address in another network, too."""
    with Lan(("one", "two", "three")) as lan, ExitStack() as ends:
        (tmp_path / "secret").write_text(SECRET)
        settings = UNPROBED | {
            "node": "raspberrypi",
            "kubernetes": {"enabled": False},
            "hostAddresses": [{"address": VIP}],
            "gossip": {"secretFile": str(tmp_path / "secret"), "join": [host.address for host in lan.nodes.values()]},
        }
        first, *others = [
            ends.enter_context(closing(LbdNode(lan, name, None, tmp_path, settings))) for name in lan.nodes
        ]
        client = ends.enter_context(Asking(lan.client, [VIP]))
        # Multicast does not help, as on Wi-Fi.
        lan.set_multicast(False)
        for node in reversed([first, *others]):
            node.start()
            eventually(f"{node.name} alone announces", lambda node=node: client.is_served_by({VIP: node.host.mac}), 30)
        for node in others:
            eventually("the cause", lambda node=node: is_warned(node, "rename this host", first.host.address), 30)
        eventually("the cause, on the first too", lambda: is_warned(first, "this node's name", "rename"), 30)
        assert client.is_served_by({VIP: first.host.mac})
        others[0].stop()
        others[0].write_settings(node="strawberry")
        others[0].start()
        eventually("the renamed host is a member", lambda: first.group() == {"strawberry": "alive"}, 30)


def test_of_two_hosts_with_one_node_one_announces(tmp_path: Path) -> None:
    """The one with the Node's address."""
    names = {"copy": "raspberrypi", "original": "raspberrypi"}
    with Lan(tuple(names)) as lan, Site(lan, tmp_path, names, FIRST) as site, Asking(lan.client, FIRST) as client:
        copy, original = site.nodes.values()
        site.start()
        eventually("the cause", lambda: is_warned(copy, "is another host", original.host.address), 40)
        eventually("one announces", lambda: client.is_served_by(dict.fromkeys(FIRST, original.host.mac)))
        eventually("the cause, on both", lambda: is_warned(original, "this node's name", copy.host.address), 30)


def is_group(site: Site) -> bool:
    """Whether each running daemon has exactly the others of its cluster as live members, each at its host's address."""
    running = [node for node in site.nodes.values() if node.is_running]
    for node in running:
        found = {member["address"] for member in node.status()["gossip"] if member["status"] == "alive"}
        wanted = {f"{other.host.address}:7946" for other in running if other is not node}
        assert found == wanted, f"{node.name}: {found}"
    return True


def test_a_cluster_from_a_backup_is_a_group_of_its_own(tmp_path: Path) -> None:
    """It begins with the first one's gossip.json. The two stay apart when a node dies, and without an API server; and a
    node with a new address is still a member."""
    names = ("gooseberry", "blackberry")
    copies = {f"{name}2": name for name in names}
    with (
        Lan((*names, *copies)) as lan,
        Site(lan, tmp_path, {name: name for name in names}, FIRST) as first,
        Site(lan, tmp_path, copies, SECOND, number=1) as second,
        Asking(lan.client, FIRST + SECOND) as client,
    ):
        gooseberry, blackberry = first.nodes.values()
        first.start()
        eventually("the first group", lambda: is_group(first))
        eventually("its addresses", lambda: all(client.owners()[address] for address in FIRST))
        for host, name in copies.items():
            kept = (first.nodes[name].folder / "state/gossip.json").read_text()
            (second.nodes[host].folder / "state/gossip.json").write_text(kept)
        with Asking(lan.add_client("steady", 51), FIRST, 0.1) as steady:
            second.start()
            eventually("two groups", lambda: is_group(first) and is_group(second), 30)
            eventually("all addresses", client.is_served, 30)
            steady.assert_all_answered()

        marks = {node: node.process.mark() for site in (first, second) for node in site.nodes.values()}
        eventually("the cause", lambda: is_warned(gooseberry, "from a backup", "metallb-system/memberlist"), 30)
        for node in marks:
            kept_file = node.folder / "state/gossip.json"
            eventually(
                f"{node.name} keeps the other cluster's hosts in mind",
                lambda path=kept_file: len(json.loads(path.read_text()).get("outsiders", {})) == len(names), 45,
            )
        assert is_group(first) and is_group(second)
        for node, mark in marks.items():
            assert not [line for line in node.process.lines(mark) if "no longer announcing" in line], node.tail()

        # No Lease tells any more where blackberry is, and its namesake goes on sending heartbeats.
        first.control.stop()
        blackberry.kill()
        gooseberry.restart()
        gooseberry.wait_for_line("serving the last known state", since=marks[gooseberry])
        assert is_group(first) and is_group(second)

        blackberry.host.namespace.ip("address", "delete", f"{blackberry.host.address}/24", "dev", "eth0")
        blackberry.host.number = 31
        blackberry.host.namespace.ip("address", "add", f"{blackberry.host.address}/24", "dev", "eth0")
        blackberry.host.namespace.ip("route", "replace", "default", "via", "192.168.2.1")
        blackberry.start()
        eventually("blackberry is back at its new address", lambda: is_group(first) and is_group(second), 30)
