"""Nodes whose network is set up as a Pi's is: by a real network manager, from the router's DHCP and router
advertisements, behind ufw. Their pods are those of `lab.pod_cluster`, and `mgmt0` is their second interface."""

from __future__ import annotations

import contextlib
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab.dhcp import Dnsmasq
from lab.flannel import lan_addresses
from lab.kube import KubeControlPlane
from lab.manual import commands
from lab.pod_cluster import POOLS, PodCluster
from lab.radvd import Radvd
from lab.scope import in_background
from lab.waiting import eventually

from .machine import base_root
from .pi import Pi
from .repository import Repository
from .shelf import REAL_TIME
from .user_data import EXAMPLE, edited

MANAGERS = ("NetworkManager", "systemd-networkd")
RENEWAL_SECONDS = 15

_NETPLAN = """network:
  version: 2
  ethernets:
    eth0: {{dhcp4: true, accept-ra: true, ipv6-address-token: "::{number}"}}
"""
_CONNECTION = """[connection]
id=Wired connection 1
type=ethernet
interface-name=eth0
[ipv4]
method=auto
[ipv6]
method=auto
addr-gen-mode=eui64
token=::{number}
"""
"""The tokens stand for a reservation: the pod network needs to know each node's IPv6 address."""


class Household(PodCluster):
    """Three machines that the cloud-init example has made nodes."""

    nodes: dict[str, Any]

    def __init__(
        self, control: KubeControlPlane, repository: Repository, folder: Path, manager: str, has_overlay: bool
    ) -> None:
        super().__init__(control, folder, "iptables-nft", has_overlay)
        self._repository, self._manager, self._base = repository, manager, base_root()

    def make_node(self, name: str) -> Any:
        """A machine that is off, with a fresh card."""
        return Pi(self.lan, name, self.control, self._base, self.folder)

    def start(self, has_config_map: bool = True) -> Household:
        """Switches the router on, and then the nodes."""
        self.bring_up()
        self.dhcp = Dnsmasq(self.lan, self.folder, "192.168.2.30", "192.168.2.39")
        reserved = [f"--dhcp-host={host.mac},{host.address}" for host in self.lan.nodes.values()]
        self.dhcp.options = (*reserved, f"--dhcp-option=option:T1,{RENEWAL_SECONDS}")
        self._open.enter_context(self.dhcp)
        self.radvd = self._open.enter_context(Radvd(self.lan.switch, "lan", self.folder, valid_seconds=3600))
        self.radvd.advertise("fd00:2::/64")
        if not self.flannel.has_overlay:
            self._open.enter_context(self._keeping_routes())
        sources = {"/etc/apt/sources.list.d/lbd.sources.disabled": self._repository.sources}
        for node in self.nodes.values():
            node.insert_card(edited(EXAMPLE.read_text(), sources))
            node.join(self.control)
            node.machine.write("/etc/systemd/system/lbd.service.d/real-time.conf", REAL_TIME)
            self._configure(node)
        self.config_map(POOLS)
        self.boot_all()
        self._each(self._finish)
        self.wait_for_addresses()
        self.wait_settled()
        self.wait_fit()
        return self

    def boot_all(self) -> None:
        """Switches all machines on. `eth0` has no address then."""
        for host in self.lan.nodes.values():
            host.namespace.ip("address", "flush", "dev", "eth0", "scope", "global")
            host.namespace.ip("-6", "route", "flush", "default")
        self._each(lambda node: node.machine.boot())

    def halt_all(self) -> None:
        """Shuts all machines down."""
        self._each(lambda node: node.machine.halt("poweroff"))

    def wait_for_addresses(self) -> None:
        """Waits until each node has both its addresses from its manager."""

        def has_addresses(node: Pi) -> bool:
            (link,) = json.loads(node.host.namespace.ip("-json", "address", "show", "dev", "eth0"))
            found = {each["local"] for each in link["addr_info"] if each.get("dynamic") and not each.get("tentative")}
            assert found >= set(lan_addresses(node.host)), link
            return True

        for node in self.nodes.values():
            eventually(f"the addresses of {node.name}", lambda node=node: has_addresses(node), 120)

    def _configure(self, node: Pi) -> None:
        machine, number = node.machine, node.host.number
        if self._manager == "systemd-networkd":
            machine.write("/etc/netplan/50-cloud-init.yaml", _NETPLAN.format(number=number), 0o600)
            return
        unit = "systemd/system/NetworkManager.service"
        machine.write(f"/etc/{unit}", (self._base / "usr/lib" / unit).read_text())
        # The lab has set up the other interfaces, and no udev says which are virtual.
        unmanaged = "[keyfile]\nunmanaged-devices=*,except:interface-name:eth0\n"
        machine.write("/etc/NetworkManager/conf.d/lab.conf", unmanaged)
        profile = "/etc/NetworkManager/system-connections/wired.nmconnection"
        machine.write(profile, _CONNECTION.format(number=number), 0o600)

    def _finish(self, node: Pi) -> None:
        node.wait_provisioned()
        assert node.machine.show(f"{self._manager}.service", "ActiveState") == "active"
        for command in commands("install.md"):
            if command.section == "Firewall":
                node.machine.shell(command.text.removeprefix("sudo "))
        node.machine.run("ufw", "--force", "enable")

    @contextlib.contextmanager
    def _keeping_routes(self) -> Iterator[None]:
        """flanneld adds the routes again that have gone with an address."""
        ended = threading.Event()

        def keep() -> None:
            while not ended.wait(0.5):
                for host in self.lan.nodes.values():
                    self.flannel.restore_routes(host)

        with in_background(keep, ended.set):
            yield

    def _each(self, act: Any) -> None:
        with ThreadPoolExecutor() as threads:
            list(threads.map(act, self.nodes.values()))
