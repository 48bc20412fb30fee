"""An owner that cannot deliver gives way, although its daemon and its kube-proxy run.

CONTROL has kubeadm's exclusion label. A pod there attracts no address, so an address that leaves OWNER for such a pod
has left because of OWNER's fault.
"""

from __future__ import annotations

import contextlib
import json
import math
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.node import LbdNode, lbd_binary
from lab.pod_cluster import EchoPod, PodCluster, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.traffic import Flow, without_loss
from lab.waiting import HANG_SECONDS, eventually

OWNER, HEIR, CONTROL = NODES

STALE_SECONDS = 35
"""A node whose packets to the API server vanish gives way after this time at the latest."""


class Home:
    """A pod on each node, and the Service `stranded`: Local, with only the pod on CONTROL."""

    def __init__(self, cluster: PodCluster) -> None:
        self.cluster = cluster
        self.pods = {name: cluster.add_pod(f"web-{name}", name) for name in NODES}
        # The Event about it takes half a minute, which passes during other tests.
        cluster.nodes[CONTROL].exclude()
        self.stranded = self.expose("stranded", [self.pods[CONTROL]], CONTROL, externalTrafficPolicy="Local")

    def expose(self, name: str, pods: list[EchoPod], owner: str = OWNER, **spec: object) -> Flow:
        """A new Service, and the client's way to it."""
        service = self.cluster.add_service(name, pods, owner, **spec)
        return Flow(self.cluster.lan.client.namespace, load_balancer_addresses(service)[0])

    def serve(self, name: str, pods: list[EchoPod], owner: str = OWNER, **spec: object) -> Flow:
        """The same, once `owner` delivers to its pods."""
        flow = self.expose(name, pods, owner, **spec)
        eventually(f"{owner} announces {name}", lambda: self.cluster.owner(flow.address).name == owner)
        is_local = spec.get("externalTrafficPolicy") == "Local"
        wait_for_pods(flow, [pod for pod in pods if pod.host.name == owner or not is_local])
        for node in self.cluster.nodes.values():
            eventually(f"{name} on {node.name}", lambda: node.assert_knows("default", name, len(pods)))
        return flow

    def remove(self, pod: EchoPod) -> None:
        """The pod ends, and Kubernetes forgets it."""
        pod.process.kill()
        self.cluster.control.delete(f"/api/v1/namespaces/default/pods/{pod.name}")

    def set_ready(self, node: str, status: str) -> None:
        """Writes the Node's condition, as its kubelet or the node controller does."""
        conditions = [{"type": "Ready", "status": status}]
        self.cluster.control.api("PATCH", f"/api/v1/nodes/{node}/status", {"status": {"conditions": conditions}})

    def assert_moves(self, flow: Flow, marks: dict[str, int], *heirs: str) -> None:
        """Since these places in the logs, the address has moved once to each of these nodes, and to no other."""
        moves = [
            name for name, node in self.cluster.nodes.items() for line in node.process.lines(marks[name])
            if line.startswith(f"announcing {flow.address} ")
        ]
        assert moves == list(heirs), f"{flow.address} has moved to {moves}"
        self.cluster.owner(flow.address)
        eventually("one node answers", lambda: len(self.cluster.sniffer.recent_macs(flow.address)) == 1)

    def assert_reason_is_named(self, reason: str, cure: str) -> None:
        """Every status gives the reason for OWNER. Its own status and its doctor also give the cure."""
        for node in self.cluster.nodes.values():
            eventually(f"the reason on {node.name}", lambda: reason in problem_of(OWNER, node))
        owner = self.cluster.nodes[OWNER]
        assert any(reason in each and cure in each for each in owner.status()["problems"]), owner.status()["problems"]
        assert cure in diagnosis(owner)


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    """Ends the faults of the test before, and waits until no node is held back by them."""
    cluster = shared_home.cluster
    use(request, cluster)
    for name in NODES:
        cluster.lan.set_management(name, True)
        shared_home.set_ready(name, "True")
    cluster.nodes[CONTROL].exclude()
    cluster.wait_fit()
    return shared_home


def problem_of(member: str, node: LbdNode) -> str:
    """What a node's status holds against a member."""
    return next(each.get("problem", "") for each in node.status()["members"] if each["name"] == member)


def diagnosis(node: LbdNode) -> str:
    """The warnings and errors of `lbd doctor`, with their advice."""
    argv = [str(lbd_binary()), "doctor", "--json", "--config", str(node.config)]
    findings = json.loads(node.host.namespace.run(*argv, check=False, timeout=HANG_SECONDS).stdout)["findings"]
    return "\n".join(f"{each['what']} {each['advice']}" for each in findings if each["level"] in ("warning", "error"))


@contextlib.contextmanager
def rules(node: LbdNode, hook: str, rule: str) -> Iterator[None]:
    """Inside, the node has this nftables rule."""
    node.host.namespace.run("nft", f"table ip lab {{ chain lab {{ type {hook}; {rule}; }}; }}")
    try:
        yield
    finally:
        node.host.namespace.run("nft", "delete table ip lab")


def test_a_ready_pod_comes_before_a_terminating_one(home: Home) -> None:
    """With Local. The owner's pod has closed its port, and is listed as serving until its grace period ends."""
    cluster = home.cluster
    old, new = cluster.add_pod("closing", OWNER), cluster.add_pod("open", HEIR)
    flow = home.serve("rolling", [old, new], externalTrafficPolicy="Local")
    marks = cluster.marks()
    cluster.terminate(old)
    old.process.kill()
    wait_for_pods(flow, [new])
    # With no ready pod left, the owner's terminating one goes on serving.
    with without_loss(flow):
        cluster.terminate(new)
        time.sleep(2)
    home.assert_moves(flow, marks, HEIR)


