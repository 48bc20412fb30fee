"""Measures lbd on three nodes beside a real API server, each figure next to its floor in the same run, and prints a table;
then what faults cost, beside keepalived, and prints a second one.

Everything is in network namespaces of this machine. Started by `sudo make bench`. BENCH_SERVICES is the number of
Services of the cold start, 10,000 unless told otherwise; TRIALS that of the trials of each fault, 100 likewise. Exit status 0:
all could be measured; no figure is judged.
"""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import platform
import sys
import time
from pathlib import Path
from typing import Any

from Bench import allocation, arp, bgp, bypass, coldstart, cost, names, shares, startup, usage
from Bench.bed import Bed
from Bench.failover import report, run
from Bench.failover.trials import Sample
from Bench.progress import say
from Bench.table import Row, table
from lab.node import lbd_binary
from lab.waiting import eventually

FEW, MANY, BURST = 10, 500, 5000
MOST = 10_000
"""More Services than this have no room in the pool and in the range of node ports."""


class Results:
    """The rows of the table, and what they were made of."""

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.failover: list[Sample] = []
        self.samples: dict[str, Any] = {}

    def add(self, name: str, rows: list[Row], samples: object) -> None:
        """Takes a measurement."""
        self.rows += rows
        self.samples[name] = samples

    def add_usage(self, name: str, usages: dict[str, list[usage.Usage]], rows: list[Row]) -> None:
        """Takes a measurement of memory and idle time."""
        self.add(name, rows, {kind: [dataclasses.asdict(one) for one in group] for kind, group in usages.items()})

    def record(self) -> dict[str, Any]:
        """All of it for JSON."""
        return {
            "date": time.strftime("%Y-%m-%d"),
            "cores": os.cpu_count(),
            "machine": platform.machine(),
            "rows": [row.record() for row in self.rows],
            "samples": self.samples,
        }


def measure(services: int, trials: int, package: Path) -> Results:
    """Everything, in an order in which each part leaves what the next one needs."""
    results = Results()
    sizes = startup.size(package)
    with Bed() as bed:
        start, samples = startup.ready(bed)
        results.samples["startup"] = samples

        say("starting the daemons")
        bed.imitate_kube_proxy()
        bed.start_daemons()

        row, samples = allocation.one_a_second(bed)
        results.add("one_a_second", [row], samples)

        services = bed.services.ensure(FEW)
        arp_rows, samples = arp.answer(bed, services[0])
        results.add("arp_answer", arp_rows, samples)

        eventually("the bypass is active", bed.whole_statuses)
        few = usage.idle(bed, FEW)
        aims = {"anonymous_mb": "5 MB", "resident_mb": "20 MB", "core_percent": "0.2 %"}
        results.add_usage("few", few, usage.rows(few, FEW, aims))
        results.rows += names.rows(bed, FEW)

        one_more = allocation.one_more(bed)

        for count, rounds in ((MANY, 3), (BURST, 1)):
            row, samples = allocation.at_once(bed, count, rounds)
            results.add(f"at_once_{count}", [row], samples)

        bed.services.ensure(MANY)
        many = usage.idle(bed, MANY)
        aims = {"anonymous_mb": "7 MB", "resident_mb": "–", "core_percent": "–"}
        results.add_usage("many", many, usage.rows(many, MANY, aims))

        row, samples = bgp.detection(bed)
        results.add("bfd", [row], samples)
        bgp_rows, samples = bgp.announce(bed)
        results.add("bgp", bgp_rows, samples)

        row, samples = allocation.one_more_of_many(bed, services, few=one_more)
        results.add("one_more", [row], samples)
        if services > MANY:
            most = usage.idle(bed, services)
            aims = {"anonymous_mb": "50 MB with 10,000", "core_percent": "–"}
            results.add_usage("most", most, usage.rows(most, services, aims))
        results.rows.append(usage.judging(bed, services))
        say(f"cold start: {services} Services")
        row, samples = coldstart.cold_start(bed, services)
        results.add("cold_start", [row], samples)
        row, samples = coldstart.takeover(bed)
        results.add("takeover", [row], samples)
        results.rows.append(coldstart.stall(bed))
        results.rows += bypass.rows(bed, services)
    found = cost.costs()
    results.add("cost", cost.rows(found), [one.record() for one in found])
    results.rows += shares.rows()
    results.failover = run.all_contenders(trials)
    results.add("failover", report.rows(results.failover), [sample.record() for sample in results.failover])
    results.rows += [start, *sizes]
    return results


def measure_bypass(services: int) -> Results:
    """Only the rows of the bypass."""
    results = Results()
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        say(f"creating {services} Services")
        results.rows += bypass.rows(bed, services)
    return results


def measure_names() -> Results:
    """Only the rows of the names."""
    results = Results()
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        bed.services.ensure(FEW)
        results.rows += names.rows(bed, FEW)
    return results


def main() -> int:
    """The command."""
    parser = argparse.ArgumentParser(description="Measure lbd beside its floors.")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write the figures and all samples here too")
    parser.add_argument("--bypass", action="store_true", help="only the bypass, with BENCH_SERVICES Services")
    parser.add_argument("--names", action="store_true", help="only the idle cost of names in .local")
    options = parser.parse_args()
    services = int(os.environ.get("BENCH_SERVICES", "10000"))
    if not FEW <= services <= MOST:
        parser.error(f"BENCH_SERVICES is {services}; it must be from {FEW} to {MOST}")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    if not lbd_binary().exists():
        parser.error(f"{lbd_binary()} is missing: build it first, or set LBD_BINARY")
    trials = int(os.environ.get("TRIALS", "100"))
    if trials < 1:
        parser.error(f"TRIALS is {trials}; there must be one at least")
    package = Path(os.environ.get("LBD_PACKAGE", ""))
    if not (options.bypass or options.names or package.is_file()):
        parser.error("LBD_PACKAGE is to name the Debian package: make bench builds it")
    try:
        if options.names:
            results = measure_names()
        else:
            results = measure_bypass(services) if options.bypass else measure(services, trials, package)
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    if options.json is not None:
        options.json.write_text(json.dumps(results.record(), indent=1) + "\n")
    print(table(results.rows))
    if results.failover:
        print(f"\n{report.tables(results.failover)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
