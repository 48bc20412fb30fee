"""What clients get while the nodes are upgraded one by one."""

from __future__ import annotations

import contextlib
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.load import Client, Load
from lab.node import lbd_binary
from lab.pod_cluster import pod_cluster
from lab.pod_target import PodTarget, restart
from lab.released import released_binary
from lab.traffic import ask


def test_an_upgrade_loses_no_request(request: pytest.FixtureRequest, folder: Path) -> None:
    """The app has one replica. Its open connections survive too."""
    with pod_cluster(folder_of(request, folder)) as cluster, contextlib.ExitStack() as ends:
        use(request, cluster)
        restart(cluster, dict.fromkeys(NODES, released_binary()))
        pod = cluster.add_pod("web", NODES[1])
        target = ends.enter_context(contextlib.closing(PodTarget(cluster, "web", [pod], NODES[1])))
        target.settle()
        connections = [ends.enter_context(flow.connect()) for flow in target.flows]
        clients = [Client(str(flow), flow, frozenset({pod.name})) for flow in target.flows]
        with Load(clients) as load:
            restart(cluster, dict.fromkeys(NODES, lbd_binary()))
            assert load.unused(clients) == []
        assert load.losses() == []
        assert [ask(connection).pod for connection in connections] == [pod.name] * len(connections)
