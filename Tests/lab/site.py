"""A cluster of some hosts of a LAN, on a stand-in of its own. Several may share the LAN and their node names."""

from __future__ import annotations

import base64
from collections.abc import Iterable
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import yaml

from . import objects
from .kube import MANIFEST
from .lan import CONTROL_ADDRESS, Lan
from .node import UNPROBED, LbdNode
from .pools import home
from .scope import Scope
from .standin.control import PORT, StandInControlPlane
from .standin.server import StandIn

SECRET = "gooseberries and blackberries for breakfast"
"""The gossip secret of every such cluster."""


class Site(Scope):
    """From `with` to the end of it. It has a Service for each address, and no data path; no daemon runs at first."""

    def __init__(
        self, lan: Lan, folder: Path, names: dict[str, str], addresses: Iterable[str], number: int = 0
    ) -> None:
        """`names` has the node's name for each host; of several hosts with one name, the last has the Node's address.
        Clusters on one LAN differ in their `number`."""
        self.addresses = list(addresses)
        self.nodes: dict[str, LbdNode] = {}
        """By the names of their hosts."""
        self._lan = lan
        self._folder = folder
        self._names = names
        self._number = number

    def _begin(self) -> None:
        self.control = StandInControlPlane(self._lan.control, self._folder / f"control-{self._number}")
        self.control.standin = StandIn(dialect="newest", address=CONTROL_ADDRESS, port=PORT + self._number)
        self._open.enter_context(closing(self.control)).start()
        data = {"secretkey": base64.b64encode(SECRET.encode()).decode()}
        metadata = {"namespace": "metallb-system", "name": "memberlist"}
        self.control.apply(
            *yaml.safe_load_all(MANIFEST.read_text()),
            {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data},
            objects.pools(home(*[f"{address}/32" for address in self.addresses])),
        )
        for number, address in enumerate(self.addresses):
            service = objects.service(f"web-{number}", loadBalancerIP=address)
            self.control.apply(service, objects.endpoints(f"web-{number}", sorted(set(self._names.values()))))
        for host, name in self._names.items():
            self.control.apply(objects.node(replace(self._lan.nodes[host], name=name)))
            node = LbdNode(self._lan, host, self.control, self._folder, UNPROBED | {"node": name})
            self.nodes[host] = self._open.enter_context(closing(node))

    def start(self) -> None:
        """Starts all daemons."""
        for node in self.nodes.values():
            node.start()
