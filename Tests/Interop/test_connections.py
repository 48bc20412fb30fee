"""Open connections go along when an address moves between live nodes, and an address follows its pod."""

from __future__ import annotations

import contextlib
import json
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.node import LbdNode
from lab.pod_cluster import STREAM_PORTS, EchoPod, PodCluster, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.process import Process
from lab.scope import in_background
from lab.traffic import Flow, Reply, ask
from lab.waiting import eventually

FIRST, SECOND, THIRD = NODES
CASES = {"iptables,vxlan": ("iptables-nft", True), "nftables,routed": ("nftables", False)}
SETTLE_SECONDS = 10
"""How long the owner has to be without a pod before the address follows it."""


class Site:
    """A Service with an address of each family, and its client's open connections."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], owner: str, **spec: object) -> None:
        self.cluster, self.name = cluster, name
        # The owner has the only pod at first, so that it gets the addresses.
        first = [pod for pod in pods if pod.host.name == owner]
        self.addresses = load_balancer_addresses(cluster.add_service(name, first, owner, ports=STREAM_PORTS, **spec))
        client = cluster.lan.client.namespace
        self.tcp = [Flow(client, address) for address in self.addresses]
        self.udp = [Flow(client, address, 443, socket.SOCK_DGRAM) for address in self.addresses]
        self.wait_for_owner(lambda found: found == owner)
        cluster.select(name, pods)
        self.wait_for_pods(first if spec.get("externalTrafficPolicy") == "Local" else pods)
        self.open: dict[socket.socket, Reply] = {}
        """What each connection has been told: its pod, and the address that the pod knows it by."""

    def wait_for_pods(self, pods: list[EchoPod]) -> None:
        for flow in self.tcp:
            wait_for_pods(flow, pods)

    def owners(self) -> set[str | None]:
        """The owners of the addresses, as the running daemons report them."""
        return {
            address.get("owner")
            for node in self.cluster.nodes.values() if node.is_running
            for service in node.status()["services"] if service["name"] == self.name
            for address in service["addresses"] if address.get("announcedSeconds") is not None
        }

    def wait_for_owner(self, is_right: Callable[[str | None], bool], timeout: float = 30) -> None:
        eventually(f"the owner of {self.name}", lambda: (found := self.owners()) and all(map(is_right, found)), timeout)

    def owner(self) -> LbdNode:
        """The node that announces the IPv4 address."""
        return self.cluster.owner(self.addresses[0])

    def connect(self, pods: list[EchoPod]) -> None:
        """Opens a TCP connection and a UDP flow of each family to each of these pods."""
        for flow in self.tcp + self.udp:
            for pod in pods:
                self.keep(flow.connect_to(pod.name))

    def keep(self, connection: socket.socket) -> None:
        self.open[connection] = ask(connection)

    def close(self, is_meant: Callable[[Reply], bool] = lambda _: True) -> None:
        for connection in [each for each, reply in self.open.items() if is_meant(reply)]:
            del self.open[connection]
            connection.close()

    def assert_alive(self) -> None:
        """Each connection still reaches its pod, from the same address."""
        for connection, reply in list(self.open.items()):
            assert (found := ask(connection)) == reply, f"{connection}: {found} after {reply}"

    @contextlib.contextmanager
    def in_use(self, opens_more: bool = True) -> Iterator[None]:
        """Inside, the TCP connections are in use without a pause, and new ones are opened. None may break."""
        errors: list[AssertionError] = []
        ended = threading.Event()
        busy = {each: reply for each, reply in self.open.items() if each.type == socket.SOCK_STREAM}

        def repeat(step: Callable[[], None]) -> Callable[[], None]:
            def run() -> None:
                try:
                    while not ended.wait(0.002):
                        step()
                except AssertionError as error:
                    errors.append(error)

            return run

        def talk() -> None:
            for connection, reply in busy.items():
                assert (found := ask(connection)) == reply, f"{connection}: {found} after {reply}"

        def open_more() -> None:
            for flow in self.tcp if opens_more and len(self.open) < 800 else []:
                self.keep(flow.connect(may_retransmit=True))

        with in_background(repeat(talk), ended.set, 15), in_background(repeat(open_more), ended.set, 15):
            yield
        assert not errors, errors
        self.assert_alive()


class Home:
    """A cluster with a pod on each node."""

    def __init__(self, cluster: PodCluster) -> None:
        self.cluster = cluster
        self.pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        self.sites: list[Site] = []

    def site(self, name: str, pods: list[EchoPod], owner: str = FIRST, **spec: object) -> Site:
        self.sites.append(Site(self.cluster, name, pods, owner, **spec))
        return self.sites[-1]

    def wait_for_moves(self) -> None:
        """Waits until no handover is under way."""

        def has_table(node: LbdNode) -> bool:
            return "lbd-handover" in node.host.namespace.run("nft", "list", "tables").stdout

        eventually("the handovers end", lambda: not any(map(has_table, self.cluster.nodes.values())))

    def restore(self) -> None:
        for site in self.sites:
            site.close()
            self.cluster.control.api("DELETE", f"{objects.SERVICES}/{site.name}")
        self.sites = []
        for name, node in self.cluster.nodes.items():
            node.exclude(False)
            self.cluster.power_on(name)
        for pod in self.pods:
            pod.start()
        self.wait_for_group()

    def wait_for_group(self) -> None:
        def is_whole(node: LbdNode) -> bool:
            members = node.status()["members"]
            assert [each.get("kubeProxy") for each in members if not each.get("problem")] == ["healthy"] * 3, members
            return node.group() == {other: "alive" for other in NODES if other != node.name}

        for name, node in self.cluster.nodes.items():
            eventually(f"{name} sees all nodes", lambda: is_whole(node) and not self.cluster.tables(name), 60)


@pytest.fixture(scope="module", params=CASES)
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder), *CASES[request.param]) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    shared_home.restore()
    return shared_home


def _only(case: str) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("shared_home", [case], indirect=True, scope="module")


def test_connections_survive_the_exclusion_label_wherever_their_pod_is(home: Home) -> None:
    """The second move takes connections that have been moved before."""
    site = home.site("labelled", home.pods)
    site.connect(home.pods)
    for _ in range(2):
        owner = site.owner()
        with site.in_use():
            owner.exclude()
            site.wait_for_owner(lambda found: found != owner.name)
            home.wait_for_moves()
        owner.exclude(False)
    for node in home.cluster.nodes.values():
        # The entries of the old path, which would expire in a minute. This fails if there are none.
        node.host.namespace.run("conntrack", "-D", "--reply-zone", str(0x6C62))
    site.assert_alive()


@contextlib.contextmanager
def _slow_kernel_work(node: LbdNode) -> Iterator[None]:
    """Inside, each background thread of the daemon begins 0.8 s late, as on a busy node. Its loop runs as usual."""
    # glibc makes this call once, at the start of a thread.
    delay = ["--trace=set_robust_list", "--inject=set_robust_list:delay_enter=800ms"]
    argv = ["strace", "--follow-forks", f"--attach={node.process.pid}", *delay]
    tracer = Process("strace", node.host.namespace, argv, node.folder / "strace.log")
    start = tracer.mark()
    tracer.start()
    try:
        tracer.wait_for_line("attached", since=start)
        yield
        tracer.wait_for_line("DELAYED", since=start)
    finally:
        tracer.end()


@pytest.mark.parametrize("reason", ["label", "stop"])
def test_connections_survive_an_owner_that_is_slow_to_hand_them_over(home: Home, reason: str) -> None:
    """The address moves first. The clients repeat their segments at each stage of the handover."""
    site = home.site(f"slow-{reason}", home.pods)
    site.connect(home.pods)
    owner = site.owner()
    streams = {each: reply for each, reply in site.open.items() if each.type == socket.SOCK_STREAM}
    start = owner.process.mark()
    with _slow_kernel_work(owner), ThreadPoolExecutor(len(streams)) as clients:
        if reason == "label":
            owner.exclude()
        else:
            owner.process.signal(signal.SIGTERM)
        for address in site.addresses:
            owner.wait_for_line(f"no longer announcing {address} ", since=start)
        assert list(clients.map(lambda each: ask(each, 30), streams)) == list(streams.values())
    if reason == "stop":
        assert owner.process.wait() == 0
    home.wait_for_moves()
    site.assert_alive()


@_only("iptables,vxlan")
def test_a_client_can_use_its_port_again_when_the_address_has_returned(home: Home) -> None:
    """The entries of the old path have not seen the end of their connections."""
    site = home.site("returning", home.pods)
    flow, first = site.tcp[0], home.cluster.nodes[FIRST]
    connections = [flow.connect_to(pod.name, has_own_port=True) for pod in home.pods]
    first.exclude()
    site.wait_for_owner(lambda found: found != FIRST)
    home.wait_for_moves()
    repeated = [flow.again(connection) for connection in connections]
    first.exclude(False)
    home.wait_for_group()
    for name in (SECOND, THIRD):
        home.cluster.nodes[name].exclude()
    site.wait_for_owner(lambda found: found == FIRST)
    home.wait_for_moves()
    # Until then conntrack keeps the new path's entries, which would still carry the replies.
    time.sleep(11)
    for each in repeated:
        each.ask(may_retransmit=True, timeout=5)


def test_connections_survive_a_stop_and_no_longer_need_the_old_owner(home: Home) -> None:
    site = home.site("stopped", home.pods)
    site.connect(home.pods)
    owner = home.cluster.nodes[FIRST]
    with site.in_use():
        assert owner.stop() == 0
    home.cluster.power_off(FIRST)
    site.close(lambda reply: reply.pod == home.pods[0].name)
    assert {reply.pod for reply in site.open.values()} == {pod.name for pod in home.pods[1:]}
    site.assert_alive()
    site.owner().wait_for_line(rf'took over \d+ open connections to .* from "{FIRST}"$')


def test_udp_flows_leave_the_pod_of_an_owner_that_shuts_down(home: Home) -> None:
    """The handover comes after the bypass, and must not lead them back there. All other connections go along."""
    site = home.site("shutdown", home.pods)
    site.connect(home.pods)
    owner, (ending, *living) = home.cluster.nodes[FIRST], home.pods
    flows = [each for each, reply in site.open.items() if (each.type, reply.pod) == (socket.SOCK_DGRAM, ending.name)]
    start = owner.process.mark()
    with _slow_kernel_work(owner):
        owner.process.signal(signal.SIGUSR2)
        home.cluster.wait_for_bypass([SECOND, THIRD], FIRST, site.name, cause="shutting-down")
        owner.wait_for_line("no longer announcing", since=start)
    assert owner.process.wait() == 0
    home.wait_for_moves()
    for flow in flows:
        site.keep(flow)
        assert site.open[flow].pod in {pod.name for pod in living}
    site.assert_alive()


def test_a_terminating_pod_keeps_its_connections_and_sees_the_clients_address(home: Home) -> None:
    old = home.cluster.add_pod("old", FIRST)
    site = home.site("local", [old, home.pods[1]], externalTrafficPolicy="Local")
    site.connect([old])
    assert {reply.peer for reply in site.open.values()} == {"192.168.2.50", "fd00:2::50"}
    with site.in_use():
        home.cluster.terminate(old)
        site.wait_for_owner(lambda found: found == SECOND)
        home.wait_for_moves()
    site.wait_for_pods([home.pods[1]])


def _sent_bytes(node: LbdNode) -> int:
    return int(json.loads(node.host.namespace.ip("-j", "-s", "link", "show", "eth0"))[0]["stats64"]["tx"]["bytes"])


def test_an_address_follows_its_pod_with_the_connections_that_can_go_along(home: Home) -> None:
    """`blocked` has a connection to a pod that no Service selects any more, so its node is unknown."""
    cluster = home.cluster
    first, second = cluster.add_pod("former", FIRST), home.pods[1]
    rolled, blocked = (home.site(name, [first, second]) for name in ("rolled", "blocked"))
    rolled.connect([second])
    blocked.keep(blocked.tcp[0].connect_to(first.name))
    assert rolled.owners() == {FIRST}, "an owner with a pod keeps the address"
    unselect = {"metadata": {"labels": {"rolled": None, "blocked": None}}}
    cluster.control.api("PATCH", f"/api/v1/namespaces/default/pods/{first.name}", unselect)
    with rolled.in_use(opens_more=False):
        rolled.wait_for_owner(lambda found: found == SECOND, 3 * SETTLE_SECONDS)
    cluster.nodes[SECOND].wait_for_line(f"{blocked.addresses[0]} can move to this node once")
    assert blocked.owner().name == FIRST
    blocked.assert_alive()
    blocked.close()

    before = {name: _sent_bytes(node) for name, node in cluster.nodes.items()}
    for _ in range(300):
        rolled.assert_alive()
    sent = {name: _sent_bytes(node) - before[name] for name, node in cluster.nodes.items()}
    assert sent[FIRST] + sent[THIRD] < sent[SECOND] / 2, f"the replies cross one link: {sent}"

    blocked.wait_for_owner(lambda found: found == SECOND, 3 * SETTLE_SECONDS)
    for name in (FIRST, THIRD):
        cluster.power_off(name)
    rolled.assert_alive()


@_only("iptables,vxlan")
def test_a_free_address_goes_to_the_node_of_its_pod(home: Home) -> None:
    """By the hash alone it would go to FIRST."""
    cluster = home.cluster
    address, _ = load_balancer_addresses(cluster.add_service("free", [home.pods[2]], FIRST))
    assert cluster.owner(address).name == THIRD
    cluster.control.api("DELETE", f"{objects.SERVICES}/free")


@_only("nftables,routed")
def test_connections_survive_a_failback(home: Home) -> None:
    site = home.site("back", home.pods)
    first = home.cluster.nodes[FIRST]
    assert first.stop() == 0
    first.write_settings(election={"failback": True})
    first.start()
    site.connect(home.pods)
    for _ in range(500):
        site.keep(site.tcp[0].connect())
    assert FIRST not in site.owners()
    site.wait_for_owner(lambda found: found == FIRST, 60)
    home.wait_for_moves()
    site.assert_alive()
    first.write_settings(election={"failback": False})
    assert first.restart() == 0
