"""The page and the metrics of a node, as browsers, Prometheus and rude clients see them."""

from __future__ import annotations

import json
import re
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
import yaml
from lab.browser import Browser
from lab.cluster import Cluster
from lab.node import LbdNode, lbd_binary
from lab.process import Process
from lab.waiting import eventually

PORT = 7472
MONITORING = Path(__file__).parents[2] / "monitoring"
_IS_LOST = "!document.getElementById('lost').hidden"
"""Whether the page says that its node does not answer."""
APPS = ("pihole", "jellyfin", "home-assistant", "grafana", "nextcloud", "paperless")


@pytest.fixture
def home(standin_cluster: Callable[..., Cluster]) -> Iterator[Cluster]:
    """Three nodes with a few Services."""
    cluster = standin_cluster()
    namespace = cluster.namespace("home")
    cluster.pods(namespace, "web", list(cluster.nodes))
    cluster.services(namespace, APPS)
    eventually("an owner for each address", lambda: len(owned(cluster)) == len(APPS))
    for node in cluster.nodes.values():
        eventually("the names", lambda: sum("names" in each for each in node.status()["services"]) == len(APPS))
    yield cluster


def url(node: LbdNode, path: str = "/") -> str:
    """Where a node's page is."""
    return f"http://{node.host.address}:{PORT}{path}"


def get(cluster: Cluster, node: LbdNode, path: str = "/", *options: str) -> str:
    """What the client gets there, headers included."""
    return cluster.lan.client.namespace.run("curl", "-si", "--max-time", "10", *options, url(node, path)).stdout


def owned(cluster: Cluster) -> dict[str, LbdNode]:
    """The owner of each address."""
    (first, *_) = [node for node in cluster.nodes.values() if node.is_running]
    addresses = [address for service in first.status()["services"] for address in service["addresses"]]
    return {address["address"]: cluster.nodes[address["owner"]] for address in addresses if "owner" in address}


def test_a_failover_shows_while_the_page_is_open(home: Cluster, tmp_path: Path) -> None:
    address, owner = next(iter(owned(home).items()))
    watched = next(node for node in home.nodes.values() if node is not owner)
    with Browser(home.lan.client, tmp_path) as browser:
        browser.open(url(watched))
        assert browser.title == f"All apps are up – lbd on {watched.name}"
        assert browser.text("#summary h1") == "✓\nAll apps are up"
        assert address in browser.text("#nodes")
        browser.picture(tmp_path / "well.png")
        home.lan.isolate(owner.name)
        eventually("the failover on the page", lambda: f"failed over from {owner.name} to " in browser.text("#past"))
        eventually("the dead node", lambda: f"{owner.name} is unreachable since" in browser.text())
        browser.picture(tmp_path / "failover.png")
        assert browser.errors() == []
        assert browser.evaluate(_IS_LOST) is False
        watched.kill()
        eventually("the banner", lambda: browser.evaluate(_IS_LOST))
        assert f"{watched.name} is unreachable." in browser.text("#lost")
        watched.start()
        eventually("the page again", lambda: not browser.evaluate(_IS_LOST), 15)


def test_a_strip_leads_to_its_incident_and_outlives_the_daemon(home: Cluster, tmp_path: Path) -> None:
    node = home.nodes["gooseberry"]
    home.lan.isolate("raspberry")
    node.wait_for_line("^raspberry is unreachable")
    home.lan.rejoin("raspberry")
    node.wait_for_line("^raspberry was unreachable", 60)
    node.stop()
    time.sleep(11)
    node.start()
    file = Path(node.settings["state"]) / "history/incidents.json"

    def states() -> list[str]:
        return [each["state"] for each in json.loads(file.read_text())["availability"]["tracks"]["node/raspberry"]]

    eventually("the time without a daemon", lambda: states()[-4:] == ["down", "up", "unknown", "up"], 90)
    with Browser(home.lan.client, tmp_path, (390, 800)) as browser:
        browser.open(url(node))
        assert browser.evaluate("document.documentElement.scrollWidth <= window.innerWidth") is True
        height = "one.getAttribute('height') || getComputedStyle(one).strokeWidth"
        heights = f"new Set([...document.querySelectorAll('.legend svg > *')].map((one) => {height})).size"
        assert browser.evaluate(heights) == 3, "the states differ in more than their colours"
        is_mark = "document.activeElement.matches('#nodes .strip a')"
        eventually("the mark", lambda: browser.press("TAB") or browser.evaluate(is_mark), pause=0)
        browser.press("ENTER")
        assert browser.text(":target").startswith("raspberry was unreachable")
        assert browser.errors() == []


