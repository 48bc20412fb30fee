"""lbd-shutdown.service does nothing while the host stays up. Tests/Appliance shuts hosts down."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from booted import Booted
from debian import SUITES, Package
from lab.waiting import eventually

_K3S = """[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'until [ -e /mnt/server ]; do sleep 0.1; done'
"""
"""Like an agent, it has not started until its server is there."""


@pytest.fixture
def deb(booted: Booted, package: Package, tmp_path: Path) -> str:
    """The package's path in the system, which has a unit k3s.service."""
    (tmp_path / "k3s.service").write_text(_K3S)
    booted.run("cp", "/mnt/k3s.service", "/etc/systemd/system")
    shutil.copy(package.path, tmp_path)
    return f"/mnt/{package.path.name}"


def _wait_until(system: Booted, state: str) -> None:
    eventually(f"the unit is {state}", lambda: system.property("ActiveState", "lbd-shutdown") == state)


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_it_follows_lbd_and_leaves_the_daemon_alone(booted: Booted, deb: str, tmp_path: Path) -> None:
    (tmp_path / "server").touch()
    booted.run("dpkg", "--install", deb)
    _wait_until(booted, "active")
    daemon = booted.property("MainPID")
    for command in ("start k3s", "restart k3s", "stop k3s", "restart lbd-shutdown", "stop lbd-shutdown"):
        booted.run("systemctl", *command.split())
        assert booted.property("MainPID") == daemon, command
    assert booted.property("Result", "lbd-shutdown") == "success"

    # An upgrade starts it, as it must after a release without it.
    booted.run("dpkg", "--install", deb)
    _wait_until(booted, "active")
    assert "handing over" not in booted.run("journalctl", "--unit=lbd")
    booted.run("systemctl", "kill", "--signal=KILL", "lbd")
    eventually("a new daemon", lambda: booted.property("NRestarts") == "1" and booted.property("SubState") == "running")
    _wait_until(booted, "active")
    booted.run("dpkg", "--remove", "lbd")
    _wait_until(booted, "inactive")
    assert booted.run("systemctl", "is-system-running") == "running"


def test_nothing_waits_with_it_for_k3s(booted: Booted, deb: str, tmp_path: Path) -> None:
    booted.run("systemctl", "start", "--no-block", "k3s")
    for _ in ("installation", "upgrade"):
        booted.run("dpkg", "--install", deb)
    for verb in ("restart", "stop", "start"):
        booted.run("systemctl", verb, "lbd")
    assert (booted.property("ActiveState"), booted.property("ActiveState", "k3s")) == ("active", "activating")
    assert booted.property("Before", "lbd-shutdown") == "shutdown.target"
    (tmp_path / "server").touch()
    _wait_until(booted, "active")
