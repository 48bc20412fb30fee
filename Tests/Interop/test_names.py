"""Services have names in .local: the real Avahi on each node, and on the client that asks."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from lab.avahi import Avahi
from lab.browser import Browser
from lab.cluster import Cluster
from lab.node import UNPROBED, LbdNode
from lab.pools import POOL
from lab.waiting import eventually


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
    assert told["notes"] == ["not published, since another host has the name: printer.local"] and not told["problems"]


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


def test_one_node_whose_avahi_and_api_server_come_and_go(single: LbdNode, tmp_path: Path) -> None:
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    with Avahi(single.lan.client, tmp_path) as client, Avahi(single.host, tmp_path) as avahi:
        avahi.daemon.end()
        there = {"web.local": single.start().serve()}
        (note,) = single.status()["notes"]
        assert "Avahi is not running" in note and not single.status()["problems"]
        for ended in ([], [avahi.daemon], [avahi.bus, avahi.daemon]):
            for process in ended:
                process.end()
            avahi.start()
            client.forget()
            eventually("the name", lambda: client.resolve(there) == there, 30)
        single.control.stop()
        single.restart()
        client.forget()
        assert client.resolve(there) == there
        single.write_settings(names=False)
        single.restart()
        eventually("no name", lambda: not client.resolve(there), 30)
        assert "notes" not in single.status()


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
            assert "Photos is down: it has no ready pods" in browser.text("#summary")
        browser.picture(tmp_path / "door.png")
        browser.click("Open pihole")
        is_there = "location.href === 'http://pihole.local/' && document.readyState === 'complete'"
        eventually("the Service", lambda: browser.evaluate(is_there))
        assert browser.text().startswith("hello from web-")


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
