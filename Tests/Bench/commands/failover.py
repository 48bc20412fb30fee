"""Counts the requests that are lost and the open connections that survive when a node fails with its pods, or gives up
its address, the requests that are lost through a node's return, and the connections that survive a short outage. Then
measures how long clients of several kinds and a newcomer lose an address, with lbd and with keepalived, and what
each costs while idle. Prints six tables.

Everything is in network namespaces of this machine. Started by `sudo make bench-failover`; TRIALS is the number of
trials of each fault, 100 unless told otherwise. With --docs, it writes a summary of each part into bench.md, and
the address failovers into failover.svg. If METALLB names a directory with MetalLB's controller and speaker, they are
measured too, except for the returns: those last until Kubernetes would drop the dead pods, which the lab does not do.
Exit status 0: all could be measured; no figure is judged.
"""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import shlex
import shutil
import sys
from pathlib import Path

from Bench import pages
from Bench.failover import idle, outages, requests, returns, run, speakers, summary
from Bench.failover.histogram import histogram
from Bench.failover.report import machine, tables
from Bench.progress import say
from lab.node import lbd_binary


def main() -> int:
    """The command."""
    parser = argparse.ArgumentParser(description="Measure the failover of lbd, MetalLB and keepalived.")
    parser.add_argument("--trials", type=int, default=int(os.environ.get("TRIALS", "100")), help="of each fault")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write all samples here too")
    parser.add_argument("--docs", type=Path, metavar="FOLDER", help="write bench.md and failover.svg here")
    parser.add_argument("--requests", action="store_true", help="only the table of lost requests")
    parser.add_argument("--returns", action="store_true", help="only the table of power cuts and returns")
    parser.add_argument("--short", action="store_true", help="end each return once kube-proxy has caught up")
    parser.add_argument("--outages", action="store_true", help="only the table of short outages")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--addresses", action="store_true", help="only the tables of address failovers")
    only.add_argument("--lbd", action="store_true", help="lbd on three nodes alone")
    only.add_argument("--seven", action="store_true", help="lbd on seven nodes alone")
    only.add_argument("--slow-card", action="store_true", help="power cuts while the SD cards are busy")
    only.add_argument("--keepalived", type=float, metavar="SECONDS", help="keepalived alone, with adverts so often")
    only.add_argument("--metallb", action="store_true", help="MetalLB alone, from the directory $METALLB")
    options = parser.parse_args()
    if options.trials < 1:
        parser.error("there must be a trial at least")
    if options.short and options.docs is not None:
        parser.error("the docs describe whole returns: leave out --short or --docs")
    if objection := speakers.objection():
        parser.error(objection)
    if options.metallb and speakers.directory() is None:
        parser.error("set METALLB to a directory with MetalLB's controller and speaker")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    if options.keepalived is None and not lbd_binary().exists():
        parser.error(f"{lbd_binary()} is missing: build it first, or set LBD_BINARY")
    chosen = [name for name in ("requests", "returns", "outages", "addresses") if getattr(options, name)]
    is_single = options.lbd or options.seven or options.slow_card or options.metallb or options.keepalived is not None
    is_whole = not (chosen or is_single)
    if (is_whole or chosen or options.keepalived is not None) and shutil.which("keepalived") is None:
        parser.error("keepalived is missing: install Debian's package")
    samples, counted, returned, suffered, costs = [], [], [], [], []
    try:
        if is_whole or options.requests:
            counted = requests.measure(options.trials)
        if is_whole or options.returns:
            returned = returns.measure(0 if options.short else returns.AFTER_SECONDS)
        if is_whole or options.outages:
            suffered = outages.measure(options.trials)
        if is_whole or options.addresses:
            samples, costs = run.all_contenders(options.trials), idle.measure()
        elif options.metallb:
            samples = run.metallb(options.trials)
        elif options.lbd:
            samples = run.lbd(options.trials)
        elif options.seven:
            samples = run.lbd_on_seven(options.trials)
        elif options.slow_card:
            samples = run.slow_cards(options.trials)
        elif options.keepalived is not None:
            samples = run.keepalived(options.keepalived, options.trials)
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    parts = {"requests": requests.table(counted)} if counted else {}
    parts |= {"returns": returns.table(returned)} if returned else {}
    parts |= {"outages": outages.table(suffered)} if suffered else {}
    parts |= {"idle": idle.table(costs)} if costs else {}
    if options.json is not None:
        records = {
            "samples": [one.record() for one in samples], "requests": [*map(dataclasses.asdict, counted)],
            "returns": [*map(dataclasses.asdict, returned)], "outages": [*map(dataclasses.asdict, suffered)],
            "idle": [*map(dataclasses.asdict, costs)],
        }
        options.json.write_text(json.dumps(records, indent=1) + "\n")
    print("\n\n".join(filter(None, [*parts.values(), samples and tables(samples)])))
    if options.docs is not None and (is_whole or chosen):
        measured = {
            "requests": (summary.of_requests, counted), "returns": (summary.of_returns, returned),
            "outages": (summary.of_outages, suffered), "addresses": (summary.of_addresses, samples),
        }
        summaries = {name: make(found) for name, (make, found) in measured.items() if is_whole or name in chosen}
        summaries |= {"peers": summary.of_peers(samples, costs)} if costs else {}
        selection = f" ONLY={shlex.quote(' '.join(chosen))}" if chosen else ""
        trials = "" if chosen == ["returns"] else f" TRIALS={options.trials}"
        metallb = " METALLB=DIR" if speakers.directory() else ""
        pages.renew(options.docs, summaries, f"bench-failover{metallb}{trials}{selection}", machine())
        if "addresses" in summaries:
            (options.docs / "failover.svg").write_text(histogram(summary.shown(samples)))
    return 0


if __name__ == "__main__":
    sys.exit(main())
