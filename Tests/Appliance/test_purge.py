"""What `apt-get purge` leaves on the router and in the kernel."""

from __future__ import annotations

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from lab.firewall import without_requests
from lab.forwards import ANNOTATION
from lab.miniupnpd import PUBLIC, HomeRouter
from lab.objects import LEASES
from lab.pools import POOL
from lab.waiting import eventually
from rig.pi import Pi
from rig.shelf import Served, Shelf
from rig.visitor import has_table

_SETTINGS = "/etc/lbd/lbd.yaml"
_REMOVED = "port 8080/tcp is no longer forwarded"
_INCOMPLETE = "lbd cleanup is incomplete"


@pytest.fixture
def router(shelf: Shelf, tmp_path: Path) -> Iterator[HomeRouter]:
    with HomeRouter(shelf.lan, tmp_path) as router:
        yield router


def test_the_last_node_removes_the_forward(shelf: Shelf, router: HomeRouter) -> None:
    """The last one that runs meets a router that hangs. That leaves the forward to one whose restart has failed."""
    address, first = _forward(shelf, router, "UPnP")
    broken, last = (node for node in shelf.nodes.values() if node is not first)

    with shelf.sniffer.move(settle=5, returns=True):
        said = _purge(first)
        assert "8080" not in said and _INCOMPLETE not in said, said
        assert router.forwards() == {8080: f"{address}:80"}
        _wait_for_page(router)

        _fail_restart(broken)
        assert "lbd-ping" in _tables(broken)
        eventually(f"{last.name} announces", lambda: shelf.owner(address) is last)

    with without_requests(router.namespace):
        said = _purge(last)
    # The command names the forward when it gives up, so the script's time limit has not ended it.
    assert "8080/tcp" in said and _REMOVED not in said and _INCOMPLETE in said, said
    assert router.forwards() == {8080: f"{address}:80"}

    said = _purge(broken)
    assert _REMOVED in said and _INCOMPLETE not in said, said
    assert not router.forwards()
    _install_again(shelf)


@pytest.mark.parametrize("method", ["PCP", "NAT-PMP", "UPnP"])
def test_each_owner_is_purged_in_turn(shelf: Shelf, router: HomeRouter, method: str) -> None:
    """With `placement`, so that the address is in the owner's kernel too."""
    address, _ = _forward(shelf, router, method, "placement: interface\n")
    with shelf.sniffer.move(settle=5, returns=True):
        for _ in range(2):
            _purge(shelf.owner(address))
            assert router.forwards() == {8080: f"{address}:80"}
            _wait_for_page(router)
    said = _purge(shelf.owner(address))
    assert _REMOVED in said and _INCOMPLETE not in said, said
    assert not router.forwards()
    assert not any(address in node.host.namespace.ip("address") for node in shelf.nodes.values())
    _install_again(shelf)


def test_no_bypass_stays_after_a_failed_restart(served: Served) -> None:
    """Its table belongs to a socket, which systemd keeps for the next daemon."""
    shelf, owner = served.shelf, served.owner
    gone = next(node for node in shelf.nodes.values() if node is not owner)
    with shelf.sniffer.move(settle=5, returns=True):
        shelf.lan.isolate(gone.name)
        eventually("the bypass", lambda: has_table(owner.machine))
        _fail_restart(owner)
        _purge(owner)
        shelf.lan.rejoin(gone.name)
        _install_again(shelf)


def _forward(shelf: Shelf, router: HomeRouter, method: str, settings: str = "") -> tuple[str, Pi]:
    """A Service with a forward that all nodes have saved: its address and its owner."""
    router.start(method)
    for node in shelf.nodes.values():
        node.machine.write(_SETTINGS, f"portForwarding: true\n{settings}")
        node.systemctl("restart", "lbd")
    shelf.wait_settled()
    _, address = shelf.expose(annotations={ANNOTATION: "8080:80"})
    _wait_for_page(router)
    for node in shelf.nodes.values():
        saved = node.machine.path("/var/lib/lbd/saved.json")
        eventually(f"{node.name} has saved it", lambda: saved.exists() and PUBLIC in saved.read_text())
    return address, shelf.owner(address)


def _wait_for_page(router: HomeRouter) -> None:
    fetch = ("curl", "-sS", "--max-time", "2", f"http://{PUBLIC}:8080/")
    eventually("the page", lambda: router.internet.run(*fetch, check=False).stdout.startswith("hello from web-"))


def _fail_restart(node: Pi) -> None:
    node.machine.write(_SETTINGS, "portForwarding: [\n")
    node.machine.run("systemctl", "restart", "lbd", check=False)
    assert node.show("ActiveState") == "failed"


def _tables(node: Pi) -> list[str]:
    return re.findall(r"(?m) (lbd\S*)$", node.host.namespace.run("nft", "list", "tables").stdout)


def _purge(node: Pi) -> str:
    """What apt prints. It must succeed, and leave no table, directory or unit of lbd's."""
    said = node.machine.shell("apt-get purge --yes -o Dpkg::Use-Pty=0 lbd 2>&1", timeout=180)
    assert _tables(node) == [], said
    assert [path for path in ("/run/lbd", "/var/lib/lbd") if node.machine.path(path).exists()] == []
    assert "lbd" not in node.machine.run("systemctl", "--failed").stdout
    return said


def _install_again(shelf: Shelf) -> None:
    """The next tests need the nodes as they were."""

    def install(node: Pi) -> None:
        node.machine.write("/etc/lbd/pools.yaml", POOL)
        node.install()

    shelf.delete_all()
    shelf.control.delete(f"{LEASES}/lbd-forwards")
    with ThreadPoolExecutor() as threads:
        list(threads.map(install, [node for node in shelf.nodes.values() if not node.is_running]))
    for node in shelf.nodes.values():
        eventually(f"{node.name} knows of three", lambda: node.status_line.endswith("3 nodes alive"))
