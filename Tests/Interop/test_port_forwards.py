"""A client on the Internet reaches a Service through miniupnpd, as long as the annotation asks for that."""

from __future__ import annotations

import itertools
import re
import signal
import socket

import pytest
from lab import objects
from lab.fixtures import folder_of, use
from lab.forwards import ANNOTATION, annotate, behind_router, events, wait_for_states
from lab.lan import NODES
from lab.miniupnpd import METHODS, PUBLIC
from lab.shares import wait_for_carriers
from lab.traffic import Flow, ask
from lab.waiting import HANG_SECONDS, eventually

PORTS = [
    {"name": "https", "port": 443, "targetPort": 8080}, {"name": "game", "port": 25565, "targetPort": 8080},
    {"name": "vpn", "protocol": "UDP", "port": 51820, "targetPort": 8080},
]
_NUMBERS = itertools.count()


class Home:
    """A cluster behind the router, and the Service of one test."""

    def __init__(self, cluster, router):
        self.cluster, self.router = cluster, router
        self.name = f"web-{next(_NUMBERS)}"

    def expose(self, ports, families=("IPv4",), annotations=None):
        service = self.cluster.add_service(
            self.name, self.cluster.echo_pods.values(), type="LoadBalancer", ports=PORTS, ipFamilies=list(families),
            ipFamilyPolicy="SingleStack" if len(families) == 1 else "RequireDualStack",
            annotations=({ANNOTATION: ports} if ports else {}) | (annotations or {}),
        )
        return service["status"]["loadBalancer"]["ingress"][0]["ip"]

    def flow(self, port, address=PUBLIC):
        return Flow(self.router.internet, address, port, socket.SOCK_DGRAM if port == 51820 else socket.SOCK_STREAM)

    def wait_open(self, *ports, address=PUBLIC, timeout=HANG_SECONDS):
        for port in ports:
            eventually(f"port {port} is open", lambda: self.flow(port, address).ask(True, 1), timeout)

    def assert_closed(self, *ports, address=PUBLIC):
        for port in ports:
            with pytest.raises(AssertionError):
                self.flow(port, address).ask(True, 1)

    def wait_asked_by(self, node):
        def nodes():
            return set(re.findall(r'"node":"(\w+)"', str(self.cluster.leases().get("lbd-forwards"))))

        eventually(f"{node.name} has asked", lambda: nodes() == {node.name})


@pytest.fixture(scope="module")
def site(request, folder):
    with behind_router(folder_of(request, folder)) as (cluster, router):
        for node in NODES:
            cluster.add_pod(f"web-{node}", node)
        yield cluster, router


@pytest.fixture
def house(request, site):
    cluster, router = site
    use(request, cluster)
    yield Home(cluster, router)
    cluster.control.start()
    for node in NODES:
        cluster.power_on(node)
        cluster.echo_pods[f"web-{node}"].start()
    cluster.delete_services()
    cluster.wait_settled()
    cluster.wait_fit()
    wait_for_states(cluster)
    assert not router.forwards()


@pytest.mark.parametrize("method", METHODS)
def test_each_protocol_alone_opens_and_closes_the_named_ports(house, method):
    cluster, router, name = house.cluster, house.router, house.name
    router.start(method)
    address = house.expose("443, 51820/udp, 8443:443")
    assert wait_for_states(cluster, "open", "open", "open")[1] == {
        "service": f"default/{name}", "state": "open", "port": "8443/tcp", "target": f"{address}:443",
        "externalAddress": PUBLIC, "via": method.split()[0],
    }
    house.wait_open(443, 8443, 51820)
    house.assert_closed(25565)
    told = f"Normal PortForwarded port 8443/tcp of {PUBLIC} is open to the Internet, and forwarded to default/{name}"
    eventually("the Event", lambda: f"{told} at {address}:443" in events(cluster, name))

    # PCP and NAT-PMP remove by the internal port, which two forwards have.
    for kept in (8443, 443):
        annotate(cluster, name, "443, 8443:443")
        wait_for_states(cluster, "open", "open")
        annotate(cluster, name, f"{kept}:443")
        wait_for_states(cluster, "open")
        assert router.forwards() == {kept: f"{address}:443"}
        house.wait_open(kept)

    annotate(cluster, name, None)
    wait_for_states(cluster)
    house.assert_closed(443, 8443, 51820)
    assert not [each for each in events(cluster, name) if each.startswith("Warning")]


