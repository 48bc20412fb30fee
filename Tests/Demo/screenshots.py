"""`make screenshots`: pictures of a real daemon's web page. The arguments are their folder and README's picture."""

from __future__ import annotations

import contextlib
import itertools
import json
import sys
import tempfile
import time
from pathlib import Path

import yaml
from lab import household
from lab.browser import Browser
from lab.cluster import Cluster
from lab.fixtures import running
from lab.kube import MANIFEST
from lab.node import UNPROBED, LbdNode
from lab.standin.control import StandInControlPlane
from lab.standin.health import healthy_proxies
from lab.waiting import eventually

_LONG_NAMES = (
    "a-release-of-the-kube-prometheus-stack-alertmanager-operated-v2", "audiobookshelf-audiobookshelf-web",
    "anapplicationwhosenamehasnohyphenandisaslongaskubernetesallows0",
)


def invent_week(node: LbdNode) -> None:
    """Gives a stopped daemon a past: its real incident two days ago, another one, and a night in which it was off."""
    path = Path(node.settings["state"]) / "history/incidents.json"
    record = json.loads(path.read_text())
    availability, now, day = record["availability"], int(time.time()), 86_400
    outage = next(each for each in reversed(availability["past"]) if each.get("node") == "raspberry")
    crash = {
        "id": "pods/home/jellyfin", "kind": "no-endpoints", "title": "Jellyfin was down", "apps": ["Jellyfin"],
        "effects": "Jellyfin is up again.", "details": [],
    }
    for incident, start, seconds in ((crash, now - 5 * day, 600), (outage, now - 2 * day, 16_000)):
        incident |= {"start": start, "causeEnd": start + seconds, "end": start + seconds}
    availability["past"] = [crash, outage]
    down = {"app/Jellyfin": crash, "app/Photos": outage, "node/raspberry": outage}
    # An outage without an incident would be drawn as planned.
    anchor = "invented"
    for key in availability["tracks"]:
        changes = [(now - 8 * day, "up"), (now - 4 * day, "unknown"), (now - 4 * day + 25_000, "up")]
        if key in down:
            changes += [(down[key]["start"], "down"), (down[key]["end"], "up")]
        availability["tracks"][key] = [
            {"time": at, "state": state} | ({"incident": anchor} if state == "down" else {})
            for at, state in sorted(changes)
        ]
    path.write_text(json.dumps(record))


def take(cluster: Cluster, browser: Browser, folder: Path, readme: Path) -> None:
    """Leads the cluster through its states, and takes each one wide and narrow, light and dark."""
    node = cluster.nodes["gooseberry"]

    def shoot(scene: str, named_count: int, *texts: str) -> None:
        eventually("the names", lambda: sum("names" in each for each in node.status()["services"]) == named_count)
        eventually(scene, lambda: all(text in browser.text() for text in texts))
        eventually("the end of the highlights", lambda: browser.evaluate("!document.getAnimations().length"))
        for width, scheme in itertools.product((390, 1280), ("dark", "light")):
            browser.show_as(width, is_dark=scheme == "dark")
            path = folder / f"{scene}-{width}-{scheme}.png"
            browser.picture(path)
            print(path, flush=True)

    browser.open(f"http://{node.host.address}:7472/")
    shoot("empty", 0, "No apps yet")
    household.install(cluster)
    shoot("six", 6, "All apps are up", "grafana.local", *household.TITLES)
    cluster.lan.isolate("raspberry")
    shoot("dead-node", 6, "Photos is down", "raspberry is unreachable since")
    cluster.lan.rejoin("raspberry")
    shoot("node-back", 6, "All apps are up", "raspberry was unreachable")
    node.wait_for_line("^raspberry was unreachable")
    node.stop()
    invent_week(node)
    node.start()
    shoot("week", 6, "All apps are up", "Jellyfin was down")
    cluster.lan.isolate("raspberry")
    shoot("week-and-dead-node", 6, "Photos is down", "raspberry is unreachable since")
    browser.picture(readme, until="#nodes")
    cluster.lan.rejoin("raspberry")
    eventually("the return", lambda: "All apps are up" in browser.text())
    cluster.lan.isolate(node.name)
    eventually("the incident", lambda: "is cut off" in node.page())
    (folder / "cut-off.html").write_text(node.page())
    cluster.lan.rejoin(node.name)
    browser.open(f"file://{(folder / 'cut-off.html').resolve()}")
    shoot("cut-off", 6, "gooseberry is cut off")
    browser.open(f"http://{node.host.address}:7472/")
    for number, each in enumerate(cluster.nodes.values(), 1):
        each.host.namespace.ip("address", "add", f"10.80.255.{number}/16", "dev", "eth0")
    cluster.pools(
        "address-pools:\n- {name: home, protocol: layer2, addresses: [192.168.2.128/25]}\n"
        "- {name: lab, protocol: layer2, addresses: [10.80.0.0/22]}\n"
    )
    cluster.pods(cluster.namespace("lab"), "web", cluster.nodes)
    cluster.services("lab", [*_LONG_NAMES, *(f"camera-{number}" for number in range(291))])
    shoot("three-hundred", 300, "All apps are up", "300 Services")


def main(folder: Path, readme: Path) -> None:
    """Makes the cluster, and removes it afterwards."""
    folder.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as ends:
        work = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="lbd-screenshots-")))
        plane = ends.enter_context(running(lambda namespace: StandInControlPlane(namespace, work / "control")))
        plane.apply(*yaml.safe_load_all(MANIFEST.read_text()))
        cluster = ends.enter_context(contextlib.closing(Cluster(plane, work, UNPROBED))).start()
        ends.enter_context(healthy_proxies(cluster.lan))
        take(cluster, ends.enter_context(Browser(cluster.lan.client, work)), folder, readme)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
