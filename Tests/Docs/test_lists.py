"""`make check` runs the tests that it lists, and a release waits for it."""

import fnmatch
import re
import shutil
import subprocess
import sys

import pytest
import yaml
from lab.node import REPOSITORY

TESTS = REPOSITORY / "Tests"


def test_each_listed_test_exists():
    tests = [
        f"{path.relative_to(TESTS)}::{name}"
        for path in TESTS.glob("*/test_*.py") for name in re.findall(r"(?m)^def (test_\w+)", path.read_text())
    ]
    entries = re.findall(r"(?m)^\w.*", (TESTS / "check.txt").read_text())
    assert [entry for entry in entries if not fnmatch.filter(tests, entry.partition("[")[0])] == []


@pytest.mark.parametrize("parameter, printed", [("1", "1 passed, 1 deselected"), ("3", "no test matches")])
def test_a_listed_parameter_is_selected_or_missed(tmp_path, monkeypatch, parameter, printed):
    for name in ("conftest.py", "pytest.ini"):
        shutil.copy(TESTS / name, tmp_path)
    (tmp_path / "check.txt").write_text(f"test_a.py::*[{parameter}]\n")
    (tmp_path / "test_a.py").write_text("import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_a(n): pass\n")
    monkeypatch.setenv("PYTHONPATH", str(TESTS))
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    done = subprocess.run([sys.executable, "-m", "pytest", "-m", "check"], cwd=tmp_path, text=True, capture_output=True)
    assert printed in done.stdout + done.stderr


def test_nothing_is_published_before_the_check_has_passed():
    jobs = yaml.safe_load((REPOSITORY / ".github/workflows/release.yml").read_text())["jobs"]
    assert "make check" in [step.get("run") for step in jobs["check"]["steps"]]
    publishing = [name for name, job in jobs.items() if "write" in job["permissions"].values()]
    assert publishing and all("check" in jobs[name]["needs"] for name in publishing)
