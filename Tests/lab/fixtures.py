"""What every pytest run on the test bed shares: its folder, control planes, and fleets that tests hand on."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

import pytest
import yaml
from xdist.workermanage import NodeManager

from . import logs, objects, stalls
from .cluster import Fleet
from .control import ControlPlane
from .kube import MANIFEST
from .lan import Lan, make_control_namespace
from .namespace import Namespace
from .node import LbdNode
from .objects import LEASES
from .standin.control import StandInControlPlane

AnyControlPlane = TypeVar("AnyControlPlane", bound=ControlPlane)
AnyFleet = TypeVar("AnyFleet", bound=Fleet[Any])

_PASSED = pytest.StashKey[bool]()
"""Whether the test's own part passed; unset where the run was interrupted in it."""

_FLEET = pytest.StashKey[Fleet[Any]]()
"""The test's fleet."""

_BEGAN = pytest.StashKey[float]()
"""When the test's setup began, on the monotonic clock."""


_INTERRUPTED_WORKER_SECONDS = 60
"""How long a worker (pytest-xdist) may take to clean up after an interrupt."""


def pytest_configure(config: pytest.Config) -> None:
    """The run watches for stalls of the machine, and waits for its workers to clean up before it ends them."""
    NodeManager.EXIT_TIMEOUT = _INTERRUPTED_WORKER_SECONDS
    # Dozens of Go programs share the cores, and their threads would spend more time on waking each other than on work.
    os.environ.update(GOMAXPROCS="1", GOGC="200")
    if not hasattr(config, "workerinput") and os.geteuid() == 0:
        ends = contextlib.ExitStack()
        config.add_cleanup(ends.close)
        ends.enter_context(stalls.watched())


@pytest.hookimpl(tryfirst=True)
def pytest_keyboard_interrupt() -> None:
    """What cleans up is not interrupted: a worker is told once by Ctrl-C and again by the run that it belongs to."""
    if "PYTEST_XDIST_WORKER" in os.environ:
        signal.signal(signal.SIGINT, signal.SIG_IGN)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Iterator[None]:
    """Lets a fixture know how its test ended, and adds the stalls and the daemons' logs to a failure's report."""
    outcome = yield
    report = outcome.get_result()
    began = item.stash.setdefault(_BEGAN, time.monotonic() - call.duration)
    if report.failed:
        report.sections.append(("stalls of the machine", stalls.describe(began)))
    if report.when == "call":
        item.stash[_PASSED] = report.passed
    if report.failed and _FLEET in item.stash:
        report.sections.append(("the daemons", item.stash[_FLEET].tail()))


@pytest.fixture(scope="session")
def folder(request: pytest.FixtureRequest) -> Path:
    """A folder for everything that the run writes; kept if a test has failed, or if LBD_KEEP is set."""
    path = Path(tempfile.mkdtemp(prefix="lbd-tests-"))

    def remove() -> None:
        if "LBD_KEEP" not in os.environ and not request.session.testsfailed:
            shutil.rmtree(path, ignore_errors=True)

    # Later than this fixture's end, when a failure in the last test's teardown is not counted yet.
    request.config.add_cleanup(remove)
    return path


@contextlib.contextmanager
def running(make: Callable[[Namespace], AnyControlPlane]) -> Iterator[AnyControlPlane]:
    """A control plane in a namespace of its own, up."""
    assert os.geteuid() == 0, "network namespaces need root"
    namespace = make_control_namespace()
    try:
        with contextlib.closing(make(namespace)) as plane:
            plane.start()
            yield plane
    finally:
        namespace.delete()


@contextlib.contextmanager
def nodes_alone(folder: Path, *names: str) -> Iterator[list[LbdNode]]:
    """Nodes on a LAN of their own, beside a stand-in with what lbd needs in the cluster. No daemon is started yet."""
    with contextlib.ExitStack() as ends:
        lan = ends.enter_context(Lan(names))
        plane = ends.enter_context(contextlib.closing(StandInControlPlane(lan.control, folder / "control")))
        plane.start()
        plane.apply(*yaml.safe_load_all(MANIFEST.read_text()), *map(objects.node, lan.nodes.values()))
        yield [ends.enter_context(contextlib.closing(LbdNode(lan, name, plane, folder))) for name in names]


def keep_fleet() -> Iterator[list[Any]]:
    """The body of a fixture: the fleet that tests share, made when the first one asks. A test that fails takes it with
    it."""
    shared: list[Fleet[Any]] = []
    yield shared
    for fleet in shared:
        fleet.close()


def folder_of(request: pytest.FixtureRequest, folder: Path) -> Path:
    """A fresh folder for the files of a test or a module, named after it, but short enough for a socket's path."""
    made = tempfile.mkdtemp(prefix=f"{request.node.name.replace('/', '-')[:30]}-", dir=folder)
    return logs.note(request.node, Path(made))


def use(request: pytest.FixtureRequest, fleet: Fleet[Any]) -> None:
    """Says which fleet a test has: its logs are in the report if the test fails."""
    request.node.stash[_FLEET] = fleet
    logs.note(request.node, fleet.folder)


def has_passed(request: pytest.FixtureRequest) -> bool:
    """Whether the test's own part passed."""
    return request.node.stash.get(_PASSED, False)


def lend(
    request: pytest.FixtureRequest, fleets: list[AnyFleet], make: Callable[[Path], AnyFleet], folder: Path
) -> Iterator[AnyFleet]:
    """The body of a fixture: the shared fleet, which `make` makes in a folder of the test's if there is none. After the
    test, what must hold at any time is checked over all that the watchers saw."""
    is_good = is_interrupted = False
    try:
        is_new = not fleets
        if is_new:
            fleets.append(make(folder_of(request, folder)))
        use(request, fleets[0])
        if is_new:
            fleets[0].start()
        yield fleets[0]
        is_interrupted = _PASSED not in request.node.stash
        if has_passed(request):
            fleets[0].check()
            fleets[0].reset()
            is_good = True
    finally:
        if not is_good:
            # Whatever it is that went wrong, the next test shall not see it.
            fleet = fleets.pop()
            fleet.close()
            if not is_interrupted:
                _reset(fleet.control)


def _reset(control: ControlPlane) -> None:
    """After a failure: the API server runs, and of lbd nothing is left in it."""
    control.start()
    for lease in control.api("GET", LEASES)["items"]:
        control.delete(f"{LEASES}/{lease['metadata']['name']}")
    for item in control.api("GET", "/api/v1/namespaces")["items"]:
        name = item["metadata"]["name"]
        if name.startswith("test-") or name == "kube-verify":
            control.delete(f"/api/v1/namespaces/{name}")
    for item in control.api("GET", "/api/v1/services")["items"]:
        if item["spec"]["type"] == "LoadBalancer":
            metadata = item["metadata"]
            control.delete(f"/api/v1/namespaces/{metadata['namespace']}/services/{metadata['name']}")
