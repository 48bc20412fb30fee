"""stalls.py SOCKET PID: finds the longest stall of a daemon's event loop, until standard input ends.

Every 10 ms it ends an empty connection to the status socket, and waits until the loop closes its end. It prints the
longest wait and the most CPU time that the loop used during one wait, in milliseconds. The first includes the time in
which the daemon had no core.
"""

from __future__ import annotations

import os
import select
import socket
import sys
import time


def main(path: str, pid: str) -> None:
    """The command."""
    # Above the daemons, so that each reply is noticed at once.
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(50))
    statistics = os.open(f"/proc/{pid}/schedstat", os.O_RDONLY)

    def nanoseconds() -> tuple[int, int]:
        return time.monotonic_ns(), int(os.pread(statistics, 64, 0).split()[0])

    waits = []
    while not select.select([sys.stdin], [], [], 0)[0]:
        with socket.socket(socket.AF_UNIX) as daemon:
            daemon.settimeout(30)
            is_connected = daemon.connect_ex(path) == 0
            time.sleep(0.01)
            if is_connected:
                before = nanoseconds()
                daemon.shutdown(socket.SHUT_WR)
                daemon.recv(1)
                waits.append([end - begin for begin, end in zip(before, nanoseconds())])
    print(*(max(column) / 1e6 for column in zip(*waits)))


if __name__ == "__main__":
    main(*sys.argv[1:])
