"""When a bypass begins and ends, and how it is reported."""

from __future__ import annotations

import contextlib
import html
import json
import re
import signal
import socket
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.manager import ServiceManager
from lab.node import LbdNode
from lab.outages import GRACE_SECONDS
from lab.pod_cluster import PodCluster, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.pools import POOL
from lab.traffic import Flow, ask, is_reset, without_loss
from lab.waiting import eventually

NEAR, DEAD, FAR = NODES
"""The clients in the cluster are on NEAR. DEAD is the node that fails, and it owns no address."""

LIVING = {"web-near", "web-far"}


class Home:
    """The Service `web` with a pod on each node, `site` with pods on DEAD and FAR, and `single` with one on DEAD."""

    def __init__(self, cluster: PodCluster) -> None:
        self.cluster = cluster
        self.near, self.dead, self.far = (cluster.nodes[name] for name in NODES)
        self.web = [cluster.add_pod(f"web-{name}", node) for name, node in zip(("near", "dead", "far"), NODES)]
        self.site = [cluster.add_pod("site-dead", DEAD), cluster.add_pod("site-far", FAR)]
        self.single = cluster.add_pod("single", DEAD)
        web = cluster.add_service("web", self.web, NEAR)
        self.balanced = Flow(cluster.lan.client.namespace, load_balancer_addresses(web)[0])
        self.node_port = Flow(cluster.lan.client.namespace, self.near.host.address, web["spec"]["ports"][0]["nodePort"])
        self.internal = [Flow(self.web[0].namespace, address) for address in web["spec"]["clusterIPs"]]
        self.to_site, self.to_single = (
            Flow(self.web[0].namespace, service["spec"]["clusterIP"])
            for service in (cluster.add_service("site", self.site), cluster.add_service("single", [self.single], NEAR))
        )
        cluster.add_ingress("site")
        self.flows = [self.node_port, *self.internal]
        """The flows to `web` that do not depend on who owns its address."""

    def restore(self) -> None:
        """Ends all faults, and waits until no bypass is reported. A table may still wait for kube-proxy."""
        cluster = self.cluster
        cluster.control.start()
        for pod in cluster.echo_pods.values():
            pod.start()
            cluster.set_ready(pod, True)
        for name, node in cluster.nodes.items():
            cluster.power_on(name)
            cluster.lan.set_cable(name, True)
            node.thaw()
        for name, node in cluster.nodes.items():
            others = {other: "alive" for other in NODES if other != name}
            eventually(f"{name} sees all nodes", lambda: node.group() == others)
        cluster.wait_known("default")
        for name in NODES:
            eventually(f"no bypass on {name}", lambda: not cluster.bypasses(name))
        for flow in (self.balanced, *self.flows):
            wait_for_pods(flow, self.web)
        wait_for_pods(self.to_site, self.site)
        wait_for_pods(self.to_single, [self.single])

    def cut_power(self) -> None:
        """DEAD loses power, and the others bypass it."""
        self.cluster.power_off(DEAD)
        self.cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "site")

    def assert_bypassed(self) -> None:
        """All new connections to `web` reach its living pods."""
        for flow in self.flows:
            assert flow.pods() == LIVING, flow

    def connections_to(self, pod: str, ends: contextlib.ExitStack) -> list[socket.socket]:
        """An open connection to this pod of `web` on each flow."""
        return [ends.enter_context(flow.connect_to(pod)) for flow in self.flows]


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    # DEAD is to own no address, although it has the only pod of `single`.
    with pod_cluster(folder_of(request, folder), election={"followPods": False}) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    shared_home.restore()
    return shared_home


@pytest.fixture
def ends() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as stack:
        yield stack


def test_an_outage_is_reported(home: Home, ends: contextlib.ExitStack) -> None:
    cluster, near = home.cluster, home.near
    assert not {"bypasses", "bypassProblem"} & near.status().keys()
    assert "FAILED NODE" not in near.command("status", "--all")
    held = home.connections_to("web-dead", ends)
    mark = near.process.mark()
    home.cut_power()

    entries = json.loads(near.command("status", "--json"))["bypasses"]
    assert {(each["service"], each["node"], each["cause"], each["state"], "reason" in each) for each in entries} == {
        ("default/single", DEAD, "unreachable", "down", True),
        ("default/site", DEAD, "unreachable", "bypassed", False),
        ("default/web", DEAD, "unreachable", "bypassed", False),
    }
    shown = near.command("status", "--all")
    assert re.search(r"SERVICE +FAILED NODE +CAUSE +BYPASS +AGE", shown), shown
    assert re.search(rf"default/web +{DEAD} +unreachable +bypassed", shown), shown
    eventually("the incident", lambda: near.status().get("incidents"))
    outages = {each["name"]: each.get("outage") for each in near.status()["services"]}
    assert outages["web"] is None
    assert (outages["single"]["kind"], outages["single"]["state"]) == ("node-down", "down")
    page = html.unescape(re.sub(r"<[^>]*>", "", near.page("/").partition("<main")[2].partition("Address pools")[0]))
    assert f'default/web bypasses its pods on node "{DEAD}"' in page and "Single is down" in page, page
    assert f'lbd_bypass{{service="default/web",node="{DEAD}",state="bypassed"}} 1' in near.page("/metrics")

    near.wait_for_line(f'bypassing node "{DEAD}" .unreachable. for 2 Services: default/site, default/web', since=mark)
    line = near.wait_for_line(rf'^reset \d+ connections to pods on node "{DEAD}"', since=mark)
    assert int(line.split()[1]) >= len(held), "those that were just being closed may count too"

    def reasons(service: str) -> list[str]:
        found = [event["reason"] for event in cluster.control.events("default", service)]
        return [reason for reason in found if reason in ("BypassingNode", "EndpointsUnreachable")]

    assert eventually("the Event of web", lambda: reasons("web")) == ["BypassingNode"], "only one node reports it"
    assert eventually("the Event of single", lambda: reasons("single")) == ["EndpointsUnreachable"]


