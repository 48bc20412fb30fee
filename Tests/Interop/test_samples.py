"""The present daemon takes over from each release: it starts on the stored files, Leases, Secrets and Services."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest
from lab import objects, samples
from lab.fixtures import folder_of, use
from lab.node import LbdNode
from lab.samples import SAMPLES, SECONDS
from lab.varlink import call
from lab.waiting import eventually

RELEASES = sorted((path.name for path in SAMPLES.iterdir()), key=samples.version_of)
_STATUS_FILES = ("status.json", "page-status.json")


def keys(value: Any, path: str = "") -> set[str]:
    """The keys of a JSON value, each with its type: `.services[].addresses[].owner: str`."""
    if isinstance(value, dict):
        return set().union(*(keys(item, f"{path}.{key}") for key, item in value.items()))
    if isinstance(value, list):
        return set().union({f"{path}[]"}, *(keys(item, f"{path}[]") for item in value))
    return {f"{path}: {type(value).__name__}"}


def fields(description: str) -> set[str]:
    """The fields that a Varlink interface declares, each with its type or method: `Address.owner: ?string`."""
    declarations = re.findall(r"^(?:type|method) (\w+).*\(\n((?:.+\n)*?)\)", description, re.MULTILINE)
    return {f"{name}.{field}" for name, body in declarations for field in re.findall(r"\w+: [^\s,]+", body)}


def lasting(found: set[str]) -> set[str]:
    """Without the keys that depend on the moment. Tests/Unit/SampleTests checks those too."""
    passing = re.compile(r"^\.(lastError|problems\[\]:|notes)|\.(stretch|unreached\[\]):")
    return {key for key in found if not passing.search(key)}


def assert_interfaces_stay(node: LbdNode, stored: Path) -> None:
    """Every JSON key, Varlink field and metric of the release is still there."""
    declared = fields((stored / "io.lbd.varlink").read_text())
    assert "Address.owner: ?string" in declared and "GetStatus.node: string" in declared
    assert declared - fields(samples.description(node)) == set()

    def lacks_nothing() -> bool:
        status, page = (lasting(keys(json.loads((stored / name).read_text()))) for name in _STATUS_FILES)
        missing = status - keys(samples.status_json(node))
        missing |= page - keys(json.loads(samples.page(node, "/status.json")))
        missing |= set((stored / "metrics.txt").read_text().splitlines()) - samples.metric_names(node)
        assert not missing, sorted(missing)
        return True

    eventually("all keys and metrics", lacks_nothing, SECONDS, 1)


@pytest.mark.parametrize("release", RELEASES, ids=[*RELEASES[:-1], "latest"])
def test_an_upgrade_keeps_addresses_and_interfaces(release: str, request: pytest.FixtureRequest, folder: Path) -> None:
    """All Services keep their addresses, and scripts for the latest release keep working."""
    stored, version = SAMPLES / release, samples.version_of(release)

    def load(name: str) -> Any:
        return json.loads((stored / name).read_text())

    with samples.sample_cluster(version, folder_of(request, folder)) as cluster:
        use(request, cluster)
        control, node = cluster.control, cluster.nodes["gooseberry"]
        shutil.copytree(stored / "state", node.folder / "state", dirs_exist_ok=True)
        shutil.copy(stored / "etc/pools.yaml", node.pools)
        control.apply(objects.namespace("lbd-system"), objects.namespace("metallb-system"))
        for path in stored.glob("cluster/*.json"):
            for each in json.loads(path.read_text()):
                del each["metadata"]["resourceVersion"]
                control.apply(each)
        samples.add_endpoints(cluster, version)
        samples.start(cluster)
        samples.wait_announced(node, version)

        assert cluster.addresses("default") == samples.addresses(version)
        assert cluster.owner(samples.addresses(version)["web"], SECONDS) is node
        instance = (stored / "state/instance").read_text().strip()
        assert cluster.leases()["lbd-controller"]["spec"]["holderIdentity"] == f"gooseberry_{instance}"
        # A node that began without any state gossips with the stored Secret.
        kept = cluster.nodes["raspberry"].folder / "state/gossip.json"
        eventually("the secret", lambda: kept.exists() and json.loads(kept.read_text())["secrets"], SECONDS)
        assert json.loads(kept.read_text())["secrets"] == load("state/gossip.json")["secrets"]

        if release == RELEASES[-1]:
            assert_interfaces_stay(node, stored)

        if version >= (0, 2):
            history = call(Path(node.settings["runtime"]) / "io.lbd", "io.lbd.GetHistory")["entries"]
            assert history[0] == load("state/history/0.json")["entries"][0]
            # The lowest free address is .128, so only the Lease lbd-bindings leads to this one.
            control.apply(objects.service("second"))
            assert control.address("second", timeout=SECONDS) == "192.168.2.129"
