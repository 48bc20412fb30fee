"""The service, as systemd reads it."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from booted import Booted
from debian import Package
from lab.waiting import eventually

_MOST_EXPOSURE = 2.0
"""0 is nothing at all and 10 all that there is (systemd-analyze(1))."""


def test_systemd_likes_it(booted: Booted, package: Package, tmp_path: Path) -> None:
    shutil.copy(package.path, tmp_path)
    booted.run("dpkg", "--install", f"/mnt/{package.path.name}")
    assert booted.run("systemd-analyze", "verify", "lbd.service", "lbd-shutdown.service") == ""

    said = booted.run("systemd-analyze", "security", "--no-pager", "lbd.service")
    found = re.search(r"Overall exposure level for lbd.service: ([0-9.]+)", said)
    assert found, said
    assert float(found[1]) <= _MOST_EXPOSURE, said

    # On shutdown, when all orders are reversed, it goes while the network is still up; at boot, before the kubelet.
    assert "network.target" in booted.property("After").split()
    earlier = {"kubelet", "k3s", "k3s-agent", "k3s-node", "k3s-server", "k3s-master", "k3s-worker"}
    assert {f"{name}.service" for name in earlier} <= set(booted.property("Before").split())
    # But the handover comes before Kubernetes stops.
    later = earlier | {"lbd", "k0scontroller", "k0sworker", "rke2-server", "rke2-agent"}
    assert {f"{name}.service" for name in later} <= set(booted.property("After", "lbd-shutdown").split())


def test_a_host_address_needs_no_more_than_its_lines(booted: Booted, package: Package, tmp_path: Path) -> None:
    """`hostAddresses` in lbd.yaml and a restart: the host bears the address, though nobody has edited the unit."""
    shutil.copy(package.path, tmp_path)
    booted.run("dpkg", "--install", f"/mnt/{package.path.name}")
    booted.ip("link", "add", "eth0", "type", "veth", "peer", "name", "switch")
    booted.ip("address", "add", "192.168.2.11/24", "dev", "eth0")
    for name in ("eth0", "switch"):
        booted.ip("link", "set", name, "up")
    settings = r"kubernetes: {enabled: false}\nhostAddresses:\n- address: 192.168.2.10\n"
    booted.run("bash", "-euc", f"printf '{settings}' >/etc/lbd/lbd.yaml")
    booted.run("systemctl", "restart", "lbd")
    eventually("the host bears the address", lambda: "192.168.2.10/32" in booted.ip("address"), 20)
    assert "192.168.2.10 on " in booted.property("StatusText")
    booted.run("systemctl", "stop", "lbd")
    assert "192.168.2.10/32" not in booted.ip("address")


def test_what_it_hides_is_told(booted: Booted, package: Package, tmp_path: Path) -> None:
    """A kubeconfig below /home is there for a person, and not for the daemon: the check says so, and the status."""
    shutil.copy(package.path, tmp_path)
    booted.run("dpkg", "--install", f"/mnt/{package.path.name}")
    assert "warning" not in booted.run("lbd", "check")
    booted.run("bash", "-euc", "mkdir /home/pi; echo '{}' >/home/pi/kubeconfig; ln -s /home/pi/kubeconfig /etc/lbd")
    told = "lbd.service cannot access /home (ProtectHome): put the file into /etc/lbd"
    warning = f"/etc/lbd/lbd.yaml: warning: kubernetes.kubeconfig: {told}"
    assert warning in booted.run("lbd", "check", check=False)
    booted.run("bash", "-euc", "echo 'kubernetes: {kubeconfig: /home/pi/kubeconfig}' >/etc/lbd/lbd.yaml")
    assert warning in booted.run("lbd", "check", check=False)
    booted.run("systemctl", "restart", "lbd")
    assert f"no kubeconfig at /home/pi/kubeconfig: {told}" in booted.property("StatusText")
