"""`lbd doctor` lists the unreachable Services first, on every node, and the leader warns of them in one Event."""

from __future__ import annotations

import contextlib
import json
import re
import signal
import subprocess
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab.bird import Bird
from lab.cluster import Cluster
from lab.dhcp import Dnsmasq
from lab.node import LbdNode, lbd_binary
from lab.pools import POOL
from lab.routers import ROUTER, peers_with, pools, told_by
from lab.shares import SHARE, wait_for_carriers
from lab.waiting import HANG_SECONDS, eventually

Finding = dict[str, str]


def lbd(node: LbdNode, *words: str) -> subprocess.CompletedProcess[str]:
    """Runs a command of lbd on the node."""
    argv = [str(lbd_binary()), *words, "--config", str(node.config)]
    return node.host.namespace.run(*argv, check=False, timeout=HANG_SECONDS)


def examine(nodes: Iterable[LbdNode], status: int) -> list[list[Finding]]:
    """The doctor's findings on each node. It must exit with `status`, and begin with what is down."""
    with ThreadPoolExecutor() as threads:
        runs = list(threads.map(lambda node: lbd(node, "doctor", "--json"), nodes))
    found = [json.loads(run.stdout)["findings"] for run in runs]
    for run, findings in zip(runs, found):
        assert run.returncode == status and findings[0]["topic"] in ("incidents", "services"), run.stdout
    return found


def unreachable(findings: list[Finding]) -> dict[str, str]:
    """Cause and cure of each unreachable Service, by its name."""
    errors = [each for each in findings if (each["topic"], each["level"]) == ("services", "error")]
    return {re.search(r"/([\w-]+)", each["what"])[1]: f"{each['what']} {each['advice']}" for each in errors}


def wait_for_outages(nodes: Iterable[LbdNode], **kinds: str | None) -> None:
    """Waits until every daemon has exactly these Services, with these kinds of outage."""

    def check(node: LbdNode) -> bool:
        status = node.status()
        services = status["services"] + status.get("others", [])
        assert {each["name"]: each.get("outage", {}).get("kind") for each in services} == kinds, services
        return True

    for node in nodes:
        eventually(f"the outages on {node.name}", lambda node=node: check(node), HANG_SECONDS)


def test_a_healthy_cluster_shows_no_error(cluster: Cluster) -> None:
    """Neither on the owner, nor on the nodes that stand by."""
    namespace, _ = cluster.expose()
    cluster.service(namespace, "shared", "web", annotations=SHARE, externalTrafficPolicy="Local")
    wait_for_carriers(cluster, cluster.address(namespace, "shared", HANG_SECONDS))
    wait_for_outages(cluster.nodes.values(), web=None, shared=None)
    for findings in examine(cluster.nodes.values(), status=0):
        assert findings[0]["what"] == "2 Services have an address that a node announces"


def test_a_misspelt_annotation_is_named(cluster: Cluster) -> None:
    namespace, _ = cluster.expose()
    change = {"metadata": {"annotations": {"lbd.io/titel": "Web"}}}
    cluster.control.api("PATCH", f"/api/v1/namespaces/{namespace}/services/web", change)
    hint, node = "did you mean lbd.io/title?", cluster.nodes["gooseberry"]
    eventually("the Event", lambda: any(hint in each["message"] for each in cluster.control.events(namespace)))
    eventually("the status", lambda: hint in " ".join(lbd(node, "status").stdout.split()))
    assert any(hint in each["what"] for each in examine([node], status=0)[0])


def test_solved_errors_from_the_start_are_forgotten(single: LbdNode) -> None:
    """As after an installation, the daemon starts before it can read the gossip's Secret."""
    single.pools.write_text(POOL)
    single.control.stop()
    single.start()
    eventually("the problem", lambda: any("Secret" in each for each in single.status()["problems"]), HANG_SECONDS)
    assert "lastError" in single.status()
    single.control.start()
    eventually("no problem", lambda: single.status()["problems"] == [], HANG_SECONDS)
    assert "Last error" not in lbd(single, "status").stdout


def test_a_service_announced_by_bgp_is_no_error(cluster: Cluster, tmp_path: Path) -> None:
    hosts = {name: node.host.address for name, node in cluster.nodes.items()}
    with contextlib.closing(Bird(cluster.lan.switch, ROUTER, hosts, tmp_path / "bird")) as bird:
        bird.start()
        cluster.pools(pools())
        peers_with(bird, cluster.nodes)
        _, address = cluster.expose(["blackberry"], externalTrafficPolicy="Local")
        told_by(bird, address, {"blackberry"})
        wait_for_outages(cluster.nodes.values(), web=None)
        for findings in examine(cluster.nodes.values(), status=0):
            assert findings[0]["level"] == "fine"


