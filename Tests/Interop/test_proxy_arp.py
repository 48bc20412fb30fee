"""An access point replies to ARP for a node that has lost power."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.neighbours import resolve
from lab.outages import GRACE_SECONDS, Outage, Part
from lab.pod_cluster import PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import PodTarget
from lab.traffic import Flow, is_reset
from lab.waiting import eventually

OWNER, SECOND, THIRD = NODES
BEFORE_LIMIT_SECONDS = 10
"""A stalled owner keeps its addresses for 15 s."""


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[tuple[PodCluster, PodTarget]]:
    with pod_cluster(folder_of(request, folder)) as cluster, cluster.lan.proxy_arp(OWNER):
        yield cluster, PodTarget(cluster, "web", [cluster.add_pod(f"web-{node}", node) for node in NODES], OWNER)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: tuple[PodCluster, PodTarget]) -> tuple[PodCluster, PodTarget]:
    use(request, shared_home[0])
    shared_home[1].settle()
    return shared_home


def test_a_stalled_owner_keeps_its_addresses(home: tuple[PodCluster, PodTarget]) -> None:
    _, target = home
    target.suffer(Outage(Part.DAEMON, 8)).assert_harmless()
    assert target.owners() == {OWNER}


def test_a_dead_owner_is_replaced_and_bypassed(home: tuple[PodCluster, PodTarget]) -> None:
    cluster, target = home
    lan = cluster.lan
    with Flow(lan.nodes[SECOND].namespace, target.addresses[0]).connect_to(f"web-{OWNER}") as connection:
        with lan.out_of_range(OWNER):
            cluster.nodes[OWNER].kill()
            assert resolve(lan.client, lan.nodes[OWNER].address) == lan.nodes[OWNER].mac, "the access point is silent"
            eventually("a failover", target.owners, BEFORE_LIMIT_SECONDS)
            cluster.wait_for_bypass([SECOND, THIRD], OWNER, "web")
            for flow in target.flows:
                wait_for_pods(flow, [pod for pod in cluster.echo_pods.values() if pod.host.name != OWNER])
            time.sleep(GRACE_SECONDS + 1)
            assert not is_reset(connection)
        for flow in target.flows:
            wait_for_pods(flow, cluster.echo_pods.values())
