"""One package and one Debian system for the whole run."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from booted import Booted
from debian import Package, built_package, packaging_root
from signer import Signer


@pytest.fixture(scope="session")
def package() -> Package:
    """The package of this machine's architecture."""
    return built_package()


@pytest.fixture(scope="session")
def root() -> Path:
    """The Debian system to look at packages in."""
    return packaging_root()


@pytest.fixture(scope="session")
def unpacked(package: Package, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with what the package installs."""
    return package.unpack(tmp_path_factory.mktemp("unpacked"))


@pytest.fixture
def suite(request: pytest.FixtureRequest) -> str:
    """The release of Debian that is booted: 13, or what a test is parametrized with."""
    return getattr(request, "param", "trixie")


@pytest.fixture
def booted(suite: str, tmp_path: Path) -> Iterator[Booted]:
    """A Debian system that runs, without the package, and with `tmp_path` as /mnt."""
    # For all users in it.
    tmp_path.chmod(0o755)
    with Booted(packaging_root(suite), tmp_path) as system:
        yield system


@pytest.fixture
def signer(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Signer]:
    """Somebody who signs apt repositories, without a key."""
    made = Signer(tmp_path_factory.mktemp("gpg") / "home")
    yield made
    made.close()


@pytest.fixture
def guarded() -> Iterator[None]:
    """Root may not open what others own in a folder that they share, as Debian has it (fs.protected_regular in
    sysctl.d(5)). A container has that from its host, so that it is the whole machine's for the time of a test."""
    setting = Path("/proc/sys/fs/protected_regular")
    before = setting.read_text()
    setting.write_text("2")
    yield
    setting.write_text(before)
