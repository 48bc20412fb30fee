"""Ten seconds after a node is back without a reboot, clients have what they had before, with default settings."""

from __future__ import annotations

import contextlib
import http.client
import itertools
import socket
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest
from lab import traefik
from lab.fixtures import folder_of, use
from lab.flannel import lan_addresses
from lab.lan import NODES
from lab.neighbours import resolve
from lab.outages import GRACE_SECONDS, RECOVERY_SECONDS
from lab.pod_cluster import EchoPod, load_balancer_addresses, pod_cluster
from lab.pod_target import PodTarget, wait_until_calm
from lab.scope import in_background
from lab.streams import Use, streams
from lab.traffic import Flow, ask, is_reset
from lab.waiting import eventually

OWNER, SECOND, THIRD = NODES
AFFINITY = {"sessionAffinity": "ClientIP"}


class Home:
    """A cluster with a pod on each node."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        self._numbers = itertools.count(1)

    def target(self, pods=None, **spec):
        """A new Service at OWNER."""
        name = f"web{next(self._numbers)}"
        return contextlib.closing(PodTarget(self.cluster, name, pods or self.pods, OWNER, **spec))

    def unplug(self, seconds, node=OWNER, loses_carrier=True):
        with self.cluster.lan.unplugged([node], loses_carrier):
            time.sleep(seconds)


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    return shared_home


def connect(flows: list[Flow], pods: list[EchoPod], ends: contextlib.ExitStack):
    """A connection on each flow to each pod, with the reply that names the pod and the source that it knows."""
    opened = [ends.enter_context(flow.connect_to(pod.name)) for flow in flows for pod in pods]
    replies = {connection: ask(connection, request=b"@") for connection in opened}
    # Sends the delayed ACKs now. If a fault swallowed one, the pod would retransmit, and the client would not be idle.
    for connection in opened:
        if connection.type == socket.SOCK_STREAM:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
    return replies


def assert_alive(connections) -> None:
    assert {connection: ask(connection, request=b"@") for connection in connections} == connections


@pytest.mark.parametrize("seconds", [7, 45])
def test_idle_connections_outlast_a_long_outage(home: Home, seconds: int) -> None:
    """A UDP flow that has gone on with another pod stays there."""
    with home.target() as target, contextlib.ExitStack() as ends:
        target.settle()
        datagrams = [replace(flow, port=target.udp_port, kind=socket.SOCK_DGRAM) for flow in target.flows]
        idle, moving = connect(target.flows + datagrams, home.pods, ends), connect(datagrams, home.pods[:1], ends)
        with home.cluster.lan.unplugged([OWNER], loses_carrier=True):
            time.sleep(GRACE_SECONDS + 1)
            later = connect(target.flows, home.pods[1:], ends) | {each: ask(each, request=b"@") for each in moving}
            time.sleep(seconds - GRACE_SECONDS - 1)
        wait_until_calm(home.cluster)
        assert_alive(idle | later)


def test_idle_connections_wait_for_a_third_node_that_is_missing_when_the_owner_returns(home: Home) -> None:
    with home.target(ipFamilyPolicy="SingleStack", ipFamilies=["IPv4"]) as target, contextlib.ExitStack() as ends:
        target.settle()
        # A node that has joined in the last 20 s is awaited anyway.
        time.sleep(20)
        idle, marks = connect(target.flows, home.pods, ends), home.cluster.marks()
        with contextlib.ExitStack() as frozen:
            with home.cluster.lan.unplugged([OWNER], loses_carrier=True):
                time.sleep(GRACE_SECONDS)
                mac = resolve(home.cluster.lan.client, target.addresses[0])
                third, successor = sorted(
                    (home.cluster.nodes[name] for name in (SECOND, THIRD)), key=lambda node: node.host.mac == mac
                )
                third.freeze()
                frozen.callback(third.thaw)
                time.sleep(1)
            successor.wait_for_line("could not be moved", since=marks[successor.name])
            mark = successor.process.mark()
        successor.wait_for_line(rf'^took over .* from "{OWNER}"$', since=mark)
        wait_until_calm(home.cluster)
        assert_alive(idle)


def test_connections_outlast_an_ipv6_address_that_returns_late(home: Home) -> None:
    """A network manager has IPv4 back at once, and waits for a router advertisement for IPv6."""
    host = home.cluster.lan.nodes[OWNER]
    address = (f"{lan_addresses(host)[1]}/64", "dev", "eth0")
    with home.target() as target:
        target.settle()
        with streams(target.flows, target.udp_port, target.pods, [Use.BUSY, Use.DORMANT]) as opened:
            try:
                with home.cluster.lan.unplugged([OWNER], loses_carrier=True):
                    host.namespace.ip("-6", "route", "delete", "default")
                    host.namespace.ip("address", "delete", *address)
                    time.sleep(2)
                time.sleep(2)
            finally:
                host.namespace.ip("address", "replace", *address, "nodad")
                host.namespace.ip("-6", "route", "replace", "default", "via", "fd00:2::1")
            wait_until_calm(home.cluster)
            checked = time.monotonic()
            for stream in opened:
                stream.wake()
            eventually("each end", lambda: all(each.error or each.works_since(checked) for each in opened), 30)
        assert [f"{stream}: {stream.error}" for stream in opened if stream.error] == []


def test_an_address_with_session_affinity_goes_back_once(home: Home) -> None:
    """kube-proxy on another node would choose other pods for two thirds of these clients."""
    client = home.cluster.lan.client.namespace
    sources = [f"192.168.2.{number}" for number in range(60, 80)]
    client.run("ip", "-batch", "-", stdin="".join(f"address replace {each}/24 dev eth0\n" for each in sources))
    with home.target(**AFFINITY) as target, contextlib.ExitStack() as ends:
        home.cluster.wait_for_proxies(address for pod in home.pods for address in pod.addresses)
        flows = [replace(target.flows[0], source=source) for source in sources]
        eventually("all pods are served", lambda: all(flow.ask(timeout=1) for flow in flows))
        before = {flow: flow.ask().pod for flow in flows}
        opened = [ends.enter_context(flow.connect()) for flow in flows]
        connections = {connection: ask(connection, request=b"@") for connection in opened}

        marks = home.cluster.marks()
        for _ in range(3):
            home.unplug(1)
            time.sleep(2)
            assert OWNER not in target.owners(), "not while the link flaps"
        meanwhile = ends.enter_context(flows[0].connect())
        connections[meanwhile] = ask(meanwhile, request=b"@")
        eventually("the way back", lambda: target.owners() == {OWNER}, 3 * RECOVERY_SECONDS)
        wait_until_calm(home.cluster)
        assert {flow: flow.ask().pod for flow in flows} == before
        assert_alive(connections)
        owner = home.cluster.nodes[OWNER]
        eventually("its reason", lambda: "affinity" in owner.command("status", "--history"))

        home.unplug(1)
        time.sleep(RECOVERY_SECONDS)
        assert_alive(connections)
        lines = owner.process.lines(marks[OWNER])
        assert sum(line.startswith(f"announcing {target.addresses[0]} ") for line in lines) == 1, lines


def test_the_entries_of_a_deleted_pod_hold_no_address_back(home: Home) -> None:
    """Its namespace goes without a FIN, so the owner keeps the entries as established."""
    cluster, doomed = home.cluster, home.cluster.add_pod("doomed", OWNER)
    with home.target([doomed, home.pods[1]]) as target, contextlib.ExitStack() as ends:
        target.settle()
        connect(target.flows, [doomed], ends)
        living = connect(target.flows, [home.pods[1]], ends)
        doomed.namespace.ip("link", "set", "eth0", "down")
        cluster.delete_pod(doomed)
        eventually("the addresses follow the pod", lambda: target.owners() == {SECOND}, 45)
        assert_alive(living)


class Browser:
    """A session with a sticky cookie."""

    def __init__(self, flow: Flow, pod: EchoPod) -> None:
        self._flow, self._headers = flow, {}
        response = eventually("a session on that pod", lambda: self._find(pod))
        self._headers = {"Cookie": response.headers["Set-Cookie"].partition(";")[0]}

    def _find(self, pod: EchoPod):
        response, page = self._request("GET", "/")
        return response if page == pod.name else None

    def _request(self, method: str, path: str):
        with contextlib.closing(http.client.HTTPConnection(self._flow.address)) as connection:
            connection.sock = self._flow.connect(may_retransmit=True, timeout=30)
            connection.request(method, path, headers=self._headers)
            response = connection.getresponse()
            return response, response.read().decode().partition(" ")[0]

    def fetch(self, method: str = "GET", path: str = "/") -> str:
        """The pod that replies, or the proxy's error."""
        return self._request(method, path)[1]

    def load_page(self, method: str = "GET") -> set[str]:
        """The same for 24 requests at a time, which fill the proxy's pool."""
        with ThreadPoolExecutor(24) as threads:
            return set(threads.map(lambda _: self.fetch(method, "/wait/0.2"), range(24)))


