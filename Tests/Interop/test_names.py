"""Services have names in .local: beside the real Avahi on each node, and with it on the client that asks."""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from lab import mdns, objects
from lab.avahi import Avahi
from lab.browser import Browser
from lab.cluster import Cluster
from lab.node import UNPROBED, LbdNode
from lab.pools import POOL
from lab.waiting import eventually

pytestmark = pytest.mark.standin


class Home:
    """A cluster with Avahi on every host. The client is a printer, by its name."""

    def __init__(self, cluster: Cluster, folder: Path, ends: ExitStack) -> None:
        self.cluster = cluster
        self.client = ends.enter_context(Avahi(cluster.lan.client, folder, "printer"))
        self.avahis = {name: ends.enter_context(Avahi(node.host, folder)) for name, node in cluster.nodes.items()}
        for node in cluster.nodes.values():
            # It would find a new bus only after a while.
            node.restart()

    def wait_for(self, *names: str) -> None:
        """Waits until all nodes publish these names and no others."""
        for node in self.cluster.nodes.values():
            eventually(f"the names on {node.name}", lambda node=node: _assert_names(node, set(names)), 60)


def _assert_names(node: LbdNode, names: set[str]) -> bool:
    assert {name for service in node.status()["services"] for name in service.get("names", [])} == names
    return True


def _answers(cluster: Cluster, name: str) -> dict[str, str]:
    """What each node answers for `name`."""
    found = mdns.answers(cluster.lan.client, name)
    return {node.name: found[node.host.address] for node in cluster.nodes.values() if node.host.address in found}


def _notes(node: LbdNode) -> str:
    return "\n".join(node.status().get("notes", []))


def _replace_daemons(cluster: Cluster, stored: str) -> None:
    """Starts new daemons without any local memory, once the Lease has this text."""
    eventually("the Lease", lambda: stored in str(cluster.leases().get("lbd-names")))
    for node in cluster.nodes.values():
        node.stop()
        node.saved.unlink()
    for node in cluster.nodes.values():
        node.start()


@pytest.fixture
def home_of(tmp_path: Path) -> Iterator[Callable[[Cluster], Home]]:
    """Gives a cluster its Avahis."""
    with ExitStack() as ends:
        yield lambda cluster: Home(cluster, tmp_path, ends)


@pytest.fixture
def home(standin_cluster: Callable[..., Cluster], home_of: Callable[[Cluster], Home]) -> Home:
    """Three nodes without Services."""
    return home_of(standin_cluster())


def test_a_name_outlasts_its_owner_and_goes_with_its_service(home: Home) -> None:
    cluster = home.cluster
    _, address = cluster.expose()
    home.wait_for("web.local")
    there = {"web.local": address}
    assert home.client.resolve(there) == there
    owner = cluster.owner(address)
    with cluster.sniffer.move(address):
        for fault in (owner.restart, owner.kill, lambda: cluster.lan.isolate(owner.name)):
            fault()
            # A goodbye empties caches after a second.
            end = time.monotonic() + 1.5
            while time.monotonic() < end:
                assert home.client.resolve(there) == there
    home.client.forget()
    assert home.client.resolve(there) == there
    cluster.delete_services()
    eventually("the name is gone", lambda: not home.client.resolve(there), 30)


def test_names_of_other_hosts_and_services_stay_theirs(cluster: Cluster, home_of: Callable[[Cluster], Home]) -> None:
    """With the real API server, which has the times of creation, the Ingresses and the account's rights."""
    home = home_of(cluster)
    younger, older = sorted((cluster.namespace(), cluster.namespace()))
    cluster.service(older, "web")
    cluster.service(older, "printer")
    cluster.service(older, "raspberry")
    cluster.service(older, "hidden", annotations={"lbd.io/names": "false"})
    cluster.service(older, "dns", annotations={"external-dns.alpha.kubernetes.io/hostname": "a.example, Pihole.local."})
    addresses = {name: cluster.address(older, name, 60) for name in ("web", "printer", "raspberry", "dns")}
    path = f"/apis/networking.k8s.io/v1/namespaces/{older}/ingresses"
    rules = [{"host": "photos.local"}, {"host": "photos.example"}]
    cluster.control.api("POST", path, {"metadata": {"name": "photos"}, "spec": {"rules": rules}})
    status = {"loadBalancer": {"ingress": [{"ip": addresses["web"]}]}}
    cluster.control.api("PATCH", f"{path}/photos/status", {"status": status})
    expected = {
        "web.local": addresses["web"], "photos.local": addresses["web"], "dns.local": addresses["dns"],
        "pihole.local": addresses["dns"], f"printer-{older}.local": addresses["printer"],
        f"raspberry-{older}.local": addresses["raspberry"],
    }
    home.wait_for(*expected)
    cluster.service(younger, "web")
    expected[f"web-{younger}.local"] = cluster.address(younger, "web", 30)
    home.wait_for(*expected)
    expected["raspberry.local"] = cluster.nodes["raspberry"].host.address
    assert home.client.resolve(expected) == expected
    assert home.avahis["blackberry"].resolve(["printer.local"]) == {"printer.local": cluster.lan.client.address}
    told = cluster.nodes["blackberry"].status()
    assert not told["problems"]
    assert {note.partition(" ")[0]: note.partition(": ")[2].partition(";")[0] for note in told["notes"]} == {
        "printer.local": f"the device at {cluster.lan.client.address} has used that name within 30 days",
        "raspberry.local": "a node has that name", "web.local": f"Service {older}/web has that name",
    }


