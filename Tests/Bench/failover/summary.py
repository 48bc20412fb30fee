"""The failover tables of docs/bench.md: this program beside keepalived, without the earlier release."""

from __future__ import annotations

from lab.outages import Outage, Part

from ..table import aligned
from . import faults, outages, report, requests, returns, trials

_PROGRAMS = ("lbd", "keepalived, adverts each 1 s", "keepalived, adverts each 0.1 s")
_FAULTS = (faults.POWER_CUT, faults.CARRIER_LOST, faults.REBOOTED, faults.STOPPED, faults.KILLED, faults.UPGRADED)
_OMITTED = {str(outage) for outage in (Outage(Part.DAEMON, 1), Outage(Part.DAEMON, 3), Outage(Part.CRASH, 0.2))}
"""The manual shows only the longest outage of a daemon."""


def shown(samples: list[trials.Sample]) -> list[trials.Sample]:
    """The samples of the programs that the manual compares."""
    return [one for one in samples if one.contender in _PROGRAMS]


def of_requests(samples: list[requests.Sample]) -> str:
    """The requests that this program lost."""
    return _without(requests.table([one for one in samples if one.program == "lbd"]), "program", "trials")


def of_returns(samples: list[returns.Sample]) -> str:
    """The same through a node's return."""
    return _without(returns.table([one for one in samples if one.program == "lbd"]), "program", "requests")


def of_outages(samples: list[outages.Sample]) -> str:
    """The surviving flows and their longest pause, with a column for each program."""

    def cell(*key: object) -> str:
        chosen = [one for one in samples if (one.pods, one.outage, one.program) == key]
        alive, total = map(sum, zip(*(count for one in chosen for count in (one.tcp, one.udp))))
        return f"{alive}/{total}, {max(one.pause for one in chosen):.1f} s" if alive else f"0/{total}"

    lines = [["pods", "what happens", *_PROGRAMS]]
    for pods, outage in dict.fromkeys((one.pods, one.outage) for one in samples if one.outage not in _OMITTED):
        lines.append([str(pods), outage, *(cell(pods, outage, program) for program in _PROGRAMS)])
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

    lines = [[fault, *(cell(fault, program) for program in _PROGRAMS)] for fault in _FAULTS]
    return aligned([["what happens to the owner", *_PROGRAMS], *lines])


def _without(table: str, *columns: str) -> str:
    heading, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in table.splitlines())
    lines = [[cell for name, cell in zip(heading, row) if name not in columns] for row in (heading, *rows)]
    return aligned(lines, left=2)
