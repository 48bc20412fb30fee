"""A fault that passes breaks no open connection, although the address moves at once. The settings are the defaults."""

from __future__ import annotations

import contextlib
import itertools
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import stalls
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.outages import GRACE_SECONDS, Outage, Part, matrix, passing_tables
from lab.pod_cluster import PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import PodTarget, restart, wait_until_calm
from lab.streams import Use, streams
from lab.traffic import Flow
from lab.waiting import eventually

OWNER, SECOND, THIRD = NODES
IN_EVERY_CHECK = [(3, Outage(Part.OWNER, 1)), (1, Outage(Part.OWNER, 8))]
WITHOUT_CARRIER = [Outage(Part.OWNER, 1, True), Outage(Part.OWNER, 3, True), Outage(Part.SWITCH, 8, True)]
FLAPPING = [Outage(Part.OWNER, 0.5, loses_carrier, times=4) for loses_carrier in (False, True)]


class Home:
    """A cluster with a pod on each node."""

    def __init__(self, cluster: PodCluster) -> None:
        self.cluster = cluster
        self.pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        self._has_gateway = True
        self._numbers = itertools.count(1)

    def set_gateway(self, replies: bool) -> None:
        """A daemon expects replies from a gateway that has ever sent one, so all begin anew."""
        if replies != self._has_gateway:
            self._has_gateway = replies
            self.cluster.lan.set_gateway(replies)
            restart(self.cluster)

    @contextlib.contextmanager
    def target(self, pod_count: int, has_gateway: bool = True) -> Iterator[PodTarget]:
        """A new Service at OWNER, with a pod on each of the first nodes."""
        for name, pod in zip(NODES, self.pods):
            self.cluster.power_on(name)
            pod.start()
        wait_until_calm(self.cluster)
        self.set_gateway(has_gateway)
        name = f"web{next(self._numbers)}"
        with contextlib.closing(PodTarget(self.cluster, name, self.pods[:pod_count], OWNER)) as target:
            yield target


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield Home(cluster)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    return shared_home


def test_the_new_owner_fetches_the_connections_when_the_old_one_is_back(home: Home) -> None:
    pod_count, outage = IN_EVERY_CHECK[0]
    with home.target(pod_count) as target:
        marks = home.cluster.marks()
        target.suffer(outage).assert_harmless()
        lines = [line for name in (SECOND, THIRD) for line in home.cluster.nodes[name].process.lines(marks[name])]
        assert any("took over" in line and "open connections" in line for line in lines), lines


def test_connections_wait_for_the_only_pod(home: Home) -> None:
    """The outage is longer than the grace time, but a reconnect would have no pod to go to."""
    pod_count, outage = IN_EVERY_CHECK[1]
    with home.target(pod_count) as target:
        target.suffer(outage).assert_harmless()


def test_after_a_power_cut_connections_are_reset_when_the_grace_time_is_over(home: Home) -> None:
    """The idle ones first send a second before its end. They repeat that often enough to show when it ends."""
    living = home.pods[1:]
    with home.target(3) as target:
        target.settle()
        with streams(target.flows, target.udp_port, [pod.name for pod in living], [Use.BUSY, Use.IDLE]) as opened:
            cut = time.monotonic()
            home.cluster.power_off(OWNER)
            idle = [stream for stream in opened if stream.use is Use.IDLE]
            time.sleep(max(0, cut + GRACE_SECONDS - 1 - time.monotonic()))
            for stream in idle:
                stream.wake()
            eventually("all connections end", lambda: all(stream.error for stream in opened), 30)
        assert {type(stream.error) for stream in opened} == {ConnectionResetError}
        seconds = {str(stream): round(stream.broken_at - cut, 1) for stream in opened}
        assert min(seconds.values()) >= GRACE_SECONDS - 0.5, seconds
        # They retransmit after about 5.7 and 7.4 s, and then not before 10 s.
        assert not any(stalls.exceeds(2 * GRACE_SECONDS, cut, stream.broken_at) for stream in idle), seconds
        for flow in target.flows:
            wait_for_pods(flow, living)
        for name in (SECOND, THIRD):
            host = home.cluster.lan.nodes[name]
            eventually(f"only the bypass is left on {name}", lambda: passing_tables(host) == {"lbd"})


@pytest.mark.parametrize("has_gateway, pod_count, outage", [
    pytest.param(has_gateway, count, outage, id=f"{'gateway' if has_gateway else 'silent'}-{count}pod-{outage.label}")
    for has_gateway in (True, False) for count in (1, 3) for outage in [*matrix(count), *WITHOUT_CARRIER, *FLAPPING]
    if not (has_gateway and (count, outage) in IN_EVERY_CHECK)
])
def test_every_connection_survives(home: Home, has_gateway: bool, pod_count: int, outage: Outage) -> None:
    with home.target(pod_count, has_gateway) as target:
        target.suffer(outage).assert_harmless()


def test_a_returning_bystander_without_a_gateway_takes_no_address(home: Home) -> None:
    with home.target(3, has_gateway=False) as target:
        target.settle()
        marks = home.cluster.marks()
        with home.cluster.lan.unplugged([SECOND], loses_carrier=False):
            time.sleep(8)
        wait_until_calm(home.cluster)
        # Longer than a node that returns holds back.
        time.sleep(4)
        assert target.owners() == {OWNER}
        for name, node in home.cluster.nodes.items():
            lines = node.process.lines(marks[name])
            assert not [line for line in lines for address in target.addresses if f"announcing {address} " in line]


def test_two_nodes_without_a_gateway_still_fail_over(home: Home) -> None:
    """Only the client shows the survivor that it is not the one that is cut off."""
    with home.target(2, has_gateway=False) as target:
        assert home.cluster.nodes[THIRD].stop() == 0
        home.cluster.power_off(THIRD)
        target.settle()
        home.cluster.power_off(OWNER)
        eventually(f"{SECOND} takes over", lambda: target.owners() == {SECOND}, GRACE_SECONDS)
        for flow in target.flows:
            wait_for_pods(flow, [home.pods[1]])


def test_a_new_client_shows_a_survivor_without_a_gateway_that_it_is_connected(home: Home) -> None:
    """The only known client is switched off, so at first the survivor cannot tell that it is one."""
    lan = home.cluster.lan
    with home.target(2, has_gateway=False) as target, contextlib.ExitStack() as ends:
        assert home.cluster.nodes[THIRD].stop() == 0
        home.cluster.power_off(THIRD)
        target.settle()
        # The owner tells the other nodes of its clients within 0.2 s.
        time.sleep(1)
        newcomer = Flow(lan.add_client("newcomer", 51).namespace, target.addresses[0])
        ends.callback(lan.client.namespace.ip, "link", "set", "eth0", "arp", "on")
        lan.client.namespace.ip("link", "set", "eth0", "arp", "off")
        mark = home.cluster.nodes[SECOND].process.mark()
        home.cluster.power_off(OWNER)
        home.cluster.nodes[SECOND].wait_for_line("takes over no address", 20, since=mark)
        time.sleep(2)
        assert not [line for line in home.cluster.nodes[SECOND].process.lines(mark) if line.startswith("announcing")]
        wait_for_pods(newcomer, [home.pods[1]])
