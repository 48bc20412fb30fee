"""Hosts that have an address of their own, by `hostAddresses`, set up as a page in docs/ says."""

from __future__ import annotations

import re
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

import yaml

from .lan import Lan
from .node import REPOSITORY, LbdNode
from .scope import Scope
from .waiting import eventually

API_PAGE, API_ADDRESS = "virtual-ip.md", "192.168.2.10"
"""One address for the API servers of three nodes."""
DNS_PAGE, DNS_ADDRESS = "virtual-ip.md", "192.168.2.53"
"""One for the DNS servers of two hosts without Kubernetes."""


def documented(page: str, address: str) -> dict[str, Any]:
    """The lbd.yaml that a page in docs/ has for this address."""
    blocks = re.findall(r"```yaml\n(.*?)```", (REPOSITORY / "docs" / page).read_text(), re.DOTALL)
    (found,) = (block for block in blocks if f"address: {address}\n" in block)
    settings: dict[str, Any] = yaml.safe_load(found)
    return settings


class Hosts(Scope):
    """Hosts with lbd that are set up as a page says; no daemon runs at first."""

    def __init__(self, page: str, address: str, names: tuple[str, ...], folder: Path) -> None:
        self.address = address
        self._settings = documented(page, address)
        self._names = names
        self._folder = folder
        self.nodes: dict[str, LbdNode] = {}

    def _begin(self) -> None:
        self.lan = self._open.enter_context(Lan(self._names))
        secret = self._folder / "gossip-secret"
        secret.write_text(subprocess.check_output(["openssl", "rand", "-hex", "32"], text=True, timeout=60))
        settings = self._settings | {"gossip": self._settings["gossip"] | {"secretFile": str(secret)}}
        for name in self._names:
            node = LbdNode(self.lan, name, None, self._folder, settings)
            self.nodes[name] = self._open.enter_context(closing(node))

    def bearers(self) -> list[str]:
        """The hosts whose kernels have the address."""
        return [
            node.name for node in self.nodes.values()
            if f" {self.address}/32 " in node.host.namespace.ip("address", "show", "dev", "eth0")
        ]

    def bearer(self, timeout: float = 20, besides: str = "") -> str:
        """The only one, once there is one, and another than this."""

        def look() -> str:
            found = self.bearers()
            assert len(found) == 1 and found != [besides], f"{found} bear {self.address}"
            return found[0]

        name: str = eventually(f"one host bears {self.address}", look, timeout)
        return name

    def knows(self, name: str, results: list[str]) -> bool:
        """Whether a daemon knows that the checks of all hosts stand so, ascending by name."""
        found = [check["result"] for check in self.told(name)["checks"]]
        assert found == results, f"{name} knows {found}"
        return True

    def told(self, name: str) -> dict[str, Any]:
        """What a daemon's status says of the address."""
        (host,) = self.nodes[name].status()["hostAddresses"]
        assert host["address"]["address"] == self.address
        return dict(host)