@pytest.mark.parametrize("method", ["PCP", "UPnP"])
def test_ipv6_gets_a_pinhole(house, method):
    cluster = house.cluster
    house.router.start(method)
    address = house.expose("25565, 8443:443", ("IPv6", "IPv4"))
    shown = wait_for_states(cluster, "open", "open", "open")[2]
    assert (shown["externalAddress"], shown["via"]) == (address, method)
    house.wait_open(25565, address=address)
    house.wait_open(25565, 8443)
    house.assert_closed(443, 8443, 51820, address=address)
    # This renews the first one.
    annotate(cluster, house.name, "25565, 51820/udp")
    house.wait_open(25565, 51820, address=address)
    annotate(cluster, house.name, "51820/udp")
    has_lost_nonce = method == "PCP" and "version 2.3.1 " in str(house.router.process.lines())
    if has_lost_nonce:
        # Debian 12's miniupnpd refuses to remove a pinhole that it has renewed. The status must not call it closed.
        wait_for_states(cluster, "open", "open", "closing")
        house.wait_open(25565, address=address)
        house.router.start(method)
    wait_for_states(cluster, "open", "open")
    house.assert_closed(25565, address=address)
    annotate(cluster, house.name, None)
    if has_lost_nonce:
        eventually("IPv4 is closed", lambda: not house.router.forwards())
        house.router.start(method)


@pytest.mark.parametrize("method", METHODS[:3])
def test_a_forward_outlasts_its_owner_and_the_next_one_removes_it(house, method):
    cluster = house.cluster
    house.router.start(method)
    address = house.expose("443")
    house.wait_open(443)
    cluster.wait_known("default", house.name)
    owner = cluster.owner(address)
    house.wait_asked_by(owner)
    cluster.power_off(owner.name)
    house.wait_open(443)
    house.wait_asked_by(cluster.owner(address))
    wait_for_states(cluster, "open")
    assert len(events(cluster, house.name)) == 1
    annotate(cluster, house.name, None)
    wait_for_states(cluster)
    house.assert_closed(443)


@pytest.mark.parametrize(("method", "seconds"), [("PCP", 40), ("NAT-PMP", 40), ("UPnP", 100)])
def test_a_forward_returns_after_the_routers_restart(house, method, seconds):
    """The first two hear its announcement, and do not wait for the renewal after a minute."""
    house.router.start(method)
    house.expose("443")
    wait_for_states(house.cluster, "open")
    house.router.stop()
    house.assert_closed(443)
    house.router.start(method)
    house.wait_open(443, timeout=seconds)


def test_a_renewal_keeps_connections_and_a_new_external_address_is_shown(house):
    house.router.start("PCP")
    house.expose("443")
    house.wait_open(443)
    with house.flow(443).connect(True) as connection:
        house.router.process.wait_for_line("replacing", 100, house.router.process.mark())
        ask(connection)
    house.router.set_external("192.0.1.9")
    house.router.process.signal(signal.SIGUSR1)
    eventually("the Event", lambda: "443/tcp of 192.0.1.9 is open" in str(events(house.cluster, house.name)))
    house.wait_open(443, address="192.0.1.9")


