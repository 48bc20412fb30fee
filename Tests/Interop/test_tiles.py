"""The page's first screen, as the household sees it."""

import re
import time

import pytest
from lab import household, mdns
from lab.browser import Browser
from lab.household import ports
from lab.lan import Host
from lab.namespace import Namespace
from lab.node import UNPROBED
from lab.page import cards, tiles
from lab.pools import POOL
from lab.standin.health import healthy_proxies
from lab.waiting import eventually

pytestmark = pytest.mark.standin

PAGE = "http://192.168.2.11:7472/"


def page(host, url=PAGE):
    return host.namespace.run("curl", "-s", "--max-time", "10", url, check=False).stdout


def wait_for_tiles(host, expected, url=PAGE):
    """`expected` has the link of each tile that is up, and the words on any other, by title."""

    def are_shown():
        assert tiles(page(host, url)) == expected
        return True

    eventually("the tiles", are_shown, 60)


TILES = {
    "Grafana": "http://kube-prometheus-stack-grafana.local/", "Home Assistant": "http://home-assistant.local:8123/",
    "Jellyfin": "http://jellyfin.local:8096/", "Nextcloud": "https://nextcloud.example.org/",
    "Photos": "http://photos.home.arpa/", "Pi-hole": "http://pihole.local/",
}


@pytest.fixture
def home(standin_cluster):
    cluster = standin_cluster()
    with healthy_proxies(cluster.lan):
        household.install(cluster)
        wait_for_tiles(cluster.lan.client, TILES)
        yield cluster


def test_an_ingress_is_as_well_as_its_backend(cluster):
    """With the real API server, and without the other features that read Ingresses."""
    node = cluster.nodes["gooseberry"]
    node.write_settings(names=False, bypass=False)
    node.restart()
    namespace = cluster.namespace()
    cluster.pods(namespace, "traefik", cluster.nodes)
    cluster.service(namespace, "traefik")
    cluster.service(namespace, "photos", type="ClusterIP")
    cluster.service(namespace, "nas", type="ExternalName", externalName="nas.example.org", selector=None)
    for name in ("photos", "nas"):
        cluster.route(namespace, name, [f"{name}.home.arpa"], cluster.address(namespace, "traefik"))
    wait_for_tiles(cluster.lan.client, {"Photos": "starting: Not running", "Nas": "not known: May not work"})
    cluster.pods(namespace, "photos", ["raspberry"])
    wait_for_tiles(cluster.lan.client, {"Photos": "http://photos.home.arpa/", "Nas": "not known: May not work"})
    time.sleep(1)
    cluster.control.delete(f"/api/v1/namespaces/{namespace}/pods/photos-raspberry?gracePeriodSeconds=0")
    wait_for_tiles(cluster.lan.client, {"Photos": "down: Not running", "Nas": "not known: May not work"})
    text = page(cluster.lan.client)
    assert "Photos is down</h1>" in text and "its Service photos has no ready pods" in text


def test_a_tile_is_down_with_its_node_while_kubernetes_calls_the_pod_ready(home):
    home.lan.isolate("raspberry")
    wait_for_tiles(home.lan.client, TILES | {"Photos": "down: Its node is offline"})


def test_ports_and_annotations(standin_cluster):
    cluster = standin_cluster()
    cluster.pods(cluster.namespace("home"), "web", cluster.nodes)
    for name, numbers, annotations in (
        ("unifi", ports(inform=8080, https=8443), {}),
        ("portainer", ports(edge=8000, http=9000), {}),
        ("mosquitto", ports(mqtt_ws=8080), {}),
        ("plex", ports(http=80, pms=32400), {"lbd.io/web-port": "pms", "lbd.io/title": "🎬 Films & <TV>"}),
        ("hidden", ports(http=80), {"lbd.io/tile": "false"}),
        ("typo", ports(http=80), {"lbd.io/web-port": "htpp", "lbd.io/tile": "no"}),
    ):
        cluster.service("home", name, "web", ports=numbers, annotations=annotations)
    wait_for_tiles(cluster.lan.client, {
        "Unifi": "https://unifi.local:8443/", "Portainer": "http://portainer.local:9000/",
        "Films & <TV>": "http://plex.local:32400/", "Typo": "http://typo.local/",
    })
    text = page(cluster.lan.client)
    assert cards(text).keys() - tiles(text).keys() == {"Hidden", "Mosquitto"} and "hidden.local" not in text
    assert "lbd.io/web-port: htpp&quot; is ignored" in text and "lbd.io/tile: no&quot; is ignored" in text


