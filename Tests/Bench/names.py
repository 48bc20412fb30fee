"""What it costs a daemon that its Services have names, while nothing happens."""

from __future__ import annotations

import statistics

from . import usage
from .bed import Bed
from .table import Row

_IDLE_SECONDS = 20


def rows(bed: Bed, services: int) -> list[Row]:
    """The floor is the same daemons with `names: false`, in turn."""
    found: dict[bool, list[usage.Usage]] = {True: [], False: []}
    for has_names in (True, False, False, True):
        for node in bed.nodes:
            node.write_settings(names=has_names)
            node.restart()
        found[has_names] += usage.idle(bed, services, _IDLE_SECONDS)["lbd"]
        named = sum("names" in service for service in bed.nodes[0].status()["services"])
        assert named == (services if has_names else 0), f"{named} Services have names"
    return [
        Row(
            f"{label} with names for {services} Services, against none", unit,
            *(statistics.mean(getattr(one, figure) for one in group) for group in found.values()), aim="1 ×",
        )
        for label, figure, unit in (("idle CPU", "core_percent", "%"), ("RssAnon", "anonymous_mb", "MB"))
    ]