@pytest.fixture(scope="module")
def site(shared_home: Home) -> Iterator[Flow]:
    """The real Traefik on SECOND, with a sticky cookie for the pods on the other nodes."""
    cluster, pods = shared_home.cluster, [shared_home.pods[0], shared_home.pods[2]]
    proxy = cluster.add_pod("proxy", SECOND)
    process = traefik.process(cluster.control, cluster.lan, proxy.host.pods[proxy.name], cluster.folder)
    process.start()
    try:
        cluster.add_service("site", pods, annotations={"traefik.ingress.kubernetes.io/service.sticky.cookie": "true"})
        cluster.add_ingress("site")
        service = cluster.add_service("traefik", [proxy], SECOND, ports=[{"port": 80, "targetPort": traefik.PORT}])
        yield Flow(cluster.lan.client.namespace, load_balancer_addresses(service)[0])
    finally:
        process.kill()


def test_a_sticky_session_behind_traefik_has_its_pod_again(home: Home, site: Flow) -> None:
    """Traefik repeats no POST, so each one that lbd resets would show as an error. One of them is slow."""
    own, other = home.pods[0].name, home.pods[2].name
    wait_until_calm(home.cluster)
    browser = Browser(site, home.pods[0])
    with ThreadPoolExecutor() as threads:
        with home.cluster.lan.unplugged([OWNER], loses_carrier=True):
            home.cluster.wait_for_bypass([SECOND], OWNER, "site")
            # One connection from before the outage is in the pool.
            stuck = threads.submit(browser.fetch)
            time.sleep(0.5)
            assert browser.load_page() == {other}
            slow = threads.submit(browser.fetch, "POST", "/wait/9")
            time.sleep(1)
        assert (slow.result(), stuck.result()) == (other, own)
    wait_until_calm(home.cluster)
    assert browser.load_page("POST") == {own}


