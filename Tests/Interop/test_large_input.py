"""Input far beyond the usual, for daemons whose memory is capped. Meanwhile a client asks by ARP every 5 ms, and each
request gets an answer. A daemon that stalls for more than a second or so loses some: its socket holds no more."""

from __future__ import annotations

import contextlib
import ipaddress
import resource
import select
import socket
import struct
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import pytest
from lab import objects
from lab.asking import Asking
from lab.avahi import Avahi
from lab.cluster import Cluster
from lab.lan import Host
from lab.lone import NODE, Lone
from lab.neighbours import group_of, resolve
from lab.node import LbdNode
from lab.pools import POOL
from lab.shares import SHARE, carriers, wait_for_carriers
from lab.sniffer import decode, open_socket, request
from lab.waiting import HANG_SECONDS, eventually

MEMORY_BYTES = 512 << 20
CONTROLS = "a\x1b[31m\r\nforged\x9b\u202e"
RESOURCES = "/apis/metallb.io/v1beta1/namespaces/metallb-system"


@contextlib.contextmanager
def undisturbed(nodes: Iterable[LbdNode], client: Host, addresses: Iterable[str]) -> Iterator[None]:
    """Inside, the daemons' memory is capped, and they answer each request for these addresses."""
    for node in nodes:
        resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    with Asking(client, addresses, 0.005) as asking:
        eventually("the first answer", asking.answerers)
        yield
        asking.assert_all_answered()


@contextlib.contextmanager
def serving(lone: Lone) -> Iterator[str]:
    """The same for one daemon with the Service `web`, whose address it gives."""
    mark = lone.start()
    lone.service("web")
    lone.control.apply(objects.endpoints("web", [NODE]))
    address = lone.control.address("web")
    lone.node.wait_for_line(f"announcing {address}", since=mark)
    with undisturbed([lone.node], lone.lan.client, [address]):
        yield address


def _host(number: int) -> str:
    return f"{ipaddress.IPv4Address('10.0.0.0') + 2 * number}/32"


def _pool(name: str, number: int, rest: str = "") -> str:
    return f"- {{name: {name}, protocol: {'bgp' if rest else 'layer2'}, addresses: [{_host(number)}]{rest}}}\n"


def _list(items: Iterable[str]) -> str:
    return f"[{','.join(items)}]"


def texts() -> Iterator[tuple[str, str]]:
    """Pools that a ConfigMap can hold, each with what the daemon says of it."""
    repeats = "".join(_pool("*n", number) for number in range(1, 9_000))
    yield POOL + _pool("&n " + "x" * 400_000, 0) + repeats, "more than 2097152 bytes once its aliases are expanded"
    yield POOL + _pool("x" * 400_000, 0), "the name has 400000 bytes"
    yield POOL + _pool("a" + "\u0301\u0316" * 200_000, 0), "more than 30 combining marks"
    yield "".join(f"%TAG !{number:x}! a\n" for number in range(60_000)) + "---\n" + POOL, "more than 100 %TAG"
    yield "[" * 900_000, "nested more than 32 deep"
    yield POOL + _pool("twice, name: twice", 0), 'key "name" is given twice'
    yield POOL + "peers: [{" + ",".join(f"hold-tim{number}: 1" for number in range(45_000)) + "}]", "the peer"
    names = "bgp-communities: {" + ",".join(f"c{number}: '1:1'" for number in range(20_000)) + "}\n"
    unknown = _list(f"d{number}" for number in range(20_000))
    yield names + POOL + _pool("b", 0, f", bgp-advertisements: [{{communities: {unknown}}}]"), "is not a community"
    yield POOL + "".join(_pool(f"p{number}", 0) for number in range(10_000)), "overlaps"
    yield "#| " * 300_000 + "\n" + POOL + _pool("commented", 0), "active pools: .*commented"
    yield POOL + _pool('"' + CONTROLS.encode("unicode_escape").decode() + '"', 0), "active pools: address-pool-1, a"
    # The largest that are valid: by their values, and by their bytes.
    yield POOL + f"- {{name: wide, protocol: layer2, addresses: {_list(map(_host, range(60_000)))}}}\n", "pools: .*wide"
    yield POOL + "".join(_pool(f"p{number}", number) for number in range(12_000)), "active pools: .*p1, p2"


