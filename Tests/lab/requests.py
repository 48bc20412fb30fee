"""When an HTTP request counts as lost or late, in the demo and in the benchmark behind README's figures."""

from __future__ import annotations

import contextlib
import http.client
import time
from typing import NamedTuple

LATE_SECONDS = 0.5
LOST_SECONDS = 8
"""A request that a proxy has sent to a dead pod succeeds after about 5.5 s, once the bypass resets its connection."""


class Outcome(NamedTuple):
    """When a request began, and how long it took unless it was lost."""

    begin: float
    seconds: float | None

    @property
    def is_lost(self) -> bool:
        """It failed, or had no response in time."""
        return self.seconds is None

    @property
    def is_late(self) -> bool:
        """It succeeded, but slowly, as after a retransmitted SYN."""
        return self.seconds is not None and self.seconds > LATE_SECONDS


def request(address: str, port: int = 80, timeout: float = LOST_SECONDS) -> Outcome:
    """Gets a pod's page on a new connection."""
    begin = time.monotonic()
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout)) as connection:
        with contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", "/")
            if connection.getresponse().read().startswith(b"hello") and (seconds := time.monotonic() - begin) < timeout:
                return Outcome(begin, seconds)
    return Outcome(begin, None)
