"""The collection in ansible/, on a cluster that has never had lbd."""

from __future__ import annotations

import contextlib
import itertools
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from lab.fixtures import folder_of, running, use
from lab.kube import KubeControlPlane
from lab.lan import CONTROL_ADDRESS, NODES
from lab.node import REPOSITORY
from lab.objects import CONFIG
from lab.pools import BROKEN, POOL, WIDER
from lab.waiting import eventually
from rig.ansible import SERVER, Ansible, BareShelf
from rig.pi import Pi
from rig.repository import Repository
from rig.shelf import Shelf

# Each test runs a playbook many times.
pytestmark = pytest.mark.timeout(1800)

INSTALL, REMOVE = "lbd.cluster.install", "lbd.cluster.remove"
ALL = set(NODES)
TOPIC, PASSWORD = "topic-of-the-test", "password-of-the-test"


@pytest.fixture
def bare(request: pytest.FixtureRequest, folder: Path, package: Path) -> Iterator[Shelf]:
    """With a control plane of its own, since that of the other tests is enrolled."""
    place = folder_of(request, folder)
    with (
        running(lambda namespace: KubeControlPlane(namespace, place / "control", is_enrolled=False)) as control,
        Repository(control.namespace, place / "repository") as repository,
        contextlib.closing(BareShelf(control, repository, place)) as shelf,
    ):
        repository.publish(package)
        use(request, shelf.start())
        yield shelf


@pytest.fixture
def ansible(bare: Shelf) -> Ansible:
    (bare.folder / "ansible").mkdir()
    return Ansible(bare, bare.folder / "ansible")


def test_from_a_file_to_a_page_and_back(bare: Shelf, ansible: Ansible, package: Path) -> None:
    """With the variables of docs/ansible.md, two secrets, and ufw on one node."""
    (example,) = re.findall(r"(?ms)^```yaml\n(.*?)^```$", (REPOSITORY / "docs/ansible.md").read_text())
    variables = yaml.safe_load(example)["lbd"]["vars"]
    shutil.copyfile(package, ansible.folder / Path(variables["lbd_package"]).name)
    url = variables["lbd_notification_url"] = f"http://{CONTROL_ADDRESS}:8000/{TOPIC}"
    variables["lbd_pools"]["peers"] = [
        {"peer-address": CONTROL_ADDRESS, "peer-asn": 64500, "my-asn": 64501, "password": PASSWORD}
    ]
    guarded = bare.nodes[NODES[0]].machine
    guarded.shell("ufw default allow routed && ufw --force enable")

    before = _state(bare)
    assert ansible.play(INSTALL, variables, "--check").hosts_with("changed") == ALL
    assert _state(bare) == before

    run = ansible.play(INSTALL, variables, "-vvv", "--diff")
    assert run.hosts_with("changed") == ALL
    assert run.output.count(": Run lbd enroll]") == 1
    token = yaml.safe_load(guarded.path("/etc/lbd/kubeconfig").read_text())["users"][0]["user"]["token"]
    for node in bare.nodes.values():
        assert node.status()["notifies"] and node.status()["servicesCurrent"]
        assert node.machine.path("/etc/lbd/notification-url").read_text() == f"{url}\n"
        assert node.machine.shell("stat --format='%a %U:%G' /etc/lbd/notification-url") == "640 root:lbd\n"
        assert len(_starts(node)) == 1, "the first daemon already has the settings"
        logged = run.output + node.machine.shell("journalctl --all --output=verbose")
        assert [secret for secret in (TOPIC, PASSWORD, token) if secret in logged] == []
        assert ("ufw allow lbd" in node.machine.shell("ufw show added")) == (node.machine is guarded)
    _, address = bare.expose()
    assert eventually("the page", lambda: bare.curl(address), 20).startswith("hello from web-")

    before = _state(bare)
    assert ansible.play(INSTALL, variables).hosts_with("changed") == set()
    assert "lbd enroll does not run" in ansible.play(INSTALL, variables, "--limit", NODES[0]).output
    others = {"lbd_settings": {"names": False}, "lbd_pools": WIDER}
    run = ansible.play(INSTALL, variables | others, "--check", "--diff")
    assert "+names: false" in run.output and re.search("ConfigMap .*config: updated", run.output)
    for typo, error in (
        ({"lbd_settings": {"portForwardin": True}}, "lbd_settings: error: .*portForwardin"),
        ({"lbd_pools": BROKEN}, "lbd_pools:4:3: error: .*adresses"),
        ({"lbd_pools": {"kind": "IPAddressPool"}}, "lbd_pools must be"),
        ({"lbd_notification_url": f"example.org/{TOPIC}"}, "lbd_notification_url must begin with"),
    ):
        run = ansible.play(INSTALL, variables | others | typo, "-vvv", fails=True)
        assert re.search(error, run.output) and TOPIC not in run.output
    assert _state(bare) == before

    assert ansible.play(REMOVE, variables, "--check").hosts_with("changed") == ALL
    assert _state(bare) == before
    _remove(bare, ansible)
    assert "lbd" not in guarded.shell("ufw show added")


