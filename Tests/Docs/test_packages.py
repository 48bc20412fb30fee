"""`make check-quick` installs what these tests import. A developer's machine has more, which hides an omission."""

import re
import subprocess
import sys
from pathlib import Path

import test_pages  # noqa: F401 (its imports are the subject)
from lab.node import REPOSITORY


def test_the_makefile_lists_each_imported_debian_package():
    files = {name: str(getattr(module, "__file__", "")) for name, module in sys.modules.items()}
    sources = "".join(Path(file).read_text() for file in files.values() if file.startswith(f"{REPOSITORY}/"))
    imported = {files.get(name, "") for name in re.findall(r"(?m)^(?:from|import) (\w+)", sources)}
    packaged = [file for file in imported if file.startswith("/usr/lib/python3/dist-packages/")]
    owners = subprocess.check_output(["dpkg-query", "--search", *packaged], text=True)
    (listed,) = re.findall(r"(?m)^QUICK_PACKAGES := (.*)", (REPOSITORY / "Makefile").read_text())
    assert {line.partition(":")[0] for line in owners.splitlines()} - set(listed.split()) == set()
