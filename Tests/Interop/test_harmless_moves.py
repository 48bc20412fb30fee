"""A handover mixes up no flows, and an optional move happens only if it is known to be harmless."""

from __future__ import annotations

import contextlib
import select
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.pod_cluster import pod_cluster
from lab.traffic import ask
from test_connections import Home, Site

FIRST, SECOND, THIRD = NODES


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    shared_home.restore()
    return shared_home


def _move(home: Home, site: Site, owner: str) -> None:
    """A necessary move: all other nodes get the exclusion label, the present owner last."""
    present = site.owner()
    home.cluster.nodes[owner].exclude(False)
    home.cluster.nodes[THIRD].exclude()
    present.exclude()
    site.wait_for_owner(lambda found: found == owner)
    home.wait_for_moves()


@pytest.mark.parametrize("port", [443, 53])
def test_each_query_gets_its_own_reply_when_the_address_has_returned(home: Home, port: int) -> None:
    """Some new queries get the masqueraded port of an earlier one. Only those to port 53 are known to be finished."""
    site = home.site(f"queries-{port}", home.pods)
    flow = replace(site.udp[0], port=port)
    with contextlib.ExitStack() as sockets:
        earlier = select.poll()
        for source in range(10_000, 10_900):
            ask(query := sockets.enter_context(replace(flow, source_port=source).connect()))
            earlier.register(query, select.POLLIN)
        _move(home, site, SECOND)
        moved = home.cluster.nodes[SECOND].host.namespace.run("conntrack", "-L", "-d", flow.address, "-p", "udp").stdout
        _move(home, site, FIRST)
        lost = 0
        for source in range(11_000, 14_000):
            try:
                replace(flow, source_port=source).ask(timeout=0.1 if earlier.poll(0) else 2)
            except AssertionError:
                lost += 1
        assert (lost, len(earlier.poll(0))) == (0, 0), "lost queries, and replies to earlier ones"
    assert len(moved.splitlines()) == (0 if port == 53 else 900)


def test_a_handover_keeps_newer_connections_and_restores_udp_flows(home: Home) -> None:
    """The client uses the new owner before that has fetched the connections, as after an unplanned takeover."""
    site = home.site("late", home.pods)
    client, flow = home.cluster.lan.client.namespace, site.tcp[0]
    older = [flow.connect_to(pod.name, has_own_port=True) for pod in home.pods]
    for pod in home.pods:
        site.keep(site.udp[0].connect_to(pod.name))
    client.ip("neighbour", "replace", flow.address, "lladdr", home.cluster.lan.nodes[SECOND].mac, "dev", "eth0")
    assert all(ask(stream) != reply for stream, reply in site.open.items())
    for connection in older:
        site.keep(flow.again(connection).connect())
    _move(home, site, SECOND)
    client.ip("neighbour", "delete", flow.address, "dev", "eth0")
    site.assert_alive()
    _move(home, site, FIRST)
    site.assert_alive()
