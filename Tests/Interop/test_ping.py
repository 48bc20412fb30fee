"""An announced address answers ping, once for each request, and no other address does."""

from __future__ import annotations

import contextlib
import itertools
import select
import socket
import struct
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES, Host
from lab.namespace import Namespace
from lab.neighbours import address6, neighbour
from lab.node import UNPROBED, LbdNode
from lab.pod_cluster import PodCluster, lan_addresses, load_balancer_addresses, pod_cluster
from lab.pools import POOL6
from lab.proxies import KubeProxies
from lab.routers import pools
from lab.waiting import HANG_SECONDS, eventually

NFTABLES, IPTABLES, _ = NODES
FOUR, SIX = "192.168.2.128", "fd00:2::1000"

_IDENTIFIERS = itertools.count(1)


class Ping:
    """A running ping: all its requests have one identifier, and so one conntrack entry."""

    def __init__(self, namespace: Namespace, address: str) -> None:
        self.address = address
        self.faults: list[str] = []
        """ICMP errors, redirects, duplicates, and replies from another address."""
        self._is_six = ":" in address
        self._identifier = next(_IDENTIFIERS)
        self._sequence = 0
        self._answered: set[int] = set()
        with namespace.entered():
            self._socket = socket.socket(
                socket.AF_INET6 if self._is_six else socket.AF_INET, socket.SOCK_RAW,
                socket.IPPROTO_ICMPV6 if self._is_six else socket.IPPROTO_ICMP,
            )

    def close(self) -> None:
        self._socket.close()

    def ask(self, timeout: float = 0.2, size: int = 8) -> bool:
        """Sends a request, and tells whether it is answered in time."""
        self._sequence += 1
        kind = 128 if self._is_six else 8
        # The payload is zeros. The kernel fills in the checksum of ICMPv6.
        checksum = 0xFFFF - ((kind << 8) + self._identifier + self._sequence) % 0xFFFF
        request = struct.pack("!BBHHH", kind, 0, checksum, self._identifier, self._sequence) + bytes(size)
        self._socket.sendto(request, (self.address, 0))
        deadline = time.monotonic() + timeout
        while self._sequence not in self._answered and self._read(deadline - time.monotonic()):
            pass
        return self._sequence in self._answered

    def wait(self, timeout: float = 30) -> None:
        """Waits for the first reply, and forgets what came before."""
        eventually(f"{self.address} answers", self.ask, timeout, pause=0)
        self._read_rest()
        self.faults.clear()

    def assert_answers(self) -> None:
        """Each request gets its reply and nothing else, also one that is fragmented."""
        assert all(self.ask(10, size) for size in (8, 4000, 8)), f"{self.address} does not answer"
        self._read_rest()
        assert not self.faults

    def _read_rest(self) -> None:
        while self._read(0.05):
            pass

    def _read(self, timeout: float) -> bool:
        if not select.select([self._socket], [], [], max(timeout, 0))[0]:
            return False
        packet, (source, *_) = self._socket.recvfrom(65535)
        message = packet if self._is_six else packet[(packet[0] & 15) * 4:]
        kind, _, _, identifier, sequence = struct.unpack_from("!BBHHH", message)
        if kind in ((1, 3, 137) if self._is_six else (3, 5, 11)):
            self.faults.append(f"type {kind} from {source}")
        elif kind == (129 if self._is_six else 0) and identifier == self._identifier:
            if source != self.address or sequence in self._answered:
                self.faults.append(f"reply {sequence} from {source}")
            self._answered.add(sequence)
        return True


@contextlib.contextmanager
def _pings(namespace: Namespace, *addresses: str) -> Iterator[list[Ping]]:
    with contextlib.ExitStack() as ends:
        yield [ends.enter_context(contextlib.closing(Ping(namespace, address))) for address in addresses]


def _assert_answered(namespace: Namespace, *addresses: str) -> None:
    """Once these addresses answer, they answer properly."""
    for address in addresses:
        with _pings(namespace, address) as (ping,):
            ping.wait()
            ping.assert_answers()


@contextlib.contextmanager
def _through(client: Host, node: Host, addresses: list[str]) -> Iterator[None]:
    """The client sends to this node, as a router does by BGP, or a client of a carrier of `lbd.io/share`."""
    for address in addresses:
        client.namespace.ip("route", "add", address, "via", lan_addresses(node)[":" in address])
    try:
        yield
    finally:
        for address in addresses:
            client.namespace.ip("route", "del", address)


def _tables(node: LbdNode) -> str:
    """lbd's tables for ping, as nft(8) lists them."""
    run = node.host.namespace.run
    return "".join(run("nft", "list", "table", family, "lbd-ping", check=False).stdout for family in ("ip", "ip6"))


# With kube-proxy


@pytest.fixture(scope="module")
def shared_cluster(request: pytest.FixtureRequest, folder: Path) -> Iterator[PodCluster]:
    with pod_cluster(folder_of(request, folder), "nftables") as cluster:
        assert isinstance(cluster.data_path, KubeProxies)
        proxy = cluster.data_path._proxies[IPTABLES]
        proxy.kill()
        proxy.argv.append("--proxy-mode=iptables")
        proxy.start()
        pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        address = load_balancer_addresses(cluster.add_service("web", pods, NFTABLES))[0]
        namespace = cluster.lan.nodes[IPTABLES].namespace
        eventually("the rules of the mode iptables", lambda: address in namespace.run("iptables-nft-save").stdout)
        yield cluster


