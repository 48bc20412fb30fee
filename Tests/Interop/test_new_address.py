"""DHCP gives a running node another address, which Kubernetes and the pod network do not follow."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.load import Client, Load
from lab.pod_cluster import PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import PodTarget
from lab.waiting import eventually

MOVED, SECOND, THIRD = NODES
NEW_ADDRESS = "192.168.2.77"


@pytest.fixture
def home(request: pytest.FixtureRequest, folder: Path) -> Iterator[PodCluster]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        use(request, cluster)
        yield cluster


def test_the_node_stays_alive_and_the_status_names_the_cause(home: PodCluster) -> None:
    pods = [home.add_pod(f"web-{node}", node) for node in NODES]
    single, web = PodTarget(home, "single", pods[:1], MOVED), PodTarget(home, "web", pods, SECOND)
    single.settle()
    web.settle()
    old, marks = home.lan.nodes[MOVED].address, home.marks()

    def names_the_cause(name: str) -> bool:
        status = home.nodes[name].status()
        (member,) = [each for each in status["members"] if each["name"] == MOVED]
        assert member["alive"] and old in member.get("problem", "") and NEW_ADDRESS in member["problem"], member
        assert {each["state"] for each in status["nodes"]} == {"up"}, status["nodes"]
        return True

    with Load([Client("single", single.flows[0], frozenset({pods[0].name}))]) as load:
        home.lan.renumber(MOVED, NEW_ADDRESS)
        # Longer than the gossip and the checks of the pod network take.
        time.sleep(25)
    assert not load.losses(since=load.began + 1)
    for name in NODES:
        eventually(f"{name} names the cause", lambda: names_the_cause(name))
    assert any(NEW_ADDRESS in each for each in home.nodes[MOVED].status()["problems"])
    assert not [line for name in NODES for line in home.nodes[name].process.lines(marks[name]) if "unreachable" in line]
    # VXLAN still leads to the old address.
    wait_for_pods(web.flows[0], pods[1:])
