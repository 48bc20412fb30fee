"""The owner's cable is out for a second while the cluster is partly upgraded."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.node import lbd_binary
from lab.outages import Outage, Part
from lab.pod_cluster import PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import PodTarget, restart
from lab.released import released_binary
from lab.waiting import eventually

OWNER = NODES[0]


@pytest.fixture(scope="module")
def pods(request: pytest.FixtureRequest, folder: Path) -> Iterator[PodCluster]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        for node in NODES:
            cluster.add_pod(f"web-{node}", node)
        yield cluster


@pytest.mark.parametrize("is_owner_released", [True, False], ids=["from-the-release", "to-the-release"])
def test_a_short_outage_in_a_mixed_group(
    request: pytest.FixtureRequest, pods: PodCluster, is_owner_released: bool
) -> None:
    """New connections are served, and open ones survive."""
    use(request, pods)
    restart(pods, {node: released_binary() if (node == OWNER) == is_owner_released else lbd_binary() for node in NODES})
    serving = list(pods.echo_pods.values())
    with contextlib.closing(PodTarget(pods, f"web{int(is_owner_released)}", serving, OWNER)) as target:
        result = target.suffer(Outage(Part.OWNER, 1))
        eventually("the addresses have moved", lambda: (owners := target.owners()) and OWNER not in owners)
        for flow in target.flows:
            wait_for_pods(flow, serving)
    result.assert_harmless()
