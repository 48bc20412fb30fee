"""mDNS clients without a cache. python-zeroconf writes and reads their packets."""

from __future__ import annotations

import contextlib
import ipaddress
import select
import socket
import struct
import time
from collections.abc import Iterator

from zeroconf import DNSAddress, DNSIncoming, DNSNsec, DNSOutgoing, DNSQuestion, DNSRecord

from .lan import Host

GROUPS = {4: "224.0.0.251", 6: "ff02::fb"}
PORT = 5353
A, AAAA = 1, 28
_INTERNET, _WANTS_UNICAST = 1, 0x8000


def query(name: str, *types: int, flags: int = 0) -> bytes:
    """A query for these types."""
    message = DNSOutgoing(0)
    for each in types:
        message.add_question(DNSQuestion(f"{name}.", each, _INTERNET | flags))
    return bytes(message.packets()[0])


@contextlib.contextmanager
def group_socket(host: Host, port: int = 0, version: int = 4) -> Iterator[socket.socket]:
    """A socket on the host's eth0 that has joined the group."""
    family = socket.AF_INET if version == 4 else socket.AF_INET6
    with host.namespace.entered():
        opened, index = socket.socket(family, socket.SOCK_DGRAM), socket.if_nametoindex("eth0")
    with opened:
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"eth0")
        opened.bind(("", port))
        group = socket.inet_pton(family, GROUPS[version])
        if version == 4:
            opened.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, group + struct.pack("4xi", index))
        else:
            opened.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, group + struct.pack("i", index))
        yield opened


def _records(opened: socket.socket, name: str, seconds: float) -> Iterator[tuple[str, DNSRecord]]:
    end = time.monotonic() + seconds
    while (left := end - time.monotonic()) > 0 and select.select([opened], [], [], left)[0]:
        data, source = opened.recvfrom(9000)
        message = DNSIncoming(data)
        # A method in Debian 13's version.
        records = message.answers() if callable(message.answers) else message.answers
        for record in records if message.is_response() else []:
            if record.name == f"{name}." and record.ttl > 0:
                yield source[0], record


def answers(host: Host, name: str, seconds: float = 0.5) -> dict[str, str]:
    """The IPv4 address that each responder gives to a one-shot query, by the responder's address."""
    with group_socket(host) as opened:
        opened.sendto(query(name, A), (GROUPS[4], PORT))
        found = _records(opened, name, seconds)
        return {source: socket.inet_ntoa(record.address) for source, record in found if record.type == A}


def resolve_both(host: Host, name: str, version: int = 4) -> dict[int, str | None]:
    """Asks as macOS does, over this version of IP: for A and AAAA, until each has an address or is denied (None). A
    type that has neither after five seconds is missing."""
    found: dict[int, str | None] = {}
    with group_socket(host, PORT, version) as opened:
        for seconds, flags in ((1, _WANTS_UNICAST), (3, 0), (1, 0)):
            opened.sendto(query(name, A, AAAA, flags=flags), (GROUPS[version], PORT))
            for _, record in _records(opened, name, seconds):
                if isinstance(record, DNSAddress):
                    found[record.type] = str(ipaddress.ip_address(record.address))
                elif isinstance(record, DNSNsec):
                    found |= dict.fromkeys({A, AAAA} - set(record.rdtypes))
                if len(found) == 2:
                    return found
    return found
