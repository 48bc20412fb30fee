"""For all Python tests: check.txt marks some, the time limit covers the cleanup, and a failure names its logs."""

import re
import signal

import pytest
from lab import logs

_LIMIT = pytest.StashKey()


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Marks the tests in check.txt. A line that no longer fits its file's tests must not drop one in silence."""
    files = {item.nodeid.partition("::")[0] for item in items}
    for line in re.findall(r"(?m)^\w.*", (config.rootpath / "check.txt").read_text()):
        listed = [item for item in items if re.fullmatch(re.escape(line).replace(r"\*", ".*"), item.nodeid)]
        for item in listed:
            item.add_marker("check")
        if not listed and config.option.markexpr == "check" and line.partition("::")[0] in files:
            raise pytest.UsageError(f"no test matches {line}: correct that line in Tests/check.txt")


@pytest.hookimpl(hookwrapper=True, optionalhook=True)
def pytest_timeout_set_timer(item, settings):
    """Repeats the alarm, since a `finally` block may hang too."""
    item.stash[_LIMIT] = settings
    yield
    if signal.getitimer(signal.ITIMER_REAL)[0]:
        signal.setitimer(signal.ITIMER_REAL, settings.timeout, settings.timeout)


@pytest.hookimpl(hookwrapper=True)
def pytest_exception_interact(node):
    """pytest-timeout cancels the alarm after a failure, before the fixtures are torn down."""
    yield
    if _LIMIT in node.stash:
        node.ihook.pytest_timeout_set_timer(item=node, settings=node.stash[_LIMIT])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.skipped:
        # A test that cannot run fails.
        report.outcome = "failed"
    folders = logs.folders(item) if report.failed else []
    if folders:
        report.sections.append(("logs", "\n".join(f"The logs are in {folder}" for folder in folders)))
