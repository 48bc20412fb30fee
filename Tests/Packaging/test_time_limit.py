"""No test can hang, and a failure says where its logs are."""

import re
import shutil
import sys
from pathlib import Path

import pytest

from debian import REPOSITORY, SCRIPTS, run

TESTS = REPOSITORY / "Tests"
EXAMPLES = """
import time
import pytest
from lab.fixtures import folder, folder_of

@pytest.fixture
def logged(request, folder):
    (folder_of(request, folder) / "lbd.log").write_text("evidence")

@pytest.fixture
def stuck(logged):
    yield
    time.sleep(100)

def test_passes(logged):
    pass

@pytest.mark.timeout(1)
def test_hangs_everywhere(stuck):
    try:
        time.sleep(100)
    finally:
        time.sleep(100)

@pytest.mark.timeout(1)
def test_hangs_in_the_teardown(stuck):
    pass

def test_is_skipped(logged):
    pytest.skip()
"""


def run_example(folder, name, *options):
    for file in ("conftest.py", "pytest.ini", "check.txt"):
        shutil.copy(TESTS / file, folder)
    (folder / "test_examples.py").write_text(EXAMPLES)
    argv = ("timeout", "60", sys.executable, "-m", "pytest", *options, f"{folder}/test_examples.py::{name}")
    return run(*argv, check=False, env={"PYTHONPATH": str(TESTS), "TMPDIR": str(folder), "PYTEST_ADDOPTS": ""})


@pytest.mark.parametrize("name, workers", [
    ("test_hangs_everywhere", 1), ("test_hangs_in_the_teardown", 0), ("test_is_skipped", 0),
])
def test_it_fails_and_keeps_its_logs(tmp_path, name, workers):
    done = run_example(tmp_path, name, f"--numprocesses={workers}")
    assert done.returncode == 1, done.stdout
    (folder,) = set(re.findall(r"The logs are in (.*)", done.stdout))
    assert Path(folder, "lbd.log").read_text() == "evidence"


def test_a_run_that_passes_has_a_limit_and_leaves_no_logs(tmp_path, monkeypatch):
    monkeypatch.delenv("LBD_KEEP", raising=False)
    done = run_example(tmp_path, "test_passes", "--numprocesses=1")
    assert done.returncode == 0 and re.search(r"timeout: [1-9]", done.stdout), done.stdout
    assert not list(tmp_path.glob("lbd-tests-*"))


def run_swift_tests(folder, printed, end):
    """Runs a program that prints what Swift Testing does."""
    program = folder / "debug/lbdPackageTests.xctest"
    program.parent.mkdir()
    program.write_text(f"#!/bin/sh\necho '{printed}'\n{end}\n")
    program.chmod(0o755)
    done = run(SCRIPTS / "swift-test", folder, check=False, env={"LBD_TEST_SECONDS": "3"})
    _, *lines, last = done.stdout.splitlines()
    assert done.returncode != 0 and last == f"The log is in {folder}/test.log"
    return lines


def test_a_swift_test_that_hangs_is_ended_and_named(tmp_path):
    printed = "◇ Test ends() started.\n◇ Test loops(seed:) started.\n✔ Test ends() passed after 0.001 seconds."
    assert run_swift_tests(tmp_path, printed, "exec sleep 100")[1:] == ["  loops(seed:)"]


@pytest.mark.parametrize("start", [
    '✘ Test left() skipped: "it needs X"\n◇ Passing 1 argument text → "a\nb" to reads(text:)',
    '➜ Test left() skipped: "it needs X"\n◇ Test case passing 1 argument text → "a\nb" to reads(text:) started.',
], ids=["6.0", "6.3"])
@pytest.mark.parametrize("failure", [
    ['✘ Test reads(text:) recorded an issue with 1 argument text → "a', 'b" at T.swift:2:79', "↳ why"],
    ["Fatal error: Index out of range"],
], ids=["issue", "crash"])
def test_the_failure_of_a_swift_test_is_shown(tmp_path, start, failure):
    assert run_swift_tests(tmp_path, "\n".join([start, *failure]), "exit 1") == failure
