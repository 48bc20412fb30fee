"""The release beside which the present program has to work: LBD_RELEASE, else the latest."""

from __future__ import annotations

import functools
import subprocess
from pathlib import Path

from .node import REPOSITORY


@functools.cache
def released_binary() -> Path:
    """The released `lbd`, built from the git history where that was not done yet."""
    build = REPOSITORY / "scripts/released-build"
    return Path(subprocess.run([str(build)], check=True, stdout=subprocess.PIPE, text=True).stdout.strip())


def released_version() -> tuple[int, ...]:
    """The version that the released `lbd` prints, such as (0, 2, 0)."""
    printed = subprocess.run([released_binary(), "--version"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return tuple(int(part) for part in printed.split()[1].split("."))
