"""What clients experience while a node is dead and Kubernetes still lists its pods, with each mode of kube-proxy.

Each cluster has one outage, which all tests share.
"""

from __future__ import annotations

import contextlib
import socket
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.pod_cluster import EchoPod, PodCluster, lan_addresses, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.shares import SHARE, wait_for_carriers
from lab.traffic import Flow, ask, connected, is_reset
from lab.waiting import eventually

NEAR, DEAD, FAR = NODES
"""The clients in the cluster are on NEAR."""

LIVING = {"web-near", "web-far"}
SOURCES = [f"192.168.2.{number}" for number in range(60, 100)]
"""More addresses of the client."""
EXCLUDED = (SOURCES[0], "fd00:2::60")


class Case(NamedTuple):
    """A data plane and a fault."""

    proxy: str
    has_overlay: bool
    is_owner_dead: bool
    is_api_server_dead: bool


CASES = {
    "iptables-nft,vxlan,owner": Case("iptables-nft", True, True, False),
    "iptables-legacy,vxlan,non-owner": Case("iptables-legacy", True, False, False),
    # Only in a routed network does nothing else masquerade what lbd fails to mark.
    "nftables,routed,owner-and-api-server": Case("nftables", False, True, True),
}


class Outage:
    """Services of all kinds with a pod on DEAD, and the flows to them. Lists of flows cover both families."""

    def __init__(self, cluster: PodCluster, case: Case) -> None:
        self.cluster = cluster
        self.case = case
        self.client, self.host = cluster.lan.client.namespace, cluster.lan.nodes[NEAR].namespace
        self.web = [cluster.add_pod(f"web-{name}", node) for name, node in zip(("near", "dead", "far"), NODES)]
        self.site = [cluster.add_pod("site-dead", DEAD), cluster.add_pod("site-far", FAR)]
        self.single = cluster.add_pod("single", DEAD)
        self.old = cluster.add_pod("old", FAR)
        self.caller = cluster.add_pod("caller", NEAR)
        self.expected: dict[Flow, list[EchoPod]] = {}
        """The pods that each flow reaches while all is well."""
        self._prepare_network()
        self._add_web()
        self._add_policies()
        self._add_backends()

    def _prepare_network(self) -> None:
        commands = [f"address add {source}/24 dev eth0" for source in SOURCES]
        commands.append(f"address add {EXCLUDED[1]}/64 dev eth0 nodad preferred_lft 0")
        # The route that a router would learn by BGP, and one for the externalIP.
        commands.append(f"route add 10.9.0.0/16 via {self.cluster.lan.nodes[NEAR].address}")
        self.client.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")
        # Like a NetworkPolicy: only the caller may connect to port 8081 of the pods, and replies always pass.
        rules = "".join(
            f"{family} saddr != {address} tcp dport 8081 ct direction original drop\n"
            for family, address in zip(("ip", "ip6"), self.caller.addresses)
        )
        table = f"table inet guard {{\nchain forward {{\ntype filter hook forward priority -5\n{rules}}}\n}}\n"
        for host in self.cluster.lan.nodes.values():
            host.namespace.run("nft", "-f", "-", stdin=table)

    def _expect(self, pods: list[EchoPod], flows: list[Flow]) -> list[Flow]:
        self.expected |= dict.fromkeys(flows, pods)
        return flows

    def _from_caller(self, name: str, pods: list[EchoPod], **spec: object) -> list[Flow]:
        service = self.cluster.add_service(name, pods, **spec)
        return [Flow(self.caller.namespace, address) for address in service["spec"]["clusterIPs"]]

    def _add_web(self) -> None:
        cluster = self.cluster
        self.owner = DEAD if self.case.is_owner_dead else NEAR
        web = cluster.add_service("web", self.web, self.owner, externalIPs=["10.9.1.1"])
        balanced, internal = load_balancer_addresses(web), web["spec"]["clusterIPs"]
        ports = [(80, socket.SOCK_STREAM), (53, socket.SOCK_DGRAM), (81, socket.SOCK_STREAM)]
        node_ports = [(each["nodePort"], kind) for each, (_, kind) in zip(web["spec"]["ports"], ports)]
        near = lan_addresses(cluster.lan.nodes[NEAR])
        self.paths = {
            name: self._expect(self.web, [Flow(client, address, *port) for address in addresses for port in numbers])
            for name, client, addresses, numbers in [
                ("load-balancer", self.client, balanced, ports),
                ("load-balancer-from-pod", self.caller.namespace, balanced, ports),
                ("load-balancer-from-host", self.host, balanced, ports),
                ("node-port", self.client, near, node_ports),
                ("cluster-ip-from-pod", self.caller.namespace, internal, ports),
                ("cluster-ip-from-host", self.host, internal, ports),
                ("hairpin", self.web[0].namespace, internal, ports),
                ("external-ip", self.client, ["10.9.1.1"], ports),
            ]
        }
        cluster.add_service("bgp", self.web, type="LoadBalancer", loadBalancerIP="10.9.0.1", ipFamilyPolicy=None)
        self.paths["bgp"] = self._expect(self.web, [Flow(self.client, "10.9.0.1")])
        shared = load_balancer_addresses(cluster.add_service("shared", self.web, self.owner, annotations=SHARE))
        self.paths["shared"] = self._expect(self.web, [Flow(self.client, address) for address in shared])

    def _add_policies(self) -> None:
        cluster, (near, dead, far) = self.cluster, self.web
        ranges = ["192.168.2.50/32", "fd00:2::50/128"]
        private = cluster.add_service("private", self.web, self.owner, loadBalancerSourceRanges=ranges)
        self.private = self._expect(self.web, [Flow(self.client, each) for each in load_balancer_addresses(private)])
        first = [dead if self.case.is_owner_dead else near]
        local = cluster.add_service("external-local", first, self.owner, externalTrafficPolicy="Local")
        self.external_local = [Flow(self.client, address) for address in load_balancer_addresses(local)]
        for flow in self.external_local:
            wait_for_pods(flow, first)
        # Only now, since the address goes to the node whose pod is listed first.
        cluster.select("external-local", self.web)
        inside = [*load_balancer_addresses(local), *local["spec"]["clusterIPs"]]
        flows = [Flow(client, address) for client in (self.caller.namespace, self.host) for address in inside]
        self.external_local_inside = self._expect(self.web, flows)
        flows = self._from_caller("internal-local", self.web, internalTrafficPolicy="Local")
        self.internal_local = self._expect([near], flows)
        self.guarded = self._expect(
            self.web, self._from_caller("guarded", self.web, ports=[{"port": 80, "targetPort": 8081}])
        )
        sticky = cluster.add_service("sticky", self.web, type="NodePort", sessionAffinity="ClientIP")
        port = sticky["spec"]["ports"][0]["nodePort"]
        self.sticky = [Flow(self.client, near.host.address, port, source=source) for source in SOURCES]
        self.rolling = self._expect([dead, far], self._from_caller("rolling", [dead, far, self.old]))
        self.draining = self._expect([dead], self._from_caller("draining", [dead, self.old]))
        cluster.terminate(self.old)

    def _add_backends(self) -> None:
        self._expect(self.site, self._from_caller("site", self.site))
        self.cluster.add_service("peers", self.web, clusterIP="None")
        for service in ("site", "web"):
            self.cluster.add_ingress(service)
        self.to_single = self._expect([self.single], self._from_caller("single", [self.single]))
        self.to_backend, self.to_headless = (
            [Flow(client, address, 8080) for client in (self.caller.namespace, self.host) for address in pod.addresses]
            for pod in (self.site[0], self.web[1])
        )

    def begin(self, ends: contextlib.ExitStack) -> None:
        """Waits until kube-proxy serves all flows, opens connections, and cuts the power."""
        cluster = self.cluster
        wait_for_carriers(cluster, self.paths["shared"][0].address)
        for flow, pods in self.expected.items():
            wait_for_pods(flow, pods)
        for host in cluster.lan.nodes.values():
            # Attempts from before kube-proxy was ready have left entries without NAT, which a reused port would hit.
            host.namespace.run("conntrack", "--flush")
        assert cluster.owner(self.paths["load-balancer"][0].address).name == self.owner
        self.affinity = {flow: flow.ask().pod for flow in self.sticky}

        def hold(flows: list[Flow], pod: str, kind: int = socket.SOCK_STREAM) -> dict[str, socket.socket]:
            return {str(flow): ends.enter_context(flow.connect_to(pod)) for flow in flows if flow.kind == kind}

        names = ("node-port", "cluster-ip-from-pod", "cluster-ip-from-host")
        steady = [flow for name in names for flow in self.paths[name]]
        balanced = self.paths["load-balancer"]
        self.fixed_ports = hold(steady + balanced, "web-dead", socket.SOCK_DGRAM)
        # No other node knows the connections of a dead owner.
        known = steady if self.case.is_owner_dead else steady + balanced
        self.idle = hold(known, "web-dead") | hold(self.to_backend, "site-dead")
        self.busy = hold(steady + balanced, "web-dead") | hold(self.to_backend, "site-dead")
        # Some of these retransmit between the failover and the bypass, when kube-proxy still chooses the dead pod.
        self.busy |= {f"number {n}": ends.enter_context(balanced[0].connect_to("web-dead")) for n in range(100)}
        self.reconnecting = {
            flow: ends.enter_context(flow.connect_to(pod, has_own_port=True))
            for flows, pod in ((known, "web-dead"), (self.to_backend, "site-dead"))
            for flow in flows
            if flow.kind == socket.SOCK_STREAM
        }
        self.healthy = hold(steady, "web-far")
        self.irreplaceable = hold(self.to_single, "single") | hold(self.to_headless, "web-dead")
        self.tables_before = {name: cluster.tables(name) for name in NODES}

        if self.case.is_api_server_dead:
            cluster.control.stop()
        cluster.power_off(DEAD)
        for connection in self.busy.values():
            connection.send(b"?")
            time.sleep(0.002)
        cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "site", "private", "sticky", "rolling", "draining")
        for flow in (*balanced[::3], *self.paths["shared"], *self.private, *self.external_local):
            eventually(f"the failover of {flow.address}", lambda: flow.ask(timeout=1))


