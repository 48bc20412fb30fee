"""What the tests of BGP share, whatever program is the router."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable, Iterator
from typing import Protocol

from .bird import LOCAL_ASN, ROUTER_ASN, Route
from .cluster import Cluster
from .node import REPOSITORY
from .waiting import eventually

ROUTER = "192.168.2.1"
"""Where the LAN's router is."""

ROUTER6 = "fd00:2::1"
"""The same by IPv6, inside `ipv6`."""


_MANUAL = REPOSITORY / "docs/lbd-pools.yaml.5"


def example(program: str) -> str:
    """What the manual has people write on a router of this program."""
    _, _, section = _MANUAL.read_text().partition(f"\n.Ss {program}\n")
    found = re.search(r"\n\.Bd -literal.*?\n(.*?)\.Ed\n", section, re.DOTALL)
    assert found, f"no example for {program}"
    return found[1]


class Router(Protocol):
    """A program that has sessions with the nodes."""

    def established(self) -> set[str]:
        """The nodes with which a session is up."""

    def routes(self, prefix: str) -> dict[str, Route]:
        """The routes to a prefix, by the node that has told each."""


def pools(
    asn: int = ROUTER_ASN, password: str = "", advertisement: str = "", peer: str = "", router: str = ROUTER
) -> str:
    """Pools with one that is announced to the router."""
    secret = f"\n  password: {password}" if password else ""
    advertisements = f"\n  bgp-advertisements:\n  - {advertisement}" if advertisement else ""
    more = f"\n  {peer}" if peer else ""
    return f"""\
peers:
- my-asn: {LOCAL_ASN}
  peer-asn: {asn}
  peer-address: {router}
  hold-time: 9s{secret}{more}
address-pools:
- name: far
  protocol: bgp
  addresses:
  - 10.9.0.0/24{advertisements}
"""


@contextlib.contextmanager
def ipv6(cluster: Cluster) -> Iterator[dict[str, str]]:
    """The router and the nodes have addresses of IPv6 as well, from `with` to the end of it: those of the nodes."""
    hosts = {name: f"fd00:2::{node.host.number}" for name, node in cluster.nodes.items()}
    places = [(cluster.lan.switch, "lan", ROUTER6)]
    places += [(cluster.nodes[name].host.namespace, "eth0", address) for name, address in hosts.items()]
    with contextlib.ExitStack() as stack:
        for namespace, interface, address in places:
            namespace.ip("address", "add", f"{address}/64", "dev", interface, "nodad")
            stack.callback(namespace.ip, "address", "delete", f"{address}/64", "dev", interface)
        yield hosts


def peers_with(router: Router, nodes: Iterable[str], timeout: float = 30) -> None:
    """Waits until the router has sessions with exactly these nodes."""
    eventually(f"sessions with {sorted(nodes)}", lambda: router.established() == set(nodes), timeout)


def told_by(router: Router, address: str, nodes: Iterable[str], timeout: float = 30) -> None:
    """Waits until exactly these nodes have told the router of an address."""

    def look() -> bool:
        routes = router.routes(f"{address}/32")
        assert set(routes) == set(nodes), routes
        return True

    eventually(f"{address} by {sorted(nodes)}", look, timeout)


def cut_seen_by_bfd(cluster: Cluster, name: str) -> None:
    """Cuts a node off, which BFD notices long before the hold time."""
    node = cluster.nodes[name]
    assert node.status()["peers"][0]["bfd"] == "Up"
    mark = node.process.mark()
    cluster.lan.isolate(name)
    node.wait_for_line("BGP session with .* is down: the BFD session went down", since=mark)
