"""`make clean`: nothing of builds and tests stays but what is in use, and nothing else goes."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from debian import REPOSITORY, run

_OURS = (
    "build-arm64-0123456789ab/usr", "released-2f5fc05", "kubernetes-1.34.3", "deb.Xa81zQ", "debian-root.lock",
    "tree-arm64-0123456789ab/lbd", "tree-arm64.lock",
)
_ALONE = ("unshare", "--pid", "--fork", "--kill-child", "--mount-proc")
"""What else runs on this machine is not seen."""


class Checkout:
    """One with a build, and a cache that holds somebody's photos as well."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder / "lbd"
        self.cache = folder / "cache"
        shutil.copytree(REPOSITORY / "scripts", self.folder / "scripts")
        shutil.copy(REPOSITORY / "Makefile", self.folder)
        for path in (self.folder / ".build/debug", self.folder / "dist", *(self.cache / name for name in _OURS)):
            path.mkdir(parents=True)
        (self.cache / "photos").mkdir()
        folder.chmod(0o755)

    def clean(self, *before: str) -> subprocess.CompletedProcess[str]:
        """The outcome of `make clean`, run by the command `before`."""
        command = ("env", f"LBD_CACHE={self.cache}", "make", f"--directory={self.folder}", "clean")
        return run(*_ALONE, *before, *command, check=False)

    def cached(self) -> list[str]:
        """What is in the cache."""
        return sorted(path.name for path in self.cache.iterdir())


@pytest.fixture
def checkout() -> Iterator[Checkout]:
    """One that all users reach, unlike pytest's own folders."""
    with tempfile.TemporaryDirectory() as folder:
        yield Checkout(Path(folder))


def test_root_removes_all_of_it(checkout: Checkout) -> None:
    assert checkout.clean().returncode == 0
    assert [path.name for path in checkout.folder.iterdir() if path.name in (".build", "dist")] == []
    assert checkout.cached() == ["photos"]


def test_others_are_told(checkout: Checkout) -> None:
    before = checkout.cached()
    run("chown", "-R", "nobody", checkout.folder)
    said = checkout.clean("runuser", "-u", "nobody", "--").stdout
    assert f"in {checkout.cache}: sudo make clean removes that too" in said
    assert not (checkout.folder / "dist").exists() and checkout.cached() == before


@pytest.mark.parametrize("elsewhere", [True, False])
def test_what_is_in_use_stays(checkout: Checkout, elsewhere: bool, tmp_path: Path) -> None:
    """Tests run in this checkout or in another one."""
    busy = shutil.copytree(checkout.folder, tmp_path / "other") if elsewhere else checkout.folder
    (busy / "Tests/Packaging").mkdir(parents=True)
    (busy / "pytest").write_text("sleep 60 & wait")
    before = checkout.cached()
    beside = f'(cd {busy}/Tests/Packaging; exec bash {busy}/pytest) & sleep 0.5; "$@"'
    done = checkout.clean("bash", "-c", beside, "bash")
    assert f"bash {busy}/pytest" in done.stdout
    assert checkout.cached() == before
    assert (checkout.folder / "dist").exists() != elsewhere
