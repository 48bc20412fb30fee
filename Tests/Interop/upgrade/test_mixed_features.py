"""Custom resources and shared addresses in a cluster that is partly upgraded or goes back."""

from __future__ import annotations

import subprocess
from collections.abc import Callable

from lab.cluster import Cluster
from lab.neighbours import resolve
from lab.node import LbdNode
from lab.released import released_binary
from lab.shares import SHARE, carriers, wait_for_carriers
from lab.standin.control import StandInControlPlane
from lab.waiting import eventually


def test_the_release_reads_the_mirror_of_custom_resources(single: LbdNode) -> None:
    """After a downgrade, a node may start from its mirror while the API server is unreachable."""
    assert isinstance(single.control, StandInControlPlane)
    single.control.standin.catalogue.define()
    header = {"apiVersion": "metallb.io/v1beta1", "metadata": {"name": "home", "namespace": "metallb-system"}}
    single.control.apply(
        header | {"kind": "IPAddressPool", "spec": {"addresses": ["192.168.2.128-192.168.2.200"]}},
        header | {"kind": "L2Advertisement"},
    )
    single.start()
    eventually("the mirror", lambda: single.pools.exists() and "IPAddressPool" in single.pools.read_text(), 60)
    checked = subprocess.run([released_binary(), "check", single.pools], stdout=subprocess.PIPE, text=True, check=False)
    assert checked.stdout == f"{single.pools}: ok: 1 pool, 73 addresses\n"


def test_an_address_stays_shared(standin_cluster: Callable[..., Cluster]) -> None:
    cluster = standin_cluster()
    _, address = cluster.expose(annotations=SHARE, externalTrafficPolicy="Local")
    wait_for_carriers(cluster, address)
    name = cluster.nodes["gooseberry"].status()["services"][0]["addresses"][0]["owner"]
    owner = cluster.nodes[name]
    node = next(node for node in cluster.nodes.values() if node is not owner)
    node.process.argv[0] = str(released_binary())
    assert node.restart() == 0
    wait_for_carriers(cluster, address)
    carrier = cluster.node_with(resolve(cluster.lan.client, address, 30))
    for each in cluster.nodes.values():
        eventually(f"the client on {each.name}", lambda: carriers(each, address).get(carrier.name) == 1, 60)
