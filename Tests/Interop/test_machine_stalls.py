"""The lab tells a stall of the machine from a program that is slow."""

import os
import subprocess
import sys
import time

import pytest
from lab import stalls
from lab.waiting import eventually


def occupy_a_core(priority, seconds):
    """Starts a busy loop with real-time priority."""
    loop = f"import time\nend = time.monotonic() + {seconds}\nwhile time.monotonic() < end: pass"
    core = str(max(os.sched_getaffinity(0)))
    return subprocess.Popen(["taskset", "-c", core, "chrt", "--fifo", str(priority), sys.executable, "-ISc", loop])


@pytest.fixture
def recorded(tmp_path, monkeypatch):
    """The file of stalls, which the test writes itself."""
    monkeypatch.setenv("LBD_STALLS", str(tmp_path / "stalls"))
    return tmp_path / "stalls"


def test_a_core_that_runs_nothing_else_is_recorded():
    """Briefly, since the daemons of other tests stall too."""
    began = time.monotonic()
    assert occupy_a_core(stalls.PRIORITY + 1, 0.07).wait() == 0
    assert stalls.between(began, time.monotonic()) and " ms from " in stalls.describe(began)


def test_overlapping_stalls_count_once(recorded):
    recorded.write_text("12 14\n9 11\n13 15\n13.5 14\n19 30\n40 41\n")
    assert stalls.between(10, 20) == [(10, 11), (12, 15), (19, 20)]
    assert stalls.exceeds(4.9, 10, 20) and not stalls.exceeds(5, 10, 20)


def test_a_limit_is_extended_by_a_stall_and_by_nothing_else(recorded):
    began = time.monotonic()
    recorded.write_text(f"0 {began + 1000}\n")
    eventually("half a second", lambda: time.monotonic() > began + 0.5, 0.1)
    recorded.write_text("")
    with pytest.raises(AssertionError, match="not within 0.1 s"):
        eventually("never", lambda: False, 0.1)
