"""Runs each measurement for this program and for the last release in turn, so that a drift affects both alike."""

from __future__ import annotations

import dataclasses
import statistics
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lab.node import lbd_binary
from lab.released import released_binary, released_version

from .bed import Bed
from .progress import say
from .table import Row, beside


def released_name() -> str:
    """Such as "lbd 0.4"."""
    return "lbd {}.{}".format(*released_version())


def released_program() -> Path:
    """The program in the release's package. Unlike `released_binary`, it loads the same libraries as this program."""
    return released_binary().parent / "files/usr/bin/lbd"


class Comparison:
    """The rows of each table, and the samples behind them."""

    def __init__(self) -> None:
        self.tables: dict[str, list[Row]] = {}
        self.samples: dict[str, list[Any]] = {}
        self._name = "lbd"

    def add(self, table: str, rows: list[Row]) -> None:
        """Appends rows to a table."""
        self.tables.setdefault(table, []).extend(rows)

    def keep(self, measured: tuple[Row | list[Row], object]) -> list[Row]:
        """Keeps the samples of a measurement, and returns its rows."""
        found, samples = measured
        rows = found if isinstance(found, list) else [found]
        self.samples.setdefault(f"{self._name}: {rows[0].what}", []).append(samples)
        return rows

    def run(self, table: str, bed: Bed, measure: Callable[[], list[Row]], rounds: int = 1) -> None:
        """Adds the medians of so many rounds. `measure` finds the daemons stopped. This program runs last."""
        programs = {released_name(): released_program(), "lbd": lbd_binary()}
        found: dict[str, list[list[Row]]] = {name: [] for name in programs}
        for number in range(1, rounds + 1):
            for self._name, program in programs.items():
                say(f"{table}: {self._name}, round {number} of {rounds}")
                bed.stop_daemons()
                bed.use(program)
                found[self._name].append(measure())
                for row in found[self._name][-1]:
                    say(f"  {row.what}: {row.cells()[1]}, floor {row.cells()[2]}")
        released, current = ([_median(same) for same in zip(*each, strict=True)] for each in found.values())
        self.add(table, beside(current, released))


def _median(rows: tuple[Row, ...]) -> Row:
    floors = [row.floor for row in rows if row.floor is not None]
    return dataclasses.replace(
        rows[0], lbd=statistics.median(row.lbd for row in rows), floor=statistics.median(floors) if floors else None
    )
