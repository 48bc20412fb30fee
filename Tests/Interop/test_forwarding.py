"""A node that cannot pass traffic on to the pods gives way to one that can, and says why. Clients that get no
replies for another reason cause a warning, and move nothing.

All tests share one cluster, in which each node's kube-proxy has another mode.
"""

from __future__ import annotations

import contextlib
import json
import shutil
import signal
import socket
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.node import LbdNode, lbd_binary
from lab.pod_cluster import EchoPod, PodCluster, lan_addresses, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.process import Process
from lab.proxies import KubeProxies
from lab.traffic import Flow, ask, connected
from lab.waiting import eventually

NFTABLES, IPTABLES, LEGACY = NODES
GIVES_WAY = "so lbd prefers other nodes"
OWN_PODS_ONLY = "it cannot reach pods on other nodes"


def _proxy(cluster: PodCluster, node: str) -> Process:
    assert isinstance(cluster.data_path, KubeProxies)
    return cluster.data_path._proxies[node]


def _restart_proxy(cluster: PodCluster, node: str) -> None:
    _proxy(cluster, node).kill()
    _proxy(cluster, node).start()


def _problems(cluster: PodCluster, node: str) -> list[str]:
    return [problem for problem in cluster.nodes[node].status()["problems"] if GIVES_WAY in problem]


def _complaints(cluster: PodCluster, marks: dict[str, int]) -> list[str]:
    """The journals' lines about giving way."""
    lines = [line for name, node in cluster.nodes.items() for line in node.process.lines(marks[name])]
    return [line for line in lines if GIVES_WAY in line]


def _warnings(cluster: PodCluster, node: str, text: str) -> list[str]:
    return [each for each in cluster.nodes[node].status().get("trafficWarnings", []) if text in each]


def _findings(node: LbdNode) -> list[dict[str, str]]:
    doctor = (str(lbd_binary()), "doctor", "--config", str(node.config), "--json")
    return json.loads(node.host.namespace.run(*doctor, check=False).stdout)["findings"]


def _others(cluster: PodCluster, node: str) -> list[EchoPod]:
    return [cluster.echo_pods[f"web-{name}"] for name in NODES if name != node]


def _owner(cluster: PodCluster, flow: Flow) -> LbdNode:
    """The node to which the client sends."""
    return cluster.node_with(json.loads(flow.client.ip("-json", "neighbour", "show", flow.address))[0]["lladdr"])


def _wait_for_table(cluster: PodCluster, node: str, address: str) -> None:
    """Waits until lbd observes the address, and has seen the rules and routes for it."""
    namespace = cluster.lan.nodes[node].namespace
    command = ("nft", "list", "set", "ip6" if ":" in address else "ip", "lbd-watch", "ports")
    eventually(f"{node} observes {address}", lambda: f"{address} " in namespace.run(*command, check=False).stdout)


def _wait_for_delivery(cluster: PodCluster, node: str, flow: Flow, pods: list[EchoPod]) -> None:
    """Sends the client's traffic through this node, whoever announces, until it works and the node has no problem."""
    via = lan_addresses(cluster.lan.nodes[node])[":" in flow.address]
    flow.client.ip("route", "add", flow.address, "via", via)
    try:
        wait_for_pods(flow, pods)
        eventually(f"{node} has no problem", lambda: flow.ask() and not _problems(cluster, node))
    finally:
        flow.client.ip("route", "del", flow.address)


