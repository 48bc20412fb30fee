"""How long the bypass of a failed node takes with many Services, and whether it delays the survivors' heartbeats.

No kube-proxy runs: three of them would need minutes for these Services. So a connection to a cluster IP succeeds only
while lbd's table is in the kernel, which shows that instant without any work for the daemon.
"""

from __future__ import annotations

import contextlib
import itertools
import socket
import statistics
import struct
import time
from collections.abc import Iterator

from lab.node import LbdNode
from lab.waiting import eventually

from . import objects
from .bed import Bed
from .coldstart import largest_owner
from .progress import say
from .table import Row

_ROUNDS = 3
_WINDOW_SECONDS = 4
"""Heartbeats are watched for this long before the cut, and after the bypass is in force, which includes its resets."""
_HEARTBEATS = ("224.0.0.254", 7946)
_SO_TIMESTAMPNS = 35
_SO_RCVBUFFORCE = 33


def rows(bed: Bed, services: int) -> list[Row]:
    """Cuts the power of the node that owns most addresses. The daemons run at the start and at the end."""
    names = bed.services.ensure(services)
    ends = [bed.client.call("GET", f"{objects.SERVICES}/{name}")["spec"]["clusterIP"] for name in (names[0], names[-1])]
    bed.start_pods()
    seconds, gaps, floors = [], [], []
    for number in range(1, _ROUNDS + 1):
        eventually("all nodes are back", bed.whole_statuses, 300, 2)
        dead, _ = largest_owner(bed)
        survivors = [node for node in bed.nodes if node is not dead]
        with _longest_gap(bed, survivors, floors):
            time.sleep(_WINDOW_SECONDS)
        assert not any(_connects(node, ends[0]) for node in survivors), "there is a bypass before the cut"
        with _longest_gap(bed, survivors, gaps):
            start = time.monotonic()
            bed.lan.isolate(dead.name)
            dead.kill()
            for node, address in itertools.product(survivors, ends):
                eventually(f"the bypass on {node.name}", lambda: _connects(node, address), pause=0.01)
            seconds.append(time.monotonic() - start)
            time.sleep(_WINDOW_SECONDS)
        for node in survivors:
            count = sum(each["state"] == "bypassed" for each in node.status().get("bypasses", []))
            assert count == services, f"{node.name} bypasses {dead.name} for {count} of {services} Services"
        say(f"bypass, round {number} of {_ROUNDS}: {seconds[-1]:.2f} s, longest heartbeat gap {gaps[-1]:.0f} ms")
        bed.lan.rejoin(dead.name)
        dead.start()
        bed.wait_settled()
    return [
        Row(f"power cut → bypass in force for {services} Services", "s", statistics.median(seconds), aim="3 s"),
        Row("longest gap between a survivor's heartbeats meanwhile", "ms", max(gaps), max(floors), "160 ms"),
    ]


def _connects(node: LbdNode, address: str) -> bool:
    with node.host.namespace.entered(), socket.socket() as probe:
        probe.settimeout(0.02)
        return probe.connect_ex((address, 80)) == 0


@contextlib.contextmanager
def _longest_gap(bed: Bed, nodes: list[LbdNode], gaps: list[float]) -> Iterator[None]:
    """Appends the longest time inside without a heartbeat from one of these nodes, in ms by the kernel's timestamps."""
    client = bed.lan.client
    with client.namespace.entered():
        listener = socket.socket(socket.AF_INET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
    with listener:
        listener.setsockopt(socket.SOL_SOCKET, _SO_TIMESTAMPNS, 1)
        listener.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, 8 << 20)
        listener.bind(_HEARTBEATS)
        membership = socket.inet_aton(_HEARTBEATS[0]) + socket.inet_aton(client.address)
        listener.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
        begin = time.time()
        yield
        times = {node.host.address: [begin, time.time()] for node in nodes}
        with contextlib.suppress(BlockingIOError):
            while True:
                _, ((_, _, stamp),), _, (sender, _) = listener.recvmsg(2048, socket.CMSG_SPACE(16))
                whole, nanoseconds = struct.unpack("ll", stamp)
                times.get(sender, []).append(whole + nanoseconds / 1e9)
    gaps.append(1000 * max(b - a for each in times.values() for a, b in itertools.pairwise(sorted(each))))