def test_a_phone_in_the_dark_without_script(home: Cluster, tmp_path: Path) -> None:
    node = home.nodes["raspberry"]
    with Browser(home.lan.client, tmp_path, (390, 800), is_dark=True, has_script=False) as browser:
        browser.open(url(node))
        text = browser.text()
        for address in owned(home):
            assert address in text
        assert all(app.replace("-", " ").title() in browser.text("#nodes") for app in APPS)
        assert browser.evaluate("document.documentElement.scrollWidth <= window.innerWidth") is True
        assert browser.evaluate("matchMedia('(prefers-color-scheme: dark)').matches") is True
        browser.picture(tmp_path / "phone.png")


def test_an_empty_cluster_and_a_full_one(standin_cluster: Callable[..., Cluster], tmp_path: Path) -> None:
    cluster = standin_cluster()
    node = cluster.nodes["raspberry"]
    with Browser(cluster.lan.client, tmp_path) as browser:
        browser.open(url(node))
        assert "0 Services, 0 addresses in use." in browser.text("#admin")
        for number, each in enumerate(cluster.nodes.values(), 1):
            each.host.namespace.ip("address", "add", f"10.80.255.{number}/16", "dev", "eth0")
        cluster.pools(
            "address-pools:\n- {name: home, protocol: layer2, addresses: [192.168.2.128-192.168.2.250]}\n"
            "- {name: <b>large</b>, protocol: layer2, addresses: [10.80.0.0/22]}\n"
        )
        namespace = cluster.namespace()
        cluster.pods(namespace, "web", list(cluster.nodes))
        cluster.services(namespace, [f"app-{number}" for number in range(500)])
        eventually("all of them", lambda: "500 Services, 500 addresses in use." in browser.text("#admin"), 10)
        assert "<b>large</b>" in browser.text("#pools")
        assert browser.errors() == []
        browser.picture(tmp_path / "full.png")


def test_prometheus_reads_three_nodes(home: Cluster, tmp_path: Path) -> None:
    for node in home.nodes.values():
        text = get(home, node, "/metrics").split("\n\n", 1)[1]
        done = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True)
        assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(MONITORING / "alerts.yaml")],
        "scrape_configs": [
            {"job_name": "lbd", "static_configs": [{"targets": [url(node)[7:-1] for node in home.nodes.values()]}]}
        ],
    }
    (tmp_path / "prometheus.yml").write_text(yaml.safe_dump(config))
    client = home.lan.client.namespace
    argv = ["prometheus", f"--config.file={tmp_path}/prometheus.yml", f"--storage.tsdb.path={tmp_path}/data"]
    prometheus = Process("prometheus", client, argv, tmp_path / "prometheus.log")

    def ask(query: str) -> list[dict[str, object]]:
        answer = client.run(
            "curl", "-s", "--data-urlencode", f"query={query}", "http://127.0.0.1:9090/api/v1/query", check=False
        )
        assert answer.stdout.startswith("{"), "Prometheus does not answer yet"
        found: list[dict[str, object]] = json.loads(answer.stdout)["data"]["result"]
        return found

    with ExitStack() as ends:
        ends.callback(prometheus.end)
        prometheus.start()
        eventually("three nodes", lambda: len(ask("up == 1")) == 3, 30)
        # One node alone tells a pool's figures, so that sums are right.
        (total,) = ask("sum(metallb_allocator_addresses_in_use_total)")
        assert total["value"][1] == str(len(APPS))  # type: ignore[index]
        assert len(ask("metallb_speaker_announced")) == len(APPS)
        known = {str(one["metric"]["__name__"]) for one in ask('{job="lbd"}')}  # type: ignore[index]
        rules = (MONITORING / "alerts.yaml").read_text() + (MONITORING / "dashboard.json").read_text()
        used = set(re.findall(r"\b(?:lbd|metallb)_[a-z0-9_]+\b", rules))
        # There are no routers here, and nothing is in maintenance.
        assert {name for name in used - known if "bgp" not in name and not name.endswith("_suppressed")} == set()


