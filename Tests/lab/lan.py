"""A home network of network namespaces.

Two networks, each a bridge: the home LAN 192.168.2.0/24 (`eth0` in every host), whose bridge's namespace plays the
router 192.168.2.1, and a management network 10.77.0.0/24 (`mgmt0` in every node) on which the control plane stands at
10.77.0.1. So a node's place on the LAN can be cut with its way to the API server left as it is, and the other way
round.

A pod is a namespace behind its node's bridge `cni0`, in 10.244.NODE.0/24; the nodes route to each other's pods over the
management network.
"""

from __future__ import annotations

import contextlib
import ipaddress
import re
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from .namespace import Namespace, sweep
from .scope import Scope
from .waiting import HANG_SECONDS

NODES = ("gooseberry", "blackberry", "raspberry")
"""The names of the nodes unless told otherwise."""

CONTROL_ADDRESS = "10.77.0.1"
"""The control plane's address on the management network."""


@dataclass(eq=False)
class Pod:
    """A host behind a node's `cni0`."""

    name: str
    node: str
    address: str
    namespace: Namespace
    link: str
    """The node's end of its veth."""


@dataclass(eq=False)
class Host:
    """A host of the LAN: a node or a client."""

    name: str
    number: int
    """The last byte of its addresses."""
    namespace: Namespace
    pods: dict[str, Pod] = field(default_factory=dict)
    pods_made: int = 0

    @property
    def address(self) -> str:
        """Its address on the LAN."""
        return f"192.168.2.{self.number}"

    @property
    def mac(self) -> str:
        """The hardware address of its `eth0`, which spells its address on the LAN."""
        return f"02:00:c0:a8:02:{self.number:02x}"

    @property
    def management_address(self) -> str:
        """Its address on the management network."""
        return f"10.77.0.{self.number}"

    @property
    def pod_network(self) -> str:
        """The prefix of its pods' addresses, without the last byte."""
        return f"10.244.{self.number}"


def make_control_namespace() -> Namespace:
    """A namespace for a control plane, with the management network's bridge `mgmt0` in it at 10.77.0.1/24. A Lan makes
    one unless it is given one that outlives it."""
    sweep()
    control = Namespace("control")
    _add_bridge(control, "mgmt0", f"{CONTROL_ADDRESS}/24")
    return control


