"""Port forwards through an upgrade and a downgrade, with miniupnpd as the router."""

from __future__ import annotations

import signal

import pytest
from lab.firewall import without_requests
from lab.forwards import ANNOTATION, annotate, wait_for_states
from lab.miniupnpd import PUBLIC, HomeRouter
from lab.node import lbd_binary
from lab.released import released_binary
from lab.waiting import eventually

RENEWAL = "ext port {0} to|port {0} .* replacing"
"""What miniupnpd logs, for UPnP and for PCP."""


@pytest.fixture
def cluster(standin_cluster):
    cluster = standin_cluster()
    cluster.pods("default", "web", cluster.nodes)
    for node in cluster.nodes.values():
        node.write_settings(portForwarding=True)
    return cluster


@pytest.fixture
def router(cluster, tmp_path):
    with HomeRouter(cluster.lan, tmp_path) as router:
        yield router


def change(cluster, binary, *names):
    """Restarts these nodes, or all in turn, with this program, as the package does."""
    for name in names or cluster.nodes:
        node = cluster.nodes[name]
        node.process.argv[0] = str(binary)
        assert node.restart() == 0
        eventually(f"the group of {name}", lambda: list(node.group().values()) == ["alive"] * 2)
    cluster.wait_settled()


def expose(cluster, name, port, app="web", **spec):
    cluster.service("default", name, app, annotations={ANNOTATION: f"{port}:80"}, **spec)
    return cluster.address("default", name, 90)


def wait_for_page(router, port):
    fetch = ("curl", "-sS", "--max-time", "2", f"http://{PUBLIC}:{port}/")
    eventually(f"port {port}", lambda: router.internet.run(*fetch, check=False).stdout.startswith("hello from "))


def wait_until_removed(cluster, router):
    eventually("the router has no forward", lambda: not router.forwards())
    wait_for_states(cluster)


def wait_until_saved(cluster, count):
    for node in cluster.nodes.values():
        eventually(f"{node.name} has a state file", node.saved.exists)
        eventually(f"{node.name} has saved them", lambda: node.saved.read_text().count(PUBLIC) == count)


@pytest.mark.parametrize(("method", "is_deleted_before"), [("PCP", False), ("UPnP", True)])
def test_a_forward_of_the_release_keeps_its_address_from_other_services(cluster, router, method, is_deleted_before):
    """The router hangs from before the upgrade, so all that is known of the forward is what the release has stored."""
    router.start(method)
    change(cluster, released_binary())
    address = expose(cluster, "web", 8080)
    wait_for_states(cluster, "open")
    wait_until_saved(cluster, 1)

    router.process.signal(signal.SIGSTOP)
    if is_deleted_before:
        cluster.delete_services()
        wait_for_states(cluster, "closing")
    change(cluster, lbd_binary())
    cluster.delete_services()
    # One is due to get its former address, and the other requests it.
    cluster.service("default", "web")
    assert cluster.address("default", "web", 90) != address
    cluster.service("default", "private", "web", loadBalancerIP=address)
    told = f"the router may still forward port 8080/tcp to {address}:80"
    eventually("the Event", lambda: told in str(cluster.events("default")))
    wait_for_states(cluster, "closing")
    assert address not in cluster.addresses("default").values()
    assert router.forwards() == {8080: f"{address}:80"}

    router.process.signal(signal.SIGCONT)
    assert cluster.address("default", "private", 90) == address
    assert not router.forwards()
    wait_for_states(cluster)


@pytest.mark.parametrize("method", ["PCP", "UPnP"])
def test_forwards_stay_open_while_nodes_are_upgraded_one_by_one_and_back(cluster, router, method):
    """Each node owns one address, so both releases write the Lease."""
    router.start(method)
    change(cluster, released_binary())
    ports = {name: port for port, name in enumerate(cluster.nodes, start=8001)}
    targets = {}
    for name, port in ports.items():
        cluster.pods("default", name, [name])
        targets[port] = f"{expose(cluster, name, port, name, externalTrafficPolicy='Local')}:80"
    wait_for_states(cluster, *["open"] * 3)

    for binary in (lbd_binary(), released_binary()):
        for name, port in ports.items():
            mark = router.process.mark()
            change(cluster, binary, name)
            router.process.wait_for_line(RENEWAL.format(port), since=mark)
            wait_for_states(cluster, *["open"] * 3)
            for each in ports.values():
                wait_for_page(router, each)
            assert router.forwards() == targets
    assert "PortForwardRemoved" not in str(cluster.events("default"))
    assert "PortForwardFailed" not in str(cluster.events("default"))

    change(cluster, lbd_binary(), "raspberry")
    cluster.delete_services()
    wait_until_removed(cluster, router)


@pytest.mark.parametrize("method", ["PCP", "UPnP"])
def test_the_release_renews_and_removes_the_forwards_after_a_downgrade(cluster, router, method):
    """It starts from the saved state alone. One forward is open, and one is closing."""
    router.start(method)
    change(cluster, lbd_binary())
    kept = expose(cluster, "kept", 8001)
    expose(cluster, "deleted", 8002)
    wait_for_states(cluster, "open", "open")
    wait_until_saved(cluster, 2)
    with without_requests(router.namespace):
        cluster.delete_services("default/deleted")
        eventually("it is closing", lambda: "isClosing" in str(cluster.leases()["lbd-forwards"]))
        cluster.control.stop()
        cluster.stop_all()
    assert router.forwards().keys() == {8001, 8002}

    mark = router.process.mark()
    for node in cluster.nodes.values():
        node.process.argv[0] = str(released_binary())
        node.start()
    router.process.wait_for_line(RENEWAL.format(8001), since=mark)
    cluster.control.start()
    eventually("the closing one is removed", lambda: router.forwards() == {8001: f"{kept}:80"})
    wait_for_states(cluster, "open")
    wait_for_page(router, 8001)

    annotate(cluster, "kept", None)
    wait_until_removed(cluster, router)