@pytest.mark.parametrize("kind", ["ingress", "gateway"])
def test_ciliums_proxy_is_announced_with_local_traffic(home: Home, kind: str) -> None:
    """Its Service has a placeholder endpoint without a node, or none. A NAT rule on each node plays the proxy."""
    cluster = home.cluster
    flow = home.expose(kind, [], selector=None, externalTrafficPolicy="Local")
    with contextlib.ExitStack() as ends:
        for name, pod in home.pods.items():
            rule = f"ip daddr {flow.address} tcp dport 80 dnat to {pod.addresses[0]}:8080"
            ends.enter_context(rules(cluster.nodes[name], "nat hook prerouting priority -110", rule))
        if kind == "ingress":
            placeholder = {"endpoints": [{"addresses": ["192.192.192.192"], "conditions": {"ready": True}}]}
            cluster.control.apply(objects.endpoints(kind, []) | placeholder)
        else:
            labels = {"io.cilium.gateway/owning-gateway": "home"}
            cluster.control.api("PATCH", f"{objects.SERVICES}/{kind}", {"metadata": {"labels": labels}})
        wait_for_pods(flow, [home.pods[OWNER]])
    (listed,) = [each for each in cluster.nodes[OWNER].status()["services"] if each["name"] == kind]
    assert "outage" not in listed, listed
    cluster.control.delete(f"{objects.SERVICES}/{kind}")


def test_an_owner_whose_kubelet_and_kube_proxy_are_locked_out_gives_way(home: Home) -> None:
    """As by expired certificates. lbd has its own credentials, and kube-proxy goes on reporting that it is healthy."""
    cluster, owner = home.cluster, home.cluster.nodes[OWNER]
    namespace = owner.host.namespace
    old = cluster.add_pod("evicted", OWNER)
    flow = home.serve("locked", [old])
    began, marks = time.monotonic(), cluster.marks()
    with contextlib.ExitStack() as ends:
        ends.callback(cluster.data_path.set_lag, 0)
        cluster.data_path.set_lag(math.inf, OWNER)
        home.set_ready(OWNER, "Unknown")
        cluster.select("locked", [home.pods[CONTROL]])
        home.remove(old)
        cluster.sniffer.wait_for_answer(flow.address, HANG_SECONDS, began, other_than=owner.host.mac)
        wait_for_pods(flow, [home.pods[CONTROL]])
        assert f"{old.addresses[0]}:8080" in namespace.run("iptables-nft-save").stdout, "kube-proxy was not locked out"
        namespace.run("curl", "--silent", "--fail", "http://127.0.0.1:10256/healthz")
        home.assert_reason_is_named("kubelet does not report", "certificates have not expired")
    with without_loss(flow):
        home.set_ready(OWNER, "True")
        cluster.wait_fit()
        time.sleep(2)
    home.assert_moves(flow, marks, HEIR)


def test_the_warning_about_a_pod_on_an_excluded_node_has_the_command_that_helps(home: Home) -> None:
    """With Local. The leader writes it, so this test comes before those that cut nodes off."""
    cluster = home.cluster
    command = f"kubectl label node {CONTROL} node.kubernetes.io/exclude-from-external-load-balancers-"

    def warnings() -> list[objects.Json]:
        return [each for each in cluster.control.events("default", "stranded") if each["reason"] == "NotAnnounced"]

    for event in eventually("the Event", warnings):
        assert event["type"] == "Warning" and event["message"].endswith(command), event
    assert command in diagnosis(cluster.nodes[HEIR])
    assert cluster.sniffer.is_silent(home.stranded.address, 1)
    cluster.control.kubectl(*command.split()[1:])
    wait_for_pods(home.stranded, [home.pods[CONTROL]])


def test_an_owner_that_alone_loses_the_api_server_gives_way_once(home: Home) -> None:
    """It and its kube-proxy go on believing in a pod that has been replaced. With Local, each of two nodes then knows
    only of a pod of its own."""
    cluster = home.cluster
    old = cluster.add_pod("replaced", OWNER)
    cases = {"cluster": ("Cluster", HEIR), "local": ("Local", HEIR), "remote": ("Cluster", CONTROL)}
    flows = {name: home.serve(name, [old], externalTrafficPolicy=policy) for name, (policy, _) in cases.items()}
    marks = cluster.marks()
    cluster.lan.set_management(OWNER, False)
    home.set_ready(OWNER, "Unknown")
    home.remove(old)
    for name, (_, node) in cases.items():
        cluster.select(name, [home.pods[node]])
    for name, (_, node) in cases.items():
        wait_for_pods(flows[name], [home.pods[node]])
    with without_loss(*flows.values()):
        home.assert_reason_is_named("cannot reach the API server", "check the connection")
    for flow in flows.values():
        home.assert_moves(flow, marks, HEIR)


def test_nothing_moves_when_all_nodes_lose_the_api_server(home: Home) -> None:
    """Not even from the node that loses it first."""
    cluster = home.cluster
    cluster.nodes[CONTROL].exclude(False)
    pods = list(home.pods.values())
    flows = [home.serve(f"all-{each.lower()}", pods, HEIR, externalTrafficPolicy=each) for each in ("Cluster", "Local")]
    marks = cluster.marks()
    with without_loss(*flows):
        cluster.lan.set_management(HEIR, False)
        time.sleep(5)
        for name in NODES:
            cluster.lan.set_management(name, False)
        time.sleep(STALE_SECONDS)
    for flow in flows:
        home.assert_moves(flow, marks)
    for name, node in cluster.nodes.items():
        assert "API server" not in problem_of(name, node)
