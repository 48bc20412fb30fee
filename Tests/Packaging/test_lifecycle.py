"""The package on a Debian system that runs: install, upgrade, downgrade, remove, purge."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from booted import Booted
from debian import REPOSITORY, SUITES, Package

_INSTALL = ("dpkg", "--install")

_CHROOT = """
mount --types tmpfs tmpfs /media
cp --no-dereference /bin /sbin /lib* /media
for each in dev etc mnt proc run usr var; do mount --rbind --mkdir /$each /media/$each; done
chroot /media"""
"""Runs a command in a chroot that shares /run with the system."""


def _put(package: Package, folder: Path) -> str:
    """Puts a package where the system sees it; how that calls it."""
    shutil.copy(package.path, folder)
    return f"/mnt/{package.path.name}"


def _mode(system: Booted, path: str) -> str:
    return system.run("stat", "--format=%A %U:%G", path)


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_a_fresh_install_runs_and_says_what_is_missing(booted: Booted, package: Package, tmp_path: Path) -> None:
    # As cloud-init has it: the credentials are there before the user who is to read them.
    booted.run("mkdir", "--parents", "/etc/lbd")
    booted.run("bash", "-c", "umask 077; echo 'clusters: []' >/etc/lbd/kubeconfig")
    booted.run(*_INSTALL, _put(package, tmp_path))

    assert booted.property("ActiveState") == "active"
    assert booted.property("UnitFileState") == "enabled"
    assert booted.property("NRestarts") == "0"
    assert "kubeconfig" in booted.property("StatusText")
    assert _mode(booted, "/etc/lbd") == "drwxr-xr-x root:root"
    assert _mode(booted, "/etc/lbd/lbd.yaml") == "-rw-r--r-- root:root"
    assert _mode(booted, "/etc/lbd/pools.yaml") == "-rw-r--r-- root:root"
    assert _mode(booted, "/etc/lbd/kubeconfig") == "-rw-r----- root:lbd"
    assert _mode(booted, "/var/lib/lbd") == "drwx------ lbd:adm"
    assert _mode(booted, "/run/lbd/io.lbd") == "srw-rw---- lbd:adm"
    process = booted.property("MainPID")
    assert _mode(booted, f"/proc/{process}").endswith(" lbd:adm")
    # CAP_NET_ADMIN and CAP_NET_RAW and nothing else, in force and for ever.
    status = booted.run("cat", f"/proc/{process}/status")
    for kind in ("CapPrm", "CapEff", "CapBnd", "CapAmb"):
        assert f"{kind}:\t{1 << 12 | 1 << 13:016x}" in status
    assert "kubeconfig" in booted.run("lbd", "status")
    assert booted.run("journalctl", "--catalog", "--unit=lbd", "--grep=started", "--quiet").count("░░") > 0


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_the_smoke_test_of_autopkgtest(booted: Booted, package: Package, tmp_path: Path) -> None:
    booted.run(*_INSTALL, _put(package, tmp_path))
    shutil.copy(REPOSITORY / "debian/tests/smoke", tmp_path)
    booted.run("/mnt/smoke")


def test_an_upgrade_leaves_everything_in_place(booted: Booted, package: Package, tmp_path: Path) -> None:
    """It restarts the daemon in the way that moves no address, and asks nothing."""
    booted.run(*_INSTALL, _put(package, tmp_path))
    before = booted.property("MainPID")
    newer = package.as_version("99", tmp_path)
    assert "static unit" not in booted.run(*_INSTALL, f"/mnt/{newer.path.name}")
    assert booted.property("ActiveState") == "active"
    assert booted.property("MainPID") != before
    assert "handing over" not in booted.run("journalctl", "--unit=lbd")

    # A file that a person has changed is theirs.
    booted.run("bash", "-c", "echo 'node: gooseberry' >>/etc/lbd/lbd.yaml")
    newest = package.as_version("100", tmp_path)
    booted.run(*_INSTALL, f"/mnt/{newest.path.name}")
    assert "node: gooseberry" in booted.run("cat", "/etc/lbd/lbd.yaml")
    assert booted.property("ActiveState") == "active"

    # And back.
    booted.run("bash", "-c", f"dpkg --install /mnt/{package.path.name}")
    assert booted.property("ActiveState") == "active"
    assert booted.run("dpkg-query", "--show", "--showformat=${Version}", "lbd") == package.field("Version")


def test_a_disabled_service_stays_so(booted: Booted, package: Package, tmp_path: Path) -> None:
    booted.run(*_INSTALL, _put(package, tmp_path))
    booted.run("systemctl", "disable", "--now", "lbd")
    newer = package.as_version("99", tmp_path)
    booted.run(*_INSTALL, f"/mnt/{newer.path.name}")
    assert booted.property("UnitFileState") == "disabled"
    assert booted.property("ActiveState") == "inactive"


def test_removing_hands_over_and_purging_leaves_nothing(booted: Booted, package: Package, tmp_path: Path) -> None:
    deb = _put(package, tmp_path)
    assert "static unit" not in booted.run(*_INSTALL, deb)
    sockets = ("systemctl", "is-active", "lbd-join.socket", "lbd-mirror.socket")
    assert booted.run(*sockets).split() == ["active"] * 2
    assert "nothing to clean up" in booted.run("dpkg", "--remove", "lbd")
    assert booted.run(*sockets, check=False).split() == ["inactive"] * 2
    assert "handing over" in booted.run("journalctl", "--unit=lbd")
    assert booted.property("ActiveState") == "inactive"
    assert booted.run("ls", "/etc/lbd", "/var/lib/lbd").split() == [
        "/etc/lbd:", "lbd.yaml", "pools.yaml", "/var/lib/lbd:", "history", "instance", "lock",
    ]
    booted.run("dpkg", "--purge", "lbd")
    assert booted.run("find", "/", "-xdev", "-path", "*lbd*") == ""
    assert booted.run("id", "--user", "--name", "lbd") == "lbd"
    booted.run(*_INSTALL, deb)
    assert booted.property("ActiveState") == "active"


def test_only_a_removal_from_a_running_system_cleans_up(booted: Booted, package: Package, tmp_path: Path) -> None:
    """A script stands in for the program. It fails, which must not fail the removal."""
    booted.run(*_INSTALL, _put(package, tmp_path))
    calls = tmp_path / "calls"
    (tmp_path / "lbd").write_text('#!/bin/sh\necho "$* $(systemctl is-active lbd)" >>/mnt/calls\nexit 1\n')
    booted.run("install", "/mnt/lbd", "/usr/bin/lbd")
    prerm = "/var/lib/dpkg/info/lbd.prerm"
    for action in ("upgrade", "failed-upgrade", "deconfigure"):
        booted.run(prerm, action, "0.4.0")
    booted.run("env", "DPKG_ROOT=/mnt", prerm, "remove")
    booted.run("unshare", "--mount", "sh", "-ec", f"{_CHROOT} {prerm} remove")
    assert not calls.exists()

    booted.run("systemctl", "is-active", "lbd")
    assert "lbd cleanup is incomplete" in booted.run("dpkg", "--remove", "lbd")
    assert calls.read_text() == "cleanup inactive\n"
