"""The failover tables."""

from __future__ import annotations

import subprocess
from collections.abc import Callable, Sequence

from .. import pages
from ..table import aligned, percentile
from . import speakers
from .faults import ENDINGS, NAMES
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


def machine() -> str:
    """What the figures were measured on, for a person."""
    version = subprocess.run(["keepalived", "--version"], text=True, capture_output=True).stderr.split()
    keepalived = f"keepalived {version[1].lstrip('v') if len(version) > 1 else 'of unknown version'}"
    metallb = [f"{speakers.NAME} {speakers.version()}"] if speakers.directory() else []
    return ", ".join([pages.hardware(), *metallb, keepalived])
