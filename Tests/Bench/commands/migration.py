"""Measures how long an address goes unanswered while lbd replaces MetalLB's speakers, beside the last release.

Everything is in network namespaces of this machine, and the speakers are the lab's stand-ins. Started by
`sudo make bench-migration`; TRIALS is the number of trials, 5 unless told otherwise.
Exit status 0: all could be measured; no figure is judged.
"""

from __future__ import annotations

import argparse
import os
import shutil
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from Bench.comparison import released_name, released_program
from Bench.progress import say
from Bench.table import aligned
from lab.asking import Asking
from lab.kubelet import Kubelet
from lab.lan import NODES, Lan
from lab.node import lbd_binary
from lab.serf import key_of
from lab.site import SECRET, Site
from lab.speaker import Speakers
from lab.waiting import eventually

_ADDRESSES = [f"192.168.2.{number}" for number in (128, 129, 130, 131, 132, 140)]
"""One for each order that three nodes can have."""
_MIGRATIONS = {
    "node by node": (True, 1), "all nodes at once, after 20 s": (False, 20), "the same after 10 s": (False, 10),
}
"""With the seconds from the start of lbd to the end of the speakers. A new daemon without gossip takes no address for
up to 15 s."""


def longest_gap(program: Path, is_node_by_node: bool, step_seconds: float) -> float:
    """One migration. Returns the longest time for which an address had no reply, in seconds."""
    with ExitStack() as ends:
        folder = Path(ends.enter_context(tempfile.TemporaryDirectory(prefix="lbd-bench-")))
        lan = ends.enter_context(Lan())
        site = ends.enter_context(Site(lan, folder, {name: name for name in NODES}, _ADDRESSES))
        for node in site.nodes.values():
            node.process.argv[0] = str(program)
        ends.enter_context(Kubelet(lan, site.control))
        speakers = ends.enter_context(Speakers(site.control, folder, key_of(SECRET)))
        # The Services get their addresses from lbd, since the lab has no controller of MetalLB.
        site.start()
        for number in range(len(_ADDRESSES)):
            site.control.address(f"web-{number}")
        for node in site.nodes.values():
            node.stop()
            # As after a first installation.
            shutil.rmtree(node.saved.parent)
            node.saved.parent.mkdir()
        speakers.begin(*lan.nodes.values())
        client = ends.enter_context(Asking(lan.client, _ADDRESSES))
        eventually("the speakers answer", client.is_served)
        since = time.monotonic()
        for names in [[name] for name in NODES] if is_node_by_node else [list(NODES)]:
            for name in names:
                site.nodes[name].start()
            time.sleep(step_seconds)
            speakers.end(*names)
            for node in (site.nodes[name] for name in names):
                eventually(f"{node.name} is in the group", lambda: list(node.group().values()) == ["alive"] * 2)
            eventually("each address has one owner", client.is_served)
        return max(client.silences(0, since).values(), default=0)


def main() -> int:
    """The command."""
    parser = argparse.ArgumentParser(description="Measure the gaps of a migration from MetalLB.")
    parser.add_argument("--trials", type=int, default=int(os.environ.get("TRIALS", "5")), help="of each migration")
    trials = parser.parse_args().trials
    if trials < 1:
        parser.error("there must be at least one trial")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    programs = {"lbd": lbd_binary(), released_name(): released_program()}
    lines = [[f"longest gap in {trials} trials", *programs]]
    try:
        for title, migration in _MIGRATIONS.items():
            say(title)
            rounds = [[longest_gap(each, *migration) for each in programs.values()] for _ in range(trials)]
            lines.append([title, *(f"{max(gaps):.2f} s" for gaps in zip(*rounds))])
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    print(aligned(lines))
    return 0


if __name__ == "__main__":
    sys.exit(main())
