"""docs/moving-from-metallb.md, word for word, while a client asks for the addresses of all Services."""

from __future__ import annotations

import os
import re
import shlex
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.asking import Asking
from lab.fixtures import folder_of, running
from lab.installed import CHART, MANIFESTS, Installation, Pods, helm, open_webhook
from lab.kube import KubeControlPlane
from lab.lan import NODES, Lan
from lab.manager import ServiceManager
from lab.manual import Command, commands
from lab.node import LbdNode, lbd_binary
from lab.objects import SERVICES
from lab.order import ranked
from lab.scope import Scope
from lab.waiting import eventually
from test_moving import ADDRESSES, DISPUTE_SECONDS, HOME, INTRODUCTION_SECONDS, SILENCE_SECONDS

RESTART_SECONDS = 10
"""How long nobody may answer for an address while all speakers start, or two of them. The page speaks of some
seconds."""

GIT = "With Argo CD or Flux"

LBD = """\
#!/bin/sh
[ "$1" != status ] || set -- "$@" --config "$LBD_YAML"
exec {} "$@"
"""


class Reader(Scope):
    """Somebody who has installed MetalLB by its chart, and follows the page. Each command runs as it stands there, but
    for those by which apt and systemd start and stop lbd."""

    def __init__(self, control: KubeControlPlane, folder: Path) -> None:
        self.control = control
        self.folder = folder
        self.nodes: dict[str, LbdNode] = {}
        self.managers: dict[str, ServiceManager] = {}
        self.page = commands("moving-from-metallb.md")
        self.unread = set(self.page)
        """The commands that nobody has run yet."""
        self._next: list[Command] = []

    def _begin(self) -> None:
        self.lan = self._open.enter_context(Lan(control=self.control.namespace))
        self._prepare_shell()
        self.control.apply(*map(objects.node, self.lan.nodes.values()))
        for name in NODES:
            # A new node has one until Kubernetes has heard from its kubelet.
            self.control.api("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": None}})
        for installation in (CHART, MANIFESTS):
            installation.write(self.folder)
        self.run("helm install metallb metallb/metallb -n metallb-system --create-namespace")
        version = "v1" if self.control.version >= (1, 21) else "v1beta1"
        for name, address in ADDRESSES.items():
            self.control.api("POST", SERVICES, objects.service(name))
            status = {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}
            self.control.api("PATCH", f"{SERVICES}/{name}/status", status)
            path = f"/apis/discovery.k8s.io/{version}/namespaces/default/endpointslices"
            self.control.api("POST", path, objects.endpoints(name, NODES, version=version))
        with open_webhook(self.control):
            eventually("the pools", self._make_pools)
        self._open.enter_context(Pods(self.lan, self.control, self.folder))
        self.client = self._open.enter_context(Asking(self.lan.client, ADDRESSES.values()))
        self.wait_for_speakers()

    def _make_pools(self) -> bool:
        """The API server may not serve them yet."""
        return "rror" not in self.control.kubectl("apply", "-f", "-", stdin=HOME, check=False)

    def _prepare_shell(self) -> None:
        programs = self.folder / "bin"
        programs.mkdir()
        (programs / "lbd").write_text(LBD.format(lbd_binary()))
        (programs / "sudo").write_text('#!/bin/sh\nexec "$@"\n')
        for script in programs.iterdir():
            script.chmod(0o755)
        (programs / "kubectl").symlink_to(self.control.programs / "kubectl")
        (programs / "helm").symlink_to(helm())

    def run(self, command: str, node: str = NODES[0]) -> str:
        """Runs a command on a node, and gives what it prints."""
        match shlex.split(command.removeprefix("sudo "), comments=True):
            case ["systemctl", "status", "lbd"]:
                return self.managers[node].status
            case ["systemctl", "disable", "--now", "lbd"]:
                assert self.nodes[node].stop() == 0
                return ""
            case ["apt-get", "install", "./lbd_*.deb"]:
                self.nodes[node].start()
                return ""
        environment = {
            "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}",
            "HOME": str(self.folder),
            "KUBECONFIG": str(self.control.kubeconfig_for("admin")),
            "LBD_YAML": str(self.nodes[node].config) if self.nodes else "",
        }
        variables = [f"{key}={value}" for key, value in environment.items()]
        argv = ["env", "-i", "-C", str(self.folder), *variables, "bash", "-ec", command]
        done = self.control.namespace.run(*argv, check=False, timeout=60)
        # Shown where the test fails.
        print(f"{node}$ {command}\n{done.stdout}{done.stderr}")
        assert done.returncode == 0, f"{command}: status {done.returncode}\n{done.stderr}"
        return done.stdout + done.stderr

    # Reading

    def open(self, section: str, installation: Installation = CHART) -> None:
        """Turns to a section of the page, and reads what it has for such an installation."""
        others = {CHART: "manifests", MANIFESTS: "Helm"}[installation]
        self._next = [each for each in self.page if each.section == section and each.remark != others]

    def take(self, start: str) -> str:
        """The next command, which begins so."""
        assert self._next, f"the section ends before {start!r}"
        command = self._next.pop(0)
        assert command.text.startswith(start), f"the page has {command}, and not {start!r}"
        self.unread.discard(command)
        return command.text

    def follow(self, start: str, *nodes: str) -> str:
        """Runs the next command, which begins so, for each of these nodes."""
        command = self.take(start)
        return "\n".join(self.run(command.replace("NODE", node), node) for node in nodes or NODES[:1])

    # Steps

    def enroll(self) -> None:
        """What docs/install.md has before lbd starts."""
        self.control.enrollment = self.control.enroll("--kubeconfig", str(self.control.kubeconfig_for("admin")))
        for name in NODES:
            node = LbdNode(self.lan, name, self.control, self.folder)
            if name not in self.nodes:
                self.nodes[name] = node
                self._open.callback(node.close)
                self.managers[name] = self._open.enter_context(ServiceManager(node.process, node.folder))

    def remove_metallb(self, installation: Installation) -> None:
        """Follows the third step."""
        self.open("3. Remove MetalLB", installation)
        told = self.follow("sudo lbd enroll > ")
        removal = self.take("kubectl -n metallb-system delete deployment/")
        assert f": {removal}\n" in told
        since = time.monotonic()
        self.run(removal)
        self.wait_for_owners(self.take("sudo lbd status"))
        self.follow("helm uninstall" if installation is CHART else "kubectl delete")
        self.follow("sudo lbd enroll --remove-metallb-webhook")
        self.check(since, SILENCE_SECONDS)

    def go_back(self, installation: Installation) -> None:
        """Follows the section about the way back, to such an installation."""
        self.open("Roll back to MetalLB", installation)
        since = time.monotonic()
        self.follow("helm install" if installation is CHART else "kubectl apply")
        self.follow("sudo systemctl disable", *NODES)
        self.follow("kubectl -n metallb-system delete pod")
        self.wait_for_speakers()
        self.check(since, RESTART_SECONDS, RESTART_SECONDS)

    # What is seen

    def wait_for_speakers(self) -> None:
        """Waits until MetalLB's speakers share the addresses. They know no other rule than this."""
        owners = {address: self.lan.nodes[ranked(NODES, address)[0]].mac for address in ADDRESSES.values()}
        eventually("the speakers share the addresses", lambda: self.client.is_served_by(owners), 20)

    def wait_for_owners(self, status: str) -> None:
        """Waits until this command shows a node for each Service, on each node."""
        owners = [rf"default/{name} +{address} +({'|'.join(NODES)}) " for name, address in ADDRESSES.items()]
        for node in NODES:
            self._wait_for_status(status, node, owners)

    def wait_for_members(self, status: str, node: str) -> None:
        """Waits until this command lists the other nodes as members."""
        self._wait_for_status(status, node, [rf"\n{name} .* alive for " for name in NODES if name != node])

    def _wait_for_status(self, command: str, node: str, patterns: list[str]) -> None:
        def shows_all() -> bool:
            text = self.run(command, node)
            return all(re.search(pattern, text) for pattern in patterns)

        eventually(f"{patterns} in the status of {node}", shows_all, 30, pause=0.3)

    def check(self, since: float, silence_seconds: float, dispute_seconds: float = DISPUTE_SECONDS) -> None:
        """Since then, each address had one owner, but for as long as this, and each Service has kept its address."""
        seen = self.client.silences(silence_seconds, since), self.client.disputes(dispute_seconds, since)
        logs = "\n".join(node.tail() for node in self.nodes.values())
        assert seen == ({}, {}), f"silences and disputes in seconds: {seen}\n{logs}"
        assert {name: self.control.ingress(name) for name in ADDRESSES} == {
            name: [address] for name, address in ADDRESSES.items()
        }