def test_a_session_that_is_never_idle_has_its_pod_again(home: Home, site: Flow) -> None:
    own, other = home.pods[0].name, home.pods[2].name
    wait_until_calm(home.cluster)
    browser, pages, ended = Browser(site, home.pods[0]), [], threading.Event()

    def browse() -> None:
        while not ended.wait(0.02):
            pages.append(browser.fetch())

    with contextlib.ExitStack() as ends:
        with home.cluster.lan.unplugged([OWNER], loses_carrier=False):
            home.cluster.wait_for_bypass([SECOND], OWNER, "site")
            # Each is stuck on a connection from before the outage, or opens a redirected one.
            for _ in range(30):
                ends.enter_context(in_background(browse, ended.set, 30))
            eventually("the other pod stands in", lambda: other in pages, GRACE_SECONDS)
        wait_until_calm(home.cluster)
        count = len(pages)
        eventually("more pages", lambda: len(pages) > count + 200)
    assert set(pages[count:]) == {own} and set(pages) == {own, other}


@pytest.mark.usefixtures("site")
def test_a_redirected_download_is_not_cut_off(home: Home) -> None:
    """Its reader pauses for longer than any sweep waits, as a video player does. An idle connection beside it ends."""
    wait_until_calm(home.cluster)
    flows = [Flow(home.cluster.echo_pods["proxy"].namespace, address, 8080) for address in home.pods[0].addresses]
    with contextlib.ExitStack() as ends:
        with home.cluster.lan.unplugged([OWNER], loses_carrier=True):
            home.cluster.wait_for_bypass([SECOND], OWNER, "site")
            idle = connect(flows, [home.pods[2]], ends)
            downloads = [ends.enter_context(flow.open()) for flow in flows]
            for flow, download in zip(flows, downloads):
                download.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
                download.settimeout(10)
                download.connect((flow.address, flow.port))
                download.send(b">")
        eventually("the idle ones are reset", lambda: all(map(is_reset, idle)))
        time.sleep(RECOVERY_SECONDS)
        for download in downloads:
            assert sum(len(download.recv(1000)) for _ in range(150)) > 50_000
    wait_until_calm(home.cluster)