@pytest.fixture(scope="module", params=CASES)
def shared_outage(request: pytest.FixtureRequest, folder: Path) -> Iterator[Outage]:
    case = CASES[request.param]
    with contextlib.ExitStack() as ends:
        cluster = ends.enter_context(pod_cluster(folder_of(request, folder), case.proxy, case.has_overlay))
        try:
            outage = Outage(cluster, case)
            outage.begin(ends)
        except AssertionError:
            print(cluster.tail())
            raise
        yield outage


@pytest.fixture
def outage(request: pytest.FixtureRequest, shared_outage: Outage) -> Outage:
    use(request, shared_outage.cluster)
    return shared_outage


def unanswered(cluster: PodCluster) -> list[str]:
    """The living nodes' conntrack entries of unfinished handshakes, which show where a lost connection was sent."""
    return [
        f"{name}: {line}"
        for name in (NEAR, FAR)
        for line in cluster.lan.nodes[name].namespace.run("conntrack", "--dump").stdout.splitlines()
        if " SYN_" in line
    ]


def test_the_tables_exist_only_during_the_outage(outage: Outage) -> None:
    assert not any(outage.tables_before.values()), outage.tables_before
    assert outage.cluster.tables(NEAR) == outage.cluster.tables(FAR) == {"ip", "ip6"}


