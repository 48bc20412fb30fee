"""One address, carried by all nodes: `lbd.io/share: clients`."""

from __future__ import annotations

import contextlib
import socket
import time
from collections import Counter
from collections.abc import Iterator

import pytest
from lab.cluster import Cluster
from lab.kinds import Kind
from lab.lan import Host
from lab.neighbours import address6, neighbour, resolve, trust_neighbours
from lab.node import LbdNode
from lab.shares import SHARE, carriers, crowd, wait_for_carriers
from lab.sniffer import open_socket, request
from lab.waiting import eventually


class Home:
    """A Service with a share of each family, which twelve clients of all kinds have asked for."""

    def __init__(self, cluster: Cluster, ends: contextlib.ExitStack) -> None:
        self.cluster = cluster
        self.clients = crowd(cluster.lan, 12, list(Kind))
        for client in self.clients:
            ends.enter_context(address6(client))
            trust_neighbours(client)
        self.namespace = cluster.namespace()
        cluster.pods(self.namespace, "web", cluster.nodes)
        cluster.service(
            self.namespace, "web", annotations=SHARE, externalTrafficPolicy="Local", ipFamilies=["IPv4", "IPv6"],
            ipFamilyPolicy="RequireDualStack",
        )
        self.addresses = eventually("both addresses", lambda: cluster.ingress(self.namespace, "web"))
        self.wait_whole()
        self.first = {(each.name, at): resolve(each, at) for each in self.clients for at in self.addresses}
        assert set(self.first.values()) == {node.host.mac for node in cluster.nodes.values()}

    def wait_whole(self) -> None:
        """Until all nodes carry."""
        for address in self.addresses:
            wait_for_carriers(self.cluster, address)

    def beliefs(self) -> dict[tuple[str, str], str]:
        """Where each client has each address."""
        return {(each.name, at): neighbour(each, at)[0] for each in self.clients for at in self.addresses}

    def node(self, is_owner: bool) -> LbdNode:
        """The owner of the first address, or another node."""
        nodes = list(self.cluster.nodes.values())
        owner = nodes[0].status()["services"][0]["addresses"][0]["owner"]
        return next(node for node in nodes if (node.name == owner) == is_owner)

    def wait_refused(self, reason: str) -> None:
        """Until the owner has all clients of the first address, and an Event says why."""
        eventually("the Event", lambda: any(reason in each for each in self.cluster.events(self.namespace)), 40, 0.5)
        owner = self.node(True)
        assert reason in owner.status()["services"][0]["problem"]
        assert {neighbour(client, self.addresses[0])[0] for client in self.clients} == {owner.host.mac}


@pytest.fixture
def home(six: Cluster) -> Iterator[Home]:
    with contextlib.ExitStack() as ends:
        yield Home(six, ends)


@pytest.mark.parametrize("end, is_owner", [("cut", True), ("killed", False), ("stopped", True), ("podless", False)])
def test_only_the_clients_of_a_lost_node_move(home: Home, end: str, is_owner: bool) -> None:
    """And none moves back. Nothing is said to all."""
    cluster, node, begin = home.cluster, home.node(is_owner), time.monotonic()
    if end == "cut":
        cluster.lan.set_cable(node.name, False)
    elif end == "killed":
        node.die()
    elif end == "stopped":
        node.stop()
    else:
        cluster.control.delete(f"/api/v1/namespaces/{home.namespace}/pods/web-{node.name}")
    eventually("its clients are elsewhere", lambda: node.host.mac not in home.beliefs().values())
    after = home.beliefs()
    assert {key: mac for key, mac in home.first.items() if mac != node.host.mac}.items() <= after.items()
    cluster.lan.set_cable(node.name, True)
    if end == "podless":
        cluster.pods(home.namespace, "web", [node.name])
    if not node.is_running:
        node.start()
    home.wait_whole()
    assert {(each.name, at): resolve(each, at) for each in home.clients for at in home.addresses} == after
    assert not cluster.sniffer.answers_for(home.addresses[0], begin)


def test_restarts_and_probes_move_nobody(home: Home) -> None:
    for node in home.cluster.nodes.values():
        assert node.restart() == 0
        home.wait_whole()
    laptop = home.cluster.lan.client.namespace
    assert laptop.run("busybox", "arping", "-D", "-c2", "-I", "eth0", home.addresses[0], check=False).returncode == 1
    laptop.sysctl("net.ipv6.conf.eth0.accept_dad", 1)
    laptop.ip("address", "add", f"{home.addresses[1]}/64", "dev", "eth0")
    eventually("the address is taken", lambda: "dadfailed" in laptop.ip("address", "show", "eth0"))
    assert home.beliefs() == home.first


def test_a_foreign_claim_is_put_right_unless_it_goes_on(home: Home) -> None:
    laptop, address = home.cluster.lan.client, home.addresses[0]
    with contextlib.closing(open_socket(laptop)) as opened:
        opened.send(request(laptop, address, sender=address))
        eventually("all are with their carriers", lambda: home.beliefs() == home.first)
        owner = home.node(True)

        def has_ended() -> bool:
            if not carriers(owner, address):
                return True
            opened.send(request(laptop, address, sender=address))
            return False

        eventually("the share ends", has_ended, 30, 1.1)
    home.wait_refused(f"the host at {laptop.mac}")


