"""/etc/lbd/lbd.yaml through installs and upgrades. dpkg has no input here, so a question makes it fail."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from booted import Booted
from debian import REPOSITORY, SUITES, Package

_PATH = "/etc/lbd/lbd.yaml"
_SHORT = (REPOSITORY / "debian/etc/lbd.yaml").read_text().strip()
_CONFFILE = "# The conffile of an old release."
_EDITED = "node: gooseberry"


class Node:
    """A system that can install the present package, "new", and one of the same version with a conffile, "old"."""

    def __init__(self, system: Booted) -> None:
        self.run = system.run
        # The daemon plays no part here, and takes time to start.
        self.run("systemctl", "mask", "lbd.service")

    def install(self, name: str, *options: str) -> str:
        """Installs a package, and returns the settings afterwards."""
        assert "warning" not in self.run("dpkg", *options, "--install", f"/mnt/{name}.deb")
        assert self.run("ls", "-A", "/etc/lbd").split() == ["lbd.yaml", "pools.yaml"]
        return self.run("cat", _PATH)

    def edit(self) -> None:
        self.run("sh", "-c", f"mkdir -p /etc/lbd; echo '{_EDITED}' >{_PATH}; chmod 640 {_PATH}")

    def purge(self) -> None:
        self.run("dpkg", "--purge", "lbd")
        self.run("test", "!", "-e", "/etc/lbd")


@pytest.fixture
def node(booted: Booted, package: Package, tmp_path: Path) -> Node:
    shutil.copy(package.path, tmp_path / "new.deb")
    package.as_version(package.field("Version"), tmp_path, f"{_CONFFILE}\n").path.rename(tmp_path / "old.deb")
    return Node(booted)


def test_an_unedited_file_follows_the_package(node: Node) -> None:
    assert node.install("new", "--path-exclude=/usr/share/doc/*") == _SHORT
    node.purge()
    assert node.install("old") == _CONFFILE
    assert node.install("new") == _SHORT
    node.purge()
    assert node.install("old") == _CONFFILE
    node.run("dpkg", "--remove", "lbd")
    assert node.install("new") == _SHORT
    node.purge()


def test_an_edited_conffile_stays(node: Node) -> None:
    node.install("old")
    node.edit()
    for name in ("new", "new"):
        assert node.install(name) == _EDITED
    assert node.run("stat", "--format=%a", _PATH) == "640"
    node.purge()


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_a_file_from_before_the_installation_stays(node: Node) -> None:
    """As cloud-init writes it."""
    node.edit()
    for name in ("new", "new"):
        assert node.install(name) == _EDITED
    node.purge()

    node.run("sh", "-c", f"mkdir /etc/lbd; ln -s /srv/not-mounted-yet {_PATH}")
    node.run("dpkg", "--install", "/mnt/new.deb")
    assert node.run("readlink", _PATH) == "/srv/not-mounted-yet"
