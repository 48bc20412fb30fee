"""Two nodes with lbd and one with a speaker of MetalLB's are one group, and one of them restarts."""

from __future__ import annotations

import signal
import time
from contextlib import ExitStack
from pathlib import Path

from lab.asking import Asking
from lab.kubelet import Kubelet
from lab.lan import NODES, Lan
from lab.manager import ServiceManager
from lab.order import ranked
from lab.serf import key_of
from lab.site import SECRET, Site
from lab.speaker import Speakers
from lab.waiting import eventually

ADDRESSES = [f"192.168.2.{number}" for number in (128, 129, 130, 131, 132, 140)]
"""One for each order that three nodes can have."""

DISPUTE_SECONDS = 5
"""How long a speaker that was killed may announce all addresses. lbd pings it within 3 s, unless the machine is busy;
state exchanges come only every 30 s."""


def test_a_restart_of_either_moves_nothing(tmp_path: Path) -> None:
    """lbd as at an upgrade, and the speaker as its container does after a crash."""
    with Lan() as lan, Site(lan, tmp_path, {name: name for name in NODES}, ADDRESSES) as site, ExitStack() as ends:
        first, second, third = site.nodes.values()
        ends.enter_context(Kubelet(lan, site.control))
        manager = ends.enter_context(ServiceManager(first.process, first.folder))
        client = ends.enter_context(Asking(lan.client, ADDRESSES))
        first.start()
        second.start()
        eventually("lbd announces", client.is_served)
        speakers = ends.enter_context(Speakers(site.control, tmp_path, key_of(SECRET)))
        speakers.begin(third.host)
        owners = {address: lan.nodes[ranked(NODES, address)[0]].mac for address in ADDRESSES}
        eventually("the speaker takes its share", lambda: client.is_served_by(owners))

        # Requests wait in the socket that the service manager keeps. They would be lost without one.
        mark = first.process.mark()
        first.process.signal(signal.SIGUSR1)
        first.process.wait(30)
        assert any(name.startswith("arp") for name in manager.stored)
        manager.prepare()
        first.start()
        for line in (f'member "{third.name}" is alive', f'node "{second.name}" is alive'):
            first.wait_for_line(line, since=mark)
        eventually("the owners of before", lambda: client.is_served_by(owners))
        assert not [line for line in first.process.lines(mark) if "no longer announcing" in line]

        for _ in range(2):
            since = time.monotonic()
            speakers.crash(third.name)
            eventually("the speaker knows the group again", lambda: speakers.members(third.name) == set(NODES))
            eventually("the owners of before", lambda: client.is_served_by(owners))
            assert client.disputes(DISPUTE_SECONDS, since) == {}
