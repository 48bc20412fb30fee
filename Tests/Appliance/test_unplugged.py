"""The bypass under the real unit and its sandbox: a node and its pod go away, and Kubernetes still lists the pod."""

from __future__ import annotations

import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from lab.waiting import eventually
from rig.pi import Pi
from rig.probe import ECHO_PORT
from rig.shelf import Served
from rig.visitor import Visitor, bypassed, has_table

_K3S = """[Service]
ExecStart=/bin/sleep infinity
ExecStop=/bin/sh -c 'systemctl show lbd --property=MainPID >/root/lbd-at-k3s-stop; ip link set mgmt0 down; sleep 1'
"""
"""Like k3s with wireguard-native, it takes along the link to other nodes' pods, and so the masqueraded connections."""


@pytest.fixture
def visitor(served: Served) -> Iterator[Visitor]:
    """A client whom all three pods serve."""
    shelf = served.shelf
    for node in shelf.nodes.values():
        eventually(f"kube-proxy on {node.name}", lambda node=node: shelf.curl(served.address, node.host))
    with Visitor(shelf.lan.client, served.address) as visitor:
        _wait_for_all_pods(served, visitor)
        yield visitor


def test_a_pulled_plug_is_bypassed_over_a_restart_and_an_upgrade(served: Served, visitor: Visitor) -> None:
    """The restarts are the owner's, whose table all requests pass."""
    shelf, owner, gone = served.shelf, served.owner, _bystander(served)
    owner.apt("update")
    cursor = owner.machine.cursor()
    # The unplugged node hears no owner, so it takes the address until it is back.
    with shelf.sniffer.move(settle=5, returns=True):
        shelf.lan.isolate(gone.name)
        _wait_for_bypass(served, gone, "unreachable")
        since = time.monotonic()
        before = owner.pid
        owner.systemctl("restart", "lbd")
        assert len(visitor.next_pages()) == 2
        restarted = owner.pid
        owner.apt("install", "--yes", "--reinstall", "lbd")
        assert len({before, restarted, owner.pid}) == 3
        assert len(visitor.next_pages()) == 2
        _wait_for_bypass(served, gone, "unreachable")
        assert visitor.failed(since) == []
        assert [line for line in owner.warnings(cursor) if gone.name not in line] == []
        shelf.lan.rejoin(gone.name)
        _wait_for_all_pods(served, visitor)


@pytest.mark.parametrize("is_owner", [True, False], ids=["the owner", "another, slowly"])
def test_a_reboot_without_a_drain_loses_no_new_connection(served: Served, visitor: Visitor, is_owner: bool) -> None:
    """The node's pod ends once systemd has stopped all units, and starts later than lbd. A connection that is open
    through the owner when its address moves is handed over."""
    shelf = served.shelf
    node = served.owner if is_owner else _bystander(served)
    if not is_owner:
        # A unit that stops after lbd. Meanwhile the host and its pod still answer, which must not end the bypass.
        slow = ("--property=Before=lbd.service", "--property=ExecStop=/bin/sleep 3", "--remain-after-exit")
        node.machine.run("systemd-run", *slow, "true")
        # As while k3s is still starting, lbd.service has to announce the shutdown by itself.
        node.systemctl("stop", "lbd-shutdown")
    since = time.monotonic()
    with shelf.sniffer.move():
        node.machine.halt("reboot")
        shelf.lan.set_link(node.name, False, "cni0")
        shelf.lan.leave_switch(node.name)
        visitor.next_pages()
        assert visitor.failed(since) == []
        shelf.lan.join_switch(node.name)
        node.machine.boot()
        _wait_for_bypass(served, node, "recovering")
        assert len(visitor.next_pages()) == 2
        shelf.lan.set_link(node.name, True, "cni0")
        _wait_for_all_pods(served, visitor)
    assert visitor.failed(since) == []


def test_a_reboot_hands_over_before_k3s_ends_the_pod_network(served: Served, visitor: Visitor) -> None:
    shelf, owner = served.shelf, served.owner
    owner.machine.write("/run/systemd/system/k3s.service", _K3S)
    owner.systemctl("daemon-reload")
    owner.systemctl("start", "k3s")
    cursor = owner.machine.cursor()
    with ExitStack() as ends, shelf.sniffer.move():
        connections = [ends.enter_context(_connect_to_another_node(served)) for _ in range(8)]
        since = time.monotonic()
        owner.machine.halt("reboot")
        shelf.lan.leave_switch(owner.name)
        visitor.next_pages()
        failed, survivors = visitor.failed(since), sum(map(_echoes, connections))
        shelf.lan.set_link(owner.name, True, "mgmt0")
        shelf.lan.join_switch(owner.name)
        owner.machine.boot()
        _wait_for_all_pods(served, visitor)
    daemon = owner.machine.path("/root/lbd-at-k3s-stop").read_text().strip()
    assert (daemon, survivors, len(failed)) == ("MainPID=0", len(connections), 0)
    assert owner.machine.journal("--boot=-1", "--unit=lbd*", "--priority=warning", f"--after-cursor={cursor}") == []
    assert owner.machine.show("lbd-shutdown.service", "ActiveState") == "active"


def _connect_to_another_node(served: Served) -> socket.socket:
    """A connection to a pod that is not on the owner."""
    owner = served.owner.host

    def attempt() -> socket.socket | None:
        with served.shelf.lan.client.namespace.entered():
            connection = socket.create_connection((served.address, ECHO_PORT), 5)
        ports = (f"--sport={connection.getsockname()[1]}", f"--dport={ECHO_PORT}")
        entry = owner.namespace.run("conntrack", "--dump", "--proto=tcp", *ports).stdout
        if _echoes(connection) and f"src={owner.pod_network}." not in entry:
            return connection
        connection.close()
        return None

    return eventually("a connection to another node's pod", attempt, pause=0)


def _echoes(connection: socket.socket) -> bool:
    try:
        connection.sendall(b"word")
        return connection.recv(16) == b"word"
    except OSError:
        return False


def _bystander(served: Served) -> Pi:
    """A node that is neither the owner nor the leader."""
    leader = served.shelf.leader()
    return next(node for node in served.shelf.nodes.values() if node is not served.owner and node.name != leader)


def _wait_for_bypass(served: Served, gone: Pi, cause: str) -> None:
    for node in served.shelf.nodes.values():
        if node is not gone:
            eventually(
                f"{node.name} bypasses {gone.name} ({cause})",
                lambda node=node: bypassed(node.machine, f"{served.namespace}/web") == {gone.name: cause}, 30,
            )
            assert has_table(node.machine)


def _wait_for_all_pods(served: Served, visitor: Visitor) -> None:
    pages = {f"hello from web-{name}\n" for name in served.shelf.nodes}
    eventually("all pods serve", lambda: visitor.next_pages(30) == pages, 30)
    for node in served.shelf.nodes.values():
        eventually(f"no table on {node.name}", lambda node=node: not has_table(node.machine), 30)
