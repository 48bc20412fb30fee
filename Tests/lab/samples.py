"""The cluster in which the samples of a release are recorded (Tests/lab/record_samples.py) and later opened again.

It uses every feature of the release that stores something or adds a key to the status. gooseberry is the leader and
the owner of all addresses, and the samples are its files."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from . import objects
from .avahi import Avahi
from .bird import LOCAL_ASN, ROUTER_ASN, Bird
from .cluster import Cluster
from .dhcp import Dnsmasq
from .fixtures import running
from .miniupnpd import HomeRouter
from .node import REPOSITORY, UNPROBED, LbdNode
from .routers import ROUTER, ipv6
from .standin.control import StandInControlPlane
from .standin.health import healthy_proxies
from .varlink import Varlink
from .waiting import eventually

SAMPLES = REPOSITORY / "Tests/Samples"

SECONDS = 120
"""The limit of every wait. It is only there to end a hang."""

Version = tuple[int, ...]


def version_of(release: str) -> Version:
    """(0, 2) for "0.2"."""
    return tuple(int(part) for part in release.split("."))


def addresses(version: Version) -> dict[str, str]:
    """The Services that have an address, by name."""
    found = {"web": "192.168.2.130", "web6": "fd00:2::1000", "routed": "10.9.0.1"}
    if version >= (0, 2):
        found["leased"] = "192.168.2.60"
    if version >= (0, 3):
        found["shared"] = "192.168.2.140"
    return found


def pools(version: Version) -> str:
    """The text of the ConfigMap."""
    text = """\
address-pools:
- {name: home, protocol: layer2, addresses: [192.168.2.128/25, "fd00:2::1000-fd00:2::10ff"]}
- {name: far, protocol: bgp, addresses: [10.9.0.0/24], auto-assign: false}
"""
    peer = f"my-asn: {LOCAL_ASN}, peer-asn: {ROUTER_ASN}, peer-address: {ROUTER}"
    if version >= (0, 2):
        text += "- {name: router, protocol: layer2, addresses: [dhcp], auto-assign: false}\n"
        text += "bfd-profiles:\n- {name: slow, receive-interval: 1000, transmit-interval: 1000}\n"
        peer += ", bfd-profile: slow"
    return text + f"peers:\n- {{{peer}}}\n"


@contextlib.contextmanager
def sample_cluster(version: Version, folder: Path) -> Iterator[Cluster]:
    """Three nodes whose daemons do not run yet, an empty stand-in, and a router with BGP, DHCP and PCP."""
    settings: dict[str, Any] = {"election": {"preferred": True, "failback": True}}
    if version >= (0, 2):
        settings["hostAddresses"] = [{"address": "192.168.2.10", "check": "tcp://127.0.0.1:7946"}]
    common = {"portForwarding": True} if version >= (0, 4) else {}
    with contextlib.ExitStack() as ends:
        plane = ends.enter_context(running(lambda namespace: StandInControlPlane(namespace, folder / "control")))
        cluster = ends.enter_context(contextlib.closing(Cluster(plane, folder, UNPROBED | common)))
        cluster.bring_up()
        cluster.nodes["gooseberry"].write_settings(**settings)
        ends.enter_context(ipv6(cluster))
        ends.enter_context(Dnsmasq(cluster.lan, folder, "192.168.2.60", "192.168.2.60"))
        ends.enter_context(Avahi(cluster.nodes["gooseberry"].host, folder))
        hosts = {name: node.host.address for name, node in cluster.nodes.items()}
        bird = Bird(cluster.lan.switch, ROUTER, hosts, folder / "bird", has_bfd=version >= (0, 2))
        ends.enter_context(contextlib.closing(bird.start()))
        if version >= (0, 4):
            for host in cluster.lan.nodes.values():
                host.namespace.sysctl("net.ipv6.conf.all.forwarding", 1)
            ends.enter_context(healthy_proxies(cluster.lan))
            ends.enter_context(HomeRouter(cluster.lan, folder)).start("PCP")
        yield cluster


def start(cluster: Cluster) -> None:
    """Starts the daemons, gooseberry's first so that it becomes the leader."""
    first, *others = cluster.nodes.values()
    first.start()
    eventually("gooseberry leads", lambda: first.status().get("leader") == first.name, SECONDS)
    for node in others:
        node.start()
    eventually("all nodes gossip", lambda: list(first.group().values()) == ["alive"] * len(others), SECONDS)


def add_endpoints(cluster: Cluster, version: Version) -> None:
    """Gives each Service that has an address a ready endpoint on every node."""
    # The stand-in's controllers would delete the endpoints of a Service that they have not seen yet.
    assert cluster.data_path is not None
    cluster.data_path.__exit__()
    for name, address in addresses(version).items():
        cluster.control.apply(objects.endpoints(name, cluster.nodes, family="IPv6" if ":" in address else "IPv4"))


def wait_announced(node: LbdNode, version: Version) -> None:
    """Waits until the node announces the address of each Service."""

    def is_announced() -> bool:
        services = node.status()["services"]
        found = {one["name"]: at["address"] for one in services for at in one["addresses"] if "announcedSeconds" in at}
        assert found == addresses(version), services
        return True

    eventually("all addresses are announced", is_announced, SECONDS, 0.5)


def status_json(node: LbdNode) -> Any:
    """What `lbd status --json` prints."""
    argv = [node.process.argv[0], "status", "--json", "--config", str(node.config)]
    return json.loads(subprocess.run(argv, check=True, stdout=subprocess.PIPE, timeout=SECONDS).stdout)


def description(node: LbdNode) -> str:
    """The description of the Varlink interface."""
    with Varlink(Path(node.settings["runtime"]) / "io.lbd") as connection:
        reply = connection.call("org.varlink.service.GetInterfaceDescription", {"interface": "io.lbd"})
    return str(reply["description"])


def page(node: LbdNode, path: str) -> str:
    """What the node's web server returns."""
    return node.host.namespace.run("curl", "--silent", "--fail", f"http://127.0.0.1:7472{path}").stdout


def metric_names(node: LbdNode) -> set[str]:
    """The type of each metric, and each series without its values: `lbd_dropped_total{protocol}`."""
    lines = [line for line in page(node, "/metrics").splitlines() if not line.startswith("# HELP")]
    return {line if line.startswith("#") else re.sub(r'="[^"]*"| \S+$', "", line) for line in lines}
