"""How long a Service waits for its address: one at a time, and many at once; and what one more costs the leader.

Both times run from before the request that creates the Service until the watch shows its address, both on the same
connection and watch. The floor is what the API server itself takes for this: a client sees the new Service on its
watch, patches it at once, and sees the patch on its watch.
"""

from __future__ import annotations

import itertools
import statistics
import time

from . import objects
from .bed import Bed
from .progress import say
from .table import Row
from .usage import SETTLE_SECONDS, cpu_seconds

SAMPLES = 30
ROUNDS = 3
_AT_ONCE = 500
"""More requests than this at once would wait longer in the API server than it gives them."""
POOLS = 200
_MORE = 100
_REST_SECONDS = 3
"""How long the daemons rest after a round, and how long they are then watched at rest."""
_PROBING_SECONDS = 45
"""In this time an idle leader probes over 500 addresses."""
_bursts = itertools.count()
"""Each burst has new names, since a Service of a former name would get its former address."""


def one_a_second(bed: Bed) -> tuple[Row, dict[str, list[float]]]:
    """One Service a second for lbd, and between two of them one for the floor, so that a drift of the machine meets
    both alike. The daemons run all the time and see the floor's Services too, as any Service that is not theirs."""
    say(f"allocation, one a second: {SAMPLES} samples of lbd and of the floor, {SAMPLES} s")
    milliseconds: dict[str, list[float]] = {"lbd": [], "floor": []}
    names: list[str] = []
    begin = time.monotonic()
    for number in range(2 * SAMPLES):
        kind = ("lbd", "floor")[number % 2]
        bed.client.sleep(begin + number / 2)
        name = f"single-{number:03}"
        names.append(name)
        start = bed.services.create([name], is_floor=kind == "floor")
        milliseconds[kind].append(1000 * (bed.services.wait_served([name], 30) - start))
    bed.services.delete(names)
    medians = {kind: statistics.median(values) for kind, values in milliseconds.items()}
    row = Row("Service created → address, one a second, median", "ms", medians["lbd"], medians["floor"], "1.15 ×")
    return row, milliseconds


def at_once(bed: Bed, count: int, is_probed: bool) -> list[Row]:
    """So many Services from the first creation to the last address, right after the daemons start or once the leader
    has probed the next addresses. The floor is measured before they start, so that it is the API server's own."""
    prefix = f"burst-{next(_bursts)}"
    floor = _burst(bed, f"{prefix}-floor", count, is_floor=True)
    bed.start_daemons()
    time.sleep(_PROBING_SECONDS if is_probed else 0)
    seconds = _burst(bed, prefix, count, is_floor=False)
    bed.check_running()
    state, aim = ("already probed", "1.4 ×") if is_probed else ("right after a start", "–")
    return [Row(f"{count} Services at once, {state}", "s", seconds, floor, aim)]


def _burst(bed: Bed, prefix: str, count: int, is_floor: bool) -> float:
    names = [f"{prefix}-{number:04}" for number in range(count)]
    start = time.monotonic()
    for begin in range(0, count, _AT_ONCE):
        bed.services.create(names[begin:begin + _AT_ONCE], is_floor)
        bed.client.settle()
    seconds = bed.services.wait_served(names) - start
    bed.services.delete(names)
    return seconds


def one_more(bed: Bed) -> dict[str, list[float]]:
    """The CPU time for one more Service, in milliseconds, of the leader and of this client: of each round, a hundred
    Services that come at once. What a daemon does anyway in this time does not count."""

    def spent() -> list[float]:
        return [cpu_seconds(node.process.pid) for node in bed.nodes]

    milliseconds: dict[str, list[float]] = {"lbd": [], "client": []}
    for number in range(ROUNDS):
        names = [f"more-{number}-{index:03}" for index in range(_MORE)]
        time.sleep(_REST_SECONDS)
        start = spent()
        time.sleep(_REST_SECONDS)
        idle = [(now - earlier) / _REST_SECONDS for now, earlier in zip(spent(), start)]
        start, began, own = spent(), time.monotonic(), time.process_time()
        bed.services.create(names, is_floor=False)
        bed.services.wait_served(names)
        seconds, own = time.monotonic() - began, time.process_time() - own
        used = [now - earlier - share * seconds for now, earlier, share in zip(spent(), start, idle)]
        for kind, total in (("lbd", max(used)), ("client", own)):
            milliseconds[kind].append(1000 * total / _MORE)
        bed.services.delete(names)
    return milliseconds


def one_more_of_many(
    bed: Bed, services: int, few: dict[str, list[float]]
) -> tuple[Row, dict[str, dict[str, list[float]]]]:
    """How many times as much it costs with `services` Services and two hundred pools as with the few and one pool. The floor
    is what becomes of this client's own cost: it asks for the same and reads the same beside a larger API server."""
    say(f"one more Service with {services} Services and {POOLS} pools")
    bed.services.ensure(services)
    bed.set_pools(objects.pools(POOLS))
    bed.wait_settled()
    time.sleep(SETTLE_SECONDS)
    many = one_more(bed)
    bed.set_pools(objects.pools())
    lbd, client = (statistics.median(many[kind]) / statistics.median(few[kind]) for kind in ("lbd", "client"))
    what = f"CPU for one more Service with {POOLS} pools, relative to 10 Services"
    return Row(what, "×", lbd, client, "1.1 ×"), {"few": few, "many": many}