@pytest.mark.parametrize("source", ["file", "ConfigMap"])
def test_large_pools(lone: Lone, source: str) -> None:
    def put(text: str) -> None:
        if source == "ConfigMap":
            return lone.control.apply(objects.pools(text))
        new = lone.node.pools.with_suffix(".new")
        new.write_text(text)
        new.replace(lone.node.pools)

    lone.control.delete(objects.CONFIG)
    put(POOL)
    try:
        with serving(lone):
            for text, said in texts():
                mark = lone.node.process.mark()
                put(text)
                lone.node.wait_for_line(said, since=mark)
            # The daemon still gives addresses.
            lone.service("later")
            lone.control.address("later")
    finally:
        lone.node.pools.unlink()
        lone.control.apply(objects.pools(POOL))


def test_large_custom_resources(lone: Lone) -> None:
    """They have no aliases, but a larger size than a ConfigMap. Each is left out, and the others stay in force."""

    def create(kind: str, name: str, spec: dict[str, Any]) -> str:
        body = {"apiVersion": "metallb.io/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec}
        path = f"{RESOURCES}/{kind.lower()}s"
        lone.control.api("POST", path, body)
        return f"{path}/{name}"

    term = {"key": "rack", "operator": "In", "values": [f"r{number}" for number in range(20_000)]}
    large: list[tuple[str, dict[str, Any], str]] = [
        ("IPAddressPool", {"addresses": ["x" * 400_000]}, "is not a CIDR"),
        ("L2Advertisement", {"interfaces": ["x" * 1_200_000]}, "but the limit is 1048576"),
        ("L2Advertisement", {"nodeSelectors": [{"matchExpressions": [term]}]}, "more than 10000 labels and values"),
    ]
    with contextlib.ExitStack() as ends:
        ends.callback(lone.control.delete, create("IPAddressPool", "home", {"addresses": ["192.168.2.128/25"]}))
        ends.callback(lone.control.delete, create("L2Advertisement", "home", {}))
        with serving(lone):
            for number, (kind, spec, said) in enumerate(large):
                mark = lone.node.process.mark()
                path = create(kind, f"large{number}", spec)
                ends.callback(lone.control.delete, path)
                lone.node.wait_for_line(f"{kind} metallb-system/large{number}: error: .*{said}.*ignored", since=mark)
                lone.control.delete(path)
            wide = {"addresses": [_host(number) for number in range(20_000)]}
            ends.callback(lone.control.delete, create("IPAddressPool", "wide", wide))
            lone.node.wait_for_line("active pools: home, wide", since=mark)


def test_large_annotations(lone: Lone, tmp_path: Path) -> None:
    """The Service with 18,000 names is older than `wiki`, and written names come before those of Services."""
    hostname = "external-dns.alpha.kubernetes.io/hostname"

    def names(service: str) -> list[str]:
        (shown,) = [each for each in lone.node.status()["services"] if each["name"] == service] or [{}]
        return list(shown.get("names", []))

    with Avahi(lone.lan.client, tmp_path) as client, Avahi(lone.node.host, tmp_path), serving(lone) as address:
        eventually("web.local", lambda: names("web"))
        keys = ("metallb.io/address-pool", "metallb.io/loadBalancerIPs", "lbd.io/share", "lbd.io/names", hostname)
        for number, key in enumerate(keys):
            lone.service(f"odd{number}", annotations={key: CONTROLS * 10_000})
        lone.service("flood", annotations={hostname: ",".join(f"n{number}.local" for number in range(18_000))})
        lone.service("wiki", annotations={hostname: "notes.local"})
        eventually("the names", lambda: len(names("flood")) == 201 and names("wiki") == ["notes.local", "wiki.local"])
        expected = {"web.local": address, "notes.local": lone.control.address("wiki")}
        assert client.resolve(expected) == expected
        (note,) = [each for each in lone.node.status()["notes"] if "not all .local names" in each]
        assert "Service default/flood" in note


def _invented(number: int, address: str) -> bytes:
    """A request for `address` by the host with this number, which does not exist."""
    mac, target = b"\x06\x00" + number.to_bytes(4), ipaddress.ip_address(address).packed
    if len(target) == 4:
        sender = mac + (0x0B00_0000 + number).to_bytes(4)
        return b"\xff" * 6 + mac + b"\x08\x06\x00\x01\x08\x00\x06\x04\x00\x01" + sender + bytes(6) + target
    group = ipaddress.ip_address(group_of(address)).packed
    ends = (0xFD00_0002 << 96 | 1 << 32 | number).to_bytes(16) + group
    rest = bytes(4) + target + b"\x01\x01" + mac
    # The checksum of ICMPv6 is a sum modulo 65535 (RFC 4443 section 2.3).
    checksum = -(int.from_bytes(ends + rest) + 32 + 58 + 0x8700) % 0xFFFF
    header = struct.pack("!HIHBB", 0x86DD, 6 << 28, 32, 58, 255)
    return b"\x33\x33" + group[12:] + mac + header + ends + b"\x87\x00" + checksum.to_bytes(2) + rest


def _wait_for_nodes(opened: socket.socket, host: Host, addresses: set[str]) -> None:
    """Until the nodes with these addresses have read all earlier requests, so that no socket overflows."""
    waiting = set(addresses)

    def have_answered() -> bool:
        # A daemon that stalls can lose a request, so each attempt asks again.
        for address in waiting:
            opened.send(request(host, address))
        end = time.monotonic() + 1
        while waiting and (left := end - time.monotonic()) > 0 and select.select([opened], [], [], left)[0]:
            packet = decode(opened.recv(2048), 0)
            if packet is not None and packet.opcode == 2 and packet.target_ip == host.address:
                waiting.discard(packet.sender_ip)
        return not waiting

    eventually("an answer from each node", have_answered, pause=0)


def test_a_hundred_thousand_clients_of_a_shared_address(six: Cluster) -> None:
    """Half of them by ARP, half by NDP."""
    namespace = six.namespace()
    six.pods(namespace, "web", six.nodes)
    six.service(namespace, "web", annotations=SHARE, ipFamilies=["IPv4", "IPv6"], ipFamilyPolicy="RequireDualStack")
    shared = eventually("both addresses", lambda: six.ingress(namespace, "web"))
    # An address for each node, which cannot move when a busy machine holds up the heartbeats.
    namespace = six.namespace()
    for name in six.nodes:
        six.pods(namespace, name, [name])
        six.service(namespace, name, externalTrafficPolicy="Local")
    own = {six.address(namespace, name) for name in six.nodes}
    for address in own:
        six.owner(address, HANG_SECONDS)
    for address in shared:
        wait_for_carriers(six, address)
    inventor, macs = six.lan.add_client("inventor", 51), {node.host.mac for node in six.nodes.values()}
    eventually("its link", lambda: resolve(inventor, shared[0]))
    # The bridge forgets a MAC address after 1 s. Removing 100,000 at the end would block a CPU for 0.7 s, and with it
    # the daemons of other tests.
    six.lan.switch.ip("link", "set", "lan", "type", "bridge", "ageing_time", "100")
    with undisturbed(six.nodes.values(), six.lan.client, own), contextlib.closing(open_socket(inventor)) as opened:
        opened.settimeout(HANG_SECONDS)
        for number in range(1, 100_001):
            opened.send(_invented(number, shared[number % 2]))
            if number % 100 == 0:
                _wait_for_nodes(opened, inventor, own)
            if number % 25_000 == 0:
                assert {resolve(six.lan.client, address, HANG_SECONDS) for address in shared} <= macs
    for node in six.nodes.values():
        for address in shared:
            eventually("they were heard", lambda: sum(carriers(node, address).values()) > 1_000)