def test_both_families_and_another_address(six: Cluster, home_of: Callable[[Cluster], Home]) -> None:
    home = home_of(six)
    namespace = six.namespace()
    six.service(namespace, "web", ipFamilies=["IPv4", "IPv6"], ipFamilyPolicy="RequireDualStack")
    six.service(namespace, "printer", ipFamilies=["IPv6"])
    home.wait_for("web.local", f"printer-{namespace}.local")
    found = [home.client.resolve(["web.local"], family)["web.local"] for family in (4, 6)]
    assert found == six.ingress(namespace, "web")
    wish = {"metadata": {"annotations": {"metallb.io/loadBalancerIPs": f"192.168.2.200,{found[1]}"}}}
    six.control.api("PATCH", f"/api/v1/namespaces/{namespace}/services/web", wish)
    eventually("the new one", lambda: home.client.resolve(["web.local"]) == {"web.local": "192.168.2.200"}, 30)
    eventually("all nodes agree", lambda: _answers(six, "web.local") == dict.fromkeys(six.nodes, "192.168.2.200"))
    home.wait_for("web.local", f"printer-{namespace}.local")
    for node in six.nodes.values():
        assert "web.local" not in node.tail(1000) + _notes(node), "a new address is no conflict"


def test_the_missing_family_is_denied(six: Cluster, home_of: Callable[[Cluster], Home]) -> None:
    home = home_of(six)
    home.client.daemon.end()
    namespace = six.namespace()
    six.service(namespace, "four")
    six.service(namespace, "six", ipFamilies=["IPv6"])
    home.wait_for("four.local", "six.local")
    addresses = six.addresses(namespace)
    for version in (4, 6):
        assert mdns.resolve_both(six.lan.client, "four.local", version) == {mdns.A: addresses["four"], mdns.AAAA: None}
        assert mdns.resolve_both(six.lan.client, "six.local", version) == {mdns.A: None, mdns.AAAA: addresses["six"]}


@pytest.mark.parametrize("hears_the_change", [True, False])
def test_a_node_without_the_api_server_gives_no_stale_address(home: Home, hears_the_change: bool) -> None:
    """web moves, old is deleted, and other Services get their addresses. The node's link stays up, so it learns of
    that from the other nodes' mDNS at once, or else from its own silent watches."""
    cluster = home.cluster
    namespace = cluster.namespace()
    before = cluster.services(namespace, ["web", "old"])
    home.wait_for("web.local", "old.local")
    stale = next(node for node in cluster.nodes.values() if node.name != cluster.leader())
    others = [name for name in cluster.nodes if name != stale.name]
    drops = [("-i", "mgmt0", "-p", "tcp", "-s", "10.77.0.1")]
    if not hears_the_change:
        drops.append(("-p", "udp", "--sport", str(mdns.PORT)))
        stale.host.namespace.run("ip6tables", "-I", "INPUT", *drops[1], "-j", "DROP")
    for drop in drops:
        stale.host.namespace.run("iptables", "-I", "INPUT", *drop, "-j", "DROP")
    wish = {"metadata": {"annotations": {"metallb.io/loadBalancerIPs": "192.168.2.200"}}}
    cluster.control.api("PATCH", f"/api/v1/namespaces/{namespace}/services/web", wish)
    cluster.delete_services(f"{namespace}/old")
    for name, address in before.items():
        cluster.service(namespace, f"after-{name}", loadBalancerIP=address)
        eventually("the next Service", lambda: _answers(cluster, f"after-{name}.local").keys() == set(others))
    if not hears_the_change:
        eventually("the node gives up", lambda: "until it reaches the API server" in _notes(stale), 90)
    for _ in range(4):
        assert set(_answers(cluster, "web.local").values()) <= {"192.168.2.200"}
        assert _answers(cluster, "old.local") == {}
    eventually("the client", lambda: home.client.resolve(["web.local"]) == {"web.local": "192.168.2.200"})
    stale.host.namespace.run("iptables", "-D", "INPUT", *drops[0], "-j", "DROP")
    home.wait_for("web.local", "after-web.local", "after-old.local")
    eventually("all nodes", lambda: _answers(cluster, "web.local") == dict.fromkeys(cluster.nodes, "192.168.2.200"))
    for node in cluster.nodes.values():
        assert "not published" not in node.tail(1000), "another node is no device"