@pytest.fixture
def reader(request: pytest.FixtureRequest, folder: Path) -> Iterator[Reader]:
    """Somebody on a control plane of their own."""
    own = folder_of(request, folder)
    controllers = ("daemonset", "garbage-collector")
    with running(
        lambda namespace: KubeControlPlane(namespace, own / "control", controllers, is_enrolled=False)
    ) as plane, Reader(plane, own) as reader:
        yield reader


def test_every_command(reader: Reader) -> None:
    """One goes over at once and back, and then node by node and back. MetalLB is first there by its chart, then by its
    manifests, and at last by its chart again."""
    reader.open("1. Save the configuration")
    reader.follow("kubectl get ipaddresspools")
    assert "ok: 1 pool, 128 addresses" in reader.follow("lbd check")
    reader.follow("kubectl get networkpolicy")
    reader.enroll()
    try_one_node(reader)
    start_beside_metallb(reader)
    reader.remove_metallb(CHART)
    reader.go_back(MANIFESTS)
    reader.enroll()
    go_node_by_node(reader)
    reader.remove_metallb(MANIFESTS)
    reader.go_back(CHART)
    assert {command.section for command in reader.unread} == {GIT}, f"nobody has run {reader.unread}"


@pytest.mark.parametrize("pruned", ["chart", "namespace"])
def test_pruning(reader: Reader, pruned: str) -> None:
    """kubectl and Helm delete what Argo CD or Flux would: MetalLB's programs, then the chart with the CRDs, and perhaps
    the namespace. All daemons restart before anybody repairs that."""
    reader.enroll()
    start_beside_metallb(reader)
    reader.open(GIT)
    reader.follow("sudo lbd enroll > ")
    reader.run("kubectl -n metallb-system delete deployment/metallb-controller daemonset/metallb-speaker")
    status = reader.take("sudo lbd status")
    reader.wait_for_owners(status)
    # test_every_command judges the switch from the speakers to lbd.
    for node in reader.nodes.values():
        node.wait_for_line("uses lbd's own timing")
    since = time.monotonic()
    reader.run("helm uninstall metallb -n metallb-system")
    if pruned == "namespace":
        reader.run("kubectl delete namespace metallb-system")
    eventually("the CRDs are gone", lambda: "ipaddresspools" not in reader.run("kubectl get crd"))
    # Longer than a Service keeps the address of a deleted pool.
    time.sleep(65)
    reader.check(since, SILENCE_SECONDS)

    for node in reader.nodes.values():
        node.kill()
    for name, node in reader.nodes.items():
        reader.managers[name].forget()
        reader.managers[name].prepare()
        node.start()
    reader.wait_for_owners(status)
    since = time.monotonic()
    reader.follow("sudo lbd enroll --remove-metallb-webhook")
    for node in reader.nodes.values():
        eventually(f"{node.name} has no problem", lambda node=node: node.status()["problems"] == [])
    assert "ipaddresspool.metallb.io/" in reader.run("kubectl -n metallb-system get ipaddresspools -o name")
    reader.wait_for_owners(status)
    reader.check(since, SILENCE_SECONDS)
    assert "name: ipaddresspools.metallb.io" in reader.follow("sudo lbd enroll --print")
    assert GIT not in {command.section for command in reader.unread}


