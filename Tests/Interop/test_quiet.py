"""What does not concern a node does not wake its daemon: the kernel's filters keep it back."""

from __future__ import annotations

import contextlib
import time
from pathlib import Path

import pytest
from lab.cluster import Cluster
from lab.node import LbdNode
from lab.sniffer import open_socket, request

pytestmark = pytest.mark.standin

REQUESTS = 400
PAUSE_SECONDS = 0.0025


def _wakings(node: LbdNode) -> int:
    """How often the thread with the event loop has gone to sleep."""
    status = Path(f"/proc/{node.process.pid}/task/{node.process.pid}/status").read_text(encoding="ascii")
    (line,) = [line for line in status.splitlines() if line.startswith("voluntary_ctxt_switches")]
    return int(line.split()[1])


def test_requests_for_what_another_node_answers_for(cluster: Cluster) -> None:
    """Each of two nodes answers for one address. Clients that ask for the one wake its node alone."""
    asked, other = list(cluster.nodes.values())[:2]
    addresses = {}
    for node in (asked, other):
        _, addresses[node.name] = cluster.expose([node.name], externalTrafficPolicy="Local")
        assert cluster.owner(addresses[node.name]) is node
    # The announcements of the takeover, and the filter that follows them.
    time.sleep(8)
    before = _wakings(asked), _wakings(other)
    with contextlib.closing(open_socket(cluster.lan.client)) as opened:
        frame = request(cluster.lan.client, addresses[asked.name])
        for _ in range(REQUESTS):
            opened.send(frame)
            time.sleep(PAUSE_SECONDS)
    woken, unconcerned = _wakings(asked) - before[0], _wakings(other) - before[1]
    assert woken > REQUESTS / 2, "the requests did not arrive"
    assert unconcerned < REQUESTS / 4, f"woken {unconcerned} times by {REQUESTS} requests for the other one"
