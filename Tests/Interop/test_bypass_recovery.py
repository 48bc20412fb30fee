"""What lbd may conclude when a node is back, or seems to be: after a boot, behind a NetworkPolicy, and by Wi-Fi.

The tests share one cluster like k3s. Each has its own pods and Services.
"""

from __future__ import annotations

import contextlib
import errno
import itertools
import socket
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.flannel import lan_addresses
from lab.lan import NODES
from lab.load import Client, Load
from lab.namespace import Namespace
from lab.network_policies import Policy
from lab.outages import GRACE_SECONDS
from lab.pod_cluster import EchoPod, PodCluster, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.traffic import Flow, is_reset
from lab.waiting import eventually

NEAR, DEAD, FAR = NODES
"""The clients in the cluster are on NEAR, unless a test says otherwise."""

LAG_SECONDS = 25

_numbers = itertools.count(1)


class App:
    """A Service with a pod on each of some nodes."""

    def __init__(self, cluster: PodCluster, name: str, nodes: Iterable[str], owner: str) -> None:
        self.name = f"{name}{next(_numbers)}"
        self.pods = [cluster.add_pod(f"{self.name}-{node}-{letter}", node) for node, letter in zip(nodes, "abcd")]
        service = cluster.add_service(self.name, self.pods, owner)
        self.balanced, self.internal = load_balancer_addresses(service), service["spec"]["clusterIPs"]
        cluster.wait_for_proxies(address for pod in self.pods for address in pod.addresses)
        for node in cluster.nodes.values():
            eventually(f"{self.name} on {node.name}", lambda: node.assert_knows("default", self.name, len(self.pods)))
        for address in self.balanced:
            wait_for_pods(Flow(cluster.lan.client.namespace, address), self.pods)

    def clients(self, source: Namespace, addresses: Iterable[str]) -> list[Client]:
        """One for TCP and one for UDP at each address."""
        flows = [
            Flow(source, address, *port)
            for address in addresses for port in ((80, socket.SOCK_STREAM), (53, socket.SOCK_DGRAM))
        ]
        return [Client(f"{self.name}: {flow}", flow, frozenset(pod.name for pod in self.pods)) for flow in flows]


class Home:
    """The cluster during one test."""

    def __init__(self, cluster: PodCluster, ends: contextlib.ExitStack) -> None:
        self.cluster, self.ends = cluster, ends
        self.outside = cluster.lan.client.namespace
        self.caller = cluster.add_pod(f"caller{next(_numbers)}", NEAR)

    def app(self, name: str, nodes: Iterable[str] = (DEAD, NEAR), owner: str = NEAR) -> App:
        """An app, until the end of the test. Its addresses go to `owner` only if that has a pod."""
        app = App(self.cluster, name, nodes, owner)
        self.ends.callback(self.cluster.delete_service, app.name)
        return app

    def clients(self, app: App) -> list[Client]:
        """From the LAN to the app's IPv4 address, and from a pod to its cluster IPs."""
        return app.clients(self.outside, app.balanced[:1]) + app.clients(self.caller.namespace, app.internal)

    def reboot(self, *apps: App) -> None:
        """DEAD loses power and boots, but has no pod yet. kube-proxy lags from now on."""
        cluster = self.cluster
        cluster.data_path.set_lag(LAG_SECONDS)
        cluster.power_off(DEAD)
        cluster.wait_for_bypass([NEAR, FAR], DEAD, *(app.name for app in apps))
        cluster.boot(DEAD)
        cluster.start_k3s(DEAD)
        cluster.flannel.publish(cluster.lan.nodes[DEAD])

    def add_radio(self, falls_back: bool) -> None:
        """DEAD also has Wi-Fi, until the end of the test. The lab's kernel has no radio, so a setting names it."""
        node = self.cluster.nodes[DEAD]
        node.write_settings(interfaces={"wireless": ["^wlan0$"]})
        node.reload()
        self.ends.enter_context(self.cluster.radio(DEAD, falls_back))
        self.ends.callback(self.cluster.lan.set_cable, DEAD, True)
        # Time for the daemons to learn of the link.
        time.sleep(2)
        self.cluster.wait_fit()