def test_a_firewall_is_named_with_the_command_that_opens_it(cluster: Cluster) -> None:
    node = cluster.nodes["gooseberry"]
    namespace = node.host.namespace
    rules = "table inet wall {\nchain input {\ntype filter hook input priority 0\ntcp dport 7472 drop\n}\n}\n"
    namespace.run("nft", "-f", "-", stdin=rules)
    try:
        (found,) = [each for each in examine([node], status=0)[0] if each["topic"] == "firewall"]
        assert found["level"] == "hint" and "blocks port 7472" in found["what"]
        namespace.run(*found["advice"].splitlines()[-1].removeprefix("sudo ").split())
        assert [each["level"] for each in examine([node], status=0)[0] if each["topic"] == "firewall"] == ["fine"]
    finally:
        namespace.run("nft", "delete", "table", "inet", "wall")


def test_a_dhcp_pool_without_a_server(cluster: Cluster) -> None:
    cluster.pools("address-pools:\n- {name: home, protocol: layer2, addresses: [dhcp]}\n")
    cluster.service(cluster.namespace(), "web")
    wait_for_outages(cluster.nodes.values(), web="no-lease")
    for findings in examine(cluster.nodes.values(), status=1):
        assert "no DHCP server" in unreachable(findings)["web"]
        assert [each["level"] for each in findings if each["topic"] == "dhcp"] == ["error"]


def test_a_busy_dhcp_server_is_not_reported_as_missing(cluster: Cluster, tmp_path: Path) -> None:
    """dnsmasq answers nobody while it pings the addresses that it is about to offer to other clients."""
    cluster.pools("address-pools:\n- {name: home, protocol: layer2, addresses: [dhcp]}\n")
    node = cluster.nodes["gooseberry"]
    eventually("the pool", lambda: [pool["name"] for pool in node.status()["pools"]] == ["home"])
    with Dnsmasq(cluster.lan, tmp_path, "192.168.2.100", "192.168.2.120") as router, ThreadPoolExecutor() as threads:
        router.process.wait_for_line("DHCP, IP range")
        router.process.signal(signal.SIGSTOP)
        run = threads.submit(examine, [node], status=0)
        time.sleep(8)
        router.process.signal(signal.SIGCONT)
        (findings,) = run.result()
    assert any(each["topic"] == "dhcp" and "would hand out" in each["what"] for each in findings)


def test_each_cause_is_named_on_every_node(cluster: Cluster) -> None:
    """lbd is stopped on one node, whose doctor has only the API server and ARP to go by. Then that node fails."""
    bare = next(node for name, node in cluster.nodes.items() if name != cluster.leader())
    others = [node for node in cluster.nodes.values() if node is not bare]
    bare.stop()
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", [bare.name])
    cluster.service(namespace, "web")
    cluster.service(namespace, "local", "web", externalTrafficPolicy="Local")
    cluster.service(namespace, "idle")
    cluster.service(namespace, "astray", "web", loadBalancerIP="10.9.9.9")
    cluster.service(namespace, "classy", "web", loadBalancerClass="example.com/lb")
    kinds = {"idle": "no-endpoints", "astray": "no-address", "classy": "other-class"}
    wait_for_outages(others, web=None, local="not-announced", **kinds)
    for findings in examine(others, status=1):
        causes = unreachable(findings)
        assert causes.keys() == {"local", *kinds}
        assert f'lbd is not running where its endpoints are: node "{bare.name}"' in causes["local"]
        assert f"kubectl -n {namespace} get pods -l app=idle" in causes["idle"]
        assert "10.9.9.9 is in no pool" in causes["astray"] and "example.com/lb" in causes["classy"]

    def warnings() -> list[dict[str, Any]]:
        return [each for each in cluster.control.events(namespace) if each["reason"] == "NotAnnounced"]

    eventually("the Events", lambda: len(warnings()) >= 2, HANG_SECONDS)
    assert unreachable(examine([bare], status=1)[0]).keys() == {"local", *kinds}
    told = sorted((each["involvedObject"]["name"], each["type"], each.get("count", 1)) for each in warnings())
    assert told == [("idle", "Warning", 1), ("local", "Warning", 1)]

    bare.start()
    wait_for_outages(others, web=None, local=None, **kinds)
    bare.process.kill()
    # Only the daemon has died: the other nodes still forward the traffic of "web" to its pod.
    wait_for_outages(others, web=None, local="not-announced", **kinds)
    causes = unreachable(examine(others[:1], status=1)[0])
    assert "web" not in causes and "lbd is not running where its endpoints are" in causes["local"]
    cluster.lan.set_cable(bare.name, False)
    cluster.lan.set_management(bare.name, False)
    wait_for_outages(others, web="node-down", local="node-down", **kinds)
    for findings in examine(others, status=1):
        assert all(f'node "{bare.name}" is down' in unreachable(findings)[name] for name in ("web", "local"))


def test_a_service_that_another_controller_serves_is_no_error(cluster: Cluster) -> None:
    namespace = cluster.namespace()
    cluster.service(namespace, "classy", loadBalancerClass="example.com/lb")
    status = {"status": {"loadBalancer": {"ingress": [{"hostname": "lb.example.com"}]}}}
    cluster.control.api("PATCH", f"/api/v1/namespaces/{namespace}/services/classy/status", status)
    node = cluster.nodes["gooseberry"]
    wait_for_outages([node], classy=None)
    assert f"{namespace}/classy is left to another load balancer" in examine([node], status=0)[0][0]["what"]
    assert "lbd serves no Service" in lbd(node, "status").stdout
