"""The same by other routers' programs: FRR and GoBGP beside BIRD, with what each understands in its own way."""

from __future__ import annotations

import contextlib
import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from lab.bird import LOCAL_ASN, ROUTER_ASN, Bird
from lab.cluster import Cluster
from lab.frr import Frr
from lab.gobgp import GoBgp
from lab.node import lbd_binary
from lab.routers import ROUTER, ROUTER6, cut_seen_by_bfd, example, ipv6, peers_with, pools, told_by
from lab.waiting import eventually

pytestmark = pytest.mark.standin

PASSWORD = "gooseberry"
COMMUNITIES = "communities: ['64512:7', 'no-export']"

Router = Bird | Frr | GoBgp


@contextlib.contextmanager
def _running(router: Router) -> Iterator[Router]:
    """A router, from `with` to the end of it."""
    with contextlib.closing(router):
        router.start()
        yield router


@pytest.mark.parametrize("kind", [Frr, GoBgp], ids=["FRR", "GoBGP"])
def test_routes_come_and_go(cluster: Cluster, tmp_path: Path, kind: type[Router]) -> None:
    """With a password: each node's route with its attributes; a stop takes one away, a restart keeps it (RFC 4724)."""
    hosts = {name: node.host.address for name, node in cluster.nodes.items()}
    with _running(kind(cluster.lan.switch, ROUTER, hosts, tmp_path / "router", PASSWORD)) as router:
        cluster.pools(pools(password=PASSWORD, advertisement=COMMUNITIES))
        peers_with(router, cluster.nodes)
        namespace, address = cluster.expose()
        told_by(router, address, cluster.nodes)
        for name, route in router.routes(f"{address}/32").items():
            assert route.next_hop == hosts[name]
            assert route.as_path == str(LOCAL_ASN)
            assert route.communities == ["64512,7", "65535,65281"]
        node = cluster.nodes["blackberry"]
        assert node.stop() == 0
        told_by(router, address, {"gooseberry", "raspberry"}, 5)
        node.start()
        told_by(router, address, cluster.nodes, 60)
        assert node.restart() == 0
        assert set(router.routes(f"{address}/32")) == set(cluster.nodes)
        peers_with(router, cluster.nodes)
        told_by(router, address, cluster.nodes)
        for name in cluster.nodes:
            cluster.control.delete(f"/api/v1/namespaces/{namespace}/pods/web-{name}")
        told_by(router, address, set())


@pytest.mark.parametrize("is_by_ipv6", [False, True], ids=["IPv4", "IPv6"])
@pytest.mark.parametrize("asn", [ROUTER_ASN, LOCAL_ASN], ids=["eBGP", "iBGP"])
@pytest.mark.parametrize("kind", [Bird, Frr, GoBgp], ids=["BIRD", "FRR", "GoBGP"])
def test_every_kind_of_session(
    cluster: Cluster, tmp_path: Path, kind: type[Router], asn: int, is_by_ipv6: bool
) -> None:
    """Between two ASes and inside one, over either family: the routes lead to the nodes."""
    with contextlib.ExitStack() as stack:
        own = {name: node.host.address for name, node in cluster.nodes.items()}
        hosts = stack.enter_context(ipv6(cluster)) if is_by_ipv6 else own
        place = ROUTER6 if is_by_ipv6 else ROUTER
        router = stack.enter_context(_running(kind(cluster.lan.switch, place, hosts, tmp_path / "router", asn=asn)))
        cluster.pools(pools(asn, router=place, advertisement="localpref: 300"))
        peers_with(router, cluster.nodes)
        _, address = cluster.expose()
        told_by(router, address, cluster.nodes)
        for name, route in router.routes(f"{address}/32").items():
            assert route.next_hop == own[name]
            assert route.as_path == ("" if asn == LOCAL_ASN else str(LOCAL_ASN))
            if asn == LOCAL_ASN:
                assert route.local_preference == 300