@pytest.fixture(scope="module")
def shared_cluster(request: pytest.FixtureRequest, folder: Path) -> Iterator[PodCluster]:
    with pod_cluster(folder_of(request, folder), "nftables") as cluster:
        # Otherwise the addresses would leave the nodes without a pod anyway.
        cluster.nodes[NFTABLES].write_settings(election={"followPods": False})
        cluster.nodes[NFTABLES].restart()
        pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        address = load_balancer_addresses(cluster.add_service("first", pods, NFTABLES))[0]
        flow = Flow(cluster.lan.client.namespace, address)
        for node in NODES:
            _wait_for_delivery(cluster, node, flow, pods)
            _wait_for_table(cluster, node, address)
            # As on most hosts. The policy DROP would keep untranslated packets out of conntrack.
            cluster.lan.nodes[node].namespace.run("iptables-nft", "-P", "FORWARD", "ACCEPT")
        tools = cluster.folder / "legacy"
        tools.mkdir()
        for name in (f"{program}{part}" for program in ("iptables", "ip6tables") for part in ("", "-save", "-restore")):
            (tools / name).symlink_to(str(shutil.which("xtables-legacy-multi")))
        _proxy(cluster, LEGACY).argv[1] = _proxy(cluster, LEGACY).argv[1].replace("PATH=", f"PATH={tools}:")
        for node in (IPTABLES, LEGACY):
            _proxy(cluster, node).argv.append("--proxy-mode=iptables")
            _restart_proxy(cluster, node)
        for node, program in ((IPTABLES, "iptables-nft-save"), (LEGACY, "iptables-legacy-save")):
            namespace = cluster.lan.nodes[node].namespace
            eventually(f"{node} has its new rules", lambda: address in namespace.run(program).stdout)
            _wait_for_delivery(cluster, node, flow, pods)
        # lbd needs up to four readings to tell a change to iptables-legacy from a flush, and a Service that replies.
        time.sleep(10)
        yield cluster


@pytest.fixture
def site(request: pytest.FixtureRequest, shared_cluster: PodCluster) -> Iterator[PodCluster]:
    """The cluster, in which all nodes can deliver. The test's Services are deleted afterwards."""
    use(request, shared_cluster)
    shared_cluster.wait_fit()
    yield shared_cluster
    for service in shared_cluster.control.api("GET", objects.SERVICES)["items"]:
        if (name := service["metadata"]["name"]) not in ("first", "kubernetes"):
            shared_cluster.control.delete(f"{objects.SERVICES}/{name}")


@contextlib.contextmanager
def _served_by(cluster: PodCluster, node: str, family: int = 0) -> Iterator[Flow]:
    """A flow through `node` to the pods on the others. Inside, a test makes and cures a fault; then the node must
    deliver again, and no other may have been blamed."""
    marks, behind = cluster.marks(), _others(cluster, node)
    name = f"web-{time.monotonic_ns()}"
    address = load_balancer_addresses(cluster.add_service(name, behind, node))[family]
    flow = Flow(cluster.lan.client.namespace, address)
    wait_for_pods(flow, behind)
    _wait_for_table(cluster, node, address)
    assert _owner(cluster, flow).name == node
    yield flow
    _wait_for_delivery(cluster, node, flow, behind)
    assert not _complaints(cluster, marks | {node: cluster.nodes[node].process.mark()})


def _assert_gives_way(cluster: PodCluster, node: str, flow: Flow, reason: str, problem: str) -> None:
    """The client gets its replies again, and the status of the node and of the others tells why."""
    wait_for_pods(flow, _others(cluster, node))
    assert _owner(cluster, flow).name != node
    assert any(problem in each for each in _problems(cluster, node)), _problems(cluster, node)
    members = _owner(cluster, flow).status()["members"]
    assert [member.get("problem") for member in members if member["name"] == node] == [reason]


@contextlib.contextmanager
def _firewall(cluster: PodCluster, node: str, hook: str, rule: str) -> Iterator[None]:
    namespace = cluster.lan.nodes[node].namespace
    table = f"table inet wall {{\nchain wall {{\ntype filter hook {hook} priority 0\n{rule}\n}}\n}}\n"
    namespace.run("nft", "-f", "-", stdin=table)
    try:
        yield
    finally:
        namespace.run("nft", "delete", "table", "inet", "wall")


def test_no_node_is_blamed_for_what_no_node_delivers(site: PodCluster) -> None:
    """Source ranges, a port that the Service lacks, and a pod that has hung."""
    marks, client = site.marks(), site.lan.client.namespace
    hung = site.add_pod("hung", NFTABLES)
    table = "table inet deaf {\nchain input {\ntype filter hook input priority 0\nth dport 8080 drop\n}\n}\n"
    hung.namespace.run("nft", "-f", "-", stdin=table)
    private = site.add_service("private", _others(site, IPTABLES), IPTABLES, loadBalancerSourceRanges=["10.1.0.0/16"])
    silent = load_balancer_addresses(site.add_service("hung", [hung], IPTABLES))
    flows = [Flow(client, address) for address in (load_balancer_addresses(private)[0], *silent)]
    flows += [Flow(client, address, 82) for address in silent]
    _wait_for_table(site, IPTABLES, silent[0])
    for _ in range(7):
        assert not connected(flows, 2)
    assert not _complaints(site, marks)
    assert site.owner(silent[0]).name == IPTABLES


