"""The bypass in a cluster that is partly upgraded."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.pod_cluster import load_balancer_addresses, pod_cluster, wait_for_pods
from lab.released import released_binary
from lab.traffic import Flow
from lab.waiting import eventually


def test_a_node_of_an_earlier_release_is_bypassed(request: pytest.FixtureRequest, folder: Path) -> None:
    """While it lives, the heartbeats of a node that owns nothing cause no failover there, nor does their end."""
    owner, old, idle = NODES
    with pod_cluster(folder_of(request, folder)) as cluster:
        use(request, cluster)
        cluster.nodes[old].process.argv[0] = str(released_binary())
        assert cluster.nodes[old].restart() == 0
        for node in cluster.nodes.values():
            eventually(f"the group of {node.name}", lambda: list(node.group().values()) == ["alive"] * 2)
        pods = [cluster.add_pod(f"web-{name}", name) for name in NODES]
        flows = {}
        for name in (owner, old):
            address = load_balancer_addresses(cluster.add_service(name, pods, name))[0]
            flows[name] = Flow(cluster.lan.client.namespace, address)
            wait_for_pods(flows[name], pods)
        owners = {flow.address: cluster.owner(flow.address).host.mac for flow in flows.values()}
        began = time.monotonic()
        time.sleep(3)
        cluster.nodes[idle].kill()
        time.sleep(3)
        for address, mac in owners.items():
            assert cluster.sniffer.macs_between(address, began, time.monotonic()) == {mac}
        assert not cluster.tables(owner)

        cluster.power_off(old)
        cluster.wait_for_bypass([owner], old, owner, old)
        for flow in flows.values():
            wait_for_pods(flow, [pods[0], pods[2]])
