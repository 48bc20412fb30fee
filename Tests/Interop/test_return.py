"""The whole cycle on a cluster like k3s: a node loses power, boots, and its pods return with new addresses, of which
kube-proxy hears 25 s after lbd. From the failover on, no request to a Service with a living pod may be lost."""

from __future__ import annotations

import contextlib
import socket
import time
from pathlib import Path
from typing import NamedTuple

import pytest
from lab import traefik
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.load import Client, Load
from lab.network_policies import Policy
from lab.outages import GRACE_SECONDS
from lab.pod_cluster import UDP_PORTS, EchoPod, PodCluster, load_balancer_addresses, pod_cluster
from lab.traffic import Flow
from lab.waiting import HANG_SECONDS, eventually

NEAR, DEAD, FAR = NODES
"""The clients in the cluster, and Traefik, are on NEAR."""

LAG_SECONDS = 25
LINGER_SECONDS = 60
"""For so long after Kubernetes has dropped a dead endpoint, lbd keeps redirecting its Service."""


class Case(NamedTuple):
    """A cluster and its fault."""

    is_server: bool
    has_policy: bool
    is_long: bool = True
    """Whether the gossip has time to call the node dead, and the requests go on until lbd has no table left."""
    proxy: str = "iptables-nft"
    has_overlay: bool = True


CASES = {
    "server,policy,short": Case(True, True, is_long=False),
    "server,policy,long": Case(True, True),
    "server,open,long": Case(True, False),
    "agent,policy,long": Case(False, True),
    "agent,open,long": Case(False, False),
    "agent,policy,nftables,routed,long": Case(False, True, proxy="nftables", has_overlay=False),
}


class Home:
    """`web` has TCP and UDP ports, `dns` has only UDP, and `site` is behind Traefik. Each has a pod on DEAD."""

    def __init__(self, cluster: PodCluster, has_policy: bool, ends: contextlib.ExitStack) -> None:
        self.cluster = cluster
        self.clients: list[Client] = []
        self.addresses: list[str] = []
        self.caller, proxy = cluster.add_pod("caller", NEAR), cluster.add_pod("proxy", NEAR)
        process = traefik.process(cluster.control, cluster.lan, proxy.host.pods[proxy.name], cluster.folder)
        ends.callback(process.kill)
        process.start()
        web, dns, site = (
            [cluster.add_pod(f"{app}-{node}", node) for node in nodes]
            for app, nodes in (("web", NODES), ("dns", NODES), ("site", (DEAD, FAR)))
        )
        self._add("web", web, socket.SOCK_STREAM, socket.SOCK_DGRAM)
        self._add("dns", dns, socket.SOCK_DGRAM, ports=UDP_PORTS)
        self._add_site(site, proxy)
        if has_policy:
            cluster.set_policy(Policy(("tcp/8080", "udp/8080")), web)
            cluster.set_policy(Policy(("udp/8053",)), dns)
            # This also rejects lbd's probes.
            cluster.set_policy(Policy(("tcp/8080",), sources=proxy.addresses), site)
            cluster.set_policy(Policy((f"tcp/{traefik.PORT}",)), [proxy])
            cluster.set_policy(Policy(egress=("tcp/8080", "udp/8080", "udp/8053")), [self.caller])

    def _add(self, app: str, pods: list[EchoPod], *kinds: socket.SocketKind, **spec: object) -> None:
        """Two Services: the addresses of one fail over, and those of the other stay."""
        names, outside = frozenset(pod.name for pod in pods), self.cluster.lan.client.namespace
        moving = load_balancer_addresses(self.cluster.add_service(f"{app}-moving", pods, DEAD, **spec))
        service = self.cluster.add_service(app, pods, NEAR, **spec)
        staying, internal = load_balancer_addresses(service), service["spec"]["clusterIPs"]
        self.addresses += [moving[0], staying[0]]
        for kind in kinds:
            protocol, port = ("TCP", 80) if kind == socket.SOCK_STREAM else ("UDP", 53)
            for path, source, address, reuses_ports in [
                ("the dead node's address", outside, moving[0], False),
                ("a survivor's address", outside, staying[0], False),
                ("a survivor's IPv6 address", outside, staying[1], False),
                ("a survivor's address, from reused ports", outside, staying[0], True),
                ("the cluster IP", self.caller.namespace, internal[0], False),
            ]:
                flow = Flow(source, address, port, kind)
                self.clients.append(Client(f"{app} by {protocol} at {path}", flow, names, reuses_ports=reuses_ports))

    def _add_site(self, pods: list[EchoPod], proxy: EchoPod) -> None:
        cluster = self.cluster
        cluster.add_service("site", pods)
        cluster.add_ingress("site")
        service = cluster.add_service("traefik", [proxy], NEAR, ports=[{"port": 80, "targetPort": traefik.PORT}])
        flow = Flow(cluster.lan.client.namespace, load_balancer_addresses(service)[0])
        self.clients.append(Client("site through Traefik", flow, frozenset(pod.name for pod in pods), is_http=True))

    def wait_served(self) -> None:
        """Waits until each client reaches all its pods, and each node could take any address."""
        self.cluster.wait_for_proxies(
            address for pod in self.cluster.echo_pods.values() if pod is not self.caller for address in pod.addresses
        )
        for name in ("web", "web-moving", "dns", "dns-moving"):
            self.cluster.wait_known("default", name)
        # An entry from before kube-proxy's rules would spoil a port that is reused.
        clients = [client for client in self.clients if not client.reuses_ports]
        with Load(clients) as load:
            assert not load.unused(clients, seconds=HANG_SECONDS)

    def owners(self) -> dict[str, str]:
        """The node that answers for each IPv4 address of `web` and `dns`."""
        return {address: self.cluster.owner(address).name for address in self.addresses}


