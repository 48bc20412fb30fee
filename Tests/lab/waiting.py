"""Waits for what is to come."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

from . import stalls

HANG_SECONDS = 90
"""The default limit of a wait. It is there to end a hang, so a busy machine must not reach it."""

BUILD_SECONDS = 3600
"""The same for a download or a build."""


def eventually(what: str, look: Callable[[], Any], timeout: float = HANG_SECONDS, pause: float = 0.1) -> Any:
    """What `look` gives, once that is true; it looks again after each pause. A failed assertion in it counts as no.
    Stalls of the machine do not count towards `timeout`."""
    began = time.monotonic()
    while True:
        problem: AssertionError | None = None
        # Before the look, so that this process's own delay cannot use up the time.
        is_last = stalls.exceeds(timeout, began)
        try:
            found = look()
            if found:
                return found
        except AssertionError as error:
            problem = error
        assert not is_last, f"not within {timeout} s: {what}" + (f": {problem}" if problem else "")
        time.sleep(pause)
