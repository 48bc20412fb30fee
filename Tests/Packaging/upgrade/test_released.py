"""From the released package to the present one and back: what people have on their nodes stays."""

from __future__ import annotations

import json
import shutil
import subprocess
from pathlib import Path

from booted import Booted
from debian import Package
from lab.released import released_binary
from lab.waiting import eventually

_INSTALL = ("dpkg", "--install")
"""Without a terminal dpkg fails if it has a question about a configuration file."""

_FILES = {
    "/etc/lbd/lbd.yaml": ("root:root 644", "node: gooseberry\n"),
    "/etc/lbd/pools.yaml": (
        "root:root 644", "address-pools: [{name: a, protocol: layer2, addresses: [10.0.0.0/24]}]\n",
    ),
    "/etc/lbd/kubeconfig": ("root:lbd 640", "clusters: []\n"),
    "/etc/lbd/gossip-secret": ("root:lbd 640", "secret\n"),
    "/etc/lbd/notes": ("pi:pi 600", "mine\n"),
}
"""What somebody has there, with owner and mode."""

_SAVED = {
    "announced": {"default/web": ["10.0.0.1"]}, "remembered": {"10.0.0.1": ["default/web"]},
    "names": {"web.local": ["10.0.0.1"]},
}


def _released() -> Package:
    """The released package, built from history."""
    return Package(released_binary().with_name("lbd.deb"))


def _owners(system: Booted) -> dict[str, str]:
    listed = system.run("bash", "-c", "stat --format='%n %U:%G %a' /etc/lbd /etc/lbd/*")
    return dict(line.split(" ", 1) for line in listed.splitlines())


def _is_whole(system: Booted, instance: str) -> None:
    """The texts are what they were, and the daemon goes by them."""
    for path, (_, text) in _FILES.items():
        assert system.run("cat", path) == text.strip(), path
    assert system.run("cat", "/var/lib/lbd/instance") == instance
    saved = json.loads(system.run("cat", "/var/lib/lbd/saved.json"))
    assert saved["remembered"].keys() == {"10.0.0.1"}
    assert system.property("ActiveState") == "active" and system.property("NRestarts") == "0"
    status = json.loads(system.run("lbd", "status", "--json"))
    assert status["node"] == "gooseberry"
    assert [pool["name"] for pool in status["pools"]] == ["a"]


def test_an_upgrade_and_a_downgrade_keep_everything(booted: Booted, package: Package, tmp_path: Path) -> None:
    old = Package(Path(shutil.copy(_released().path, tmp_path)))
    new = Package(Path(shutil.copy(package.path, tmp_path)))
    subprocess.run(["dpkg", "--compare-versions", new.field("Version"), "ge", old.field("Version")], check=True)
    booted.run("useradd", "pi")
    booted.run("dpkg", "--install", f"/mnt/{old.path.name}")
    booted.run("systemctl", "stop", "lbd")
    for path, (owner, text) in {**_FILES, "/var/lib/lbd/saved.json": ("lbd:lbd 600", json.dumps(_SAVED))}.items():
        who, mode = owner.split()
        (tmp_path / "text").write_text(text)
        booted.run("bash", "-euc", f"rm -f {path}; cp /mnt/text {path}; chown {who} {path}; chmod {mode} {path}")
    booted.run("systemctl", "start", "lbd")
    instance = booted.run("cat", "/var/lib/lbd/instance")
    _is_whole(booted, instance)
    before = _owners(booted)
    assert before["/etc/lbd"] == "root:root 755"

    booted.run(*_INSTALL, f"/mnt/{new.path.name}")
    _is_whole(booted, instance)
    assert _owners(booted) == before
    eventually("the handover at a shutdown is set up", lambda: booted.property("SubState", "lbd-shutdown") == "exited")

    booted.run(*_INSTALL, f"/mnt/{old.path.name}")
    _is_whole(booted, instance)
    assert _owners(booted) == before
    assert booted.run("systemctl", "is-system-running") == "running"