@pytest.fixture
def site(request: pytest.FixtureRequest, shared_cluster: PodCluster) -> PodCluster:
    use(request, shared_cluster)
    return shared_cluster


def _addresses(cluster: PodCluster) -> list[str]:
    return sorted(cluster.control.ingress("web"))


def test_clients_nodes_and_pods_get_replies(site: PodCluster) -> None:
    addresses, client = _addresses(site), site.lan.client
    _assert_answered(client.namespace, *addresses)
    for name in (NFTABLES, IPTABLES):
        host = site.lan.nodes[name]
        _assert_answered(host.namespace, *addresses)
        _assert_answered(site.echo_pods[f"web-{name}"].namespace, *addresses)
        with _through(client, host, addresses):
            _assert_answered(client.namespace, *addresses)


def test_a_running_ping_goes_on_after_a_failover(site: PodCluster) -> None:
    """The first request that reaches the new owner is answered."""
    client = site.lan.client
    site.wait_fit()
    with _pings(client.namespace, *_addresses(site)) as pings:
        for ping in pings:
            ping.wait()
        owner = site.node_with(neighbour(client, pings[0].address)[0])
        site.power_off(owner.name)

        def has_moved() -> bool:
            for ping in pings:
                ping.ask(0.01)
            return all(neighbour(client, ping.address)[0] not in ("", owner.host.mac) for ping in pings)

        eventually("the addresses move", has_moved, pause=0)
        for ping in pings:
            ping.assert_answers()


# Without kube-proxy


def _serve(node: LbdNode, text: str = POOL6, **settings: object) -> None:
    """Starts the daemon, with a Service of each family that the pools have."""
    node.write_settings(**UNPROBED, **settings)
    node.control.apply(objects.pools(text))
    for name, family in [("four", "IPv4")] + [("six", "IPv6")] * ("fd00" in text):
        node.control.apply(
            objects.service(name, ipFamilies=[family]), objects.endpoints(name, [node.name], family=family)
        )
    node.start()


def test_the_life_of_an_address(single: LbdNode) -> None:
    """One ping runs throughout. The client's entry is permanent, so its requests always reach the node."""
    client, namespace = single.lan.client, single.host.namespace
    for address in (FOUR, SIX):
        client.namespace.ip("neighbour", "add", address, "lladdr", single.host.mac, "dev", "eth0")
    # With conntrack on, a request that comes too early leaves an entry without a translation.
    namespace.sysctl("net.ipv6.conf.all.forwarding", 1)
    namespace.run("nft", "table inet lab { chain lab { type filter hook forward priority 0; ct state new; }; }")
    with address6(client), address6(single.host), _pings(client.namespace, FOUR, SIX) as pings:

        def assert_back() -> None:
            for ping in pings:
                eventually(f"{ping.address} answers", ping.ask, 30, pause=0)

        assert not any([ping.ask() for ping in pings])
        _serve(single)
        assert_back()

        saved = _tables(single)
        namespace.run("unshare", "--net", "nft", "-f", "-", stdin=saved)
        single.control.apply(objects.endpoints("four", []))
        eventually("no reply without an endpoint", lambda: FOUR not in _tables(single) and not pings[0].ask())
        assert pings[1].ask(10)

        # A firewall that was saved earlier is loaded.
        namespace.run("nft", "-f", "-", stdin=f"flush ruleset\n{saved}")
        eventually("the table is corrected", lambda: FOUR not in _tables(single))
        single.control.apply(objects.endpoints("four", [single.name]))
        assert_back()

        mark = single.process.mark()
        single.restart()
        deadline = time.monotonic() + HANG_SECONDS
        while not any("is alive" in line for line in single.process.lines(mark)):
            assert time.monotonic() < deadline, "the daemon does not start"
            assert single.is_running and all(ping.ask(10) for ping in pings), "a restart loses no request"

        assert single.stop() == 0
        assert not _tables(single) and not any([ping.ask() for ping in pings])

        # From memory.
        single.control.stop()
        single.start()
        assert_back()


def test_an_address_that_is_announced_by_bgp(single: LbdNode) -> None:
    _serve(single, pools())
    address = single.control.address("four")
    with _through(single.lan.client, single.host, [address]):
        _assert_answered(single.lan.client.namespace, address)


def test_a_placed_address_answers_once(single: LbdNode) -> None:
    """A host address needs no rule."""
    own = "192.168.2.10"
    with address6(single.lan.client), address6(single.host):
        _serve(single, placement="interface", hostAddresses=[{"address": own}])
        single.wait_for_line(f"announcing {own}")
        eventually("the rules", lambda: all(address in _tables(single) for address in (FOUR, SIX)), 30)
        _assert_answered(single.lan.client.namespace, FOUR, SIX, own)
        assert own not in _tables(single)


def test_a_node_with_only_a_link_local_address(single: LbdNode) -> None:
    single.host.namespace.ip("-6", "route", "add", "fd00:2::/64", "dev", "eth0")
    with address6(single.lan.client):
        _serve(single, interfaces={"include": ["eth0"]})
        _assert_answered(single.lan.client.namespace, SIX)


def test_a_node_that_cannot_answer_says_so_once(single: LbdNode) -> None:
    single.process.argv = ["setpriv", "--bounding-set", "-net_admin", *single.process.argv]
    _serve(single)
    assert "CAP_NET_ADMIN" in single.wait_for_line("do not answer ping", 30)
    single.serve("another")
    assert single.stop() == 0
    assert sum("do not answer ping" in line for line in single.process.lines()) == 1
