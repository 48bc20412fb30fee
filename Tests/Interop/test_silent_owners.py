"""An owner keeps its addresses while only its daemon is silent, and a node that was cut off wins none."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.neighbours import resolve
from lab.outages import Outage, Part, passing_tables
from lab.pod_cluster import PodCluster, pod_cluster
from lab.pod_target import PodTarget, wait_until_calm
from lab.streams import Use, streams
from lab.waiting import eventually

OWNER, SECOND, THIRD = NODES
LIMIT_SECONDS = 15


@pytest.fixture(scope="module")
def shared_pods(request: pytest.FixtureRequest, folder: Path) -> Iterator[tuple[PodCluster, list]]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        yield cluster, [cluster.add_pod(f"web-{node}", node) for node in NODES]


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_pods: tuple[PodCluster, list]) -> Iterator[PodCluster]:
    cluster, _ = shared_pods
    use(request, cluster)
    for name in NODES:
        cluster.power_on(name)
    owner = cluster.nodes[OWNER]
    pid = owner.process.pid
    yield cluster
    # The others would take the next test's crash for a crash loop.
    if not owner.is_running or owner.process.pid != pid:
        for name in (SECOND, THIRD):
            cluster.nodes[name].stop()


@pytest.fixture
def target(request: pytest.FixtureRequest, home: PodCluster, shared_pods: tuple[PodCluster, list]):
    """A Service at OWNER, with a pod on each node."""
    name = re.sub("[^a-z0-9]", "", request.node.name)[-40:]
    made = PodTarget(home, f"web{name}", shared_pods[1], OWNER)
    made.settle()
    yield made
    made.close()


def _lines(home: PodCluster, marks: dict[str, int], pattern: str, nodes=(SECOND, THIRD)) -> list[str]:
    return [line for name in nodes for line in home.nodes[name].process.lines(marks[name]) if re.search(pattern, line)]


@pytest.mark.parametrize(
    "outage", [Outage(Part.DAEMON, 8), Outage(Part.CRASH, 0), Outage(Part.CRASH, 3)], ids=lambda outage: outage.label
)
def test_a_silent_daemon_moves_nothing(home: PodCluster, target: PodTarget, outage: Outage) -> None:
    marks = home.marks()
    target.suffer(outage).assert_harmless()
    assert not _lines(home, marks, "^announcing |bypassing|is unreachable")
    assert len(_lines(home, marks, f'lbd on node "{OWNER}" is back')) == 2
    assert target.owners() == {OWNER}


def test_a_new_client_is_served_until_the_limit_frees_the_addresses(home: PodCluster, target: PodTarget) -> None:
    owner, marks, began = home.nodes[OWNER], home.marks(), time.monotonic()
    owner.kill()
    for address in target.addresses:
        assert resolve(home.lan.client, address) == owner.host.mac
    (member,) = [each for each in home.nodes[SECOND].status()["members"] if each["name"] == OWNER]
    assert member["alive"] and "the host replies" in member["problem"]
    assert f"port{owner.host.number} " in _port_of(home, owner.host.mac), "the switch has learned a wrong port"
    eventually("a failover", target.owners)
    assert time.monotonic() - began >= LIMIT_SECONDS
    assert _lines(home, marks, "is still silent") and not _lines(home, marks, "bypassing|is unreachable")
    assert all("lbd" not in passing_tables(home.lan.nodes[name]) for name in (SECOND, THIRD))


def _port_of(home: PodCluster, mac: str) -> str:
    table = home.lan.switch.run("bridge", "fdb", "show", "br", "lan").stdout
    return next(line for line in table.splitlines() if line.startswith(mac))


def test_a_power_cut_ends_the_wait(home: PodCluster, target: PodTarget) -> None:
    marks = home.marks()
    home.nodes[OWNER].kill()
    home.nodes[SECOND].wait_for_line("the host replies", since=marks[SECOND])
    home.lan.isolate(OWNER)
    eventually("a failover", target.owners, LIMIT_SECONDS / 3)


@pytest.mark.parametrize("seconds", [2, 12])
def test_nodes_behind_a_dead_uplink_win_nothing(home: PodCluster, target: PodTarget, seconds: int) -> None:
    """They reach each other and the API server, so they take the addresses meanwhile."""
    marks = home.marks()
    with streams(target.flows, target.udp_port, [f"web-{OWNER}"], [Use.BUSY]) as opened:
        with home.lan.second_switch([SECOND, THIRD]):
            eventually("a claim", lambda: _lines(home, marks, "^announcing "))
            time.sleep(seconds)
        eventually("they yield", lambda: target.owners() == {OWNER})
        wait_until_calm(home)
        checked = time.monotonic()
        eventually("each stream goes on", lambda: all(each.error or each.works_since(checked) for each in opened))
    assert not [str(each) for each in opened if each.error]
    assert not _lines(home, marks, "no longer announcing", [OWNER]) and not _lines(home, marks, "took over")


def test_a_node_whose_switch_port_is_late_takes_nothing(home: PodCluster, target: PodTarget) -> None:
    """It has a second interface without a gateway, as Docker Compose makes one."""
    namespace = home.lan.nodes[SECOND].namespace
    namespace.ip("link", "add", "compose", "up", "type", "veth", "peer", "name", "container")
    namespace.ip("address", "add", "172.18.0.1/16", "dev", "compose")
    namespace.ip("link", "set", "container", "up")
    marks = home.marks()
    try:
        with home.lan.unplugged([SECOND], loses_carrier=False):
            home.lan.set_cable(SECOND, False)
            time.sleep(2)
            home.lan.set_cable(SECOND, True)
            time.sleep(7)
        wait_until_calm(home)
    finally:
        namespace.ip("link", "delete", "compose")
    assert not _lines(home, marks, "^announcing ") and target.owners() == {OWNER}


def test_the_code_is_locked_and_the_heap_is_not(home: PodCluster) -> None:
    def locked_kilobytes() -> dict[str, int]:
        sums: dict[str, int] = {}
        for block in re.split(r"\n(?=[0-9a-f]+-)", Path(f"/proc/{home.nodes[OWNER].process.pid}/smaps").read_text()):
            name = Path("".join(block.splitlines()[0].split()[5:6])).name
            is_locked = "lo" in block.rpartition("VmFlags:")[2].split()
            sums[name] = sums.get(name, 0) + is_locked * int(re.search(r"Size: +(\d+)", block)[1])
        return sums

    eventually("the program is locked", lambda: locked_kilobytes()["lbd"] > 4096)
    assert locked_kilobytes()["[heap]"] == 0

    def is_read_but_not_copied() -> bool:
        smaps = Path(f"/proc/{home.nodes[OWNER].process.pid}/smaps").read_text()
        (data,) = re.findall(r"(?ms) rw-p [^\n]*/lbd$(.*?)^VmFlags", smaps)
        sizes = {key: int(value) for key, value in re.findall(r"(?m)^(\w+): +(\d+)", data)}
        return sizes["Anonymous"] < sizes["Rss"] == sizes["Size"]

    eventually("its data is in memory, and shared with the page cache", is_read_but_not_copied)