def test_a_client_can_reconnect_from_the_port_of_a_reset_connection(outage: Outage) -> None:
    """As an NFS client does. This comes early, since newer kernels drop the entry 10 s after the reset anyway."""
    for flow, connection in outage.reconnecting.items():
        eventually(f"the reset of {flow}", lambda: is_reset(connection))
        assert flow.again(connection).ask().pod in LIVING | {"site-far"}, flow


def test_new_connections_reach_the_living_pods(outage: Outage) -> None:
    """On each path, by TCP and UDP, and at a named port whose number differs between the pods."""
    failures = []
    for name, flows in outage.paths.items():
        for flow in flows:
            try:
                assert flow.pods() == LIVING, flow
            except AssertionError as error:
                failures.append(f"{name}: {error}")
                break
    assert not failures, "\n".join(failures + unanswered(outage.cluster))


def test_a_pod_keeps_its_source_address(outage: Outage) -> None:
    for flow in outage.paths["cluster-ip-from-pod"]:
        assert {reply.peer for reply in flow.replies()} <= set(outage.caller.addresses), flow


def test_a_network_policy_still_applies(outage: Outage) -> None:
    for flow in outage.guarded:
        assert flow.pods() == LIVING, flow
    assert not connected([replace(flow, client=outage.web[0].namespace) for flow in outage.guarded])


