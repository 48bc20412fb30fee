"""Programs and Debian systems that scripts download or build once, and then keep in a cache."""

from __future__ import annotations

import subprocess
from pathlib import Path

from .waiting import BUILD_SECONDS


def cached(script: Path, *arguments: str) -> Path:
    """Runs such a script, and returns the path that it prints."""
    with subprocess.Popen([script, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as child:
        try:
            printed, _ = child.communicate(timeout=BUILD_SECONDS)
        finally:
            # Not SIGKILL, so that the script can end its download or build.
            child.terminate()
    assert child.returncode == 0, f"{script.name} failed with status {child.returncode}"
    return Path(printed.strip())
