"""A handover mixes up no flows, and an optional move happens only if it is known to be harmless."""

from __future__ import annotations

import contextlib
import select
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.pod_cluster import pod_cluster
from lab.traffic import Flow, ask, connected
from lab.waiting import eventually
from lab.web import Web
from test_connections import SETTLE_SECONDS, Home, Site

FIRST, SECOND, THIRD = NODES
_DROP_VXLAN = ("-p", "udp", "--dport", "8472", "-j", "DROP")


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    shared_home.restore()
    return shared_home


def _move(home: Home, site: Site, owner: str) -> None:
    """A necessary move: all other nodes get the exclusion label, the present owner last."""
    present = site.owner()
    home.cluster.nodes[owner].exclude(False)
    home.cluster.nodes[THIRD].exclude()
    present.exclude()
    site.wait_for_owner(lambda found: found == owner)
    home.wait_for_moves()


@pytest.mark.parametrize("port", [443, 53])
def test_each_query_gets_its_own_reply_when_the_address_has_returned(home: Home, port: int) -> None:
    """Some new queries get the masqueraded port of an earlier one. Only those to port 53 are known to be finished."""
    site = home.site(f"queries-{port}", home.pods)
    flow = replace(site.udp[0], port=port)
    with contextlib.ExitStack() as sockets:
        earlier = select.poll()
        for source in range(10_000, 10_900):
            ask(query := sockets.enter_context(replace(flow, source_port=source).connect()))
            earlier.register(query, select.POLLIN)
        _move(home, site, SECOND)
        moved = home.cluster.nodes[SECOND].host.namespace.run("conntrack", "-L", "-d", flow.address, "-p", "udp").stdout
        _move(home, site, FIRST)
        lost = 0
        for source in range(11_000, 14_000):
            try:
                replace(flow, source_port=source).ask(timeout=0.1 if earlier.poll(0) else 2)
            except AssertionError:
                lost += 1
        assert (lost, len(earlier.poll(0))) == (0, 0), "lost queries, and replies to earlier ones"
    assert len(moved.splitlines()) == (0 if port == 53 else 900)


def test_a_handover_keeps_newer_connections_and_restores_udp_flows(home: Home) -> None:
    """The client uses the new owner before that has fetched the connections, as after an unplanned takeover."""
    site = home.site("late", home.pods)
    client, flow = home.cluster.lan.client.namespace, site.tcp[0]
    older = [flow.connect_to(pod.name, has_own_port=True) for pod in home.pods]
    for pod in home.pods:
        site.keep(site.udp[0].connect_to(pod.name))
    client.ip("neighbour", "replace", flow.address, "lladdr", home.cluster.lan.nodes[SECOND].mac, "dev", "eth0")
    assert all(ask(stream) != reply for stream, reply in site.open.items())
    for connection in older:
        site.keep(flow.again(connection).connect())
    _move(home, site, SECOND)
    client.ip("neighbour", "delete", flow.address, "dev", "eth0")
    site.assert_alive()
    _move(home, site, FIRST)
    site.assert_alive()


def test_flows_can_be_fetched_twice_from_the_same_node(home: Home) -> None:
    """The old owner lists its obsolete UDP entries again. The client stays with the new one, whose daemon crashes."""
    site = home.site("twice", home.pods)
    client, address, second = home.cluster.lan.client.namespace, site.addresses[0], home.cluster.nodes[SECOND]
    for flow in (site.tcp[0], site.udp[0]):
        for pod in home.pods:
            site.keep(flow.connect_to(pod.name))
    _move(home, site, SECOND)
    client.ip("neighbour", "replace", address, "lladdr", second.host.mac, "dev", "eth0")
    home.cluster.nodes[FIRST].exclude(False)
    second.kill()
    site.wait_for_owner(lambda found: found == FIRST)
    # Too late for the new owner to fetch them, and the old path has closed.
    time.sleep(7)
    second.start()
    eventually("the group", lambda: set(second.group().values()) == {"alive"})
    _move(home, site, SECOND)
    client.ip("neighbour", "delete", address, "dev", "eth0")
    site.assert_alive()


