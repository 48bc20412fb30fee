"""The lists of tests that a check leaves out name tests that exist."""

import fnmatch
import re

from lab.node import REPOSITORY

TESTS = REPOSITORY / "Tests"


def entries(name):
    return re.findall(r"(?m)^\w.*", (TESTS / name).read_text())


def test_each_variant_exists():
    tests = [
        f"{path.relative_to(TESTS)}::{name}"
        for path in TESTS.glob("*/test_*.py") for name in re.findall(r"(?m)^def (test_\w+)", path.read_text())
    ]
    assert [entry for entry in entries("variants.txt") if not fnmatch.filter(tests, entry.partition("[")[0])] == []


def test_each_slow_test_exists():
    sources = "".join(path.read_text() for part in ("Unit", "Simulation") for path in (TESTS / part).rglob("*.swift"))
    declared = set(re.findall(r"(?:struct|class|func) (\w+)", sources))
    assert [entry for entry in entries("slow.txt") if not declared >= set(entry.partition(".")[2].split("/"))] == []