@pytest.mark.parametrize(("method", "families"), [("PCP", ["IPv4"]), ("UPnP", ["IPv4", "IPv6"])])
def test_a_service_that_is_deleted_while_lbd_is_stopped_loses_its_forwards(house, method, families):
    """No node answers ARP or NDP for its addresses, and the router has forgotten them."""
    cluster, router = house.cluster, house.router
    router.start(method)
    address = house.expose("25565", families)
    wait_for_states(cluster, *["open"] * len(families))
    owner = cluster.owner(address)
    cluster.stop_all()
    cluster.delete_services()
    router.namespace.ip("neighbour", "flush", "dev", "lan")
    assert router.forwards()
    for node in cluster.nodes.values():
        if node is not owner:
            node.start()
    eventually("the Lease is empty", lambda: "25565" not in str(cluster.leases()["lbd-forwards"]), 90)
    assert "25565" not in router.namespace.run("nft", "list", "ruleset").stdout


def test_a_forward_follows_the_address_and_spares_the_host_that_has_the_old_one(house):
    cluster, router, client = house.cluster, house.router, house.cluster.lan.client
    router.start("PCP")
    old, new = house.expose("443"), "192.168.2.250"
    wait_for_states(cluster, "open")
    annotate(cluster, house.name, new, key="metallb.io/loadBalancerIPs")
    eventually(f"it has left {old}", lambda: wait_for_states(cluster, "open")[0]["target"] == f"{new}:443")
    house.wait_open(443)

    cluster.stop_all()
    cluster.delete_services()
    client.namespace.ip("address", "add", f"{new}/32", "dev", "eth0")
    router.namespace.ip("neighbour", "flush", "dev", "lan")
    before = router.request_count()
    for node in cluster.nodes.values():
        node.start()
    eventually("lbd tries to remove it", lambda: router.request_count() > before + 2)
    assert client.mac in router.namespace.ip("neighbour", "show", new)
    client.namespace.ip("address", "del", f"{new}/32", "dev", "eth0")


def test_the_node_that_gets_the_routers_traffic_asks_for_a_shared_address(house):
    cluster = house.cluster
    house.router.start("UPnP")
    # The router has the same carrier for each address, but the owners differ.
    pods, share = cluster.echo_pods.values(), {"lbd.io/share": "clients"}
    owners = set()
    for port in range(2000, 2012):
        service = cluster.add_service(
            f"shared-{port}", pods, type="LoadBalancer", ports=PORTS, ipFamilyPolicy="SingleStack", annotations=share
        )
        address = service["status"]["loadBalancer"]["ingress"][0]["ip"]
        wait_for_carriers(cluster, address)
        annotate(cluster, f"shared-{port}", f"{port}:443")
        house.wait_open(port)
        owners |= {each["addresses"][0]["owner"] for each in cluster.nodes[NODES[0]].status()["services"]}
        assert "Warning" not in str(events(cluster, f"shared-{port}"))
        if len(owners) > 1:
            break
    assert len(owners) > 1


def test_kube_vips_annotation_forwards_all_ports_by_the_first_protocol(house):
    house.router.start()
    house.expose(None, annotations={"kube-vip.io/forwardUPNP": "true"})
    assert {each["via"] for each in wait_for_states(house.cluster, "open", "open", "open")} == {"PCP"}
    house.wait_open(443, 25565, 51820)
    house.cluster.control.delete(f"{objects.LEASES}/lbd-forwards")
    eventually("the Lease is back", lambda: "25565" in str(house.cluster.leases().get("lbd-forwards")))


def test_a_restart_of_lbd_closes_nothing_and_renewals_need_no_api_server(house):
    cluster, router = house.cluster, house.router
    router.start()
    address = house.expose("443")
    wait_for_states(cluster, "open")
    owner, mark = cluster.owner(address), router.process.mark()
    owner.restart()
    router.process.wait_for_line("replacing", since=mark)
    cluster.wait_known("default", house.name)
    house.wait_open(443)
    assert "mapping removed" not in str(router.process.lines(mark))
    assert len(events(cluster, house.name)) == 1

    for node in cluster.nodes.values():
        eventually("it is saved", lambda: "externalPort" in node.saved.read_text())
    cluster.control.stop()
    cluster.stop_all()
    router.start()
    for node in cluster.nodes.values():
        node.start()
    house.wait_open(443, timeout=90)