@contextlib.contextmanager
def at_home(request: pytest.FixtureRequest, cluster: PodCluster) -> Iterator[Home]:
    """Afterwards the cluster has no pod and no lag."""
    use(request, cluster)
    cluster.wait_fit()
    with contextlib.ExitStack() as ends:
        yield Home(cluster, ends)
    cluster.data_path.set_lag(0)
    for pod in list(cluster.echo_pods.values()):
        cluster.delete_pod(pod)


@pytest.fixture(scope="module")
def shared_cluster(request: pytest.FixtureRequest, folder: Path) -> Iterator[PodCluster]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield cluster


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_cluster: PodCluster) -> Iterator[Home]:
    with at_home(request, shared_cluster) as made:
        yield made


def assert_none(problems: list[str]) -> None:
    assert not problems, "\n".join(problems)


def wait_for_bypass(clients: Iterable[Client], pods: Iterable[EchoPod]) -> None:
    """Waits until the clients' new connections reach just these pods."""
    for client in clients:
        if client.flow.kind == socket.SOCK_STREAM:
            wait_for_pods(client.flow, pods)


def is_refused(flow: Flow) -> bool:
    with flow.open() as opened:
        opened.settimeout(1)
        return opened.connect_ex((flow.address, flow.port)) == errno.ECONNREFUSED


def test_an_old_address_is_served_at_once_by_a_new_pod_of_the_service(home: Home) -> None:
    """The API lists the address for both pods for a while."""
    cluster, web = home.cluster, home.app("web", (DEAD, DEAD, NEAR))
    first, second, _ = web.pods
    home.reboot(web)
    with Load(clients := home.clients(web)) as load:
        cluster.recreate(second, first.addresses)
        cluster.set_ready(second, True)
        problems = load.unused(clients, second.name)
        cluster.recreate(first)
        cluster.set_ready(first, True)
        problems += load.unused(clients, first.name)
    assert_none(problems + load.losses())


def test_an_old_address_is_served_at_once_by_another_services_pod(home: Home) -> None:
    """That pod has the same port, and must never reply for the first Service or its Ingress."""
    cluster, web, other = home.cluster, home.app("web"), home.app("other")
    cluster.add_ingress(web.name)
    old, heir = web.pods[0], other.pods[0]
    home.reboot(web, other)
    with Load(home.clients(web) + home.clients(other)) as load:
        # If it listened before the API lists it, nothing would tell it from the old pod.
        cluster.recreate(heir, old.addresses, starts=False)
        cluster.set_ready(heir, False)
        for address in heir.addresses:
            eventually("the new pod refuses", lambda: is_refused(Flow(home.caller.namespace, address, 8080)))
        heir.start()
        cluster.set_ready(heir, True)
        problems = load.unused(home.clients(other), heir.name)
        for address in heir.addresses:
            flow = Flow(home.caller.namespace, address, 8080)
            if (found := flow.pods()) != {heir.name}:
                problems.append(f"{flow} reaches {found}")
        cluster.recreate(old)
        cluster.set_ready(old, True)
        problems += load.unused(home.clients(web), old.name)
    assert_none(problems + load.losses())


@pytest.mark.parametrize("listing", ["dropped", "kept", "dropped,unprobed"])
def test_a_pod_that_returns_with_its_old_address_is_served_at_once(home: Home, listing: str) -> None:
    """Whether or not the API lists it as not ready meanwhile. If it does, a policy may even reject the probes."""
    cluster, web = home.cluster, home.app("web")
    pod = web.pods[0]
    if "unprobed" in listing:
        cluster.set_policy(Policy(("tcp/8080", "udp/8080"), sources=home.caller.addresses), web.pods)
    home.reboot(web)
    with Load(clients := web.clients(home.caller.namespace, web.internal)) as load:
        cluster.recreate(pod, pod.addresses, starts=False)
        cluster.set_ready(pod, listing == "kept")
        time.sleep(2)
        pod.start()
        cluster.set_ready(pod, True)
        problems = load.unused(clients, pod.name)
    assert_none(problems + load.losses())


