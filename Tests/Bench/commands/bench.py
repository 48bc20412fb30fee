"""Measures lbd and the last release on three nodes beside a real API server, each figure next to its floor in the same
run, and prints tables. With --docs, writes the main figures into docs/bench.md too.

Everything is in network namespaces of this machine. Started by `sudo make bench`. BENCH_SERVICES is the number of
Services of the cold start, 10,000 unless told otherwise. Exit status 0: all could be measured; no figure is judged.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import sys
import time
from pathlib import Path
from typing import Any

from Bench import allocation, arp, bgp, bypass, coldstart, cost, names, outlets, pages, shares, startup, usage
from Bench.bed import Bed
from Bench.comparison import Comparison, released_name, released_program
from Bench.progress import say
from Bench.table import Row, beside, table
from lab.node import lbd_binary
from lab.released import released_binary

FEW, MANY, BURST = 10, 500, 5000
MOST = 10_000
"""More Services than this have no room in the pool and in the range of node ports."""
_ROUNDS = 3
_DOCUMENTED = {
    "speed": ("Service created", "ARP reply, median, against the kernel", f"{MANY} Services"),
    "BGP": ("",),
    "many Services": ("cold start", "node dies", "RssAnon", "idle CPU"),
    "bypass": ("",),
    "7 idle nodes": ("idle CPU", "bytes"),
    "shares": ("",),
    "size": ("size on disk: package", "size on disk: installed"),
}
"""How the rows of docs/bench.md begin, by table."""


def measure(results: Comparison, services: int, package: Path) -> None:
    """Everything. Services take long to create, so both programs share them, and their number grows."""
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        one_more = _measure_few(results, bed)
        results.run("speed", bed, lambda: allocation.at_once(bed, MANY, is_probed=True), _ROUNDS)
        for count in (MANY, BURST):
            results.run("speed", bed, lambda: allocation.at_once(bed, count, is_probed=False))
        _measure_bgp(results, bed)
        _measure_most(results, bed, services, one_more)
    measure_idle(results)
    measure_names(results)
    results.add("shares", beside(shares.rows(lbd_binary()), shares.rows(released_program())))
    results.add("size", beside(startup.size(package), startup.size(released_binary().with_name("lbd.deb"))))


def _measure_few(results: Comparison, bed: Bed) -> list[dict[str, list[float]]]:
    """Returns what one more Service costs each program, in their order."""
    first, *_ = bed.services.ensure(FEW)
    one_more = []

    def rows() -> list[Row]:
        found = results.keep(startup.ready(bed))
        bed.start_daemons()
        found += results.keep(allocation.one_a_second(bed))
        one_more.append(allocation.one_more(bed))
        return found + results.keep(arp.answer(bed, first))

    results.run("speed", bed, rows)
    return one_more


def _measure_bgp(results: Comparison, bed: Bed) -> None:
    host = bgp.speaker_host(bed)

    def few() -> list[Row]:
        bed.start_daemons()
        return results.keep(bgp.detection(bed)) + results.keep(bgp.one_route(bed, host))

    def many() -> list[Row]:
        bed.start_daemons()
        return results.keep(bgp.many_routes(bed, host))

    results.run("BGP", bed, few)
    bed.services.ensure(bgp.ROUTES)
    results.run("BGP", bed, many)


def _measure_most(results: Comparison, bed: Bed, services: int, one_more: list[dict[str, list[float]]]) -> None:
    def faults() -> list[Row]:
        return [*coldstart.cold_start(bed), *coldstart.takeover(bed), coldstart.stall(bed)]

    def costs() -> list[Row]:
        bed.start_daemons()
        found = results.keep(allocation.one_more_of_many(bed, services, few=one_more.pop(0)))
        found.append(usage.judging(bed, services))
        found += outlets.rows(bed, services)
        idle = usage.idle(bed, services, usage.TRIM_SECONDS)
        return found + usage.rows(idle, services, {"anonymous_mb": "40 MB", "core_percent": "–"})

    say(f"creating {services} Services")
    bed.services.ensure(services)
    results.run("many Services", bed, faults, _ROUNDS)
    results.run("many Services", bed, costs)
    results.add("bypass", bypass.rows(bed, services))


def measure_bypass(results: Comparison, services: int) -> None:
    """Only the rows of the bypass."""
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        say(f"creating {services} Services")
        results.add("bypass", bypass.rows(bed, services))


def measure_outlets(results: Comparison, services: int) -> None:
    """Only the rows of the status, the page and the metrics."""

    def rows() -> list[Row]:
        bed.start_daemons()
        return outlets.rows(bed, services)

    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        say(f"creating {services} Services")
        bed.services.ensure(services)
        results.run("many Services", bed, rows)


def measure_idle(results: Comparison) -> None:
    """Only the rows of the idle clusters."""
    for size in cost.SIZES:
        results.add(f"{size} idle nodes", cost.rows(size))


def measure_bgp(results: Comparison) -> None:
    """Only the rows of BGP, with the memory after a change."""
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        bed.services.ensure(FEW)
        _measure_bgp(results, bed)


def measure_names(results: Comparison) -> None:
    """Only the rows of the names."""
    with Bed() as bed:
        bed.imitate_kube_proxy()
        bed.start_daemons()
        bed.services.ensure(FEW)
        results.add("names", names.rows(bed, FEW))


def _is_documented(table_name: str, row: Row) -> bool:
    return row.what.startswith(_DOCUMENTED.get(table_name, ()))


def _record(results: Comparison) -> dict[str, Any]:
    return {
        "date": time.strftime("%Y-%m-%d"),
        "cores": os.cpu_count(),
        "machine": platform.machine(),
        "rows": [row.record() | {"table": name} for name, rows in results.tables.items() for row in rows],
        "samples": results.samples,
    }


def main() -> int:
    """The command."""
    parser = argparse.ArgumentParser(description="Measure lbd beside its floors.")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write the figures and all samples here too")
    parser.add_argument("--docs", type=Path, metavar="FOLDER", help="write bench.md here, after a whole run")
    parser.add_argument("--bypass", action="store_true", help="only the bypass, with BENCH_SERVICES Services")
    parser.add_argument("--idle", action="store_true", help="only the cost of idle clusters of 3 and 7 nodes")
    parser.add_argument("--bgp", action="store_true", help="only BGP, and the memory after a change")
    parser.add_argument("--names", action="store_true", help="only the idle cost of names in .local")
    parser.add_argument("--outlets", action="store_true", help="only the status and the page, with as many Services")
    options = parser.parse_args()
    is_part = options.bypass or options.idle or options.bgp or options.names or options.outlets
    services = int(os.environ.get("BENCH_SERVICES", "10000"))
    if not FEW <= services <= MOST:
        parser.error(f"BENCH_SERVICES is {services}; it must be from {FEW} to {MOST}")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    if not lbd_binary().exists():
        parser.error(f"{lbd_binary()} is missing: build it first, or set LBD_BINARY")
    package = Path(os.environ.get("LBD_PACKAGE", ""))
    if not (is_part or package.is_file()):
        parser.error("LBD_PACKAGE is to name the Debian package: make bench builds it")
    results = Comparison()
    try:
        if options.names:
            measure_names(results)
        elif options.idle:
            measure_idle(results)
        elif options.bgp:
            measure_bgp(results)
        elif options.outlets:
            measure_outlets(results, services)
        elif options.bypass:
            measure_bypass(results, services)
        else:
            measure(results, services, package)
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    finally:
        # A late failure must not cost the figures so far.
        tables = {name: table(rows, released_name()) for name, rows in results.tables.items()}
        print("\n\n".join(f"{name}:\n{text}" for name, text in tables.items()))
    if options.json is not None:
        options.json.write_text(json.dumps(_record(results), indent=1) + "\n")
    if options.docs is not None and services == MOST and not is_part:
        rows = [row for name, rows in results.tables.items() for row in rows if _is_documented(name, row)]
        plain = [Row(row.what, row.unit, row.lbd, row.floor) for row in rows]
        pages.renew(options.docs, {"speed": table(plain, released_name())}, "bench", pages.hardware())
    return 0


if __name__ == "__main__":
    sys.exit(main())
