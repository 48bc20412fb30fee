"""docs/install.md on a cluster in which nothing is played; then each node's plug is pulled."""

from __future__ import annotations

import json
import re
import shlex
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from lab.dhcp import Dnsmasq
from lab.lan import NODES, Lan
from lab.node import REPOSITORY
from lab.waiting import eventually
from real_cluster import GREETING, WEB_IMAGE, RealCluster
from rig.machine import Machine
from rig.repository import Repository
from rig.visitor import Visitor, bypassed, has_table


def _command(start: str) -> str:
    """The document's first command that begins so. Root needs no sudo."""
    lines = (REPOSITORY / "docs/install.md").read_text().splitlines()
    return next(line for line in lines if line.startswith(start)).replace("sudo ", "")


def _alive(machine: Machine) -> set[str]:
    return {member["name"] for member in json.loads(machine.shell("lbd status --json"))["members"] if member["alive"]}


def _owner(lan: Lan, address: str) -> str | None:
    """The node to which the client sends what is for an address."""
    entry = lan.client.namespace.ip("neighbour", "show", address)
    return next((name for name, host in lan.nodes.items() if host.mac in entry), None)


def test_one_command_for_each_node_then_pull_any_plug(
    package: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """A node that comes later joins by its kubelet's own certificate, and takes over from one that stops. Then the
    Deployment gets a Pod on each node, and survives each of them."""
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
            return page.startswith(GREETING) and _owner(lan, address) == name

        eventually("the page", lambda: is_served_by("blackberry"), 90, 1)
        cluster.join("raspberry").shell(install, timeout=180)
        eventually("the late node has joined", lambda: "raspberry" in _alive(server), 90, 1)
        worker.run("systemctl", "stop", "lbd")
        eventually("the page by the late node", lambda: is_served_by("raspberry"), 30, 1)
        worker.run("systemctl", "start", "lbd")

        pages = _spread(cluster)
        with Visitor(lan.client, address) as visitor:
            _wait_until_whole(cluster, visitor, set(pages.values()))
            # The owner is the first.
            for name in sorted(NODES, key=lambda name: name != _owner(lan, address)):
                role = "the owner" if name == _owner(lan, address) else "not the owner"
                cut = time.monotonic()
                lan.isolate(name)
                _wait_for_bypass(cluster, name)
                eventually("a living owner", lambda name=name: _owner(lan, address) != name, 30)
                since = time.monotonic()
                assert visitor.next_pages(250) == set(pages.values()) - {pages[name]}
                assert visitor.failed(since) == []
                # A bypass ends when Kubernetes drops the Pod, so it has not noticed yet.
                _wait_for_bypass(cluster, name)
                failed = visitor.failed(cut)
                last = f", the last began {max(failed) - cut:.2f} s after the cut" if failed else ""
                with capsys.disabled():
                    print(f"\n{name} ({role}): {len(failed)} requests failed{last}")
                lan.rejoin(name)
                _wait_until_whole(cluster, visitor, set(pages.values()))


def _spread(cluster: RealCluster) -> dict[str, str]:
    """Gives the Deployment one Pod on each node; returns each node's page."""
    apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "web"}}}
    pod = {
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}},
        "tolerations": [{"key": "node-role.kubernetes.io/control-plane"}],
    }
    patch = json.dumps({"spec": {"replicas": len(NODES), "template": {"spec": pod}}})
    cluster.admin("kubectl scale deployment web --replicas=0")
    # The old Pods ignore SIGTERM, and would occupy their nodes for half a minute.
    cluster.admin("kubectl delete pods --selector=app=web --now --ignore-not-found")
    cluster.admin(f"kubectl patch deployment web --patch {shlex.quote(patch)}")
    cluster.admin("kubectl rollout status deployment/web --timeout=180s")
    pods = json.loads(cluster.admin("kubectl get pods --selector=app=web --output=json"))["items"]
    return {pod["spec"]["nodeName"]: f"{GREETING} {pod['metadata']['name']}\n" for pod in pods}


def _wait_for_bypass(cluster: RealCluster, gone: str) -> None:
    for name in cluster.machines.keys() - {gone}:
        eventually(
            f"{name} bypasses {gone}",
            lambda name=name: bypassed(cluster.machines[name], "default/web") == {gone: "unreachable"}, 30,
        )


def _wait_until_whole(cluster: RealCluster, visitor: Visitor, pages: set[str]) -> None:
    for name, machine in cluster.machines.items():
        eventually(f"{name} sees all nodes", lambda machine=machine: _alive(machine) == set(NODES), 90, 1)
        eventually(f"no table on {name}", lambda machine=machine: not has_table(machine))
    eventually("all Pods serve", lambda: visitor.next_pages() == pages)
