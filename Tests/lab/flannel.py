"""The pod network, as flannel sets it up."""

from __future__ import annotations

from collections import Counter

from .lan import Host, Lan

POD_NETWORKS = ("10.244.0.0/16", "fd00:244::/32")
PROGRAMS = ("iptables", "ip6tables")
"""These tuples have an element for each family."""

_DEVICES = ("flannel.1", "flannel-v6.1")
_LENGTHS = (24, 64)
_MULTICAST = ("224.0.0.0/4", "ff00::/8")


def lan_addresses(host: Host) -> tuple[str, str]:
    """A host's IPv4 and IPv6 address on the LAN."""
    return host.address, f"fd00:2::{host.number}"


def pod_addresses(host: Host, number: int) -> tuple[str, str]:
    """The addresses with this number in a node's part of the pod network. 0 is flannel's device, and 1 the bridge."""
    return f"{host.pod_network}.{number}", f"fd00:244:{host.number}::{number}"


class Flannel:
    """With an overlay it is k3s's: VXLAN, masquerading, and the FORWARD policy ACCEPT. Without one it is `host-gw`
    with the policy DROP and no masquerading, so that a missing masquerade mark shows."""

    def __init__(self, lan: Lan, backend: str, has_overlay: bool) -> None:
        """`backend` is that of iptables: `nft` or `legacy`."""
        self._lan = lan
        self._backend = backend
        self.has_overlay = has_overlay
        self.mtu = 1450 if has_overlay else 1500
        self._boots: Counter[Host] = Counter()

    def start(self, host: Host) -> None:
        """Sets up a node's forwarding, devices and rules, and its routes to the other nodes."""
        namespace = host.namespace
        for key in ("ipv4.ip_forward", "ipv6.conf.all.forwarding", *(f"bridge.bridge-nf-call-{p}" for p in PROGRAMS)):
            namespace.sysctl(f"net.{key}", 1)
        commands = [f"link set cni0 mtu {self.mtu}", f"address replace {pod_addresses(host, 1)[1]}/64 dev cni0 nodad"]
        for family, device in enumerate(_DEVICES):
            restore = f"{PROGRAMS[family]}-{self._backend}-restore"
            namespace.run(restore, "--wait", "--noflush", stdin=self._rules(host, family))
            if self.has_overlay:
                commands += [
                    f"link add {device} address {self._mac(host)} up type vxlan id 1 dev eth0 "
                    f"local {lan_addresses(host)[family]} dstport 8472 nolearning",
                    f"address add {pod_addresses(host, 0)[family]} dev {device}",
                ]
        namespace.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")
        self._add_peers(host, self._others(host))

    def forget(self, host: Host) -> None:
        """Removes what a boot takes away, except for the rules. The next device has another MAC."""
        for key in ("ipv4.ip_forward", "ipv6.conf.all.forwarding"):
            host.namespace.sysctl(f"net.{key}", 0)
        self.stop(host)

    def stop(self, host: Host) -> None:
        """Removes the node's devices, and its routes to the other nodes."""
        self._boots[host] += 1
        for family, device in enumerate(_DEVICES):
            if self.has_overlay:
                host.namespace.ip("link", "delete", device)
            else:
                for other in self._others(host):
                    network = f"{pod_addresses(other, 0)[family]}/{_LENGTHS[family]}"
                    host.namespace.ip("-6" if family else "-4", "route", "flush", network)

    def publish(self, host: Host) -> None:
        """The other nodes learn the MAC of this node's device. Until then, it drops what they send to its pods."""
        for other in self._others(host):
            self._add_peers(other, [host])

    def restore_routes(self, host: Host) -> None:
        """Without an overlay: adds the routes to the other nodes' pods, as far as the host has its addresses."""
        routes = "".join(
            f"route add {network}/{length} via {address} dev eth0\n" for other in self._others(host)
            for network, length, address in zip(pod_addresses(other, 0), _LENGTHS, lan_addresses(other))
        )
        host.namespace.run("ip", "-force", "-batch", "-", stdin=routes, check=False)

    def add_radio_routes(self, host: Host) -> None:
        """Lets routed pod traffic fall back to the node's `wlan0`. VXLAN follows the host's routes anyway."""
        for other in [] if self.has_overlay else self._others(host):
            for network, length, address in zip(pod_addresses(other, 0), _LENGTHS, lan_addresses(other)):
                host.namespace.ip(*f"route add {network}/{length} via {address} dev wlan0 metric 2000".split())

    def _others(self, host: Host) -> list[Host]:
        return [other for other in self._lan.nodes.values() if other is not host]

    def _mac(self, host: Host) -> str:
        return f"02:02:00:00:{self._boots[host]:02x}:{host.number}"

    def _rules(self, host: Host, family: int) -> str:
        """They are appended, and kube-proxy inserts its own before them."""
        pods, own = POD_NETWORKS[family], f"{pod_addresses(host, 0)[family]}/{_LENGTHS[family]}"
        lines = ["*filter", f":FORWARD {'ACCEPT' if self.has_overlay else 'DROP'}"]
        lines += [f"-A FORWARD -s {pods} -j ACCEPT", f"-A FORWARD -d {pods} -j ACCEPT", "COMMIT"]
        if self.has_overlay:
            lines += [
                "*nat",
                f"-A POSTROUTING -s {pods} -d {pods} -j RETURN",
                f"-A POSTROUTING -s {pods} ! -d {_MULTICAST[family]} -j MASQUERADE --random-fully",
                f"-A POSTROUTING ! -s {pods} -d {own} -j RETURN",
                f"-A POSTROUTING ! -s {pods} -d {pods} -j MASQUERADE --random-fully",
                "COMMIT",
            ]
        return "\n".join(lines) + "\n"

    def _add_peers(self, host: Host, peers: list[Host]) -> None:
        commands, entries = "", ""
        for peer in peers:
            families = zip(pod_addresses(peer, 0), _LENGTHS, lan_addresses(peer), _DEVICES)
            for network, length, address, device in families:
                if self.has_overlay:
                    commands += f"neighbour replace {network} lladdr {self._mac(peer)} dev {device}\n"
                    commands += f"route replace {network}/{length} via {network} dev {device} onlink\n"
                    entries += f"fdb replace {self._mac(peer)} dev {device} dst {address}\n"
                else:
                    commands += f"route replace {network}/{length} via {address} dev eth0\n"
        host.namespace.run("bridge", "-batch", "-", stdin=entries)
        host.namespace.run("ip", "-batch", "-", stdin=commands)
