"""kube-proxy fails on a node while the cluster is upgraded node by node."""

from __future__ import annotations

import time

from lab.cluster import Cluster
from lab.node import lbd_binary
from lab.proxies import KubeProxies
from lab.released import released_binary
from lab.waiting import eventually


def test_nodes_of_the_last_release_replace_it_too(cluster: Cluster) -> None:
    """The owner runs the present program. The others must understand how it reports its kube-proxy."""
    proxies = cluster.data_path
    assert isinstance(proxies, KubeProxies)
    address, owner = cluster.served()
    others = [node for node in cluster.nodes.values() if node is not owner]
    eventually(
        "healthy kube-proxies",
        lambda: {member.get("kubeProxy") for member in owner.status()["members"]} == {"healthy"}, 60,
    )
    try:
        for node in others:
            node.process.argv[0] = str(released_binary())
            mark = node.process.mark()
            assert node.restart() == 0
            node.wait_for_line(f'node "{owner.name}" is alive', 60, since=mark)
        group = {node.name: "alive" for node in others}
        eventually("all nodes gossip", lambda: owner.group() == group, 60)
        assert cluster.owner(address) is owner
        with cluster.sniffer.move(address):
            died = time.monotonic()
            proxies.remove(owner.name)
            cluster.sniffer.wait_for_answer(address, 10, since=died, other_than=owner.host.mac)
            assert eventually("the page", lambda: cluster.curl(address), 30).startswith("hello from web-")
    finally:
        for node in others:
            node.process.argv[0] = str(lbd_binary())
            node.restart()
