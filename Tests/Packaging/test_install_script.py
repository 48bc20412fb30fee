"""`curl ADDRESS/install | sh`: one command brings lbd to a node, or says why not and does nothing."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from booted import Booted
from debian import SUITES, Package
from signer import Signer

_SOURCE = "/etc/apt/sources.list.d/lbd.sources"
_SYSTEMS = "lbd runs on the 64-bit versions of Raspberry Pi OS 12, Debian 12, Ubuntu 24.04 and newer."
_TRACES = f"ls -d {_SOURCE} /usr/bin/lbd /etc/lbd /tmp/tmp.* 2>/dev/null || true"
"""Shows what of lbd is on a node, or of the script."""

_CUT = r"""
curl -fsSL "$1install" >/tmp/install
size=$(wc -c </tmp/install)
for length in $(seq 0 97 $((size - 6))) $((size - 5)) $((size - 2)); do
    head -c "$length" /tmp/install | sh >/dev/null 2>&1 || true
done
"""
"""Downloads that end early, the last two within the last line."""


class Site:
    """A web site with the repository in a folder."""

    def __init__(self, system: Booted, signer: Signer, folder: Path) -> None:
        self._system = system
        self._signer = signer
        self._folder = folder / "site/lbd"
        self._folder.parent.mkdir()
        self.url = f"{system.serve(self._folder.parent)}lbd/"

    def publish(self, *packages: Package) -> None:
        """As `make apt-repo URL=…` does."""
        self._signer.make_repository("", self._folder, *packages, url=self.url.rstrip("/"))

    def install(self, before: str = "") -> str:
        """What the command prints, with its exit status in the last line; in a shell that has run `before`."""
        return self._system.run("sh", "-c", f"{before}\ncurl -fsSL {self.url}install | sh; echo $?")


@pytest.fixture
def site(booted: Booted, signer: Signer, package: Package, tmp_path: Path) -> Site:
    """One with the package, for the system that is booted."""
    # apt would wait for others, which are out of reach.
    booted.run("sh", "-c", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
    made = Site(booted, signer, tmp_path)
    made.publish(package)
    return made


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_it_installs_lbd_and_upgrades_it(booted: Booted, site: Site, package: Package, tmp_path: Path) -> None:
    said = site.install().splitlines()
    assert said[-1] == "0", said
    assert f"lbd: added the repository {site.url} to apt's sources: {_SOURCE}" in said
    assert f"lbd: lbd {package.field('Version')} is installed" in said
    assert said[-2].endswith(": sudo lbd enroll --dhcp")
    assert booted.property("ActiveState") == "active"

    # A second time nothing changes.
    process = booted.property("MainPID")
    assert site.install().splitlines()[-1] == "0"
    assert booted.property("MainPID") == process

    # A node that is in use gets the next version and keeps its settings.
    booted.run("sh", "-c", "echo 'node: gooseberry' >/etc/lbd/lbd.yaml; touch /etc/lbd/kubeconfig")
    site.publish(package.as_version("99", tmp_path))
    assert site.install().splitlines()[-2:] == ["lbd: lbd 99 is installed", "0"]
    assert booted.run("cat", "/etc/lbd/lbd.yaml") == "node: gooseberry"
    assert booted.property("ActiveState") == "active"


def test_its_command_follows_a_redirect(booted: Booted, signer: Signer, package: Package, tmp_path: Path) -> None:
    """GitHub Pages redirects to a site's custom domain."""
    booted.run("sh", "-c", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
    said = signer.make_repository("", tmp_path / "apt", package, url=booted.redirect(booted.serve(tmp_path / "apt")))
    [command] = re.findall(r"curl .* \| sudo sh", said)
    assert (tmp_path / "apt/install").read_text().count(command) == 2, "its header and its advice have the same command"
    booted.run("sh", "-c", command.replace("sudo ", ""))
    assert booted.property("ActiveState") == "active"


def test_where_it_cannot_it_says_what_to_do_and_does_nothing(booted: Booted, site: Site) -> None:
    before = booted.run("sh", "-c", _TRACES)
    booted.run("sh", "-euc", _CUT, "sh", site.url)

    booted.run("sh", "-euc", "mkdir /opt/odd; cd /opt/odd; printf '#!/bin/sh\\neval \"$ODD\"\\n' >dpkg; chmod 755 dpkg")
    odd = 'PATH=/opt/odd:$PATH; export ODD='
    bare = "mkdir /opt/bare; ln -s /usr/bin/curl /usr/bin/sh /opt/bare; PATH=/opt/bare"
    for preparation, reason, advice in (
        (f"{odd}'echo armhf'", "this is a 32-bit system (armhf).", _SYSTEMS),
        (f"{odd}'echo riscv64'", "lbd has no package for this architecture (riscv64).", "lbd runs on arm64 and amd64."),
        (f"""{odd}'test "$1" = --print-architecture && echo amd64'""", "this system is too old: ", _SYSTEMS),
        (bare, "this system has no apt.", _SYSTEMS),
    ):
        said = site.install(preparation)
        assert f"lbd: error: {reason}" in said and advice in said and said.endswith("\n1"), said
    said = booted.run("runuser", "-u", "nobody", "--", "sh", "-c", f"curl -fsSL {site.url}install | sh; echo $?")
    assert "only root" in said and f"curl -fsSL {site.url}install | sudo sh" in said and said.endswith("\n1"), said

    # A repository that another has signed.
    booted.run("sh", "-euc", f"curl -fsSL {site.url}install | sed 's/^ mDME/ mDMF/' >/tmp/install")
    said = booted.run("sh", "-c", "sh /tmp/install; echo $?")
    assert "Nothing was changed." in said and said.endswith("\n1"), said

    assert booted.run("sh", "-c", _TRACES) == before
