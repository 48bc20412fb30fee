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
        first, *others = [ends.enter_context(closing(LbdNode(lan, name, None, tmp_path, settings))) for name in lan.nodes]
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
        eventually("the cause, on the other too", lambda: is_warned(original, "this node's name", copy.host.address), 30)