def test_a_node_is_bypassed_only_if_its_host_is_unreachable(home: Home, ends: contextlib.ExitStack) -> None:
    """A frozen, killed or stopped lbd is no reason. A node without lbd is bypassed when it loses power."""
    cluster = home.cluster
    held = home.connections_to("web-dead", ends)
    marks = cluster.marks()
    for fault in (home.dead.freeze, home.dead.kill, home.dead.stop):
        home.restore()
        eventually("no table", lambda: not cluster.tables(NEAR) and not cluster.tables(FAR))
        fault()
        until = time.monotonic() + GRACE_SECONDS + 1
        while time.monotonic() < until:
            assert not cluster.tables(NEAR) and not cluster.tables(FAR), fault
            time.sleep(0.2)
        assert home.node_port.pods() == LIVING | {"web-dead"}, fault
    assert {ask(connection).pod for connection in held} == {"web-dead"}
    for name, node in cluster.nodes.items():
        assert not [line for line in node.process.lines(marks[name]) if "bypassing" in line]
    home.cut_power()
    home.assert_bypassed()


def test_a_cable_that_is_back_within_the_grace_time_breaks_nothing(home: Home, ends: contextlib.ExitStack) -> None:
    """Yet the node is bypassed meanwhile: its heartbeats stop long before the gossip calls it dead."""
    cluster = home.cluster
    held = home.connections_to("web-dead", ends)
    mark = home.near.process.mark()
    cluster.lan.isolate(DEAD)
    home.near.wait_for_line(f'bypassing node "{DEAD}"', since=mark)
    held[0].send(b"?")
    cluster.lan.rejoin(DEAD)
    home.near.assert_order(f'bypassing node "{DEAD}"', f'gossip: member "{DEAD}" is dead', mark)
    time.sleep(GRACE_SECONDS + 1)
    assert held[0].recv(100).startswith(b"web-dead "), "the request that was sent in the outage"
    assert {ask(connection).pod for connection in held} == {"web-dead"}
    wait_for_pods(home.node_port, home.web)


def test_a_connection_to_the_only_pod_survives_a_pulled_cable(home: Home, ends: contextlib.ExitStack) -> None:
    """Even if the cable is out for so long that others are reset."""
    cluster = home.cluster
    only = ends.enter_context(home.to_single.connect())
    other = ends.enter_context(home.to_site.connect_to("site-dead"))
    cluster.lan.set_cable(DEAD, False)
    eventually("the reset", lambda: is_reset(other))
    home.assert_bypassed()
    cluster.lan.set_cable(DEAD, True)
    assert ask(only, 60).pod == "single"


def test_an_endpoint_is_bypassed_until_it_listens_or_is_dropped(home: Home) -> None:
    cluster = home.cluster
    mark = home.near.process.mark()
    home.cut_power()
    with without_loss(*home.flows, home.to_site):
        cluster.power_on(DEAD)
        cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "site", cause="recovering")
        time.sleep(2)
        home.assert_bypassed()
        home.web[1].start()
        for flow in home.flows:
            wait_for_pods(flow, home.web)
        assert home.to_site.pods() == {"site-far"}
    for pod in (home.site[0], home.single):
        cluster.set_ready(pod, False)
    # The table stays for a minute, in case kube-proxy lags. test_return.py sees it go.
    for name in (NEAR, FAR):
        eventually(f"no bypass on {name}", lambda: not cluster.bypasses(name))
    home.near.wait_for_line(f'no longer bypassing node "{DEAD}"', since=mark)
    wait_for_pods(home.to_site, home.site[1:])