def test_visitors_in_other_networks_get_links_that_resolve(single):
    """The guest is on a second interface of the node, which comes later. The other visitor is behind the router."""
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED, metrics={"listen": "0.0.0.0:7472"})
    address = single.start().serve()
    guest = Host("guest", 0, Namespace("guest"))
    try:
        node = single.host.namespace
        node.ip("link", "add", "eth1", "type", "veth", "peer", "name", "eth0", "netns", guest.namespace.name)
        for namespace, interface, own in ((node, "eth1", "192.168.7.11"), (guest.namespace, "eth0", "192.168.7.50")):
            namespace.ip("address", "add", f"{own}/24", "dev", interface)
            namespace.ip("link", "set", interface, "up")
        wait_for_tiles(guest, {"Web": "http://web.local/"}, "http://192.168.7.11:7472/")
        eventually("the name there", lambda: mdns.answers(guest, "web.local") == {"192.168.7.11": address}, 30)
    finally:
        guest.namespace.delete()
    router = Host("router", 1, single.lan.switch)
    router.namespace.ip("address", "add", "172.20.0.5/32", "dev", "lan")
    router.namespace.ip("route", "add", single.host.address, "dev", "lan", "src", "172.20.0.5")
    wait_for_tiles(router, {"Web": f"http://{address}/"})


def test_the_cause_and_what_is_down_fit_the_first_screen(home, tmp_path):
    home.pods("home", "last", ["raspberry"])
    home.service("home", "z" * 63, "last")
    wait_for_tiles(home.lan.client, TILES | {"Z" + "z" * 62: f"http://{'z' * 63}.local/"})
    time.sleep(1)
    home.control.delete("/api/v1/namespaces/home/pods/last-raspberry?gracePeriodSeconds=0")
    wait_for_tiles(home.lan.client, TILES | {"Z" + "z" * 62: "down: Not running"})
    with Browser(home.lan.client, tmp_path) as browser:
        browser.open(PAGE)

        def each(selector, value):
            return browser.evaluate(f"[...document.querySelectorAll('{selector}')].map((one) => {value})")

        for width in (1280, 390):
            browser.show_as(width)
            assert browser.evaluate("document.documentElement.scrollWidth") == width
            cause, down = each("#problems, [data-state=down]", "one.getBoundingClientRect().bottom")
            assert cause < down < 800 and down <= min(each("[data-state=up]", "one.getBoundingClientRect().bottom"))
            assert max(each(".well .head b, .head span", "one.offsetHeight")) < 36, "one line each"
            assert max(each(".pool", "one.offsetHeight")) < 100
        assert each(".well a.head b", "one.textContent") == household.TITLES
        assert len(set(each(".well .head i", "getComputedStyle(one).backgroundColor"))) == len(TILES)
        assert "kubectl -n home get pods" in browser.text("#problems code")
        assert not re.search('gossip|"', browser.text("#past"))
        for addresses in each(".card", "[...one.querySelectorAll('b')].map((b) => b.textContent)"):
            assert addresses == sorted(addresses)
        assert set(browser.evaluate("performance.getEntriesByType('resource').map((one) => one.name)")) <= {PAGE}
        assert browser.errors() == []


@pytest.mark.parametrize("has_script", [True, False])
def test_the_keyboard_keeps_its_place(home, tmp_path, has_script):
    with Browser(home.lan.client, tmp_path, has_script=has_script) as browser:
        browser.open(PAGE)
        browser.press("TAB", "TAB")
        assert "Grafana" in browser.text(":focus")
        eventually("the pool", lambda: browser.press("TAB") or "6 used" in browser.text(":focus"))
        browser.press("ENTER")
        # The photos lose their pod, so a section with problems appears above the pools.
        home.service("home", "new", "web")
        home.control.delete("/api/v1/namespaces/home/pods/immich-raspberry?gracePeriodSeconds=0")
        if has_script:
            eventually("the change", lambda: "7 used" in browser.text("#pools") and "1 problem" in browser.text())
        else:
            time.sleep(3)
        assert "used" in browser.text(":focus") and "home/pihole" in browser.text("#pools")