@contextlib.contextmanager
def _slow_proxy(cluster: PodCluster) -> Iterator[None]:
    """Inside, kube-proxy on the node `LEGACY` is healthy, but its updates wait, for 30 s at most."""
    program, hold = cluster.folder / "legacy/iptables-restore", cluster.folder / "hold"
    script = cluster.folder / "slow-restore"
    script.write_text(
        f"#!/bin/sh\nfor _ in $(seq 300); do [ -e {hold} ] || break; sleep 0.1; done\n"
        f'exec {shutil.which("xtables-legacy-multi")} iptables-restore "$@"\n'
    )
    script.chmod(0o755)
    hold.touch()
    script.replace(program)
    try:
        yield
    finally:
        hold.unlink()


def test_no_node_is_blamed_for_clients_that_come_before_the_rules(site: PodCluster) -> None:
    """kube-proxy can take some seconds for a new Service. The node's other addresses must not move for that."""
    marks, behind = site.marks(), _others(site, LEGACY)
    with _slow_proxy(site):
        address = load_balancer_addresses(site.add_service("new", behind, LEGACY))[0]
        flow = Flow(site.lan.client.namespace, address)
        _wait_for_table(site, LEGACY, address)
        for _ in range(6):
            assert not connected([flow], 1)
    wait_for_pods(flow, behind)
    assert not _complaints(site, marks)
    assert _owner(site, flow).name == LEGACY


@pytest.mark.parametrize(
    ("key", "family", "where"),
    [
        ("net.ipv4.ip_forward", 0, "this node"),
        ("net.ipv4.conf.eth0.forwarding", 0, "eth0"),
        ("net.ipv4.conf.flannel/1.forwarding", 0, "flannel.1"),
        ("net.ipv6.conf.all.forwarding", 1, "this node"),
    ],
)
def test_forwarding_is_switched_off(site: PodCluster, key: str, family: int, where: str) -> None:
    node = site.nodes[NFTABLES]
    with _served_by(site, NFTABLES, family) as flow:
        node.host.namespace.run("sysctl", "-w", f"{key}=0")
        problem = f"IP forwarding is off on {where}, {GIVES_WAY}: run `sudo sysctl -w {key}=1`"
        reason = OWN_PODS_ONLY if where == "flannel.1" else "IP forwarding is off"
        _assert_gives_way(site, NFTABLES, flow, reason, problem)
        if where == "eth0":
            findings = _findings(node)
            assert any(problem in str(finding) for finding in findings), findings
        node.host.namespace.run("sysctl", "-w", f"{key}=1")


def test_kube_proxy_keeps_the_connection_for_its_health_check(site: PodCluster) -> None:
    def connections() -> str:
        listed = site.lan.nodes[NFTABLES].namespace.run("ss", "-Htn", "state", "established", "dport", "10256")
        return " ".join(line.split()[2] for line in listed.stdout.splitlines())

    first = eventually("a connection to kube-proxy", connections)
    time.sleep(7)
    assert connections() == first


@pytest.mark.parametrize(
    ("node", "command", "problem"),
    [
        (NFTABLES, "nft flush ruleset", "rules are missing on this node"),
        (IPTABLES, "iptables-nft -t nat -F", "rules are missing on this node"),
        (LEGACY, "iptables-legacy -w -t nat -F", "do not lead clients to the pods"),
    ],
    ids=["nftables", "iptables-nft", "iptables-legacy"],
)
def test_the_rules_are_flushed(site: PodCluster, node: str, command: str, problem: str) -> None:
    with _served_by(site, node) as flow:
        site.lan.nodes[node].namespace.run(*command.split())
        _assert_gives_way(site, node, flow, "kube-proxy's rules are missing", problem)
        _wait_for_table(site, node, flow.address)
        _restart_proxy(site, node)


