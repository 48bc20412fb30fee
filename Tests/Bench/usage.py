"""What a daemon costs while nothing happens: memory, and time of a core.

The floor of the memory is one `curl` that holds the same watches open and throws away what they bring: a process with TLS,
HTTP/2 and nothing to remember. The floor of the time is `beater.c`, the least work that exchanges encrypted heartbeats as
often as lbd, on the same nodes at the same time.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import random
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import yaml
from lab.process import Process

from .bed import Bed
from .progress import say
from .table import Row

SETTLE_SECONDS = 10
WINDOWS = 5
WINDOW_SECONDS = 30
"""The period of the gossip's state exchange, so that each window has the same work."""
TRIM_SECONDS = 100
"""Until freed memory is back with the kernel: a daemon assesses the apps up to 30 s after a change, and trims its heap up
to 66 s after that."""
_PAUSE_COUNT = 12
_PAUSE_SECONDS = 0.065
_libc = ctypes.CDLL(None)


@dataclass(frozen=True)
class Usage:
    """Of one process."""

    anonymous_mb: float
    """RssAnon: what the process has for itself alone, in 10^6 bytes."""
    resident_mb: float
    """The resident set, program text and libraries included, in 10^6 bytes."""
    core_percent: float
    """Share of a core, user and system: the median of the windows."""


def idle(bed: Bed, services: int, seconds: float = WINDOWS * WINDOW_SECONDS) -> dict[str, list[Usage]]:
    """The use of each daemon, and of the floors, over so many seconds in which nothing happens."""
    say(f"memory and idle time with {services} Services: {SETTLE_SECONDS} s to settle, then {seconds:.0f} s")
    with _curl(bed) as curl, _beaters(bed) as beaters:
        processes = {"lbd": [node.process for node in bed.nodes], "curl": [curl], "beater": beaters}
        time.sleep(SETTLE_SECONDS)
        pids = [process.pid for group in processes.values() for process in group]
        used = watch(pids, seconds / WINDOWS, daemons=[node.process.pid for node in bed.nodes])
        bed.check_running()
        for floor in (curl, *beaters):
            assert floor.is_running, floor.tail()
        return {kind: [used[process.pid] for process in group] for kind, group in processes.items()}


def watch(pids: list[int], window_seconds: float, daemons: list[int]) -> dict[int, Usage]:
    """What each process uses, side by side over `WINDOWS` windows. `daemons` are those that run lbd."""
    percents: dict[int, list[float]] = {pid: [] for pid in pids}
    for number in range(1, WINDOWS + 1):
        _shift_heartbeats(daemons)
        begin, before = time.monotonic(), {pid: cpu_seconds(pid) for pid in pids}
        time.sleep(window_seconds)
        elapsed = time.monotonic() - begin
        for pid in pids:
            percents[pid].append(100 * (cpu_seconds(pid) - before[pid]) / elapsed)
        say(f"  window {number} of {WINDOWS}")
    return {pid: of(pid, statistics.median(values)) for pid, values in percents.items()}


def _shift_heartbeats(daemons: list[int]) -> None:
    """Changes the order in which the daemons wake. One that follows another closely finds the caches warm and takes a
    third less time, and with equal intervals it would do so in every window. A heartbeat that is over 40 ms late moves
    the later ones; these pauses are too short to count as a stall."""
    for pid in daemons * _PAUSE_COUNT:
        try:
            os.kill(pid, signal.SIGSTOP)
            time.sleep(_PAUSE_SECONDS)
        finally:
            os.kill(pid, signal.SIGCONT)
        time.sleep(random.uniform(0.02, 0.1))


