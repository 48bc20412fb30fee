"""docs/install.md, word for word, from the step at which there is a cluster."""

from __future__ import annotations

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import yaml
from lab.dhcp import Dnsmasq
from lab.fixtures import running
from lab.kube import KubeControlPlane
from lab.lan import NODES
from lab.manual import commands
from lab.node import REPOSITORY
from lab.waiting import eventually
from rig.pi import Pi
from rig.shelf import Shelf

TEXT = (REPOSITORY / "docs/install.md").read_text()


def test_the_document_leads_to_a_page(shelf: Shelf, spare: Pi, config_map: Callable[[str], None]) -> None:
    """The package on a node, `lbd enroll` on one, pools, Deployment and Service; then the page from the client."""
    _make_admin(shelf, spare)
    said = _run(shelf, spare, "curl -fsSL https://SERVER/install")
    assert "is installed\n" in said
    _run(shelf, spare, "sudo lbd enroll --dhcp", " --dhcp")
    for node in shelf.nodes.values():
        eventually(f"{node.name} knows of four", lambda node=node: node.status_line.endswith("4 nodes alive"), 30)
    assert spare.restarts == 0

    manifest = next(block for block in _blocks() if "kind: ConfigMap" in block)
    config_map(yaml.safe_load(manifest)["data"]["config"])
    _expose(shelf, "test-install")
    address = shelf.address("test-install", "web")
    found = _kubectl(shelf, _command("kubectl get service"), "test-install")
    assert re.search(rf"web +LoadBalancer +\S+ +{address} ", found)
    page = eventually("the page", lambda: shelf.curl(address), 20)
    assert page.startswith("hello from web-")
    status = spare.machine.shell("lbd status")
    assert re.search(rf"(?m)^test-install/web +{address} +({'|'.join([*NODES, spare.name])}) ", status), status
    (journal,) = (each.text for each in commands("troubleshooting.md") if each.text.startswith("journalctl"))
    spare.machine.shell(journal)


def test_the_router_gives_the_addresses(
    shelf: Shelf, spare: Pi, config_map: Callable[[str], None], tmp_path: Path
) -> None:
    """Without a line of configuration, and the page is there by its name."""
    _make_admin(shelf, spare)
    spare.install()
    with Dnsmasq(shelf.lan, tmp_path, "192.168.2.60", "192.168.2.99") as router:
        _run(shelf, spare, "sudo lbd enroll --dhcp")
        _expose(shelf, "test-router")
        address = shelf.address("test-router", "web", 30)
        assert router.resolve("web") == address
        assert eventually("the page", lambda: shelf.curl(address), 20).startswith("hello from web-")
        shelf.delete_all()


def test_a_kubeconfig_of_one_s_own(shelf: Shelf, spare: Pi) -> None:
    """For a cluster whose nodes are not to fetch it."""
    _make_admin(shelf, spare)
    spare.install()
    try:
        _run(shelf, spare, "sudo lbd enroll --no-join > ")
        _run(shelf, spare, "sudo install")
        eventually("the node has joined", lambda: spare.status_line.endswith("4 nodes alive"), 30)
    finally:
        shelf.kube.enroll("--kubeconfig", str(shelf.kube.kubeconfig_for("admin")))


def test_the_way_into_the_user_data(shelf: Shelf, spare: Pi) -> None:
    """What is to be pasted, moved in as the document says, is what the example holds at that place."""
    assert f"    content: |\n{_run(shelf, spare, 'curl -fsSL https://SERVER/lbd.sources')}" in shelf.user_data()


def test_a_copied_package_installs_and_uninstall_cleans_the_node(shelf: Shelf, spare: Pi, package: Path) -> None:
    """Only the system user remains, which the page says."""
    machine = spare.machine
    spare.join(shelf.kube)
    machine.write("/etc/apt/apt.conf.d/90yes", 'APT::Get::Assume-Yes "true";\n')
    shutil.copyfile(package, machine.path(f"/root/{package.name}"))
    _run(shelf, spare, "sudo apt-get install ./")
    eventually("the node has joined", lambda: spare.status_line.endswith("4 nodes alive"), 90)

    machine.shell(f"rm /root/{package.name}")
    for start in ("sudo apt-get purge", "sudo rm"):
        _run(shelf, spare, start)
    assert machine.shell("find /etc /usr /var/lib -ignore_readdir_race -name 'lbd*'") == ""
    assert machine.shell("id --user --name lbd") == "lbd\n"
    assert "sudo userdel lbd" in _uninstall_commands()


def test_uninstall_cleans_the_cluster(tmp_path: Path) -> None:
    """On a control plane of its own, since the other tests need lbd's account."""
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path, is_enrolled=False)) as control:

        def objects() -> set[str]:
            kinds = "namespaces,crds,clusterroles,clusterrolebindings,roles,rolebindings,secrets,configmaps"
            names = control.kubectl("get", kinds, "--all-namespaces", "--output=name").split()
            return {name for name in names if re.search("lbd|metallb|/config$", name)}

        control.enroll("--dhcp", "--kubeconfig", str(control.kubeconfig_for("admin")))
        assert {"namespace/lbd-system", "namespace/metallb-system", "configmap/config"} <= objects()
        for command in _uninstall_commands():
            if command.startswith("kubectl "):
                control.kubectl(*command.split()[1:])
        eventually("nothing of lbd is left", lambda: not objects(), 60, 1)


def _uninstall_commands() -> list[str]:
    return [each.text for each in commands("install.md") if each.section == "Uninstall"]


def _make_admin(shelf: Shelf, node: Pi) -> None:
    """Makes it a node of the control plane, as k3s does."""
    node.join(shelf.kube)
    node.machine.write("/etc/rancher/k3s/k3s.yaml", shelf.kube.kubeconfig_for("admin").read_text())


def _run(shelf: Shelf, node: Pi, start: str, without: str = "") -> str:
    """What the document's command that begins so prints on a node. Root needs no sudo."""
    command = _command(start).replace("https://SERVER/", shelf.repository.url).replace("sudo ", "").removesuffix(without)
    return node.machine.shell(f"cd /root; export DEBIAN_FRONTEND=noninteractive; {command}", timeout=180)


def _blocks() -> list[str]:
    """What stands in fences."""
    return re.findall(r"(?ms)^```\w*\n(.*?)^```$", TEXT)


def _lines() -> list[str]:
    return [line for block in _blocks() for line in block.splitlines()]


def _command(start: str) -> str:
    """The one command of the document that begins so."""
    found = [line for line in _lines() if line.startswith(start)]
    assert len(found) == 1, f"{start}: {found}"
    return found[0]


def _expose(shelf: Shelf, namespace: str) -> None:
    """The document's Deployment and Service, in a namespace that goes after the test."""
    shelf.namespaces.append(namespace)
    _kubectl(shelf, f"kubectl create namespace {namespace}", namespace)
    _kubectl(shelf, _command("kubectl create deployment web"), namespace)
    _kubectl(shelf, _command("kubectl expose deployment web"), namespace)


def _kubectl(shelf: Shelf, command: str, namespace: str) -> str:
    """What a kubectl of the document prints."""
    return shelf.control.kubectl(*command.split()[1:], f"--namespace={namespace}")