def try_one_node(reader: Reader) -> None:
    """One can stop half way and go back."""
    node = NODES[0]
    reader.open("Node by node")
    since = time.monotonic()
    reader.follow("kubectl -n metallb-system patch")
    reader.follow("kubectl label node", node)
    reader.follow("sudo apt-get install", node)
    reader.wait_for_members(reader.take("sudo lbd status"), node)
    reader.check(since, SILENCE_SECONDS)
    since = time.monotonic()
    reader.follow("sudo systemctl disable", node)
    reader.follow("kubectl label node", node)
    reader.wait_for_speakers()
    reader.check(since, SILENCE_SECONDS)


def start_beside_metallb(reader: Reader) -> None:
    """Each lbd waits for the speakers to end."""
    reader.open("2. Install lbd alongside MetalLB")
    since = time.monotonic()
    for node in reader.nodes.values():
        node.start()
    status = reader.take("systemctl status lbd")
    for name in NODES:
        eventually(f"{name} waits", lambda name=name: "MetalLB's speaker on node" in reader.run(status, name))
    # People take longer from one step to the next.
    time.sleep(max(0, since + INTRODUCTION_SECONDS - time.monotonic()))
    reader.check(since, SILENCE_SECONDS)


def go_node_by_node(reader: Reader) -> None:
    """All nodes go over."""
    reader.open("Node by node", MANIFESTS)
    since = time.monotonic()
    reader.follow("kubectl -n metallb-system patch")
    label, install, status = map(reader.take, ("kubectl label node", "sudo apt-get install", "sudo lbd status"))
    for node in NODES:
        reader.run(label.replace("NODE", node))
        reader.run(install, node)
        reader.wait_for_members(status, node)
    reader.check(since, SILENCE_SECONDS)
