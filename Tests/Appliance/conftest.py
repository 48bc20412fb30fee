"""One control plane, one repository and one shelf of machines for the whole run."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from lab import logs
from lab.cluster import Fleet
from lab.fixtures import folder, keep_fleet, lend, running  # noqa: F401 (for pytest)
from lab.fixtures import pytest_configure, pytest_keyboard_interrupt, pytest_runtest_makereport  # noqa: F401 (so too)
from lab.kube import KubeControlPlane
from rig.pi import Pi
from rig.repository import Repository
from rig.shelf import Served, Shelf


@pytest.fixture(scope="session")
def package() -> Path:
    """The package under test: LBD_PACKAGE."""
    path = Path(os.environ.get("LBD_PACKAGE", ""))
    assert path.is_file(), "LBD_PACKAGE is to name the package to test: make appliance builds it"
    return path


_KERNEL = {"fs/protected_fifos": "1", "fs/protected_regular": "2"}
"""What Debian sets at every boot (sysctl.d(5)) and a container cannot, since it is the whole machine's."""


@pytest.fixture(scope="session", autouse=True)
def kernel() -> Iterator[None]:
    """This machine's kernel is set as a Pi's is, for the time of the run."""
    settings = {Path("/proc/sys", name): value for name, value in _KERNEL.items()}
    before = {path: path.read_text() for path in settings}
    try:
        for path, value in settings.items():
            path.write_text(value)
        yield
    finally:
        for path, value in before.items():
            path.write_text(value)


@pytest.fixture(scope="session")
def control(request: pytest.FixtureRequest, folder: Path) -> Iterator[KubeControlPlane]:  # noqa: F811
    """The real control plane, up."""
    with running(lambda namespace: KubeControlPlane(namespace, logs.note(request.node, folder / "control"))) as plane:
        yield plane


@pytest.fixture(scope="session")
def fleets(control: KubeControlPlane) -> Iterator[list[Fleet[Any]]]:
    """Keeps the shelf, and ends it before its control plane."""
    yield from keep_fleet()


@pytest.fixture(scope="session")
def repository(control: KubeControlPlane, folder: Path, package: Path) -> Iterator[Repository]:  # noqa: F811
    """The repository with the package."""
    with Repository(control.namespace, folder / "repository") as repository:
        repository.publish(package)
        yield repository


@pytest.fixture
def shelf(
    request: pytest.FixtureRequest,
    fleets: list[Fleet[Any]],
    control: KubeControlPlane,
    repository: Repository,
    folder: Path,  # noqa: F811
) -> Iterator[Shelf]:
    """Three machines that the example has made nodes with lbd, without Services."""
    yield from lend(request, fleets, lambda place: Shelf(control, repository, place), folder)


@pytest.fixture
def served(shelf: Shelf) -> Iterator[Served]:
    """Services on the shelf that clients use."""
    with shelf.served() as served:
        yield served


@pytest.fixture
def spare(shelf: Shelf) -> Iterator[Pi]:
    """A fourth machine, up and without lbd, that apt can install from the repository."""
    with shelf.spare() as spare:
        yield spare


@pytest.fixture
def config_map(shelf: Shelf) -> Iterator[Callable[[str], None]]:
    """Writes the ConfigMap with the pools, which is gone after the test."""
    yield shelf.config_map
    shelf.delete_config_map()