class Lan(Scope):
    """The network, from `with` to the end of it. One at a time on a control namespace."""

    def __init__(self, nodes: tuple[str, ...] = NODES, control: Namespace | None = None) -> None:
        self._node_names = nodes
        self._control = control
        self.nodes: dict[str, Host] = {}
        self.clients: dict[str, Host] = {}

    @property
    def control(self) -> Namespace:
        """Where the control plane runs."""
        assert self._control is not None, "the network is not up"
        return self._control

    @property
    def client(self) -> Host:
        """A laptop on the LAN: 192.168.2.50."""
        return self.clients["client"]

    def _begin(self) -> None:
        sweep()
        if self._control is None:
            self._control = make_control_namespace()
            self._open.callback(self._control.delete)
        self.switch = self._namespace("switch")
        # The router is not to answer by a port that has left the bridge.
        self.switch.sysctl("net.ipv4.conf.all.arp_ignore", 1)
        _add_bridge(self.switch, "lan", "192.168.2.1/24")
        for number, name in enumerate(self._node_names, start=11):
            self._add_node(name, number)
        self.add_client("client", 50)
        self._wait_for_links()

    def add_client(self, name: str, number: int) -> Host:
        """One more host on the LAN, at 192.168.2.NUMBER."""
        host = Host(name, number, self._namespace(name))
        self._join_lan(host)
        self.clients[name] = host
        return host

    def add_pod_bridge(self, host: Host) -> None:
        """Gives a node its `cni0`, unless it has one."""
        if " cni0:" not in host.namespace.ip("link", "show"):
            _add_bridge(host.namespace, "cni0", f"{host.pod_network}.1/24")

    def add_pod(self, node: str, name: str, number: int | None = None) -> Pod:
        """A pod on a node, with an address that no pod has had, or with the one that ends in `number`."""
        host = self.nodes[node]
        host.pods_made += 1
        label = f"pod{host.pods_made}"
        address = f"{host.pod_network}.{number or host.pods_made + 1}"
        pod = Pod(name, node, address, self._namespace(f"{node}-{label}"), f"veth{label}")
        pod.namespace.ip("link", "add", "eth0", "type", "veth", "peer", "name", pod.link, "netns", host.namespace.name)
        pod.namespace.ip("address", "add", f"{pod.address}/24", "dev", "eth0")
        pod.namespace.ip("link", "set", "eth0", "up")
        pod.namespace.ip("route", "add", "default", "via", f"{host.pod_network}.1")
        host.namespace.ip("link", "set", pod.link, "master", "cni0", "up")
        host.pods[name] = pod
        return pod

    def remove_pod(self, pod: Pod) -> None:
        """Ends a pod."""
        del self.nodes[pod.node].pods[pod.name]
        pod.namespace.delete()

    @contextlib.contextmanager
    def radio(self, node: str, falls_back: bool) -> Iterator[None]:
        """Inside, the node has a second link to the LAN, like a Pi's Wi-Fi: `wlan0`, with its own MAC and addresses.
        As Linux does by default, it also replies to ARP for the address of `eth0`. Its routes are used while `eth0`
        has no carrier only if it `falls_back`, which is not Linux's default."""
        host = self.nodes[node]
        number, namespace = host.number + 20, host.namespace
        port = f"port{number}"
        for family in ("ipv4", "ipv6"):
            namespace.sysctl(f"net.{family}.conf.eth0.ignore_routes_with_linkdown", int(falls_back))
        commands = [
            f"link add wlan0 address 02:00:c0:a8:02:{number:02x} up type veth peer name {port} netns {self.switch}",
            f"address add 192.168.2.{number}/24 dev wlan0 metric 600",
            f"address add fd00:2::{number}/64 dev wlan0 metric 600 nodad",
            "route add default via 192.168.2.1 dev wlan0 metric 600",
        ]
        namespace.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")
        try:
            self.switch.ip("link", "set", port, "master", "lan", "up")
            self._wait_for_link(host, "wlan0", time.monotonic() + HANG_SECONDS)
            yield
        finally:
            namespace.ip("link", "delete", "wlan0")
            for family in ("ipv4", "ipv6"):
                namespace.sysctl(f"net.{family}.conf.eth0.ignore_routes_with_linkdown", 0)
            # Nobody is to keep sending to the MAC that has gone.
            for other in (*self.nodes.values(), *self.clients.values()):
                other.namespace.ip("neighbour", "flush", "dev", "eth0")

    def set_link(self, node: str, up: bool, interface: str = "eth0") -> None:
        """`ip link set` up or down on the node itself; its static routes come back too."""
        namespace = self.nodes[node].namespace
        namespace.ip("link", "set", interface, "up" if up else "down")
        if up:
            self._add_routes(self.nodes[node])

    def renumber(self, node: str, address: str) -> None:
        """Gives the node's `eth0` another IPv4 address, as its DHCP client would."""
        host = self.nodes[node]
        commands = [
            f"address delete {host.address}/24 dev eth0", f"address add {address}/24 dev eth0",
            "route replace default via 192.168.2.1",
        ]
        host.namespace.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def set_cable(self, node: str, plugged: bool) -> None:
        """Pulls the node's LAN cable at the switch, or puts it back: its `eth0` stays up and loses its carrier."""
        self.switch.ip("link", "set", f"port{self.nodes[node].number}", "up" if plugged else "down")

    def wait_for_carrier(self, node: str, timeout: float = HANG_SECONDS) -> None:
        """Waits until the node's kernel calls its LAN link up again after `set_cable`."""
        self._wait_for_link(self.nodes[node], "eth0", time.monotonic() + timeout)

    def isolate(self, node: str) -> None:
        """Takes the node's cables out of both networks beyond its sight, the LAN's first: its links keep their
        carriers, and it hears nobody and nobody hears it, as if the power were cut for one of the two sides."""
        for namespace in (self.switch, self.control):
            namespace.ip("link", "set", f"port{self.nodes[node].number}", "nomaster")

    def rejoin(self, node: str) -> None:
        """Ends an `isolate`."""
        for namespace, bridge in ((self.control, "mgmt0"), (self.switch, "lan")):
            namespace.ip("link", "set", f"port{self.nodes[node].number}", "master", bridge)

    def leave_switch(self, node: str) -> None:
        """Takes the node's cable out of the LAN alone, as `isolate` does."""
        self.switch.ip("link", "set", f"port{self.nodes[node].number}", "nomaster")

    def join_switch(self, node: str) -> None:
        """Ends a `leave_switch`."""
        self.switch.ip("link", "set", f"port{self.nodes[node].number}", "master", "lan")

    @contextlib.contextmanager
    def unplugged(self, nodes: Sequence[str], loses_carrier: bool) -> Iterator[None]:
        """Inside, these nodes reach neither network, like Pis whose only cable is out. All go and return at once."""

        def set_ports(namespace: Namespace, state: str) -> None:
            commands = "".join(f"link set port{self.nodes[node].number} {state}\n" for node in nodes)
            namespace.run("ip", "-batch", "-", stdin=commands)

        with contextlib.ExitStack() as undo:
            undo.callback(set_ports, self.switch, "up" if loses_carrier else "master lan")
            undo.callback(set_ports, self.control, "master mgmt0")
            # Else a node could report the loss of its carrier to the API server.
            set_ports(self.control, "nomaster")
            set_ports(self.switch, "down" if loses_carrier else "nomaster")
            yield
        for node in nodes:
            self.wait_for_carrier(node)

    @contextlib.contextmanager
    def second_switch(self, nodes: Sequence[str]) -> Iterator[None]:
        """Inside, these nodes are on a switch whose uplink is out: on the LAN they reach only each other."""

        def connect(bridge: str) -> None:
            commands = "".join(f"link set port{self.nodes[node].number} master {bridge}\n" for node in nodes)
            self.switch.run("ip", "-batch", "-", stdin=commands)

        self.switch.ip("link", "add", "second", "up", "type", "bridge", "forward_delay", "0", "mcast_snooping", "0")
        try:
            connect("second")
            yield
        finally:
            connect("lan")
            self.switch.ip("link", "delete", "second")

    @contextlib.contextmanager
    def proxy_arp(self, node: str) -> Iterator[None]:
        """Inside, the switch replies to ARP for the node's own address, as hostapd has a Linux bridge do."""
        host, port = self.nodes[node], f"port{self.nodes[node].number}"
        self.switch.ip("link", "set", port, "type", "bridge_slave", "proxy_arp_wifi", "on")
        self.switch.ip("neighbour", "replace", host.address, "lladdr", host.mac, "nud", "permanent", "dev", "lan")
        try:
            yield
        finally:
            self.switch.ip("neighbour", "delete", host.address, "dev", "lan")
            self.switch.ip("link", "set", port, "type", "bridge_slave", "proxy_arp_wifi", "off")

    @contextlib.contextmanager
    def out_of_range(self, node: str) -> Iterator[None]:
        """Inside, no frame passes between the node and the LAN. Unlike after `isolate`, the switch still knows it."""
        port = f"port{self.nodes[node].number}"
        chains = "".join(
            f"chain {hook} {{ type filter hook {hook} device {port} priority 0; policy drop; }};"
            for hook in ("ingress", "egress")
        )
        self.switch.run("nft", f"table netdev range {{ {chains} }}")
        try:
            yield
        finally:
            self.switch.run("nft", "delete", "table", "netdev", "range")

    def set_gateway(self, replies: bool) -> None:
        """Whether the router replies to ARP and NDP."""
        rules = "add table bridge gateway\ndelete table bridge gateway\n"
        if not replies:
            rules += (
                "table bridge gateway {\nchain input {\ntype filter hook input priority 0\n"
                "arp operation request drop\nicmpv6 type nd-neighbor-solicit drop\n}\n}\n"
            )
        self.switch.run("nft", "-f", "-", stdin=rules)

    def set_voice(self, node: str, is_heard: bool) -> None:
        """Has the switch drop the ARP and NDP that a node sends in the name of the pools' addresses, or carry it again:
        as a filter does, or an access point that knows a station by one address alone."""
        rules = "add table bridge voice\ndelete table bridge voice\n"
        if not is_heard:
            mac = self.nodes[node].mac
            rules += (
                "table bridge voice {\nchain prerouting {\ntype filter hook prerouting priority 0\n"
                f"ether saddr {mac} arp saddr ip 192.168.2.128/25 drop\n"
                f"ether saddr {mac} ip6 saddr fd00:2::1000-fd00:2::10ff icmpv6 type nd-neighbor-advert drop\n}}\n}}\n"
            )
        self.switch.run("nft", "-f", "-", stdin=rules)

    def set_loss(self, percent: int) -> None:
        """Has the LAN's switch lose this share of all frames between hosts, each copy of a broadcast by itself."""
        rules = "add table bridge loss\ndelete table bridge loss\n"
        if percent:
            rules += (
                "table bridge loss {\nchain forward {\ntype filter hook forward priority 0\n"
                f"numgen random mod 100 < {percent} counter drop\n}}\n}}\n"
            )
        self.switch.run("nft", "-f", "-", stdin=rules)

    def set_multicast(self, is_carried: bool) -> None:
        """Whether the switch carries what goes to groups of IPv4."""
        rules = "add table bridge groups\ndelete table bridge groups\n"
        if not is_carried:
            rules += (
                "table bridge groups {\nchain forward {\ntype filter hook forward priority 0\n"
                "ip daddr 224.0.0.0/4 drop\n}\n}\n"
            )
        self.switch.run("nft", "-f", "-", stdin=rules)

    @property
    def lost_count(self) -> int:
        """How many frames were lost since the last `set_loss`."""
        found = re.search(r"counter packets (\d+)", self.switch.run("nft", "list", "table", "bridge", "loss").stdout)
        return int(found[1]) if found else 0

    def set_management(self, node: str, plugged: bool) -> None:
        """Cuts the node off the control plane, or joins it again; its LAN is not touched."""
        self.control.ip("link", "set", f"port{self.nodes[node].number}", "up" if plugged else "down")

    def set_control_power(self, is_on: bool) -> None:
        """Without power, the control plane's host neither replies to the nodes nor closes their connections."""
        rules = "add table ip power\ndelete table ip power\n"
        if not is_on:
            rules += "table ip power {\nchain out {\ntype filter hook output priority 0\noif mgmt0 drop\n}\n}\n"
        self.control.run("nft", "-f", "-", stdin=rules)

    def _namespace(self, label: str) -> Namespace:
        namespace = Namespace(label)
        self._open.callback(namespace.delete)
        return namespace

    def _join(self, host: Host, interface: str, bridge_namespace: Namespace, bridge: str, address: str) -> None:
        port = f"port{host.number}"
        host.namespace.ip(
            "link", "add", interface, "type", "veth", "peer", "name", port, "netns", bridge_namespace.name
        )
        bridge_namespace.ip("link", "set", port, "master", bridge, "up")
        host.namespace.ip("address", "add", f"{address}/24", "dev", interface)

    def _join_lan(self, host: Host) -> None:
        self._join(host, "eth0", self.switch, "lan", host.address)
        host.namespace.ip("link", "set", "eth0", "address", host.mac)
        host.namespace.ip("link", "set", "eth0", "up")
        host.namespace.ip("route", "add", "default", "via", "192.168.2.1")

    def _wait_for_links(self, timeout: float = HANG_SECONDS) -> None:
        """Waits until the kernel calls every host's links up: it takes up to a second for that after their carrier."""
        deadline = time.monotonic() + timeout
        for host in (*self.nodes.values(), *self.clients.values()):
            for interface in ("eth0", "mgmt0") if host.name in self.nodes else ("eth0",):
                self._wait_for_link(host, interface, deadline)

    @staticmethod
    def _wait_for_link(host: Host, interface: str, deadline: float) -> None:
        while "state UP" not in host.namespace.ip("link", "show", interface):
            assert time.monotonic() < deadline, f"{interface} of {host.name} is not up in time"
            time.sleep(0.02)

    def _add_node(self, name: str, number: int) -> None:
        host = Host(name, number, self._namespace(name))
        namespace = host.namespace
        for key, value in {
            "net.ipv4.ip_forward": 1,
            # Answers from a pod come in by another link than the one that leads to the client.
            "net.ipv4.conf.all.rp_filter": 0,
            "net.ipv4.conf.default.rp_filter": 0,
        }.items():
            namespace.sysctl(key, value)
        self.add_pod_bridge(host)
        self._join(host, "mgmt0", self.control, "mgmt0", host.management_address)
        namespace.ip("link", "set", "mgmt0", "up")
        self._join_lan(host)
        self.nodes[name] = host
        for other in self.nodes.values():
            self._add_routes(other)

    def _add_routes(self, host: Host) -> None:
        """The routes of a node that the kernel does not make by itself; those that are there stay."""
        links = host.namespace.ip("link", "show", "up")
        if " eth0" in links:
            host.namespace.ip("route", "replace", "default", "via", "192.168.2.1")
        if " mgmt0" in links:
            for other in self.nodes.values():
                if other is not host:
                    host.namespace.ip(
                        "route", "replace", f"{other.pod_network}.0/24", "via", other.management_address
                    )


def _add_bridge(namespace: Namespace, name: str, address: str) -> None:
    """A bridge that forwards at once and to all ports, up, with an address."""
    namespace.ip("link", "add", name, "type", "bridge", "forward_delay", "0", "stp_state", "0", "mcast_snooping", "0")
    # Else it has the lowest one of its ports, and changes it when a pod's link goes. That is some time after the pod, and what
    # other pods send to the old one until they know the new one is lost.
    octets = ipaddress.ip_interface(address).ip.packed
    namespace.ip("link", "set", name, "address", "02:01:" + ":".join(f"{octet:02x}" for octet in octets))
    namespace.ip("address", "add", address, "dev", name)
    namespace.ip("link", "set", name, "up")