def _strand(home: Home, name: str, holder: str) -> Site:
    """A Service whose address is to follow a pod to SECOND, with a connection to a pod on `holder`. The owner's pod is
    terminating, and so is one on THIRD."""
    ending = {node: home.cluster.add_pod(f"{name}-{node}", node) for node in {FIRST, holder} - {SECOND}}
    pods = ending | {SECOND: home.pods[1]}
    site = home.site(name, list(pods.values()))
    site.keep(site.tcp[0].connect_to(pods[holder].name))
    for pod in ending.values():
        home.cluster.terminate(pod)
    return site


def _assert_waits(home: Home, site: Site, reason: str) -> None:
    def entries() -> list[str]:
        listings = (node.host.namespace.run("conntrack", "-L", "-o", "id") for node in home.cluster.nodes.values())
        return [line.split()[-1] for each in listings for line in each.stdout.splitlines() if port in line]

    (connection,) = site.open
    port = f"sport={connection.getsockname()[1]} dport=80 "
    before = entries()
    line = f"({site.addresses[0]} can move to this node once|announcing {site.addresses[0]} )"
    home.cluster.nodes[SECOND].wait_for_line(line, timeout=3 * SETTLE_SECONDS)
    site.assert_alive()
    assert site.owner().name == FIRST and entries() == before
    home.cluster.nodes[SECOND].wait_for_line(f"{site.addresses[0]} can move .*{reason}")


@pytest.mark.parametrize("holder", NODES, ids=["old", "new", "third"])
def test_an_address_waits_for_a_connection_that_the_node_of_its_pod_does_not_track(home: Home, holder: str) -> None:
    """Cilium passes packets between its tunnel and the pods without netfilter."""
    node = home.cluster.lan.nodes[holder].namespace
    rules = "iifname flannel.1 tcp dport 8080 notrack; ip daddr & 255.255.0.255 == 10.244.0.0 iifname cni0 notrack"
    chain = f"chain raw {{ type filter hook prerouting priority raw; {rules}; }}"
    node.run("nft", "-f", "-", stdin=f"table ip blind {{\n{chain}\n}}\n")
    try:
        _assert_waits(home, _strand(home, f"blind-{holder}", holder), f'conntrack on "{holder}"')
    finally:
        node.run("nft", "delete table ip blind")


def test_an_address_follows_its_pod_with_a_connection_to_the_old_owners_pod(home: Home) -> None:
    """Those of the owner's own pods and programs do not hold it back either."""
    site = _strand(home, "seen", FIRST)
    for client in (home.pods[0].namespace, home.pods[0].host.namespace):
        for address in site.addresses:
            site.keep(Flow(client, address).connect_to(home.pods[1].name))
    site.wait_for_owner(lambda found: found == SECOND, 3 * SETTLE_SECONDS)
    site.assert_alive()


def test_an_address_waits_for_a_client_whose_replies_take_another_interface(home: Home) -> None:
    lan = home.cluster.lan
    owner, router = lan.nodes[FIRST].namespace, lan.nodes[THIRD]
    rule = ["FORWARD", "-d", lan.client.address, "-j", "ACCEPT"]
    router.namespace.run("iptables-nft", "-I", *rule)
    owner.ip("route", "add", lan.client.address, "via", f"{router.pod_network}.0", "dev", "flannel.1", "onlink")
    try:
        _assert_waits(home, _strand(home, "detour", SECOND), "an interface that lbd does not use")
    finally:
        owner.ip("route", "delete", lan.client.address)
        router.namespace.run("iptables-nft", "-D", *rule)


def test_the_node_of_the_only_pod_keeps_the_address_while_k3s_restarts(home: Home) -> None:
    """With WireGuard, flannel's device goes with k3s. An address that has a pod elsewhere does move."""
    cluster, first = home.cluster, home.cluster.nodes[FIRST]
    single, spread = home.site("single", home.pods[:1]), home.site("spread", home.pods)
    single.connect(home.pods[:1])
    with contextlib.ExitStack() as ends, single.in_use():
        ends.callback(cluster.data_path.start, FIRST)
        cluster.data_path.kill(FIRST)
        ends.callback(first.host.namespace.run, "iptables", "-D", "INPUT", *_DROP_VXLAN)
        first.host.namespace.run("iptables", "-I", "INPUT", *_DROP_VXLAN)
        spread.wait_for_owner(lambda found: found != FIRST)
        # Longer than an owner announces what it has lost.
        time.sleep(3)
        assert single.owners() == {FIRST}