def test_an_upgrade_goes_node_by_node_and_loses_nothing(
    bare: Shelf, ansible: Ansible, package: Path, tmp_path: Path
) -> None:
    """From a repository, in the owner's own play. It has `serial` only for the installation."""
    first = bare.nodes[NODES[0]]
    variables = {"lbd_repository": bare.repository.url, "lbd_pools": POOL}
    assert ansible.play(ansible.write_playbook(serial=1), variables).output.count(": Run lbd enroll]") == 1
    playbook = ansible.write_playbook()
    bare.wait_settled()
    version = bare.repository.publish_next(package, tmp_path)
    variables |= {"lbd_state": "latest", "lbd_settings": {"announcements": {"refreshSeconds": 30}}}

    # An owner's own settings, and then a package that does not install: each on one node stops all.
    before = _state(bare)
    settings = bare.nodes[SERVER].machine.path("/etc/lbd/lbd.yaml")
    written = settings.read_text()
    settings.write_text("names: false\n")
    assert "settings that lbd_settings lacks: names" in ansible.play(playbook, variables, fails=True).output
    settings.write_text(written)
    first.machine.write("/etc/apt/apt.conf.d/fail", 'DPkg::Pre-Install-Pkgs {"false";};\n')
    assert f"has not finished on {first.name}." in ansible.play(playbook, variables, fails=True).output
    first.machine.path("/etc/apt/apt.conf.d/fail").unlink()
    assert _state(bare) == before

    with bare.served() as served:
        with bare.without_bypass(), served.probed() as probe:
            ansible.play(playbook, variables)
        probe.assert_nothing_lost()
        assert bare.owner(served.address) is served.owner
    assert {_version(node) for node in bare.nodes.values()} == {version}
    # Each node restarts twice: for the package, and for the settings.
    restarts = sorted((time, node.name) for node in bare.nodes.values() for time in _starts(node)[1:])
    turns = [(name, len(list(each))) for name, each in itertools.groupby(name for _, name in restarts)]
    assert turns == [(name, 2) for name in NODES]

    assert ansible.play(playbook, variables).hosts_with("changed") == set()
    _remove(bare, ansible)


def _remove(shelf: Shelf, ansible: Ansible) -> None:
    assert ansible.play(REMOVE, {}).hosts_with("changed") == ALL
    for node in shelf.nodes.values():
        left = node.machine.shell("find /etc /tmp /usr /var/lib -ignore_readdir_race -name 'lbd*'")
        # The rig's own drop-in.
        assert left == "/etc/systemd/system/lbd.service.d\n"
    assert ansible.play(REMOVE, {}).hosts_with("changed") == set()


def _state(shelf: Shelf) -> list[str]:
    """What the role may change on the nodes and in the cluster."""
    files = "find /etc/lbd /etc/ufw /etc/apt/sources.list.d -type f -exec md5sum {} + | sort"
    kinds = "namespaces,crds,clusterroles"
    return [
        *(f"{_version(node)} {node.pid} {node.machine.shell(files, check=False)}" for node in shelf.nodes.values()),
        shelf.kube.kubectl("get", kinds, "--output=name"),
        shelf.kube.kubectl("get", "--raw", CONFIG, check=False),
    ]


def _version(node: Pi) -> str:
    return node.machine.run("dpkg-query", "--show", "--showformat=${Version}", "lbd", check=False).stdout


def _starts(node: Pi) -> list[int]:
    """When systemd has started the daemon."""
    entries = node.machine.journal("UNIT=lbd.service", "JOB_TYPE=start", "JOB_RESULT=done")
    return [int(entry["__MONOTONIC_TIMESTAMP"]) for entry in entries]