def test_it_is_refused_beside_loose_ipvs(home: Home) -> None:
    node = home.node(False)
    # What counts is the name of kube-proxy's interface.
    node.host.namespace.ip("link", "add", "kube-ipvs0", "type", "bridge")
    node.restart()
    home.wait_refused("without strictARP")
    node.host.namespace.sysctl("net.ipv4.conf.all.arp_ignore", 1)
    node.host.namespace.sysctl("net.ipv4.conf.all.arp_announce", 2)
    home.wait_whole()


def test_each_pod_serves_the_clients_of_its_node_and_they_outlive_the_owner(cluster: Cluster) -> None:
    """Beside real kube-proxies."""
    clients = crowd(cluster.lan, 12, [Kind.LINUX])
    # The daemons remember who used the addresses of earlier tests.
    cluster.pools("address-pools: [{name: fresh, protocol: layer2, addresses: [192.168.2.124/32]}]\n")
    _, address = cluster.expose(annotations=SHARE, externalTrafficPolicy="Local")
    wait_for_carriers(cluster, address)
    nodes = {client.name: cluster.node_with(resolve(client, address)) for client in clients}
    with contextlib.ExitStack() as ends:
        held = {}
        for client in clients:
            ends.callback(client.namespace.ip, "link", "delete", "eth0")
            page = eventually("the page", lambda: cluster.curl(address, client), 20)
            assert page == f"hello from web-{nodes[client.name].name}\n"
            with client.namespace.entered():
                held[client.name] = ends.enter_context(socket.create_connection((address, 80), 5))
        loads = Counter(node.name for node in nodes.values())
        for node in cluster.nodes.values():
            eventually("the status", lambda: carriers(node, address) == loads)
            ask = ("curl", "-s", "http://127.0.0.1:7472/", "http://127.0.0.1:7472/metrics")
            shown = node.host.namespace.run(*ask).stdout
            assert f'lbd_carried_clients{{ip="{address}"}} {loads[node.name]}\n' in shown
            assert f" Web, {loads[node.name]} client" in shown
        owner = cluster.nodes[node.status()["services"][0]["addresses"][0]["owner"]]
        cluster.lan.set_cable(owner.name, False)
        for client in clients:
            assert owner.name not in cluster.curl(address, client)
        for name, connection in held.items():
            if nodes[name] is not owner:
                connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
                assert connection.recv(100).startswith(b"HTTP/1.0 200")


def test_idle_clients_spread_after_the_annotation_and_after_reboots(cluster: Cluster) -> None:
    """Two Services go through it at once, since a carrier needs 30 s to settle."""
    clients = crowd(cluster.lan, 9, list(Kind))
    cluster.pools("address-pools: [{name: fresh, protocol: layer2, addresses: [192.168.2.122/31]}]\n")
    _, rebooted = cluster.expose(annotations=SHARE, externalTrafficPolicy="Local")
    namespace, annotated = cluster.expose(externalTrafficPolicy="Local")
    addresses = (rebooted, annotated)

    def beliefs() -> dict[tuple[Host, str], str]:
        return {(client, address): neighbour(client, address)[0] for client in clients for address in addresses}

    with contextlib.ExitStack() as ends:
        for client in clients:
            ends.callback(client.namespace.ip, "link", "delete", "eth0")
            # All namespaces share one table, and a full one forgets what is unused for a minute.
            client.namespace.sysctl("net.ipv4.neigh.eth0.gc_stale_time", 600)
        wait_for_carriers(cluster, rebooted)
        # The hash does not depend on the address.
        preferred = {client: resolve(client, rebooted) for client in clients}
        assert len(set(preferred.values())) == len(cluster.nodes)
        with cluster.sniffer.move(annotated, returns=True):
            for node in cluster.nodes.values():
                assert node.stop() == 0
                eventually("its clients are elsewhere", lambda: node.host.mac not in beliefs().values())
                node.start()
                wait_for_carriers(cluster, rebooted)
        cluster.wait_fit()
        held = {}
        for address in addresses:
            for client in clients:
                eventually("the page", lambda: cluster.curl(address, client), 20)
            client = next(each for each in clients if neighbour(each, address)[0] != preferred[each])
            with client.namespace.entered():
                held[client, address] = ends.enter_context(socket.create_connection((address, 80), 5))
        before = beliefs()
        path = f"/api/v1/namespaces/{namespace}/services/web"
        cluster.control.api("PATCH", path, {"metadata": {"annotations": SHARE}})
        wanted = {key: before[key] if key in held else preferred[key[0]] for key in before}
        assert {key[1] for key in before if before[key] != wanted[key]} == set(addresses)

        def have_spread() -> bool:
            wrong = [(key[0].name, key[1], mac) for key, mac in beliefs().items() if mac != wanted[key]]
            assert not wrong, wrong
            return True

        eventually("the idle clients have spread", have_spread, 120, 1)
        for connection in held.values():
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            assert connection.recv(100).startswith(b"HTTP/1.0 200")
        for (client, address), mac in wanted.items():
            assert cluster.curl(address, client) == f"hello from web-{cluster.node_with(mac).name}\n"
        for address in addresses:
            loads = Counter(cluster.node_with(mac).name for key, mac in wanted.items() if key[1] == address)
            for node in cluster.nodes.values():
                eventually("the status", lambda: Counter(carriers(node, address)) == loads)
