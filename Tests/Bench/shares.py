"""An address that three nodes carry, beside one that a single node does: speed over limited links, and what a death
breaks. The Services have `externalTrafficPolicy: Local` and a pod on each node, behind real kube-proxies."""

from __future__ import annotations

import select
import socket
import tempfile
import time
from collections import Counter
from contextlib import ExitStack, closing, suppress
from pathlib import Path

from lab.cluster import Cluster
from lab.fixtures import running
from lab.kinds import Kind
from lab.kube import KubeControlPlane
from lab.lan import Host
from lab.process import Process
from lab.shares import SHARE, crowd, wait_for_carriers
from lab.waiting import eventually

from .progress import say
from .table import Row

_CLIENTS = 21
_LINK_MBIT = 40
_WINDOW_SECONDS = 10
_PORT = 9000


def rows(program: Path) -> list[Row]:
    """The floor is the same Service without the annotation."""
    say("an address that all nodes carry")
    with ExitStack() as ends:
        folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="lbd-bench-")))
        control = ends.enter_context(running(lambda namespace: KubeControlPlane(namespace, folder / "control")))
        cluster = ends.enter_context(closing(Cluster(control, folder))).start()
        for node in cluster.nodes.values():
            node.process.argv[0] = str(program)
            node.restart()
        clients = crowd(cluster.lan, _CLIENTS, [Kind.LINUX])
        namespace = cluster.namespace()
        cluster.pods(namespace, "web", cluster.nodes)
        for host in cluster.lan.nodes.values():
            host.namespace.run(*f"tc qdisc add dev eth0 root tbf rate {_LINK_MBIT}mbit burst 128k latency 50ms".split())
            (pod,) = host.pods.values()
            argv = f"busybox nc -ll -p {_PORT} -e cat /dev/zero".split()
            source = Process("zeros", pod.namespace, argv, folder / f"zeros-{host.name}.log")
            ends.callback(source.kill)
            source.start()
        spec = {"externalTrafficPolicy": "Local", "ports": [{"port": _PORT}]}
        cluster.service(namespace, "shared", "web", annotations=SHARE, **spec)
        cluster.service(namespace, "single", "web", **spec)
        addresses = [cluster.address(namespace, name, 30) for name in ("shared", "single")]
        figures = []
        for address in addresses:
            wait_for_carriers(cluster, addresses[0])
            for host in cluster.lan.nodes.values():
                eventually("kube-proxy's rules", lambda: address in host.namespace.run("iptables-save").stdout, 30)
            figures.append(_measure(cluster, clients, address))
    speeds, broken = zip(*figures)
    return [
        Row("all downloads together", "Mbit/s", *speeds, aim="2.7 ×"),
        Row("connections broken when the owner's link is cut", "", *broken),
    ]


def _measure(cluster: Cluster, clients: list[Host], address: str) -> tuple[float, int]:
    """Mbit/s of all clients together, and how many of them get nothing more once the owner's cable is pulled."""
    with ExitStack() as ends:
        connections = [ends.enter_context(_connect(client, address)) for client in clients]
        _receive(connections, 2)
        speed = _receive(connections, _WINDOW_SECONDS).total() * 8 / _WINDOW_SECONDS / 1e6
        owner = cluster.node_with(cluster.sniffer.wait_for_answer(address).ethernet_source)
        cluster.lan.set_cable(owner.name, False)
        ends.callback(cluster.lan.set_cable, owner.name, True)
        _receive(connections, 2)
        return speed, len(connections) - len(+_receive(connections, 3))


def _connect(client: Host, address: str) -> socket.socket:
    with client.namespace.entered():
        return socket.create_connection((address, _PORT), 20)


def _receive(connections: list[socket.socket], seconds: float) -> Counter[socket.socket]:
    """How many bytes come on each in this time."""
    counts: Counter[socket.socket] = Counter()
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for connection in select.select(connections, [], [], 0.1)[0]:
            with suppress(ConnectionError):
                counts[connection] += len(connection.recv(1 << 16))
    return counts