def test_the_network_policy_lets_replies_through(outage: Outage) -> None:
    """Masquerading chooses source ports at random, so any connection in this file may come from the guarded port."""
    for flow, address in zip(outage.external_local, lan_addresses(outage.cluster.lan.client)):
        assert replace(flow, source=address, source_port=8081).ask().pod in LIVING, flow


def test_udp_from_a_fixed_port_moves_to_a_living_pod(outage: Outage) -> None:
    for name, bound in outage.fixed_ports.items():
        assert eventually(name, lambda: ask(bound, 1), 30).pod in LIVING


def test_an_excluded_source_stays_excluded(outage: Outage) -> None:
    for flow in outage.private:
        assert flow.pods() == LIVING, flow
    outside = [replace(flow, source=source) for flow, source in zip(outage.private, EXCLUDED)]
    assert not connected(outside + [replace(flow, client=outage.caller.namespace) for flow in outage.private])
    for flow, source in zip(outage.paths["load-balancer"][::3], EXCLUDED):
        assert replace(flow, source=source).ask(may_retransmit=True), "it is served where nothing excludes it"


def test_external_traffic_policy_local(outage: Outage) -> None:
    """An outside client gets the owner's pod and keeps its address. The policy does not bind clients in the cluster."""
    for flow, address in zip(outage.external_local, lan_addresses(outage.cluster.lan.client)):
        (reply,) = flow.replies()
        assert reply.pod in LIVING and reply.peer == address
    for flow in outage.external_local_inside:
        assert flow.pods() == LIVING, flow


def test_internal_traffic_policy_local(outage: Outage) -> None:
    for flow in outage.internal_local:
        assert flow.pods() == {"web-near"}, flow


def test_session_affinity(outage: Outage) -> None:
    """Clients of living pods stay there. A client of the dead pod may lose one SYN, and then stays with one pod."""
    moved = [flow for flow, pod in outage.affinity.items() if pod not in LIVING][:3]
    expected = {flow: pod for flow, pod in outage.affinity.items() if pod in LIVING}
    assert moved and expected
    expected |= {flow: flow.ask(may_retransmit=True).pod for flow in moved}
    for flow, pod in expected.items():
        assert {flow.ask().pod for _ in range(10)} == {pod}, flow


def test_a_terminating_pod_is_the_last_resort(outage: Outage) -> None:
    for flow in outage.rolling:
        assert flow.pods() == {"web-far"}, flow
    for flow in outage.draining:
        assert flow.pods() == {"old"}, flow


def test_the_address_of_a_dead_ingress_backend_leads_to_a_living_one(outage: Outage) -> None:
    for flow in outage.to_backend:
        assert flow.pods() == {"site-far"}, flow


def test_a_pod_of_a_headless_service_is_not_replaced(outage: Outage) -> None:
    """Although an Ingress names another of its Services."""
    assert not connected(outage.to_headless)
    reasons = {each["service"]: each.get("reason") for each in outage.cluster.nodes[NEAR].status()["bypasses"]}
    assert "the headless Service default/peers" in reasons["default/web"]


def test_only_connections_to_replaceable_dead_pods_are_reset(outage: Outage) -> None:
    def are_reset(connections: dict[str, socket.socket]) -> bool:
        left = [name for name, connection in connections.items() if not is_reset(connection)]
        assert not left, "\n".join(left)
        return True

    eventually("connections that have sent a request are reset", lambda: are_reset(outage.busy))
    eventually("idle connections are reset", lambda: are_reset(outage.idle))
    for name, connection in outage.healthy.items():
        assert ask(connection).pod == "web-far", name
    assert not [name for name, connection in outage.irreplaceable.items() if is_reset(connection)]