def test_the_route_to_a_nodes_pods_is_deleted(site: PodCluster) -> None:
    namespace, network = site.lan.nodes[IPTABLES].namespace, f"{site.lan.nodes[LEGACY].pod_network}.0"
    with _served_by(site, IPTABLES) as flow:
        namespace.ip("route", "del", f"{network}/24")
        _assert_gives_way(site, IPTABLES, flow, OWN_PODS_ONLY, f'no route to the pods on "{LEGACY}"')
        namespace.ip("route", "add", f"{network}/24", "via", network, "dev", "flannel.1", "onlink")


def test_a_firewall_drops_what_is_forwarded(site: PodCluster) -> None:
    """No connection of the node's own passes that hook, so nothing tells this from a ban of one client."""
    marks = site.marks()
    with _served_by(site, NFTABLES, family=1) as flow, _firewall(site, NFTABLES, "forward", "drop"):
        eventually("the warning", lambda: not connected([flow]) and _warnings(site, NFTABLES, "dropped clients'"))
        assert _owner(site, flow).name == NFTABLES
    assert not _complaints(site, marks)
    eventually("its end", lambda: flow.ask() and not _warnings(site, NFTABLES, "dropped clients'"))


def test_a_firewall_blocks_the_overlay(site: PodCluster) -> None:
    with _served_by(site, IPTABLES) as flow, _firewall(site, IPTABLES, "input", "udp dport 8472 drop"):
        _assert_gives_way(site, IPTABLES, flow, OWN_PODS_ONLY, "cannot reach the pod network")


def _served(cluster: PodCluster, name: str, pods: list[EchoPod], node: str) -> Flow:
    """A flow to a new Service that `node` announces and observes."""
    address = load_balancer_addresses(cluster.add_service(name, pods, node))[0]
    flow = Flow(cluster.lan.client.namespace, address)
    wait_for_pods(flow, pods)
    _wait_for_table(cluster, node, address)
    assert _owner(cluster, flow).name == node
    return flow


@pytest.mark.parametrize("blocked", [[LEGACY], NODES], ids=["far", "all"])
def test_another_nodes_firewall_moves_nothing(site: PodCluster, blocked: list[str]) -> None:
    """The owner gets no replies from the pods behind it, but neither would any other node."""
    marks, pods = site.marks(), [site.echo_pods[f"web-{node}"] for node in NODES]
    everywhere = _served(site, "everywhere", pods, NFTABLES)
    own = _served(site, "own", pods[:1], NFTABLES)
    with contextlib.ExitStack() as walls:
        for node in blocked:
            walls.enter_context(_firewall(site, node, "input", "udp dport 8472 drop"))
        eventually(
            "a verdict",
            lambda: len(connected([everywhere, own])) == 2
            and (_complaints(site, marks) or _warnings(site, NFTABLES, f'the pod network on "{LEGACY}"')),
        )
        assert not _complaints(site, marks)
    assert _owner(site, everywhere).name == _owner(site, own).name == NFTABLES
    eventually("its end", lambda: everywhere.pods() and not _warnings(site, NFTABLES, "the pod network on"))


def test_a_policy_that_denies_one_device_moves_nothing(site: PodCluster) -> None:
    """In a quiet house, its packets are the only ones for that node's pods."""
    marks, pod = site.marks(), site.echo_pods[f"web-{NFTABLES}"]
    flow = _served(site, "guarded", [pod, site.echo_pods[f"web-{IPTABLES}"]], NFTABLES)
    with _firewall(site, NFTABLES, "forward", f"ip saddr {site.lan.client.address} ip daddr {pod.addresses[0]} drop"):
        for _ in range(8):
            connected([flow], 2)
        assert not _complaints(site, marks)
        assert _owner(site, flow).name == NFTABLES


