"""`make screenshots`: pictures of a real daemon's web page. The arguments are their folder and README's picture."""

from __future__ import annotations

import contextlib
import itertools
import sys
import tempfile
from pathlib import Path

import yaml
from lab import household
from lab.browser import Browser
from lab.cluster import Cluster
from lab.fixtures import running
from lab.kube import MANIFEST
from lab.node import UNPROBED
from lab.standin.control import StandInControlPlane
from lab.standin.health import healthy_proxies
from lab.waiting import eventually

_LONG_NAMES = (
    "a-release-of-the-kube-prometheus-stack-alertmanager-operated-v2", "audiobookshelf-audiobookshelf-web",
    "anapplicationwhosenamehasnohyphenandisaslongaskubernetesallows0",
)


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
    shoot("empty", 0, "All is well")
    household.install(cluster)
    shoot("six", 6, "All is well", "grafana.local", *household.TITLES)
    browser.picture(readme, until="#pools")
    cluster.lan.isolate("raspberry")
    shoot("dead-node", 6, "Photos is down", "raspberry is offline")
    cluster.lan.rejoin("raspberry")
    for number, each in enumerate(cluster.nodes.values(), 1):
        each.host.namespace.ip("address", "add", f"10.80.255.{number}/16", "dev", "eth0")
    cluster.pools(
        "address-pools:\n- {name: home, protocol: layer2, addresses: [192.168.2.128/25]}\n"
        "- {name: lab, protocol: layer2, addresses: [10.80.0.0/22]}\n"
    )
    cluster.pods(cluster.namespace("lab"), "web", cluster.nodes)
    cluster.services("lab", [*_LONG_NAMES, *(f"camera-{number}" for number in range(291))])
    shoot("three-hundred", 300, "All is well", "300 Services")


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
