"""docs/install.md on a cluster in which nothing is played."""

from __future__ import annotations

import json
import re
from contextlib import ExitStack
from pathlib import Path

from lab.dhcp import Dnsmasq
from lab.lan import Lan
from lab.node import REPOSITORY
from lab.waiting import eventually
from real_cluster import PAGE, WEB_IMAGE, RealCluster
from rig.machine import Machine
from rig.repository import Repository


def _command(start: str) -> str:
    """The document's first command that begins so. Root needs no sudo."""
    lines = (REPOSITORY / "docs/install.md").read_text().splitlines()
    return next(line for line in lines if line.startswith(start)).replace("sudo ", "")


def _alive(machine: Machine) -> set[str]:
    return {member["name"] for member in json.loads(machine.shell("lbd status --json"))["members"] if member["alive"]}


def test_one_command_for_each_node_and_one_more(package: Path, tmp_path: Path) -> None:
    """Then a node that comes later joins by its kubelet's own certificate, and takes over from one that stops."""
    with ExitStack() as ends:
        lan = ends.enter_context(Lan())
        repository = ends.enter_context(Repository(lan.control, tmp_path / "repository"))
        repository.publish(package)
        router = ends.enter_context(Dnsmasq(lan, tmp_path, "192.168.2.60", "192.168.2.99"))
        cluster = ends.enter_context(RealCluster(lan, tmp_path))
        server, worker = cluster.machines["gooseberry"], cluster.join("blackberry")

        install = _command("curl -fsSL https://SERVER/install").replace("https://SERVER/", repository.url)
        for machine in (server, worker):
            machine.shell(install, timeout=180)
        server.shell(_command("sudo lbd enroll --dhcp"), timeout=180)
        eventually("both have joined", lambda: _alive(server) == {"gooseberry", "blackberry"}, 90, 1)

        cluster.admin(_command("kubectl create deployment").replace("nginx", WEB_IMAGE))
        cluster.admin(_command("kubectl expose"))
        get = _command("kubectl get service")
        (address,) = eventually("an address", lambda: re.findall(r"192\.168\.2\.\d+", cluster.admin(get)), 90, 1)
        assert router.resolve("web") == address

        def is_served_by(name: str) -> bool:
            page = lan.client.namespace.run("curl", "-s", "--max-time", "2", f"http://{address}/", check=False).stdout
            return page == PAGE and lan.nodes[name].mac in lan.client.namespace.ip("neighbour", "show", address)

        eventually("the page", lambda: is_served_by("blackberry"), 90, 1)
        cluster.join("raspberry").shell(install, timeout=180)
        eventually("the late node has joined", lambda: "raspberry" in _alive(server), 90, 1)
        worker.run("systemctl", "stop", "lbd")
        eventually("the page by the late node", lambda: is_served_by("raspberry"), 30, 1)