def is_stream(client: Client) -> bool:
    """UDP from one port is a stream, which stays with its pod for the grace time."""
    return client.reuses_ports and client.flow.kind == socket.SOCK_DGRAM


@pytest.mark.parametrize("name", CASES)
def test_a_node_that_loses_power_and_returns_loses_no_request(
    request: pytest.FixtureRequest, folder: Path, name: str
) -> None:
    case, moments = CASES[name], {}

    def note(moment: str, pause: float = 0) -> None:
        moments[moment] = time.monotonic()
        time.sleep(pause)

    with contextlib.ExitStack() as ends:
        cluster = ends.enter_context(pod_cluster(folder_of(request, folder), case.proxy, case.has_overlay))
        use(request, cluster)
        cluster.server = DEAD if case.is_server else None
        home = Home(cluster, case.has_policy, ends)
        home.wait_served()
        assert set(home.owners().values()) == {NEAR, DEAD}
        doomed = [pod for pod in cluster.echo_pods.values() if pod.host.name == DEAD]
        old = [address for pod in doomed for address in pod.addresses]
        cluster.data_path.set_lag(LAG_SECONDS)
        with Load(home.clients) as load:
            time.sleep(1)
            note("power cut")
            cluster.power_off(DEAD)
            cluster.wait_for_bypass([NEAR, FAR], DEAD, "web", "web-moving", "dns", "dns-moving", "site")
            eventually("the failover", lambda: DEAD not in home.owners().values())
            note("counted", 20 if case.is_long else GRACE_SECONDS + 1)
            heirs = home.owners()
            cluster.boot(DEAD)
            note("booted", 1)
            cluster.start_k3s(DEAD)
            note("kube-proxy runs", 2)
            cluster.flannel.publish(cluster.lan.nodes[DEAD])
            for pod in doomed:
                cluster.recreate(pod)
            note("new pods run", 10 if case.is_long else 2)
            for pod in doomed:
                cluster.set_ready(pod, True)
            note("new pods listed")
            cluster.wait_for_proxies(absent=old)
            note("kube-proxy has caught up", 2)
            # After an outage of the server, Traefik has a lag of its own.
            problems = load.unused(client for client in home.clients if not is_stream(client) and not client.is_http)
            if case.is_long:
                time.sleep(max(0, moments["new pods listed"] + LINGER_SECONDS - time.monotonic()))
                eventually("no table is left", lambda: not any(cluster.tables(node) for node in NODES), pause=1)
                note("no table", 3)
                problems += load.unused(client for client in home.clients if not is_stream(client))
        print(", ".join(f"{instant - load.began:.1f} s {moment}" for moment, instant in moments.items()))
        print("Before they count:", *load.losses(until=moments["counted"]), sep="\n")
        streams = [client for client in home.clients if is_stream(client)]
        problems += load.losses(moments["counted"], clients=[each for each in home.clients if each not in streams])
        problems += load.losses(moments["counted"] + GRACE_SECONDS + 1, clients=streams)
        if (owners := home.owners()) != heirs:
            problems.append(f"the addresses have moved from {heirs} to {owners}")
        assert not problems, "\n".join(problems)