def test_the_alert_rules_fire_when_they_should() -> None:
    argv = ["promtool", "test", "rules", MONITORING / "alerts-test.yaml"]
    done = subprocess.run(argv, text=True, capture_output=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_rude_clients_harm_nobody(home: Cluster) -> None:
    """Connections that trickle, a storm of requests, wrong methods, long headers."""
    node = home.nodes["raspberry"]
    host = home.lan.client

    def memory() -> float:
        status = Path(f"/proc/{node.process.pid}/status").read_text()
        return int(re.findall(r"RssAnon:\s+(\d+)", status)[0]) / 1024

    def storm(count: int) -> None:
        with host.namespace.entered():
            for _ in range(count):
                with socket.create_connection((node.host.address, PORT), 5) as connection:
                    connection.sendall(f"GET / HTTP/1.1\r\nHost: {node.host.address}\r\n\r\n".encode())
                    assert connection.recv(64).startswith(b"HTTP/1.1 200 "), "each request is answered"

    assert get(home, node, "/", "-X", "DELETE").startswith("HTTP/1.1 405 ")
    assert get(home, node, "/", "-d", "x" * 100_000).startswith("HTTP/1.1 405 ")
    assert get(home, node, "/", "-H", "Host: example.org").startswith("HTTP/1.1 421 ")
    assert re.match(r"HTTP/1\.1 4(13|31) ", get(home, node, "/", "-H", f"X-Long: {'x' * 60_000}"))
    assert get(home, node, "/../../etc/passwd", "--path-as-is").startswith("HTTP/1.1 404 ")
    tag = re.findall(r'ETag: (".+")', get(home, node))[0]
    assert get(home, node, "/", "-H", f"If-None-Match: {tag}").startswith("HTTP/1.1 304 ")
    assert json.loads(get(home, node, "/status.json").split("\n\n", 1)[1])["node"] == node.name

    before = memory()
    with host.namespace.entered():
        slow = [socket.create_connection((node.host.address, PORT), 5) for _ in range(200)]
    try:
        for _ in range(3):
            for connection in slow:
                try:
                    connection.send(b"G")
                except OSError:
                    pass
            time.sleep(1)
        # Others are served meanwhile: each address has its share of the connections.
        other = home.nodes["blackberry"].host.namespace
        assert other.run("curl", "-s", "--max-time", "3", url(node, "/metrics")).stdout
        assert memory() - before < 1
    finally:
        for connection in slow:
            connection.close()
    eventually("room again", lambda: get(home, node).startswith("HTTP/1.1 200 "), 30)
    with ThreadPoolExecutor(4) as threads:
        for done in [threads.submit(storm, 2_500) for _ in range(4)]:
            done.result()
    eventually("the memory is given back", lambda: memory() - before < 1)
    assert owned(home), "the daemon goes on"


def test_the_past_outlives_a_restart(home: Cluster) -> None:
    node = home.nodes["raspberry"]

    def history() -> list[dict[str, object]]:
        argv = [str(lbd_binary()), "status", "--history", "--json", "--config", str(node.config)]
        done = subprocess.run(argv, text=True, capture_output=True, timeout=10)
        assert done.returncode == 0, done.stderr
        entries: list[dict[str, object]] = json.loads(done.stdout)
        return entries

    eventually("the Services' first owners", lambda: any(entry["kind"] == "move" for entry in history()))
    before = history()
    node.restart()
    eventually("the next daemon", lambda: len(history()) > len(before), 10)
    assert history()[:len(before)] == before
    node.kill()
    node.start()
    eventually("one after a crash", lambda: history()[:1] == before[:1], 10)


@pytest.mark.parametrize("listen, client, expected", [
    ("127.0.0.1:7472", "client", "000"), ("127.0.0.1:7472", "own", "200"), ("none", "own", "000"),
    ("0.0.0.0:7473", "client", "000"),
])
def test_the_key_narrows_it_or_switches_it_off(single: LbdNode, listen: str, client: str, expected: str) -> None:
    single.write_settings(metrics={"listen": listen})
    single.start()
    eventually("the socket", lambda: single.status()["node"] == single.name)
    host = single.lan.client if client == "client" else single.host
    address = "127.0.0.1" if client == "own" else single.host.address
    argv = ("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "--max-time", "3", f"http://{address}:{PORT}/")
    assert host.namespace.run(*argv, check=False).stdout == expected
