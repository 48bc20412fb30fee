"""`lbd enroll` for programs: --json, --dry-run, --pools and --require-all-nodes, on a real API server."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lab.fixtures import running
from lab.kube import KubeControlPlane
from lab.lone import NODE, Lone
from lab.pools import POOL

KINDS = "namespaces,crds,clusterroles,clusterrolebindings,roles,rolebindings,secrets,configmaps,serviceaccounts"


def enroll(control: KubeControlPlane, *options: str, status: int = 0) -> tuple[dict[str, Any], str]:
    done = control.enroll("--json", *options, "--kubeconfig", str(control.kubeconfig_for("admin")), check=False)
    assert done.returncode == status, done.stderr
    return json.loads(done.stdout), done.stderr


def contents(control: KubeControlPlane) -> dict[str, Any]:
    """The objects that an enrollment may touch."""
    items = json.loads(control.kubectl("get", KINDS, "--all-namespaces", "--output=json"))["items"]
    names = {f"{each['kind']} {each['metadata'].get('namespace')}/{each['metadata']['name']}": each for each in items}
    return {name: each for name, each in names.items() if "lbd" in name or "metallb" in name}


@pytest.fixture
def fresh(tmp_path: Path) -> Iterator[KubeControlPlane]:
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path, is_enrolled=False)) as control:
        yield control


def test_a_dry_run_changes_nothing_and_lists_what_the_real_run_does(fresh: KubeControlPlane, tmp_path: Path) -> None:
    def both(*options: str) -> set[str]:
        before = contents(fresh)
        planned, said = enroll(fresh, "--dry-run", *options)
        assert contents(fresh) == before
        assert said.splitlines()[1:-1] == [
            *(f"{each['object']}: would be {each['action']}" for each in planned["changes"]),
            *(f"warning: {each}" for each in planned["warnings"]),
        ]
        done, _ = enroll(fresh, *options)
        assert (planned["dryRun"], done["dryRun"]) == (True, False)
        assert planned["changes"] == done["changes"] and planned["changed"] == done["changed"] == bool(done["changes"])
        assert done["pools"] == ["address-pool-1"]
        return {f"{each['action']} {each['object']}" for each in done["changes"]}

    pools = tmp_path / "pools.yaml"
    pools.write_text(POOL)
    first = both("--pools", str(pools), "--reschedule")
    assert {"created Namespace lbd-system", "created ConfigMap metallb-system/config"} <= first
    assert both("--pools", str(pools)) == set()
    pools.write_text(POOL + "  avoid-buggy-ips: true\n")
    assert both("--pools", str(pools)) == {"updated ConfigMap metallb-system/config"}
    last = both("--no-join", "--no-reschedule")
    assert "deleted Role lbd-system/lbd-join" in last and all(each.startswith("deleted ") for each in last)


@pytest.mark.parametrize(("text", "error"), [
    (POOL.replace("addresses", "adresses"), 'did you mean "addresses"'),
    ("", "there are no pools"),
    ("apiVersion: v1\nkind: ConfigMap\ndata: {config: ''}\n", "apply them with kubectl"),
    (None, "No such file"),
])
def test_wrong_pools_change_nothing(lone: Lone, tmp_path: Path, text: str | None, error: str) -> None:
    pools, control = tmp_path / "pools.yaml", lone.control
    if text is not None:
        pools.write_text(text)
    before = contents(control)
    done = control.enroll("--json", f"--pools={pools}", f"--kubeconfig={control.kubeconfig_for('admin')}", check=False)
    assert (done.returncode, done.stdout) == (1, "") and error in done.stderr and str(pools) in done.stderr, done.stderr
    assert contents(control) == before


def test_a_missing_node_is_a_failure_only_on_request(lone: Lone) -> None:
    lone.start()
    found, _ = enroll(lone.control, "--require-all-nodes")
    assert (found["joinedNodes"], found["missingNodes"]) == ([NODE], [])
    lone.control.api("POST", "/api/v1/nodes", {"metadata": {"name": "forgotten"}})
    try:
        assert enroll(lone.control, "--dry-run")[0]["missingNodes"] == ["forgotten"]
        found, said = enroll(lone.control, "--require-all-nodes", status=1)
        assert (found["joinedNodes"], found["missingNodes"]) == ([NODE], ["forgotten"])
        assert "lbd has not joined on forgotten" in said
    finally:
        lone.control.delete("/api/v1/nodes/forgotten")
