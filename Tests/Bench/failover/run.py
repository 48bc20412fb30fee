"""All contenders, one after the other.

The trials of keepalived and MetalLB mostly wait: so several LANs of each are tried at the same time, each by a process
of its own, with its part of the trials.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..cells import samples
from ..cost import NODES as SEVEN
from ..progress import say
from . import speakers
from .contender import Contender
from .faults import FAULTS, POWER_CUT, Fault
from .keepalived import Keepalived
from .lbd import Lbd
from .metallb import MetalLB
from .slow_card import SlowCard
from .trials import Sample, Trials

_CELLS = {1.0: 10, 0.1: 5}
"""How many LANs of keepalived are tried at once, by the seconds between its adverts."""
_METALLB_CELLS = 4
"""Each has an API server."""
_MOST_ROUNDS = 10
"""Of keepalived and MetalLB: their phones take most of a minute to find the new owner."""


def all_contenders(trials: int) -> list[Sample]:
    """So many trials of each fault for lbd, the last release and lbd on seven nodes, and fewer for MetalLB and
    keepalived; a quarter of them besides while lbd's pages are read."""
    found = lbd(trials) + _with_server(Lbd(is_released=True), trials)
    found += _with_server(Lbd(has_readers=True), max(1, trials // 4)) + lbd_on_seven(trials)
    rounds = min(trials, _MOST_ROUNDS)
    if speakers.directory():
        found += _cells(speakers.NAME, ["--metallb"], rounds, _METALLB_CELLS)
    for advert, cells in _CELLS.items():
        found += _cells(Keepalived(advert).name, ["--keepalived", f"{advert:g}"], rounds, cells)
    return found


def lbd(trials: int) -> list[Sample]:
    """Trials of lbd, the last quarter of them without the API server."""
    say(f"failover of lbd, {trials} rounds")
    with Lbd() as contender, contender.probed() as prober:
        runner = Trials(contender, prober, tells_logs=True)
        without = trials // 4
        _rounds(runner, FAULTS, trials - without)
        # A daemon that starts without any API server does not know the Services. So where one is to start, the server
        # hangs until then; where none is, it is gone for good.
        runner.has_server = False
        say(f"  {without} rounds without the API server")
        _rounds(runner, [fault for fault in FAULTS if fault.starts_anew], without)
        contender.stop_server()
        _rounds(runner, [fault for fault in FAULTS if not (fault.starts_anew or fault.is_told_by_server)], without)
        return runner.samples


def lbd_on_seven(trials: int) -> list[Sample]:
    """Trials of lbd on seven nodes."""
    return _with_server(Lbd(SEVEN), trials)


def slow_cards(trials: int) -> list[Sample]:
    """Power cuts of lbd and the last release, while the other nodes' SD cards are busy."""
    faults = [fault for fault in FAULTS if fault.name == POWER_CUT]
    return [one for is_released in (False, True) for one in _with_server(SlowCard(is_released), trials, faults)]


def _with_server(contender: Lbd, trials: int, faults: Sequence[Fault] = FAULTS) -> list[Sample]:
    say(f"failover of {contender.name}, {trials} rounds")
    with contender, contender.probed() as prober:
        runner = Trials(contender, prober, tells_logs=True)
        _rounds(runner, faults, trials)
        return runner.samples


def keepalived(advert: float, trials: int) -> list[Sample]:
    """Trials of keepalived on one LAN."""
    return _peer(Keepalived(advert), trials)


def metallb(trials: int) -> list[Sample]:
    """Trials of MetalLB on one LAN."""
    return _peer(MetalLB(), trials)


def _peer(contender: Contender, trials: int) -> list[Sample]:
    with contender, contender.probed() as prober:
        runner = Trials(contender, prober, tells_logs=False)
        _rounds(runner, FAULTS, trials)
        return runner.samples


def _rounds(runner: Trials, faults: Sequence[Fault], count: int) -> None:
    for number in range(1, count + 1):
        runner.round(faults)
        if number % 10 == 0 or number == count:
            say(f"  {number} of {count} rounds")


def _cells(name: str, options: list[str], trials: int, most_cells: int) -> list[Sample]:
    cells = min(most_cells, trials)
    say(f"failover of {name}, {trials} rounds on {cells} LANs at once")
    records = samples(["-m", "Bench.commands.failover", *options], trials, cells)
    return [Sample.from_record(record) for record in records]