def test_a_device_keeps_its_name_while_it_is_off(home: Home, tmp_path: Path) -> None:
    cluster = home.cluster
    namespace = cluster.namespace("home")
    with Avahi(cluster.lan.add_client("pihole", 60), tmp_path) as pi:
        cluster.service(namespace, "pihole")
        home.wait_for("pihole-home.local")
        pi.daemon.end()
        cluster.service(namespace, "web")
        home.wait_for("pihole-home.local", "web.local")
        _replace_daemons(cluster, "pihole.local ")
        home.wait_for("pihole-home.local", "web.local")
        assert _answers(cluster, "pihole.local") == {}
        pi.start()
        assert home.client.resolve(["pihole.local"]) == {"pihole.local": "192.168.2.60"}
    assert "`kubectl -n lbd-system delete lease lbd-names`" in _notes(cluster.nodes["raspberry"])
    cluster.control.delete(f"{objects.LEASES}/lbd-names")
    home.wait_for("pihole.local", "pihole-home.local", "web.local")


def test_whoever_had_a_name_first_keeps_it(home: Home, tmp_path: Path) -> None:
    """The printer is off when its Service is created; the laptop comes after its Service."""
    cluster = home.cluster
    home.client.forget()
    home.client.daemon.end()
    addresses = cluster.services(cluster.namespace("home"), ["printer", "laptop"])
    home.wait_for("printer-home.local", "laptop.local")
    with Avahi(cluster.lan.add_client("laptop", 60), tmp_path) as laptop:
        laptop.daemon.wait_for_line("Host name is laptop-2.local", 20)
        assert laptop.resolve(["laptop.local"]) == {"laptop.local": addresses["laptop"]}


def test_a_name_stays_with_its_service_over_a_reinstall(home: Home) -> None:
    cluster = home.cluster
    for namespace in ("home", "staging"):
        cluster.service(cluster.namespace(namespace), "wiki")
    expected = {"wiki.local": cluster.address("home", "wiki"), "wiki-staging.local": cluster.address("staging", "wiki")}
    home.wait_for(*expected)
    cluster.delete_services("home/wiki")
    cluster.service("home", "later")
    home.wait_for("wiki-staging.local", "later.local")
    _replace_daemons(cluster, "wiki.local home/wiki ")
    home.wait_for("wiki-staging.local", "later.local")
    assert _answers(cluster, "wiki.local") == {}
    assert "in case home/wiki is reinstalled" in _notes(cluster.nodes["raspberry"])
    cluster.service("home", "wiki")
    home.wait_for(*expected, "later.local")
    assert home.client.resolve(expected) == expected | {"wiki.local": cluster.address("home", "wiki")}


def test_the_status_says_why_a_name_is_left_out(home: Home) -> None:
    cluster = home.cluster
    namespace = cluster.namespace("home")
    cluster.service(namespace, "traefik", annotations={"external-dns.kubernetes.io/hostname": "my_app.local"})
    hosts = ["raspberry.local", "*.apps.local", "photos.local", "photos.example"]
    cluster.route(namespace, "apps", hosts, cluster.address(namespace, "traefik"))
    cluster.route(namespace, "new", ["new.local"], None)
    cluster.route(namespace, "other", ["other.local"], "192.168.2.11")
    home.wait_for("traefik.local", "photos.local")

    def is_explained() -> bool:
        assert [note.partition(";")[0] for note in _notes(cluster.nodes["raspberry"]).splitlines()] == [
            "my_app.local is not published for Service home/traefik: it is not a host name",
            "raspberry.local is not published for Ingress home/apps: a node has that name",
            "*.apps.local is not published for Ingress home/apps: mDNS has no wildcards",
            "new.local is not published for Ingress home/new: the Ingress has no address in its status",
            "other.local is not published for Ingress home/other: the address in the Ingress's status is not one of "
            "lbd's",
        ]
        return True

    eventually("a note for each", is_explained)


