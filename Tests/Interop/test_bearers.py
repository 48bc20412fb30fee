"""Addresses that are on a host already, and hosts that are not what they seem: each address has one owner."""

from __future__ import annotations

import time
from collections.abc import Callable

from lab.asking import Asking
from lab.cluster import Cluster
from lab.node import LbdNode
from lab.waiting import HANG_SECONDS, eventually


def _settles_on(cluster: Cluster, address: str, node: LbdNode, seconds: float = 1) -> bool:
    """Whether this node alone has answered for an address for some time."""
    return cluster.sniffer.recent_macs(address, seconds) == {node.host.mac}


def _known(cluster: Cluster) -> tuple[str, LbdNode]:
    """A Service that each daemon knows: its address and the node that answers for it."""
    namespace, address = cluster.expose()
    owner = cluster.owner(address)
    cluster.wait_known(namespace)
    return address, owner


def _other(cluster: Cluster, owner: LbdNode) -> LbdNode:
    return next(node for node in cluster.nodes.values() if node is not owner)


def test_what_is_left_on_a_node_is_answered_for_by_it_alone(standin_cluster: Callable[..., Cluster]) -> None:
    """As by kube-vip or keepalived: an Event and the status say how to remove it."""
    cluster = standin_cluster()
    address, owner = _known(cluster)
    bearer = _other(cluster, owner)
    with cluster.sniffer.move(address):
        bearer.host.namespace.ip("address", "add", f"{address}/32", "dev", "eth0")
        eventually("it alone answers", lambda: _settles_on(cluster, address, bearer), 10)
    removal = f"`ip address del {address}/32 dev eth0`"
    bearer.wait_for_line(f"no other node can announce it: remove it there with {removal}")
    for node in cluster.nodes.values():
        (service,) = node.status()["services"]
        assert removal in service["problem"] and f'"{bearer.name}"' in service["problem"]
    events = [event for event in cluster.control.events(service["namespace"]) if event["reason"] == "AddressConflict"]
    assert len(events) == 1 and removal in events[0]["message"]
    with cluster.sniffer.move(address):
        bearer.host.namespace.ip("address", "delete", f"{address}/32", "dev", "eth0")
        eventually("all is well", lambda: "problem" not in owner.status()["services"][0], 10)


def test_a_nodes_own_address_in_a_status_is_given_up(standin_cluster: Callable[..., Cluster]) -> None:
    """ServiceLB or a generous pool has left it there."""
    cluster = standin_cluster()
    cluster.pools(
        "address-pools:\n- name: lan\n  protocol: layer2\n  addresses:\n  - 192.168.2.10-192.168.2.49\n"
    )
    address, owner = _known(cluster)
    bearer = _other(cluster, owner)
    (namespace,) = cluster.namespaces
    cluster.sniffer.wait_for_answer(bearer.host.address)
    cluster.control.api(
        "PATCH", f"/api/v1/namespaces/{namespace}/services/web/status",
        {"status": {"loadBalancer": {"ingress": [{"ip": bearer.host.address}]}}},
    )
    eventually("another address", lambda: cluster.address(namespace, "web") != bearer.host.address)
    assert cluster.address(namespace, "web") == address
    text = f'{bearer.host.address} is the address of node "{bearer.name}": "{namespace}/web" gets another address'
    eventually("why", lambda: text in [event["message"] for event in cluster.control.events(namespace)])
    cluster.sniffer.wait_for_answer(bearer.host.address)
    assert {packet.sender_mac for packet in cluster.sniffer.answers_for(bearer.host.address)} == {bearer.host.mac}


def test_the_owner_gets_another_address_by_dhcp(standin_cluster: Callable[..., Cluster]) -> None:
    """The old one is gone before the new one is there: by then another node has taken over."""
    cluster = standin_cluster()
    address, owner = _known(cluster)
    namespace, old = owner.host.namespace, owner.host.address
    with cluster.sniffer.move(address, returns=True):
        namespace.ip("address", "flush", "dev", "eth0")
        time.sleep(0.3)
        namespace.ip("address", "add", "192.168.2.77/24", "dev", "eth0")
        namespace.ip("route", "replace", "default", "via", "192.168.2.1")
        time.sleep(6)
    with cluster.sniffer.move(address, returns=True):
        namespace.ip("address", "flush", "dev", "eth0")
        namespace.ip("address", "add", f"{old}/24", "dev", "eth0")
        namespace.ip("route", "replace", "default", "via", "192.168.2.1")
        cluster.wait_settled()


def test_the_radio_is_the_reserve_of_the_cable(standin_cluster: Callable[..., Cluster]) -> None:
    """Both are up, in one network: the cable alone answers; without it the radio does, and back without a gap."""
    cluster = standin_cluster()
    address, owner = _known(cluster)
    for node in cluster.nodes.values():
        if node is not owner:
            assert node.stop() == 0
    host, switch = owner.host, cluster.lan.switch
    owner.write_settings(interfaces={"wireless": ["^wlan0$"]})
    owner.reload()
    host.namespace.ip("link", "add", "wlan0", "type", "veth", "peer", "name", "port99", "netns", switch.name)
    (radio,) = host.namespace.ip("-brief", "link", "show", "wlan0").split()[2:3]
    switch.ip("link", "set", "port99", "master", "lan", "up")
    host.namespace.ip("address", "add", "192.168.2.61/24", "dev", "wlan0")
    host.namespace.ip("link", "set", "wlan0", "up")
    # Otherwise the routes stay with the cable, and the radio cannot reply to clients.
    host.namespace.sysctl("net.ipv4.conf.eth0.ignore_routes_with_linkdown", 1)
    # The kernel answers by the interface that was asked, for its own addresses and for none of these.
    time.sleep(2)
    assert cluster.sniffer.macs_between(address, 0, time.monotonic()) == {host.mac}
    with cluster.sniffer.move(address, returns=True):
        pulled = time.monotonic()
        cluster.lan.set_cable(owner.name, False)
        packet = cluster.sniffer.wait_for_answer(address, HANG_SECONDS, since=pulled, other_than=host.mac)
        assert packet.sender_mac == radio
        time.sleep(2)
        with Asking(cluster.lan.client, [address]) as client:
            # As on a busy node, requests wait in the radio's socket when the daemon learns of the cable.
            owner.freeze()
            cluster.lan.set_cable(owner.name, True)
            time.sleep(0.1)
            owner.thaw()
            eventually("the cable alone answers", lambda: _settles_on(cluster, address, owner))
            client.assert_all_answered()


def test_of_two_hosts_with_one_name_one_answers(standin_cluster: Callable[..., Cluster]) -> None:
    """The card of one is a copy of the other's."""
    cluster = standin_cluster()
    address, owner = _known(cluster)
    copy = _other(cluster, owner)
    with cluster.sniffer.move(address):
        assert copy.stop() == 0
        copy.write_settings(node=owner.name)
        copy.start()
        problem = f'the node "{owner.name}" is another host, at .*{owner.host.address}'
        copy.wait_for_line(problem, 30)
    time.sleep(3)
    assert _settles_on(cluster, address, owner, 3)
    assert any(f'set `node` in lbd.yaml to "{copy.name}"' in text for text in copy.status()["problems"])
    assert owner.name in copy.status()["node"]
