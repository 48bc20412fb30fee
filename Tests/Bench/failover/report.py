"""The failover tables, and their place in docs/failover.md."""

from __future__ import annotations

import os
import platform
import subprocess
import time
from collections.abc import Callable, Sequence

from ..table import Row, aligned, percentile
from .faults import ENDINGS, KILLED, NAMES, POWER_CUT, STOPPED, UPGRADED
from .recording import Figures
from .trials import Sample

WITHOUT_SERVER = "lbd, API server unreachable"
_LEFT = ["what happens to the owner", "program", "trials"]
_HEADING = [*_LEFT, "client: median", "worst", "new client: median", "worst", "two owners: median", "worst"]


def groups(samples: list[Sample]) -> dict[tuple[str, str], list[Figures]]:
    """The figures by fault and contender in the order of the table. Those of lbd without the API server count among its
    own, and stand by themselves besides."""
    found: dict[tuple[str, str], list[Figures]] = {}
    contenders = list(dict.fromkeys(sample.contender for sample in samples))
    if any(not sample.has_server for sample in samples):
        contenders.insert(1, WITHOUT_SERVER)
    for fault in NAMES:
        for contender in contenders:
            chosen = [sample.figures for sample in samples if sample.fault == fault and _counts(sample, contender)]
            if chosen:
                found[fault, contender] = chosen
    return found


def _counts(sample: Sample, contender: str) -> bool:
    return not sample.has_server if contender == WITHOUT_SERVER else sample.contender == contender


def tables(samples: list[Sample]) -> str:
    """Both tables in Markdown."""
    return f"{kinds(samples)}\n\n{table(samples)}"


def table(samples: list[Sample]) -> str:
    """The table of all faults; times in milliseconds."""

    def cells(figures: list[Figures]) -> list[str]:
        found = _times([one.outage for one in figures], (0.5, 1), any(one.unserved for one in figures))
        found += _times([one.silence for one in figures], (0.5, 1))
        # Where they still do when the trial goes on to mend the fault, it is for as long as nobody does.
        return found + _times([one.overlap for one in figures], (0.5, 1), any(one.is_lasting for one in figures))

    return _lines(_HEADING, groups(samples), cells)


def kinds(samples: list[Sample]) -> str:
    """The table of what each kind of client loses where the owner is gone in the end; the worst trial in
    milliseconds."""
    found = {key: figures for key, figures in groups(samples).items() if key[0] in ENDINGS}
    clients = sorted({name for figures in found.values() for one in figures for name in one.outages})

    def cells(figures: list[Figures]) -> list[str]:
        return [cell for name in clients for cell in _client(name, figures)]

    return _lines([*_LEFT, *clients], found, cells)


def _client(name: str, figures: list[Figures]) -> list[str]:
    concerned = [one for one in figures if name in one.outages]
    return _times([one.outages[name] for one in concerned], (1,), any(name in one.unserved for one in concerned))


def _times(values: list[float], shares: Sequence[float], is_open: bool = False) -> list[str]:
    """Percentiles as the table shows them; `is_open` where somebody waited for longer than the trial."""
    return [f"{'> ' if is_open else ''}{percentile(values, share):.0f}" if values else "–" for share in shares]


def _lines(
    heading: list[str], found: dict[tuple[str, str], list[Figures]], cells: Callable[[list[Figures]], list[str]]
) -> str:
    """A line for each fault and contender."""
    lines = [heading]
    last = ""
    for (fault, contender), figures in found.items():
        lines.append(["" if fault == last else fault, contender, str(len(figures)), *cells(figures)])
        last = fault
    return aligned(lines, left=2)


def rows(samples: list[Sample]) -> list[Row]:
    """The rows of the benchmark's table, each beside keepalived's with adverts each 0.1 s."""
    found = groups(samples)
    contenders = list(dict.fromkeys(sample.contender for sample in samples))
    quick = contenders[-1]

    def row(label: str, fault: str, share: float, look: Callable[[Figures], float], aim: str) -> Row:
        values = [
            percentile([look(one) for one in found[fault, contender]], share) if (fault, contender) in found else None
            for contender in (contenders[0], quick)
        ]
        assert values[0] is not None, f"lbd has no trial of {fault}"
        return Row(label, "ms", values[0], values[1], aim)

    return [
        row("owner's power cut → clients served, 99th percentile", POWER_CUT, 0.99, lambda one: one.outage, "300 ms"),
        row("daemon killed → ARP answered again, 99th percentile", KILLED, 0.99, lambda one: one.silence, "300 ms"),
        row("planned stop, clients' longest gap, worst", STOPPED, 1, lambda one: one.outage, "0 ms"),
        row("upgrade, clients' longest gap, worst", UPGRADED, 1, lambda one: one.outage, "0 ms"),
    ]


def machine() -> str:
    """What the figures were measured on, for a person."""
    version = subprocess.run(["keepalived", "--version"], text=True, capture_output=True).stderr.split()
    return f"{_hardware()}, keepalived {version[1].lstrip('v') if len(version) > 1 else 'of unknown version'}"


def _hardware() -> str:
    return f"{platform.machine()}, {os.cpu_count()} cores, Linux {platform.release().split('-')[0]}"


def page(text: str, samples: list[Sample], requests: str = "") -> str:
    """The text of docs/failover.md with new figures between its markers: the tables of `samples`, and the table of
    `requests`. What was not measured stays as it is."""
    measured = f"Measured on {time.strftime('%-d %B %Y')}"
    parts = {}
    if requests:
        parts["requests"] = f"{measured}: {_hardware()}.\n\n{requests}"
    if samples:
        parts |= {"machine": f"{measured}: {machine()}.", "clients": kinds(samples), "faults": table(samples)}
    for name, part in parts.items():
        begin, end = f"<!-- begin generated: {name} -->", f"<!-- end generated: {name} -->"
        text = f"{text[:text.index(begin)]}{begin}\n\n{part}\n\n{text[text.index(end):]}"
    return text