def test_one_node_whose_avahi_and_api_server_come_and_go(single: LbdNode, tmp_path: Path) -> None:
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    address = single.start().serve()

    def is_published() -> bool:
        return mdns.answers(single.lan.client, "web.local") == {single.host.address: address}

    eventually("the name without Avahi", is_published)
    with Avahi(single.lan.client, tmp_path) as client, Avahi(single.host, tmp_path) as own:
        both = {"web.local": address, f"{single.name}.local": single.host.address}
        assert client.resolve(both) == both
        assert own.resolve(["web.local"]) == {"web.local": address}
    single.control.stop()
    single.restart()
    eventually("the name from memory", is_published)
    single.write_settings(names=False)
    single.restart()
    assert "notes" not in eventually("the daemon", single.status)
    assert mdns.resolve_both(single.lan.client, "web.local") == {}


def test_a_taken_port_and_bad_packets(single: LbdNode) -> None:
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    with single.host.namespace.entered():
        exclusive = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with exclusive:
        exclusive.bind(("", mdns.PORT))
        address = single.start().serve()
        assert "Address already in use" in _notes(single)
    client = single.lan.client
    eventually("the name", lambda: mdns.answers(client, "web.local"))
    good = mdns.query("web.local", mdns.A)
    with mdns.group_socket(client) as sender:
        for packet in [good, good[:15], good[:12] + b"\xc0\x0c" + good[-4:], b"\xff" * 1400] * 5000:
            sender.sendto(packet, (mdns.GROUPS[4], mdns.PORT))
    eventually("the name", lambda: mdns.answers(client, "web.local") == {single.host.address: address})
    metrics = client.namespace.run("curl", "-s", f"http://{single.host.address}:7472/metrics").stdout
    assert int(metrics.partition('lbd_dropped_total{protocol="mdns"} ')[2].split()[0]) > 0
    assert not _notes(single)


def test_the_page_opens_a_service_by_its_name(home: Home, tmp_path: Path) -> None:
    cluster = home.cluster
    namespace = cluster.namespace("home")
    cluster.pods(namespace, "web", cluster.nodes)
    addresses = cluster.services(namespace, ["pihole", "jellyfin"])
    cluster.service(namespace, "photos")
    home.wait_for("pihole.local", "jellyfin.local", "photos.local")
    eventually("its pods", lambda: cluster.curl(addresses["pihole"]))
    hosts = home.client.resolve(["raspberry.local", "pihole.local"])
    assert cluster.nodes["raspberry"].status()["page"] == f"http://{hosts['raspberry.local']}:7472/"
    routers = [f"raspberry.{domain}" for domain in ("fritz.box", "lan", "home", "home.arpa")]
    hosts |= dict.fromkeys(routers, hosts["raspberry.local"])
    with Browser(cluster.lan.client, tmp_path, hosts=hosts) as browser:
        for name in (*routers, "raspberry.local"):
            browser.open(f"http://{name}:7472/")
            assert "Photos\nstarting" in browser.text()
        browser.picture(tmp_path / "door.png")
        browser.click("Pihole")
        is_there = "location.href === 'http://pihole.local/' && document.readyState === 'complete'"
        eventually("the Service", lambda: browser.evaluate(is_there))
        assert browser.text().startswith("hello from web-")


def test_the_page_opens_by_the_name_that_avahi_gave_the_node(single: LbdNode, tmp_path: Path) -> None:
    single.start()
    name = f"{single.name}-2.local"
    with Avahi(single.lan.client, tmp_path, single.name) as client, Avahi(single.host, tmp_path):
        address = client.resolve([name])[name]
    argv = ("curl", "-s", "--noproxy", "*", "--resolve", f"{name}:7472:{address}", f"http://{name}:7472/")
    eventually("the page", lambda: "<h1>" in single.lan.client.namespace.run(*argv, check=False).stdout, 30)


def test_three_hundred_names(home: Home) -> None:
    cluster = home.cluster
    for number, node in enumerate(cluster.nodes.values(), 1):
        node.host.namespace.ip("address", "add", f"10.80.255.{number}/16", "dev", "eth0")
    cluster.pools("address-pools: [{name: large, protocol: layer2, addresses: [10.80.0.0/22]}]\n")
    addresses = cluster.services(cluster.namespace(), [f"app-{number}" for number in range(300)])
    expected = {f"{name}.local": address for name, address in addresses.items()}
    home.wait_for(*expected)
    home.client.forget()
    assert home.client.resolve(expected) == expected
