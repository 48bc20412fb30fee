"""The latest release, beside which the present program has to work."""

from __future__ import annotations

import functools
import subprocess
from pathlib import Path

from .cache import cached
from .node import REPOSITORY


@functools.cache
def released_binary() -> Path:
    """The released `lbd`, built from the git history where that was not done yet."""
    return cached(REPOSITORY / "scripts/released-build")


def released_version() -> tuple[int, ...]:
    """The version that the released `lbd` prints, such as (0, 7, 0)."""
    printed = subprocess.check_output([released_binary(), "--version"], text=True, timeout=60)
    return tuple(int(part) for part in printed.split()[1].split("."))
