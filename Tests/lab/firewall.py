"""Firewalls that keep some packets from a host, and let out what it sends."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from .lan import Host
from .namespace import Namespace

_RULES = """table inet deaf {
  chain input {
    type filter hook input priority 0;
    udp dport 7946 drop
  }
}
"""


@contextlib.contextmanager
def without_gossip(host: Host) -> Iterator[None]:
    """Inside, this node hears no other."""
    host.namespace.run("nft", "-f", "-", stdin=_RULES)
    try:
        yield
    finally:
        host.namespace.run("nft", "delete", "table", "inet", "deaf")


@contextlib.contextmanager
def closed_gossip_port(host: Host) -> Iterator[None]:
    """Inside, the node's firewall drops both UDP and TCP at the gossip's port."""
    chain = "chain input { type filter hook input priority 0; meta l4proto { tcp, udp } th dport 7946 drop; }"
    host.namespace.run("nft", f"table inet closed {{ {chain}; }}")
    try:
        yield
    finally:
        host.namespace.run("nft", "delete", "table", "inet", "closed")


@contextlib.contextmanager
def without_forwarding(host: Host) -> Iterator[None]:
    """Inside, the node's firewall drops all that other hosts send to its pods."""
    host.namespace.run("nft", "table inet shut { chain forward { type filter hook forward priority -5; drop; }; }")
    try:
        yield
    finally:
        host.namespace.run("nft", "delete", "table", "inet", "shut")


@contextlib.contextmanager
def without_first_arp_replies(host: Host, address: str, count: int) -> Iterator[None]:
    """Inside, this node misses the first `count` replies to its ARP requests for `address`."""
    rules = f"""table netdev lossy {{
      chain ingress {{
        type filter hook ingress device eth0 priority 0;
        meta pkttype host arp operation reply arp saddr ip {address} numgen inc mod 1000000 < {count} drop
      }}
    }}
    """
    host.namespace.run("nft", "-f", "-", stdin=rules)
    try:
        yield
    finally:
        host.namespace.run("nft", "delete", "table", "netdev", "lossy")


@contextlib.contextmanager
def without_requests(namespace: Namespace) -> Iterator[None]:
    """Inside, its servers seem to hang. Unlike a stopped process, they do not act on the requests afterwards."""
    chain = "chain input { type filter hook input priority -1; meta l4proto { tcp, udp } drop; }"
    namespace.run("nft", f"table inet hang {{ {chain}; }}")
    try:
        yield
    finally:
        namespace.run("nft", "delete", "table", "inet", "hang")
