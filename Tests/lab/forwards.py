"""What the tests of port forwarding do with a cluster. Their Services are in the namespace `default`."""

from __future__ import annotations

import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from . import objects
from .cluster import Cluster
from .miniupnpd import PREFIX, HomeRouter
from .node import LbdNode, lbd_binary
from .pod_cluster import PodCluster, pod_cluster
from .pools import home
from .waiting import eventually

ANNOTATION = "lbd.io/forward"

POOL = home("192.168.2.128/25", f"{PREFIX}1000-{PREFIX}10ff")
"""With global IPv6 addresses."""


@contextlib.contextmanager
def behind_router(folder: Path) -> Iterator[tuple[PodCluster, HomeRouter]]:
    """A dual-stack cluster with `portForwarding`, without pods, and its router, which is not started yet."""
    with pod_cluster(folder, portForwarding=True) as cluster, HomeRouter(cluster.lan, folder) as router:
        # As router advertisements would set it up.
        (link_local,) = re.findall(r"fe80::[\w:]+", router.namespace.ip("address", "show", "dev", "lan"))
        for host in cluster.lan.nodes.values():
            host.namespace.ip("address", "add", f"{PREFIX}{host.number}/64", "dev", "eth0", "nodad")
            host.namespace.ip("-6", "route", "replace", "default", "via", link_local, "dev", "eth0")
        cluster.pools(POOL)
        yield cluster, router


def run_lbd(node: LbdNode, *words: str) -> subprocess.CompletedProcess[str]:
    """Runs a command of lbd on the node, whatever its exit status."""
    return node.host.namespace.run(str(lbd_binary()), *words, "--config", str(node.config), check=False, timeout=90)


def annotate(cluster: Cluster, service: str, value: str | None, key: str = ANNOTATION) -> None:
    """Sets the annotation, or removes it."""
    cluster.control.api("PATCH", f"{objects.SERVICES}/{service}", {"metadata": {"annotations": {key: value}}})


def wait_for_states(cluster: Cluster, *states: str, timeout: float = 90) -> list[objects.Json]:
    """The forwards in the status, once each running node shows the same ones, in these states."""
    shown: list[list[objects.Json]] = []

    def is_shown() -> bool:
        shown[:] = [node.status().get("forwards", []) for node in cluster.nodes.values() if node.is_running]
        assert all(each == shown[0] for each in shown) and tuple(line["state"] for line in shown[0]) == states, shown
        return True

    eventually(f"the forwards are {states}", is_shown, timeout, pause=0.2)
    return shown[0]


def events(cluster: Cluster, service: str, reason: str = "PortForward") -> list[str]:
    """The Service's Events whose reason begins like this, each as `TYPE REASON MESSAGE`."""
    return [
        f"{each['type']} {each['reason']} {each['message']}" for each in cluster.control.events("default")
        if each["involvedObject"]["name"] == service and each["reason"].startswith(reason)
    ]
