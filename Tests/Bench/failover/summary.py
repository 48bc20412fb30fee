"""The failover tables of docs/bench.md: this program beside MetalLB and keepalived, without the earlier release."""

from __future__ import annotations

from collections.abc import Iterable

from lab.outages import Outage, Part

from ..table import aligned, percentile
from . import faults, idle, outages, report, requests, returns, speakers, trials

_PROGRAMS = {
    "lbd": "lbd", speakers.NAME: speakers.NAME, "keepalived, adverts each 1 s": "keepalived",
    "keepalived, adverts each 0.1 s": "keepalived, tuned",
}
"""Each with its heading."""
_FAULTS = (faults.POWER_CUT, faults.CARRIER_LOST, faults.REBOOTED, faults.STOPPED, faults.KILLED, faults.UPGRADED)
_OMITTED = {str(outage) for outage in (Outage(Part.DAEMON, 1), Outage(Part.DAEMON, 3), Outage(Part.CRASH, 0.2))}
"""The manual shows only the longest outage of a daemon."""


def _columns(measured: Iterable[str]) -> dict[str, str]:
    """MetalLB has one only if it was measured."""
    has_metallb = speakers.NAME in measured
    return {program: heading for program, heading in _PROGRAMS.items() if has_metallb or program != speakers.NAME}


def shown(samples: list[trials.Sample]) -> list[trials.Sample]:
    """The samples of the programs that the manual compares."""
    return [one for one in samples if one.contender in _PROGRAMS]


def of_requests(samples: list[requests.Sample]) -> str:
    """The requests that this program lost, and MetalLB's beside them."""

    def cells(key: tuple[str, str], program: str) -> list[str]:
        chosen = [one for one in samples if (one.fault, one.path) == key and one.program == program]
        lost, late = (sum(len(getattr(one, kind)) for one in chosen) / len(chosen) for kind in ("lost", "late"))
        survivors = f"{sum(one.survivors for one in chosen)}/{len(chosen) * requests.OPEN_COUNT}"
        last = f"{max(one.last for one in chosen):.2f} s" if lost or late else "–"
        slowest = f"{max(one.slowest for one in chosen):.1f} s"
        return [f"{lost:.3g}", f"{late:.3g}", *([last, slowest] if program == "lbd" else []), survivors]

    programs = ["lbd"] + [speakers.NAME] * any(one.program == speakers.NAME for one in samples)
    heading = ["what happens", "path", "lost", "late", "until", "slowest", "connections"]
    lines = [heading + [f"{speakers.NAME}: lost", "late", "connections"] * (len(programs) - 1)]
    labels = {fault.name for fault in requests.FAULTS if fault.is_label}
    for fault, path in dict.fromkeys((one.fault, one.path) for one in samples if one.fault not in labels):
        name = fault if path == samples[0].path else ""
        lines.append([name, path, *(cell for program in programs for cell in cells((fault, path), program))])
    return aligned(lines, left=2)


def of_returns(samples: list[returns.Sample]) -> str:
    """The same through a node's return."""
    return _without(returns.table([one for one in samples if one.program == "lbd"]), "program", "requests")


def of_outages(samples: list[outages.Sample]) -> str:
    """The surviving flows and their longest pause, with a column for each program."""

    def cell(*key: object) -> str:
        chosen = [one for one in samples if (one.pods, one.outage, one.program) == key]
        alive, total = map(sum, zip(*(count for one in chosen for count in (one.tcp, one.udp))))
        return f"{alive}/{total}, {max(one.pause for one in chosen):.1f} s" if alive else f"0/{total}"

    columns = _columns(one.program for one in samples)
    lines = [["pods", "what happens", *columns.values()]]
    for pods, outage in dict.fromkeys((one.pods, one.outage) for one in samples if one.outage not in _OMITTED):
        lines.append([str(pods), outage, *(cell(pods, outage, program) for program in columns)])
    return aligned(lines, left=2)


def of_addresses(samples: list[trials.Sample]) -> str:
    """The worst outage of a Linux client, of any client and of a new one, in seconds."""
    groups = report.groups(samples)

    def cell(fault: str, program: str) -> str:
        if not (figures := groups.get((fault, program))):
            return "–"
        linux = max(time for one in figures for name, time in one.outages.items() if name.startswith("Linux"))
        times = linux, max(one.outage for one in figures), max(one.silence for one in figures)
        text = ", ".join(f"{time / 1000:.2g}" for time in times)
        return f"at least {text}" if any(one.unserved for one in figures) else text

    columns = _columns(one.contender for one in samples)
    lines = [[fault, *(cell(fault, program) for program in columns)] for fault in _FAULTS]
    return aligned([["what happens to the owner", *columns.values()], *lines])


def of_peers(samples: list[trials.Sample], costs: list[idle.Sample]) -> str:
    """A Linux client's median outage after a power cut, and the idle cost."""
    groups, cells = report.groups(samples), {one.program: idle.cells(one) for one in costs}

    def failover(program: str) -> str:
        times = [
            max(time for name, time in one.outages.items() if name.startswith("Linux"))
            for one in groups[faults.POWER_CUT, program]
        ]
        return f"{percentile(times, 0.5) / 1000:.2g} s"

    lines = [[heading, failover(program), *cells[program]] for program, heading in _columns(cells).items()]
    lines += [[f"{idle.CONTROLLER}, once", "–", *cells[idle.CONTROLLER]]] if idle.CONTROLLER in cells else []
    return aligned([["per node", "failover, median", "resident set", "private memory", "idle CPU"], *lines])


def _without(table: str, *columns: str) -> str:
    heading, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
    lines = [[cell for name, cell in zip(heading, row) if name not in columns] for row in (heading, *rows)]
    return aligned(lines, left=2)