def test_a_reboot_loses_no_new_connection(home: Home) -> None:
    """Also at an address that the node owns. Its pods stop as soon as lbd has ended."""
    cluster = home.cluster
    cluster.wait_fit()
    service = cluster.add_service("owned", home.web, DEAD)
    owned = [Flow(home.balanced.client, address) for address in load_balancer_addresses(service)]
    for flow in owned:
        wait_for_pods(flow, home.web)
    for node in cluster.nodes.values():
        wait_for_pods(Flow(node.host.namespace, owned[0].address), home.web)
    cluster.wait_known("default", "owned")
    assert cluster.owner(owned[0].address) is home.dead
    with without_loss(home.balanced, *owned, *home.flows):
        home.dead.process.signal(signal.SIGUSR2)
        assert home.dead.process.wait() == 0
        cluster.stop_pods(DEAD)
        cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "owned", cause="shutting-down")
        # The host still replies for a while, with closed ports.
        time.sleep(2)
        cluster.power_off(DEAD)
        time.sleep(2)
        cluster.power_on(DEAD)
        cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "owned", cause="recovering")
        home.web[1].start()
        wait_for_pods(home.node_port, home.web)
    cluster.control.delete(f"{objects.SERVICES}/owned")


def test_two_nodes_die_at_once(home: Home) -> None:
    for name in (DEAD, FAR):
        home.cluster.power_off(name)
    for name in (DEAD, FAR):
        home.cluster.wait_for_bypass([NEAR], name, "web")
    for flow in home.flows:
        assert flow.pods() == {"web-near"}, flow
    wait_for_pods(home.balanced, home.web[:1])
    assert home.cluster.bypasses(NEAR)["site", DEAD] == ("unreachable", "down")


def test_a_redirected_connection_is_reset_when_its_new_pod_dies(home: Home, ends: contextlib.ExitStack) -> None:
    """A long request keeps such a connection open after the first outage. An idle one would be reset then."""
    home.cut_power()
    held = ends.enter_context(Flow(home.web[0].namespace, home.site[0].addresses[0], 8080).connect())
    assert ask(held).pod == "site-far"
    held.sendall(b"GET /wait/120 HTTP/1.1\r\n\r\n")
    home.restore()
    time.sleep(2)
    assert not is_reset(held)
    home.cluster.power_off(FAR)
    eventually("the reset", lambda: is_reset(held))


def test_the_table_ends_with_the_daemon_but_its_connections_do_not(home: Home, ends: contextlib.ExitStack) -> None:
    """A daemon that starts during the outage creates the table again."""
    cluster = home.cluster
    home.cut_power()
    for end in (home.near.kill, home.near.stop):
        held = home.connections_to("web-far", ends)
        end()
        eventually("no table", lambda: not cluster.tables(NEAR))
        assert {ask(connection).pod for connection in held} == {"web-far"}, end
        home.near.start()
        cluster.wait_for_bypass([NEAR], DEAD, "web")
        home.assert_bypassed()


def test_the_setting_switches_it_off(home: Home, ends: contextlib.ExitStack) -> None:
    """On one node, which leaves all connections alone."""
    cluster, near = home.cluster, home.near
    near.write_settings(bypass=False)
    try:
        assert near.restart() == 0
        home.restore()
        held = home.connections_to("web-dead", ends)
        cluster.lan.isolate(DEAD)
        cluster.wait_for_bypass([FAR], DEAD, "web")
        time.sleep(GRACE_SECONDS + 1)
        assert not cluster.tables(NEAR)
        assert ("unreachable", "bypassed") not in cluster.bypasses(NEAR).values()
        assert not any(is_reset(connection) for connection in held)
    finally:
        near.write_settings(bypass=True)
        near.restart()


def test_the_table_outlasts_a_restart(home: Home) -> None:
    """Also without the API server. This test is last, since kube-proxy is slow to reconnect after that."""
    cluster, near = home.cluster, home.near
    with ServiceManager(near.process, near.folder) as manager:
        assert near.restart() == 0
        home.restore()
        home.cut_power()
        with without_loss(*home.flows):
            for has_api_server in (True, False):
                if not has_api_server:
                    cluster.control.stop()
                mark = manager.mark()
                near.process.signal(signal.SIGUSR1)
                assert near.process.wait() == 0
                assert cluster.tables(NEAR) == {"ip", "ip6"}
                home.assert_bypassed()
                manager.prepare()
                near.start()
                manager.wait_for("READY=1", mark, 60)
                cluster.wait_for_bypass([NEAR], DEAD, "web")
                time.sleep(2)
                home.assert_bypassed()
        near.kill()
        eventually("no table, though the service manager lives", lambda: not cluster.tables(NEAR))


def test_the_doctor_names_a_missing_kube_proxy(single: LbdNode) -> None:
    single.pools.write_text(POOL)
    single.start()
    assert "kube-proxy" in eventually("the problem", lambda: single.status().get("bypassProblem"))
    findings = json.loads(single.command("doctor", "--json"))["findings"]
    (finding,) = [each for each in findings if each["topic"] == "bypass"]
    assert "kube-proxy" in finding["what"], finding