@pytest.mark.parametrize("hook", ["forward", "postrouting"])
def test_the_doctor_names_a_policy_that_admits_only_the_pod_network(site: PodCluster, hook: str) -> None:
    """Other nodes masquerade the client, but the pod's own applies the policy first. Some pod networks enforce it
    in the node's firewall, and others behind it."""
    marks, pod = site.marks(), site.add_pod(f"strict-{hook}", NFTABLES)
    flow, node = _served(site, pod.name, [pod], NFTABLES), site.nodes[NFTABLES]
    rule = f"ip daddr {pod.addresses[0]} ip saddr != 10.244.0.0/16 drop"
    with _firewall(site, NFTABLES, hook, rule):
        _wait_for_delivery(site, IPTABLES, flow, [pod])
        for _ in range(7):
            assert not connected([flow], 2)
        found = [each for each in _findings(node) if f"default/{pod.name}" in each["what"]]
        assert [each["level"] for each in found if "NetworkPolicy" in each["what"]] == ["warning"], found
        seen = "before they reached its pod" if hook == "forward" else "although it replies to the node itself"
        assert _warnings(site, NFTABLES, seen)
        assert sum("ipBlock" in line for line in node.process.lines(marks[NFTABLES])) == 1
        events = "/api/v1/namespaces/default/events?fieldSelector=reason%3DNoReplies"
        eventually("the Event", lambda: pod.name in str(site.control.get(events)["items"]))
    eventually("its end", lambda: flow.ask() and not _warnings(site, NFTABLES, pod.name))
    assert not _complaints(site, marks)


def test_a_hung_pod_is_not_blamed_on_a_policy(site: PodCluster) -> None:
    """Its kernel completes handshakes until the backlog is full. The warning needs no client to end."""
    marks, pod = site.marks(), site.add_pod("stopped", NFTABLES)
    pod.namespace.run("sysctl", "-w", "net.core.somaxconn=4")
    pod.process.kill()
    pod.start()
    flow = _served(site, pod.name, [pod], NFTABLES)
    pod.process.signal(signal.SIGSTOP)
    try:
        found = eventually("the warning", lambda: not connected([flow]) and _warnings(site, NFTABLES, pod.name))
        assert len(found) == 1 and "replies neither to clients nor to the node itself" in found[0], found
        assert not [line for line in site.nodes[NFTABLES].process.lines(marks[NFTABLES]) if "NetworkPolicy" in line]

        def states() -> set[str]:
            apps = [app for node in site.nodes.values() for app in node.status()["apps"]]
            return {app["state"] for app in apps if app["name"] == "Stopped"}

        # Only the pod's own node sees it fail, and tells the others.
        eventually("no node calls it up", lambda: states() <= {"down", "unknown"} and "down" in states())
    finally:
        pod.process.signal(signal.SIGCONT)
    eventually("its end", lambda: not _warnings(site, NFTABLES, pod.name), 30)
    assert not _complaints(site, marks)


def test_a_udp_client_that_comes_before_the_rules_is_answered(site: PodCluster) -> None:
    """Its conntrack entry has no translation, and kube-proxy deletes none when a Service only gets its address."""
    behind = _others(site, NFTABLES)
    cluster_ip = site.add_service("early", behind)["spec"]["clusterIP"]
    for host in site.lan.nodes.values():
        wait_for_pods(Flow(host.namespace, cluster_ip), behind)
    with contextlib.ExitStack() as paused:
        for node in NODES:
            _proxy(site, node).signal(signal.SIGSTOP)
            paused.callback(_proxy(site, node).signal, signal.SIGCONT)
        site.control.api("PATCH", f"{objects.SERVICES}/early", {"spec": {"type": "LoadBalancer"}})
        address = site.control.address("early")
        namespace = site.owner(address).host.namespace
        early = Flow(site.lan.client.namespace, address, 53, socket.SOCK_DGRAM).connect()

        def is_tracked() -> bool:
            with contextlib.suppress(OSError):
                early.send(b"?")
            return f"src={address}" in namespace.run("conntrack", "-L", "-p", "udp").stdout

        eventually("an entry without translation", is_tracked)
    with early:
        eventually("a reply", lambda: ask(early, 0.2), 30)


def test_the_table_does_not_spoil_a_saved_firewall(site: PodCluster) -> None:
    """The output of `nft list` loads at a boot, without the interfaces, and while lbd runs. A stop removes it."""
    node = site.nodes[NFTABLES]
    namespace = node.host.namespace
    saved = "".join(namespace.run("nft", "list", "table", family, "lbd-watch").stdout for family in ("ip", "ip6"))
    namespace.run("unshare", "--net", "nft", "-f", "-", stdin=saved)
    namespace.run("nft", "-f", "-", stdin=f"delete table ip lbd-watch\ndelete table ip6 lbd-watch\n{saved}")
    assert node.stop() == 0
    assert "lbd" not in namespace.run("nft", "list", "tables").stdout
    node.start()