def test_session_affinity_keeps_the_address_from_following_the_pods(home: Home) -> None:
    """`plain` shows when it would have followed."""
    sticky, plain = home.site("sticky", home.pods), home.site("plain", home.pods)
    control = home.cluster.control
    control.api("PATCH", f"{objects.SERVICES}/sticky", {"spec": {"sessionAffinity": "ClientIP"}})
    unselect = {"metadata": {"labels": {"sticky": None, "plain": None}}}
    control.api("PATCH", f"/api/v1/namespaces/default/pods/{home.pods[0].name}", unselect)
    plain.wait_for_owner(lambda found: found != FIRST, 3 * SETTLE_SECONDS)
    time.sleep(2)
    assert sticky.owners() == {FIRST}


def test_one_node_announces_although_all_have_an_unavailable_network(home: Home) -> None:
    def report(status: str) -> None:
        conditions = [{"type": "NetworkUnavailable", "status": status}, {"type": "Ready", "status": "True"}]
        for name in NODES:
            home.cluster.control.api("PATCH", f"/api/v1/nodes/{name}/status", {"status": {"conditions": conditions}})

    with contextlib.ExitStack() as ends:
        ends.callback(report, "False")
        report("True")
        node = home.cluster.nodes[FIRST]
        eventually("lbd sees the condition", lambda: all("problem" in each for each in node.status()["members"]))
        home.site("unavailable", home.pods)


def test_a_program_that_only_answers_for_kube_proxy_gets_no_optional_move_and_no_bypass(home: Home) -> None:
    """Cilium and Calico's eBPF mode do. Then a real kube-proxy takes its place."""
    cluster = home.cluster
    owner = cluster.nodes[FIRST]
    ending = cluster.add_pod("imitated", FIRST)
    site = home.site("imitated", [ending, home.pods[1]])
    cluster.data_path.remove(FIRST)
    for option in ("-F", "-X"):
        owner.host.namespace.run("ip6tables-nft", "-w", "-t", "nat", option)
    try:
        with contextlib.closing(Web("imitation", owner.host.namespace, 10256).start()):
            assert owner.restart() == 0
            cluster.terminate(ending)
            time.sleep(SETTLE_SECONDS + 4)
            problem = owner.status().get("bypassProblem")
            assert (site.owners(), problem) == ({FIRST}, "netfilter on this node has no rules of kube-proxy")
    finally:
        cluster.data_path.start(FIRST)
    eventually("the bypass is ready", lambda: "bypassProblem" not in owner.status())
    site.wait_for_owner(lambda found: found == SECOND, 3 * SETTLE_SECONDS)


def test_no_sibling_answers_for_the_pod_of_a_stateful_set(home: Home) -> None:
    """Kubernetes lists a pod's hostname only in the Service that is its subdomain, so `app-0` just has its name."""
    cluster = home.cluster
    services = {
        "app": [cluster.add_pod("app-0", THIRD), cluster.add_pod("app-1", SECOND)],
        "named": [cluster.add_pod("named", THIRD, hostname="one", subdomain="named"), home.pods[1]],
        "plain": home.pods[:0:-1],
    }
    for name, pods in services.items():
        cluster.add_ingress(name)
        cluster.add_service(name, pods)
    cluster.power_off(THIRD)
    cluster.wait_for_bypass([FIRST], THIRD, *services)
    proxy = cluster.lan.nodes[FIRST].namespace
    flows = {name: Flow(proxy, pods[0].addresses[0], 8080) for name, pods in services.items()}
    assert connected(list(flows.values())) == {str(flows["plain"])}
    reasons = {each["service"]: each.get("reason") for each in cluster.nodes[FIRST].status()["bypasses"]}
    assert "StatefulSet" in reasons["default/app"] and "StatefulSet" in reasons["default/named"]