def test_a_node_that_has_booted_avoids_its_own_dead_pods(home: Home) -> None:
    """For a client pod of its own, and as an owner. It takes the address only when the others are excluded."""
    cluster, web = home.cluster, home.app("web", (DEAD, FAR), DEAD)
    pod, booted = web.pods[0], cluster.lan.nodes[DEAD]
    home.reboot(web)
    returned = time.monotonic()
    cluster.owner(web.balanced[0])
    local = cluster.add_pod(f"local-{web.name}", DEAD)
    wait_for_bypass(clients := web.clients(local.namespace, web.internal), web.pods[1:])
    with Load(clients) as inside:
        cluster.wait_fit()
        time.sleep(2)
        answers = cluster.sniffer.macs_between(web.balanced[0], returned, time.monotonic())
        problems = ["it has taken the address from a node that served well"] * (booted.mac in answers)
        for name in (NEAR, FAR):
            home.ends.callback(cluster.nodes[name].exclude, False)
            cluster.nodes[name].exclude()
        eventually(f"{DEAD} announces", lambda: cluster.owner(web.balanced[0]).name == DEAD)
        wait_for_bypass(clients := web.clients(home.outside, web.balanced), web.pods[1:])
        with Load(clients) as outside:
            time.sleep(2)
            cluster.recreate(pod)
            cluster.set_ready(pod, True)
            time.sleep(2)
            cluster.data_path.set_lag(0)
            problems += outside.unused(clients, pod.name)
    assert_none(problems + inside.losses() + outside.losses())


def test_idle_connections_of_a_pod_under_a_policy_are_reset(home: Home) -> None:
    """The policy rejects all packets to the pod that conntrack does not know."""
    cluster, web = home.cluster, home.app("web")
    cluster.add_ingress(web.name)
    callers = [home.caller, cluster.add_pod(f"strict-{web.name}", NEAR)]
    cluster.set_policy(Policy(), callers[:1])
    cluster.set_policy(Policy(egress=("tcp/8080",)), callers[1:])
    flows = [Flow(caller.namespace, address) for caller in callers for address in (*web.internal, *web.balanced)]
    flows += [Flow(caller.namespace, address, 8080) for caller in callers for address in web.pods[0].addresses]
    held = {flow: home.ends.enter_context(flow.connect_to(web.pods[0].name)) for flow in flows}
    with cluster.lan.unplugged([DEAD], loses_carrier=False), contextlib.suppress(AssertionError):
        eventually("the resets", lambda: all(map(is_reset, held.values())))
    assert_none([f"{flow} is not reset" for flow, connection in held.items() if not is_reset(connection)])


@pytest.mark.parametrize("link", ["no-carrier", "carrier"])
def test_a_link_that_flapped_is_no_reboot(home: Home, link: str) -> None:
    """Although a policy rejects the probes. When the other pod terminates, the node's own has to serve."""
    cluster, web = home.cluster, home.app("web")
    flapped, other = web.pods
    cluster.set_policy(Policy(("tcp/8080", "udp/8080"), sources=home.caller.addresses), web.pods)
    with cluster.lan.unplugged([DEAD], loses_carrier=link == "no-carrier"):
        began = time.monotonic()
        cluster.wait_for_bypass([NEAR], DEAD, web.name)
        time.sleep(max(0, began + 2 - time.monotonic()))
    clients = web.clients(home.caller.namespace, web.internal)
    with Load(clients) as load:
        problems = load.unused(clients, flapped.name)
    cluster.terminate(other)
    cluster.wait_for_proxies(absent=other.addresses)
    other.process.kill()
    with Load(clients) as later:
        time.sleep(2)
    assert_none(problems + load.losses() + later.losses())


