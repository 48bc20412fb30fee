"""A firewall drops the gossip's port on all nodes, so the daemons know each other only by their Leases."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.firewall import closed_gossip_port
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.pod_cluster import STREAM_PORTS, PodCluster, load_balancer_addresses, pod_cluster, wait_for_pods
from lab.streams import Use, streams
from lab.traffic import Flow
from lab.waiting import eventually

OWNER, SECOND, THIRD = NODES
BEFORE_LEASE_SECONDS = 15
"""The Lease of a dead node lasts for at least 30 s."""


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[tuple[PodCluster, list[Flow]]]:
    with pod_cluster(folder_of(request, folder)) as cluster, contextlib.ExitStack() as firewalls:
        pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        addresses = load_balancer_addresses(cluster.add_service("web", pods, OWNER, ports=STREAM_PORTS))
        for node in cluster.nodes.values():
            node.stop()
        for node in cluster.nodes.values():
            firewalls.enter_context(closed_gossip_port(node.host))
            node.start()
        yield cluster, [Flow(cluster.lan.client.namespace, address) for address in addresses]


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: tuple[PodCluster, list[Flow]]) -> tuple[PodCluster, list[Flow]]:
    cluster, flows = shared_home
    use(request, cluster)

    def knows_both(name: str) -> bool:
        problems = " ".join(cluster.nodes[name].status()["problems"])
        assert all(f'"{other}"' in problems for other in NODES if other != name), problems
        return True

    for name in NODES:
        eventually(f"{name} reports the port", lambda: knows_both(name))
    for flow in flows:
        wait_for_pods(flow, cluster.echo_pods.values())
    return shared_home


def test_a_needless_failover_resets_no_connection(home: tuple[PodCluster, list[Flow]]) -> None:
    cluster, flows = home
    marks = cluster.marks()
    with streams(flows, 443, [f"web-{SECOND}"], [Use.BUSY]) as opened:
        time.sleep(0.3)
        with cluster.lan.unplugged([OWNER], loses_carrier=False):
            eventually("a failover", lambda: _takers(cluster, marks), BEFORE_LEASE_SECONDS, pause=0.02)
            time.sleep(0.3)
        checked = time.monotonic() + 6
        eventually("each stream goes on", lambda: all(each.error or each.works_since(checked) for each in opened))
    assert not [f"{each}: {each.error!r}" for each in opened if each.error]
    assert OWNER not in _takers(cluster, marks)


def test_a_power_cut_does_not_wait_for_the_lease(home: tuple[PodCluster, list[Flow]]) -> None:
    cluster, flows = home
    cluster.power_off(OWNER)
    for flow in flows:
        eventually(f"{flow} is served", lambda: flow.ask(timeout=0.5), BEFORE_LEASE_SECONDS)
    for name in (SECOND, THIRD):
        members = cluster.nodes[name].status()["members"]
        assert {each["name"] for each in members if each["alive"]} == {SECOND, THIRD}


def _takers(cluster: PodCluster, marks: dict[str, int]) -> set[str]:
    """The nodes that have begun to announce an address since these marks."""
    return {
        name for name, node in cluster.nodes.items()
        if any(line.startswith("announcing ") for line in node.process.lines(marks[name]))
    }
