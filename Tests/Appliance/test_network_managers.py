"""Faults that pass, on nodes with a real network manager and ufw: see `rig.household`.

The control is the same Service at the owner's node port, which is an address that stays on its node."""

from __future__ import annotations

import contextlib
import itertools
import json
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.flannel import lan_addresses
from lab.lan import NODES
from lab.outages import RECOVERY_SECONDS
from lab.pod_cluster import dual_stack_control
from lab.pod_target import PodTarget, wait_until_calm
from lab.streams import Use, streams
from lab.waiting import eventually
from rig.household import MANAGERS, RENEWAL_SECONDS, Household
from rig.repository import Repository

OWNER = NODES[0]
USES = [Use.BUSY, Use.DORMANT]
_numbers = itertools.count(1)


@contextlib.contextmanager
def _household(place: Path, package: Path, manager: str, has_overlay: bool) -> Iterator[Household]:
    with dual_stack_control(place) as control, Repository(control.namespace, place / "repository") as repository:
        repository.publish(package)
        with contextlib.closing(Household(control, repository, place, manager, has_overlay)) as household:
            household.start()
            for node in NODES:
                household.add_pod(f"web-{node}", node)
            yield household


@pytest.fixture(scope="module", params=MANAGERS)
def shared_home(request: pytest.FixtureRequest, folder: Path, package: Path) -> Iterator[Household]:
    with _household(folder_of(request, folder), package, request.param, has_overlay=True) as household:
        yield household


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Household) -> Household:
    use(request, shared_home)
    return shared_home


def _target(home: Household):
    return contextlib.closing(PodTarget(home, f"web{next(_numbers)}", list(home.echo_pods.values()), OWNER))


def _unplug(home: Household, nodes, seconds: float, times: int = 1) -> None:
    for number in range(times):
        time.sleep(3 if number else 0)
        with home.lan.unplugged(nodes, loses_carrier=True):
            time.sleep(seconds)


def _losses(home: Household, fault) -> tuple[set[str], set[str]]:
    """The connections that the fault breaks, at the Service's addresses and in the control."""
    with _target(home) as target:
        target.settle()
        port = home.control.get(f"{objects.SERVICES}/{target.name}")["spec"]["ports"][0]["nodePort"]
        control = [replace(target.flows[0], address=each, port=port) for each in lan_addresses(home.lan.nodes[OWNER])]
        with streams(target.flows, 0, target.pods, USES) as ours, streams(control, 0, target.pods, USES) as theirs:
            fault()
            time.sleep(RECOVERY_SECONDS)
            checked = time.monotonic()
            for stream in ours + theirs:
                stream.wake()
            # TCP has backed off for as long as the fault has lasted.
            with contextlib.suppress(AssertionError):
                eventually("each end", lambda: all(one.error or one.works_since(checked) for one in ours + theirs), 45)
        target.wait_for_pods()
        return tuple(
            {f"{one.use.value} to {one.pod} by IPv{6 if ':' in str(one) else 4}"
             for one in each if not one.works_since(checked)} for each in (ours, theirs)
        )


def _findings(node, *topics: str) -> list[dict[str, str]]:
    found = json.loads(node.machine.run("lbd", "doctor", "--json", check=False).stdout)["findings"]
    return [each for each in found if each["topic"] in topics and each["level"] != "fine"]


def test_the_owner_loses_its_carrier_for_4_s(home: Household) -> None:
    assert _losses(home, lambda: _unplug(home, [OWNER], 4)) == (set(), set())


def test_the_manual_opens_the_firewall(home: Household) -> None:
    node = home.nodes[OWNER]
    assert _findings(node, "firewall") == []
    home.lan.client.namespace.run("curl", "--fail", "--max-time", "5", f"http://{node.host.address}:7472/metrics")
    node.machine.run("ufw", "delete", "allow", "lbd")
    try:
        (command,) = {each["advice"].splitlines()[-1] for each in _findings(node, "firewall")}
    finally:
        node.machine.run("ufw", "allow", "lbd")
    assert command == "sudo ufw allow lbd"


def test_a_flapping_link_breaks_nothing_and_is_named(home: Household) -> None:
    assert _losses(home, lambda: _unplug(home, [OWNER], 3, times=3)) == (set(), set())
    (finding,) = _findings(home.nodes[OWNER], "links")
    assert finding["what"].startswith("eth0 is flapping")


def test_the_switch_restarts(home: Household) -> None:
    assert _losses(home, lambda: _unplug(home, NODES, 20)) == (set(), set())


def test_the_leases_are_renewed(home: Household) -> None:
    def wait_for_renewals() -> None:
        mark = home.dhcp.process.mark()
        cursors = {node: node.machine.cursor() for node in home.nodes.values()}
        for node in cursors:
            home.dhcp.process.wait_for_line(rf"DHCPACK\(lan\) {node.host.address} ", 4 * RENEWAL_SECONDS, mark)
        time.sleep(1)
        assert [line for node, cursor in cursors.items() for line in node.warnings(cursor)] == []

    assert _losses(home, wait_for_renewals) == (set(), set())


def test_the_router_boots_after_the_nodes(home: Household) -> None:
    with _target(home) as target:
        target.settle()
        home.halt_all()
        home.dhcp.process.end()
        home.radvd.process.end()
        home.lan.set_gateway(False)
        try:
            home.boot_all()
            time.sleep(20)
        finally:
            home.lan.set_gateway(True)
            home.dhcp.start()
            home.radvd.advertise("fd00:2::/64")
        home.wait_for_addresses()
        wait_until_calm(home)
        target.wait_for_pods()
        assert [node.restarts for node in home.nodes.values()] == [0, 0, 0]


@pytest.mark.parametrize("manager", MANAGERS)
def test_the_doctor_gives_the_setting_that_keeps_a_routed_pod_network_s_connections(
    request: pytest.FixtureRequest, folder: Path, package: Path, manager: str
) -> None:
    """Without an overlay, they are masqueraded with the address that the manager removes."""
    with _household(folder_of(request, folder), package, manager, has_overlay=False) as home:
        use(request, home)
        ours, theirs = _losses(home, lambda: _unplug(home, NODES, 20))
        assert theirs and ours <= theirs, "Linux drops them, with or without lbd"
        with _target(home) as target:
            target.settle()
            for node in home.nodes.values():
                (finding,) = _findings(node, "links")
                node.machine.shell(finding["advice"].splitlines()[-1].replace("sudo ", ""))
                assert _findings(node, "links") == []
        home.halt_all()
        home.boot_all()
        home.wait_for_addresses()
        assert _losses(home, lambda: _unplug(home, NODES, 20)) == (set(), set())