def rows(usages: dict[str, list[Usage]], services: int, aims: dict[str, str]) -> list[Row]:
    """A row for each figure that has an aim: the worst of the daemons, which is the leader's as a rule; of the idle time
    the mean."""
    kinds = {
        "anonymous_mb": ("RssAnon", "MB", max, "curl"),
        "resident_mb": ("resident set", "MB", max, "curl"),
        "core_percent": ("idle CPU", "%", statistics.mean, "beater"),
    }
    made = []
    for figure, aim in aims.items():
        label, unit, summary, floor = kinds[figure]
        values = [summary(getattr(usage, figure) for usage in usages[kind]) for kind in ("lbd", floor)]
        made.append(Row(f"{label} with {services} Services", unit, *values, aim))
    return made


def judging(bed: Bed, services: int) -> Row:
    """The processor time of a daemon in the second in which it judges all addresses anew, as it does when a Node gets
    another label. The floor is the second before."""

    def used() -> float:
        return 1000 * statistics.mean(cpu_seconds(node.process.pid) for node in bed.nodes)

    lbd, floor = [], []
    for _ in range(9):
        before = used()
        time.sleep(1)
        between = used()
        labels = {"bench": str(time.monotonic_ns())}
        bed.control.api("PATCH", f"/api/v1/nodes/{bed.nodes[0].name}", {"metadata": {"labels": labels}})
        time.sleep(1)
        floor.append(between - before)
        lbd.append(used() - between)
    return Row(f"CPU to re-evaluate {services} owners", "ms", statistics.median(lbd), statistics.median(floor), "–")


@contextlib.contextmanager
def _beaters(bed: Bed) -> Iterator[list[Process]]:
    """One on each node, from `with` to the end of it."""
    program, source = bed.folder / "beater", Path(__file__).with_name("beater.c")
    subprocess.run(["cc", "-O2", "-o", str(program), str(source), "-lcrypto"], check=True)
    with contextlib.ExitStack() as stack:
        processes = []
        for node in bed.nodes:
            log = bed.folder / f"beater-{node.name}.log"
            process = Process("beater", node.host.namespace, [str(program), "eth0"], log)
            stack.callback(process.end)
            process.start()
            processes.append(process)
        yield processes


@contextlib.contextmanager
def _curl(bed: Bed) -> Iterator[Process]:
    """The floor's process, from `with` to the end of it."""
    config = bed.folder / "watches.curl"
    user = yaml.safe_load(bed.control.kubeconfig_for("admin").read_text())["users"][0]["user"]
    # From a file, since a token on a command line could be read by everybody.
    config.touch(mode=0o600)
    lines = ["silent", "no-buffer", "parallel", "parallel-immediate", "http2", f'header = "Authorization: Bearer {user["token"]}"']
    lines += [f'cacert = "{bed.folder / "authority.crt"}"']
    for path in (*bed.services.collections, "/api/v1/nodes", "/apis/coordination.k8s.io/v1/leases"):
        version = bed.client.call("GET", f"{path}?limit=1")["metadata"]["resourceVersion"]
        lines += [f'url = "{bed.control.url}{path}?watch=1&resourceVersion={version}"', 'output = "/dev/null"']
    config.write_text("\n".join(lines) + "\n")
    process = Process("curl", bed.control.namespace, ["curl", "--config", str(config)], bed.folder / "curl.log")
    process.start()
    try:
        yield process
    finally:
        process.end()


def cpu_seconds(pid: int) -> float:
    """User and system time of a process, in nanoseconds' steps: /proc/PID/stat counts in steps of 10 ms."""
    clock = ctypes.c_int()
    if _libc.clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        raise ProcessLookupError(pid)
    return time.clock_gettime(clock.value)


def of(pid: int, core_percent: float = 0) -> Usage:
    """What a process has of memory now, with the share of a core that it took."""
    fields: dict[str, int] = {}
    with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as status:
        for line in status:
            key, _, value = line.partition(":")
            if key in ("RssAnon", "VmRSS"):
                fields[key] = int(value.split()[0]) * 1024
    return Usage(fields["RssAnon"] / 1e6, fields["VmRSS"] / 1e6, core_percent)
