"""DHCP servers as home routers have them, on the LAN's router 192.168.2.1."""

from __future__ import annotations

import re
import socket
from abc import abstractmethod
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from .lan import Host, Lan
from .process import Process
from .scope import Scope

ROUTER = "192.168.2.1"


@dataclass(frozen=True)
class Lease:
    """What a server has given away."""

    address: str
    name: str
    station: str


class Server(Scope):
    """Hands out the addresses from `first` to `last`, from `with` to the end of it."""

    process: Process

    def __init__(self, lan: Lan, folder: Path, first: str, last: str) -> None:
        self.lan = lan
        self.folder = folder
        self.range = (first, last)
        self.file = folder / "dhcp.leases"

    def _begin(self) -> None:
        self._open.callback(lambda: self.process.end())
        self.start()

    def start(self) -> None:
        """Starts it, with the range as it is now."""
        self.file.touch()
        self.process = self.make()
        self.process.start()

    def restart(self, *new: str, forgets: bool = False) -> None:
        """With another range, or without its leases."""
        self.process.end()
        if new:
            self.range = (new[0], new[1])
        if forgets:
            self.file.unlink()
        self.start()

    @abstractmethod
    def make(self) -> Process:
        """The program."""

    @abstractmethod
    def leases(self) -> dict[str, Lease]:
        """What is given away now, by the address."""


def ask(device: Host, wish: str) -> str:
    """The address that a server gives to a device that would like `wish`. The device does not use it yet."""
    done = device.namespace.run("busybox", "udhcpc", "-fqn", "-t", "20", "-i", "eth0", "-s", "/bin/true", "-r", wish)
    found = re.search(r"lease of (\S+) obtained", done.stdout + done.stderr)
    assert found, done.stderr
    return found[1]


class Dnsmasq(Server):
    """As most home routers have it, or as a node has it with Pi-hole. It is the LAN's DNS server too."""

    options: tuple[str, ...] = ()
    """More command-line options."""

    is_authoritative = True
    """Whether it answers a client that it does not know when that asks to keep its address."""

    def __init__(self, lan: Lan, folder: Path, first: str, last: str, node: Host | None = None) -> None:
        super().__init__(lan, folder, first, last)
        self.node = node

    def make(self) -> Process:
        """The program."""
        interface = "eth0" if self.node else "lan"
        argv = [
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--user=root",
            "--pid-file=", f"--interface={interface}", "--bind-interfaces", "--domain=home", "--expand-hosts",
            f"--dhcp-range={self.range[0]},{self.range[1]},255.255.255.0,1h", "--log-dhcp",
            "--log-facility=-", f"--dhcp-leasefile={self.file}", *self.options,
            *(["--dhcp-authoritative"] if self.is_authoritative else []),
        ]
        namespace = self.node.namespace if self.node else self.lan.switch
        return Process("dnsmasq", namespace, argv, self.folder / "dhcp.log")

    def resolve(self, name: str) -> str | None:
        """The address that a client of the network gets for `NAME.home`."""
        query = bytes.fromhex("000701000001000000000000")
        query += b"".join(bytes([len(part)]) + part.encode() for part in (name, "home")) + b"\x00\x00\x01\x00\x01"
        with self.lan.client.namespace.entered():
            asked = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with closing(asked):
            asked.settimeout(1)
            asked.sendto(query, (ROUTER, 53))
            answer = asked.recv(512)
        return socket.inet_ntoa(answer[-4:]) if int.from_bytes(answer[6:8], "big") else None

    def leases(self) -> dict[str, Lease]:
        """Lines such as `1766500000 02:a1:… 192.168.2.60 web ff:…`."""
        fields = [line.split() for line in self.file.read_text().splitlines()]
        return {each[2]: Lease(each[2], each[3], each[1]) for each in fields if len(each) == 5}


class Dhcpd(Server):
    """ISC's, as OPNsense and many NAS have it."""

    seconds = 3600
    """How long a lease lasts."""

    _LEASE = re.compile(r"^lease (\S+) \{\n(.*?)^\}", re.MULTILINE | re.DOTALL)

    def make(self) -> Process:
        """The program."""
        config = self.folder / "dhcpd.conf"
        config.write_text(
            f"authoritative;\ndefault-lease-time {self.seconds};\nmin-lease-time 1;\nping-check false;\n"
            f"subnet 192.168.2.0 netmask 255.255.255.0 {{ range {self.range[0]} {self.range[1]}; }}\n"
        )
        argv = ["dhcpd", "-4", "-f", "-d", "--no-pid", "-cf", str(config), "-lf", str(self.file), "lan"]
        return Process("dhcpd", self.lan.switch, argv, self.folder / "dhcp.log")

    def leases(self) -> dict[str, Lease]:
        """The last entry of each address counts."""
        found = {}
        for address, body in self._LEASE.findall(self.file.read_text()):
            name = re.search(r'client-hostname "(.*)"', body)
            station = re.search(r"hardware ethernet (\S+);", body)
            found[address] = None
            if "  binding state active" in body and station:
                found[address] = Lease(address, name.group(1) if name else "", station.group(1))
        return {address: lease for address, lease in found.items() if lease}