def test_the_manuals_lines_for_routers(standin_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    """Each gives the router the routes. Without its policy FRR has a session and no route, and the doctor says where to
    look."""
    cluster = standin_cluster()
    hosts = {name: node.host.address for name, node in cluster.nodes.items()}
    cluster.pools(pools())
    _, address = cluster.expose()
    switch = cluster.lan.switch
    with _running(Bird(switch, ROUTER, hosts, tmp_path / "bird", example=example("BIRD"))) as router:
        told_by(router, address, hosts)
    text = example("FRR")
    with _running(Frr(switch, ROUTER, hosts, tmp_path / "frr", example=text)) as router:
        told_by(router, address, hosts, 60)
    policy = "  neighbor lbd route-map lbd in\n"
    assert policy in text
    with _running(Frr(switch, ROUTER, hosts, tmp_path / "strict", example=text.replace(policy, ""))) as router:
        peers_with(router, hosts, 60)
        node = cluster.nodes["gooseberry"]
        eventually("the route", lambda: node.status()["peers"][0]["announced"] == 1)
        assert router.routes(f"{address}/32") == {}
        argv = [str(lbd_binary()), "doctor", "--config", str(node.config), "--json"]
        found = json.loads(node.host.namespace.run(*argv, check=False).stdout)["findings"]
        (said,) = [each for each in found if each["topic"] == "bgp"]
        assert said["level"] == "unknown" and "FRR" in said["advice"]


@pytest.mark.parametrize("kind", [Bird, Frr], ids=["BIRD", "FRR"])
def test_bfd_takes_no_restart_for_a_loss(
    standin_cluster: Callable[..., Cluster], tmp_path: Path, kind: type[Bird] | type[Frr]
) -> None:
    """With the router's own times: it has each node's route while the daemon is restarted and after that, and soon again
    where its settings change. BIRD before 2.14 stays away for a minute from a neighbour that BFD has lost."""
    cluster = standin_cluster()
    hosts = {name: node.host.address for name, node in cluster.nodes.items()}
    router = kind(cluster.lan.switch, ROUTER, hosts, tmp_path / "router", has_bfd=True, has_own_times=True)
    with _running(router):
        cluster.pools(pools(peer="bfd: {}"))
        peers_with(router, hosts)
        _, address = cluster.expose()
        told_by(router, address, hosts)
        eventually("BFD", lambda: len(router.bfd_up()) == len(hosts), 30)
        node = cluster.nodes["blackberry"]
        assert node.restart() == 0
        # Longer than BFD takes to miss somebody, and the daemon to come back.
        end = time.monotonic() + 8
        while time.monotonic() < end:
            assert set(router.routes(f"{address}/32")) == set(hosts)
            time.sleep(0.05)
        assert node.status()["peers"][0]["bfd"] == "Up" and router.established() == set(hosts)
        marks = cluster.marks()
        cluster.pools(pools(peer="bfd: {}").replace("hold-time: 9s", "hold-time: 12s"))
        cluster.wait_for_lines("the BGP session with .* is up", marks, 15)
        told_by(router, address, hosts, 10)


def test_frrs_bfd_sees_a_cut_cable(cluster: Cluster, tmp_path: Path) -> None:
    """BFD at 50 ms with FRR's: a node whose cable is cut loses its session long before the hold time."""
    hosts = {name: node.host.address for name, node in cluster.nodes.items()}
    with _running(Frr(cluster.lan.switch, ROUTER, hosts, tmp_path / "router", has_bfd=True)) as router:
        cluster.pools(pools(peer="bfd: {transmit-interval: 50ms, receive-interval: 50ms}"))
        eventually("BFD", lambda: router.bfd_up() == set(cluster.nodes), 40)
        peers_with(router, cluster.nodes)
        _, address = cluster.expose()
        told_by(router, address, cluster.nodes)
        cut_seen_by_bfd(cluster, "raspberry")
        cluster.lan.rejoin("raspberry")
        told_by(router, address, cluster.nodes, 60)
