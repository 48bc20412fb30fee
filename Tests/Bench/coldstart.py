"""How long it takes until every Service's address is answered: after a start of all daemons, and after the death or the
stall of one.

The floor of the start is the time that the API server takes to list what they must know first, Services and EndpointSlices, for one
client that asks in chunks; that of the takeover is the time that the questions themselves take. The three daemons share two
cores with each other and the API server.
"""

from __future__ import annotations

import contextlib
import subprocess
import sys
import time
from pathlib import Path

from lab.node import LbdNode

from . import arp
from .bed import Bed
from .progress import say
from .table import Row

_CHUNK = 500
_TIMEOUT_SECONDS = 120
_AFTERMATH_SECONDS = 10
"""Stalls count for this long after the last address, while the daemons save their state and publish names."""
_STALL_SECONDS = 0.16
"""Longer than a daemon takes to begin a resync, and mostly too short for the others to take over."""


def cold_start(bed: Bed) -> list[Row]:
    """From the start of the first daemon to the first answer for the last address. The statuses are there, as after a
    power cut."""
    addresses = [address for address in bed.services.addresses.values() if address is not None]
    floor = _list(bed)
    start = bed.launch()
    with contextlib.ExitStack() as ends:
        watchers = [ends.enter_context(_watch_loop(node)) for node in bed.nodes]
        seconds = max(_answered(bed, addresses, start))
        time.sleep(_AFTERMATH_SECONDS)
        waited, worked = zip(*(map(float, watcher.communicate()[0].split()) for watcher in watchers))
    bed.wait_settled()
    return [
        Row(f"cold start → all {len(addresses)} addresses answered", "s", seconds, floor, "2.5 ×"),
        Row("longest stall of an event loop meanwhile", "ms", max(waited), aim="100 ms"),
        Row("the same in CPU time", "ms", max(worked), aim="100 ms"),
    ]


def _watch_loop(node: LbdNode) -> subprocess.Popen[bytes]:
    script = Path(__file__).with_name("stalls.py")
    argv = [sys.executable, "-IS", str(script), str(node.folder / "run/io.lbd"), str(node.process.pid)]
    return subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def takeover(bed: Bed) -> list[Row]:
    """From the death of a node that has all addresses to the first answer of another one for the last of them.
    The daemons run at the start and at the end."""
    node, lost = _sole_owner(bed)
    floor = _answered(bed, lost, time.monotonic())
    start = time.monotonic()
    node.die()
    lbd = _answered(bed, lost, start)
    node.start()
    bed.wait_settled()
    say(f"takeover of {len(lost)} addresses: the first after {min(lbd):.2f} s, the last after {max(lbd):.2f} s")
    row = Row("node dies → its addresses all answered", "s", max(lbd), max(floor), "floor + 1 s")
    return [row, Row("addresses that it owned", "", len(lost))]


def _sole_owner(bed: Bed) -> tuple[LbdNode, list[str]]:
    """Restarts the daemons so that one owns all addresses. If they start together, the fastest gets anything from a
    third to all, and two takeovers cannot be compared."""
    addresses = [address for address in bed.services.addresses.values() if address is not None]
    first, *others = bed.nodes
    bed.stop_daemons()
    first.start()
    arp.sweep(bed, bed.lan.client, addresses, _TIMEOUT_SECONDS)
    for node in others:
        node.start()
    bed.wait_settled()
    time.sleep(_AFTERMATH_SECONDS)
    node, owned = largest_owner(bed)
    assert len(owned) == len(addresses), f"{node.name} owns only {len(owned)} of {len(addresses)} addresses"
    return node, owned


def stall(bed: Bed) -> Row:
    """The same from the end of a stall of the largest owner, after which it has to ask what is still its own."""
    node, own = largest_owner(bed)
    floor = _answered(bed, own, time.monotonic())
    node.freeze()
    time.sleep(_STALL_SECONDS)
    node.thaw()
    lbd = _answered(bed, own, time.monotonic())
    return Row("daemon stalled for 0.16 s → its addresses all answered", "s", max(lbd), max(floor), "floor + 1 s")


def largest_owner(bed: Bed) -> tuple[LbdNode, list[str]]:
    """The node that answers for most addresses, and those."""
    addresses = [address for address in bed.services.addresses.values() if address is not None]
    owners = {address: mac for address, (mac, _) in arp.sweep(bed, bed.lan.client, addresses, _TIMEOUT_SECONDS).items()}
    node = max(bed.nodes, key=lambda node: list(owners.values()).count(node.host.mac))
    return node, [address for address, mac in owners.items() if mac == node.host.mac]


def _answered(bed: Bed, addresses: list[str], start: float) -> list[float]:
    """Asks for the addresses: how many seconds after `start` each is answered."""
    return [instant - start for _, instant in arp.sweep(bed, bed.lan.client, addresses, _TIMEOUT_SECONDS).values()]


def _list(bed: Bed) -> float:
    start = time.monotonic()
    for path in bed.services.collections:
        rest = ""
        while True:
            page = bed.client.call("GET", f"{path}?limit={_CHUNK}{rest}")
            token = page["metadata"].get("continue")
            if not token:
                break
            rest = f"&continue={token}"
    return time.monotonic() - start
