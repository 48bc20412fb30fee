"""The tests of a file share one control plane and one cluster, and leave them as they found them. Files share
neither, since chance decides which one follows which. A test with `standin_cluster` has a cluster of its own."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml

from lab.cluster import Cluster
from lab.control import ControlPlane
from lab.fixtures import folder  # noqa: F401 (pytest finds it here)
from lab.fixtures import pytest_configure, pytest_keyboard_interrupt, pytest_runtest_makereport  # noqa: F401 (so too)
from lab.fixtures import folder_of, has_passed, keep_fleet, lend, nodes_alone, running, use
from lab.kube import MANIFEST, KubeControlPlane
from lab.lone import Lone
from lab.neighbours import address6
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.pools import POOL6
from lab.routers import ipv6
from lab.standin.cluster import StandInCluster
from lab.standin.control import StandInControlPlane
from lab.uml import move_inside


_LONGEST = (
    "notifications", "account", "short_outages", "routes", "rescheduling", "return", "outage",
    "names", "dhcp_device", "enroll", "gossip", "connections", "dhcp", "interfaces", "unreachable", "doctor",
    "forwarding", "host_addresses", "port_forwards", "port_exposure", "takeover", "placement", "shares", "deleted",
    "fitness", "bypass", "bypass_lifecycle", "bgp_peers", "bgp", "recipes", "ndp", "resources", "page", "other_servers",
    "isolation", "files", "conflicts", "tiles", "demo", "bearers", "prefix", "leader", "ping",
    "port_refusals", "data_path", "requests", "server_changes", "metallb", "status", "samples", "k3s", "harmless_moves",
    "bypass_recovery",
)
"""The files that take longest: they begin first, so that no worker is left with one at the end."""


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """The files that take longest, then the others as they come; what needs another kernel gets it."""
    move_inside(items)
    ranks = {f"test_{name}.py": rank for rank, name in enumerate(_LONGEST)}
    items.sort(key=lambda item: ranks.get(item.path.name, len(ranks)))


@pytest.fixture(scope="session", autouse=True)
def _binary() -> None:
    """There is something to test."""
    assert lbd_binary().exists(), f"{lbd_binary()} is missing: build it first, or set LBD_BINARY"


@pytest.fixture(scope="module")
def control(request: pytest.FixtureRequest, folder: Path) -> Iterator[ControlPlane]:  # noqa: F811
    """The real control plane, up; the stand-in for a file with the mark `standin`."""
    is_standin = request.node.get_closest_marker("standin") is not None
    make = StandInControlPlane if is_standin else KubeControlPlane
    with running(lambda namespace: make(namespace, folder_of(request, folder))) as plane:
        if is_standin:
            plane.apply(*yaml.safe_load_all(MANIFEST.read_text()))
        yield plane


@pytest.fixture(scope="module")
def fleets(control: ControlPlane) -> Iterator[list[Cluster]]:
    """Keeps the cluster, and ends it before its control plane."""
    yield from keep_fleet()


@pytest.fixture
def cluster(
    request: pytest.FixtureRequest, fleets: list[Cluster], control: ControlPlane, folder: Path  # noqa: F811
) -> Iterator[Cluster]:
    """A cluster of three nodes with lbd, without Services, and with the pool 192.168.2.128/25."""
    make = StandInCluster if isinstance(control, StandInControlPlane) else Cluster
    yield from lend(request, fleets, lambda own: make(control, own), folder)


@pytest.fixture
def standin_cluster(request: pytest.FixtureRequest, folder: Path) -> Iterator[Callable[..., Cluster]]:  # noqa: F811
    """Makes a cluster as `cluster` is one, beside a stand-in of the given dialect; or one without a ConfigMap."""
    made: list[Cluster] = []
    with contextlib.ExitStack() as ends:

        def make(dialect: str = "newest", has_config_map: bool = True) -> Cluster:
            own = folder_of(request, folder)
            plane = ends.enter_context(
                running(lambda namespace: StandInControlPlane(namespace, own / "control", dialect))
            )
            plane.apply(*yaml.safe_load_all(MANIFEST.read_text()))
            made.append(Cluster(plane, own, UNPROBED))
            use(request, made[-1])
            ends.callback(made[-1].close)
            return made[-1].start(has_config_map)

        yield make
        if has_passed(request):
            for each in made:
                each.check()
        # A planned stop takes a second on each node, and the stand-in does not outlive the test.
        for node in (node for each in made for node in each.nodes.values()):
            node.kill()


@pytest.fixture
def six(standin_cluster: Callable[..., Cluster]) -> Iterator[Cluster]:
    """A cluster whose nodes and client have addresses of both families, and so has its pool."""
    cluster = standin_cluster()
    with ipv6(cluster), address6(cluster.lan.client):
        cluster.pools(POOL6)
        yield cluster


@pytest.fixture
def single(tmp_path: Path) -> Iterator[LbdNode]:
    """A stand-in, and one node on a LAN of its own, whose daemon is not started yet."""
    with nodes_alone(tmp_path, "gooseberry") as (node,):
        yield node


@pytest.fixture(scope="module")
def lone_cluster(request: pytest.FixtureRequest, folder: Path) -> Iterator[Lone]:  # noqa: F811
    """One node on a control plane of its own."""
    own = folder_of(request, folder)
    with running(lambda namespace: KubeControlPlane(namespace, own / "control")) as plane, Lone(plane, own) as lone:
        yield lone


@pytest.fixture
def lone(lone_cluster: Lone) -> Iterator[Lone]:
    """The same, for one test: without a daemon at first, and put in order after it."""
    yield lone_cluster
    lone_cluster.reset()
