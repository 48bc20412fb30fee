"""All contenders, one after the other.

keepalived needs no API server and little of the machine, and waits much: so several LANs of it are tried at the same
time, each by a process of its own, with its part of the trials.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..cells import samples
from ..cost import NODES as SEVEN
from ..progress import say
from .faults import FAULTS, POWER_CUT, Fault
from .keepalived import Keepalived
from .lbd import Lbd
from .slow_card import SlowCard
from .trials import Sample, Trials

_CELLS = {1.0: 10, 0.1: 5}
"""How many LANs of keepalived are tried at once, by the seconds between its adverts."""
_MOST_ROUNDS = 10
"""Of keepalived: its phones take most of a minute to find the new owner."""


def all_contenders(trials: int) -> list[Sample]:
    """So many trials of each fault for lbd, the last release and lbd on seven nodes, and fewer for keepalived at both
    paces; a quarter of them besides while lbd's pages are read."""
    found = lbd(trials) + _with_server(Lbd(is_released=True), trials)
    found += _with_server(Lbd(has_readers=True), max(1, trials // 4)) + lbd_on_seven(trials)
    rounds = min(trials, _MOST_ROUNDS)
    for advert, cells in _CELLS.items():
        found += _cells(advert, rounds, min(cells, rounds))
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
    with Keepalived(advert) as contender, contender.probed() as prober:
        runner = Trials(contender, prober, tells_logs=False)
        _rounds(runner, FAULTS, trials)
        return runner.samples


def _rounds(runner: Trials, faults: Sequence[Fault], count: int) -> None:
    for number in range(1, count + 1):
        runner.round(faults)
        if number % 10 == 0 or number == count:
            say(f"  {number} of {count} rounds")


def _cells(advert: float, trials: int, cells: int) -> list[Sample]:
    say(f"failover of keepalived with adverts each {advert:g} s, {trials} rounds on {cells} LANs at once")
    records = samples(["-m", "Bench.commands.failover", "--keepalived", f"{advert:g}"], trials, cells)
    return [Sample.from_record(record) for record in records]