def exhaust_solicitations(cluster: PodCluster) -> None:
    """Lets DEAD, without its cable, send all three solicitations for NEAR's IPv6 address. That is the worst moment for
    the cable to return: a second after the last one, the kernel discards all that it has queued for NEAR."""
    namespace, address = cluster.lan.nodes[DEAD].namespace, lan_addresses(cluster.lan.nodes[NEAR])[1]
    namespace.ip("neighbour", "flush", "to", address)
    namespace.ip("neighbour", "replace", address, "dev", "eth0", "use")
    time.sleep(2.2)


@pytest.mark.parametrize("reach", ["arp", "host"])
def test_a_node_that_replies_only_by_radio_is_bypassed_until_its_cable_is_back(home: Home, reach: str) -> None:
    """By default its routes stay with the cable, and the radio only replies to ARP. If they fall back, the host can be
    reached, but not its pods if the overlay is bound to the cable."""
    cluster = home.cluster
    home.add_radio(falls_back=reach == "host")
    run = cluster.lan.nodes[DEAD].namespace.run
    run("nft", "table inet bound { chain out { type filter hook output priority 0; oif wlan0 udp dport 8472 drop; }; }")
    home.ends.callback(run, "nft", "delete table inet bound")
    web, owned = home.app("web", NODES), home.app("owned", (DEAD, FAR), DEAD)
    with Load(home.clients(web) + owned.clients(home.outside, owned.balanced[:1])) as load:
        cluster.lan.set_cable(DEAD, False)
        wait_for_bypass(home.clients(web), web.pods[::2])
        wait_for_bypass(owned.clients(home.outside, owned.balanced[:1]), owned.pods[1:])
        counted = time.monotonic()
        time.sleep(GRACE_SECONDS - 1)
        exhaust_solicitations(cluster)
        cluster.lan.set_cable(DEAD, True)
        cluster.lan.wait_for_carrier(DEAD)
        problems = load.unused(home.clients(web))
    assert_none(problems + load.losses(counted))


def test_a_node_whose_routes_stay_with_its_cable_announces_nothing_by_radio(home: Home) -> None:
    """It hears the gateway, and after 10 s would take its address back from nodes that it cannot reach."""
    cluster = home.cluster
    home.add_radio(falls_back=False)
    owned = home.app("owned", (DEAD, FAR), DEAD)
    with Load(clients := owned.clients(home.outside, owned.balanced[:1])) as load:
        cluster.lan.set_cable(DEAD, False)
        wait_for_bypass(clients, owned.pods[1:])
        counted = time.monotonic()
        time.sleep(13)
    assert_none(load.losses(counted))


def assert_used_by_radio(home: Home) -> None:
    """Once the other nodes' kernels have the radio's MAC. Only for IPv4 does Linux reply on another link."""
    home.add_radio(falls_back=True)
    web = home.app("web", NODES)
    home.cluster.lan.set_cable(DEAD, False)
    direct = Flow(home.caller.namespace, web.pods[1].addresses[0], 8080)
    eventually("the way by radio", lambda: direct.ask(timeout=1))
    clients = web.clients(home.caller.namespace, web.internal[:1]) + web.clients(home.outside, web.balanced[:1])
    with Load(clients) as load:
        problems = load.unused(clients)
        time.sleep(GRACE_SECONDS + 1)
        problems += load.unused(clients)
    assert_none(problems + load.losses())


def test_pods_that_the_overlay_reaches_by_radio_are_used(home: Home) -> None:
    """flannel's forwarding entries name no link, so its packets follow the host's routes."""
    assert_used_by_radio(home)


def test_pods_that_are_routed_by_radio_are_used(request: pytest.FixtureRequest, folder: Path) -> None:
    with pod_cluster(folder_of(request, folder), has_overlay=False) as cluster, at_home(request, cluster) as home:
        assert_used_by_radio(home)
