"""What a cluster with a few Services costs while nothing happens: CPU, memory, and packets on the LAN.

Idle CPU drifts by more than releases differ, so a cluster of this program and one of the last release run at the same
time. The API server is on a network of its own, so its traffic is not counted.
"""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor

from lab.waiting import eventually

from . import usage
from .bed import Bed
from .comparison import released_program
from .progress import say
from .table import Row, beside

NODES = ("gooseberry", "blackberry", "raspberry", "cloudberry", "elderberry", "mulberry", "strawberry")
SIZES = (3, 7)
SERVICES = 10
_AIMS = {"core_percent": "the last release's", "anonymous_mb": "5 MB", "resident_mb": "33 MB"}
_SETTLE_SECONDS = 70
"""Until the leader has probed its addresses, and the owners have repeated their announcements."""


def rows(size: int) -> list[Row]:
    """For clusters of so many nodes."""
    say(f"idle clusters of {size} nodes")
    with Bed(NODES[:size]) as current, Bed(NODES[:size]) as released:
        released.use(released_program())
        for bed in (current, released):
            bed.imitate_kube_proxy()
            bed.start_daemons()
            bed.services.ensure(SERVICES)
        eventually("the bypass is active", current.whole_statuses)
        eventually("the released daemons know each other", released.whole_statuses)
        time.sleep(_SETTLE_SECONDS)
        with ThreadPoolExecutor() as threads:
            traffic = list(threads.map(_traffic, (current, released)))
            idle = [usage.rows(one, SERVICES, _AIMS) for one in threads.map(_idle, (current, released))]
    return beside(*idle) + beside(*traffic)


def _idle(bed: Bed) -> dict[str, list[usage.Usage]]:
    return usage.idle(bed, SERVICES)


def _traffic(bed: Bed, seconds: float = 10) -> list[Row]:
    begin, before = time.monotonic(), _sent(bed)
    time.sleep(seconds)
    elapsed, after = time.monotonic() - begin, _sent(bed)
    packets, size = ((later - earlier) / elapsed / len(bed.nodes) for earlier, later in zip(before, after))
    return [Row("packets a second from each node", "", packets), Row("bytes a second from each node", "B", size)]


def _sent(bed: Bed) -> tuple[int, int]:
    """The packets and the bytes that all nodes together have sent on the LAN."""
    packets = size = 0
    for node in bed.nodes:
        (link,) = json.loads(node.host.namespace.ip("-json", "-statistics", "link", "show", "eth0"))
        packets += link["stats64"]["tx"]["packets"]
        size += link["stats64"]["tx"]["bytes"]
    return packets, size
