"""Beside the last release: nodes of both are one group while people upgrade one by one, and back; and what was written
against its commands is given the same."""

from __future__ import annotations

import json
import re
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from lab.cluster import Cluster
from lab.node import LbdNode, lbd_binary
from lab.pools import POOL
from lab.released import released_binary
from lab.varlink import Varlink
from lab.waiting import eventually

AT_ONCE_SECONDS = 5
"""A generous `without waiting` on a busy machine of two cores; far below every Lease's duration."""

COUNT = 6


def _change(cluster: Cluster, node: LbdNode, binary: Path) -> None:
    """An upgrade or a downgrade of one node, as the package does it: SIGUSR1, and the other program."""
    node.process.argv[0] = str(binary)
    mark = node.process.mark()
    assert node.restart() == 0
    for name in cluster.nodes:
        node.wait_for_line(f'node "{name}" is alive', since=mark)
    others = dict.fromkeys([name for name in cluster.nodes if name != node.name], "alive")
    eventually(f"the group of {node.name}", lambda: node.group() == others, 20)


@contextmanager
def _as_before(cluster: Cluster) -> Iterator[None]:
    """After it every node runs the program under test again."""
    try:
        yield
    finally:
        for node in cluster.nodes.values():
            node.process.argv[0] = str(lbd_binary())


def _stays(cluster: Cluster, namespace: str, addresses: dict[str, str], owners: dict[str, str]) -> None:
    """No Service has another address, and no address another owner."""
    assert cluster.addresses(namespace) == addresses
    for address, name in owners.items():
        assert cluster.owner(address).name == name, f"{address} was {name}'s"


def _dies(cluster: Cluster, namespace: str, owner: LbdNode) -> None:
    """A node dies: the others answer for all that it had, and it takes nothing back."""
    had = [address for address in cluster.addresses(namespace).values() if cluster.owner(address) is owner]
    with cluster.sniffer.move():
        killed = time.monotonic()
        owner.die()
        heirs = {}
        for address in had:
            packet = cluster.sniffer.wait_for_answer(
                address, AT_ONCE_SECONDS, since=killed, other_than=owner.host.mac
            )
            heirs[address] = cluster.node_with(packet.sender_mac).name
    owner.start()
    cluster.wait_settled()
    for address, name in heirs.items():
        assert cluster.owner(address).name == name


def test_nodes_are_upgraded_one_by_one_and_back(cluster: Cluster) -> None:
    """No address moves at a change of release, and between two of them a killed owner is replaced at once, whichever
    release it or its heir is of."""
    released = released_binary()
    namespace = cluster.namespace()
    cluster.pods(namespace, "web", cluster.nodes)
    addresses = cluster.services(namespace, [f"service-{number}" for number in range(COUNT)])
    cluster.sniffer.probe(*addresses.values())

    def owners() -> dict[str, str]:
        return {address: cluster.owner(address).name for address in addresses.values()}

    with _as_before(cluster):
        for binary in (released, lbd_binary()):
            for node in cluster.nodes.values():
                before = owners()
                _change(cluster, node, binary)
                _stays(cluster, namespace, addresses, before)
                if node.name == "blackberry":
                    # One node of one release and two of the other; then one more Service, whoever leads.
                    for each in list(cluster.nodes.values()):
                        _dies(cluster, namespace, each)
                    name = f"more-{'released' if binary == released else 'present'}"
                    cluster.service(namespace, name, "web")
                    addresses[name] = cluster.address(namespace, name, 20)
                    cluster.sniffer.probe(addresses[name])
                    cluster.owner(addresses[name])
    assert [changes for _, changes in cluster.watch.changes if not changes] == [], "an address was taken away"


# Commands


def _run(binary: Path, *words: str, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run([str(binary), *words], text=True, capture_output=True, timeout=60, cwd=cwd)


@pytest.mark.parametrize(
    "words",
    [
        ["--version"], ["--help"], [], ["chekc"], ["--verbose"],
        ["run", "--config", "missing.yaml"], ["run", "--config", "bad.yaml"],
        ["check", "good-pools.yaml"], ["check", "bad-pools.yaml"], ["check", "missing"],
        ["check", "--config", "good.yaml"], ["check", "--config", "bad.yaml"],
        ["check", "--config", "good.yaml", "good-pools.yaml"],
        ["status", "--config", "good.yaml"], ["status", "--json", "--config", "good.yaml"], ["status", "more"],
        ["enroll", "--kubeconfig", "missing"], ["doctor", "more"],
    ],
    ids=" ".join,
)
def test_commands_end_as_those_of_the_last_release(words: list[str], tmp_path: Path) -> None:
    """The same exit status, and what programs read on standard output begins alike."""
    files = {
        "good-pools.yaml": POOL, "bad-pools.yaml": POOL.replace("protocol", "protocoll"),
        "good.yaml": f"node: gooseberry\npools: {tmp_path}/good-pools.yaml\nruntime: {tmp_path}/none\n",
        "bad.yaml": "nodes: gooseberry\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    then = _run(released_binary(), *words, cwd=tmp_path)
    now = _run(lbd_binary(), *words, cwd=tmp_path)
    assert now.returncode == then.returncode, now.stderr
    assert bool(now.stdout) == bool(then.stdout), now.stdout
    places = r"^[^ ]+:\d+:\d+: error: "
    assert re.findall(places, now.stderr, re.MULTILINE) == re.findall(places, then.stderr, re.MULTILINE)


def _shape(value: Any, path: str = "") -> set[str]:
    """The keys of a JSON value, with the kind of each: `services[].addresses[].owner: str`."""
    if isinstance(value, dict):
        return set().union(*(_shape(item, f"{path}.{key}") for key, item in value.items()))
    if isinstance(value, list):
        return set().union({f"{path}[]"}, *(_shape(item, f"{path}[]") for item in value))
    return {f"{path}: {type(value).__name__}"}


def _cause_an_incident(cluster: Cluster, node: LbdNode) -> None:
    """An app has to be up first."""
    namespace = cluster.namespace()
    cluster.pods(namespace, "brief", [node.name])
    cluster.service(namespace, "brief")

    def is_known_to_have_run() -> bool:
        file = Path(node.settings["state"]) / "history/incidents.json"
        return file.exists() and "app/Brief" in file.read_text()

    eventually("the app's start", is_known_to_have_run)
    cluster.control.delete(f"/api/v1/namespaces/{namespace}/pods/brief-{node.name}?gracePeriodSeconds=0")
    eventually("the incident", lambda: node.status().get("incidents"))


def test_the_status_has_all_that_the_last_release_told(cluster: Cluster) -> None:
    """Each release's `lbd status` reads the other's daemon; every key of `--json` is there, of the same kind; every
    type and field of the Varlink interface is declared."""
    cluster.served()
    # For a note.
    cluster.route(cluster.namespace(), "unserved", ["unserved.local"], None)
    node = cluster.nodes["gooseberry"]
    described: dict[Path, str] = {}
    shapes: dict[Path, set[str]] = {}
    both = (released_binary(), lbd_binary())
    with _as_before(cluster):
        for daemon in both:
            _change(cluster, node, daemon)
            eventually("its gossip", lambda: node.status().get("gossipTraffic"), 20)
            if daemon == lbd_binary():
                eventually("its note", lambda: node.status().get("notes"))
                _cause_an_incident(cluster, node)
            for client in both:
                shown = _run(client, "status", "--all", "--config", str(node.config))
                assert shown.returncode == 0 and "address-pool-1" in shown.stdout, shown.stderr
                machine = _run(client, "status", "--json", "--config", str(node.config))
                assert machine.returncode == 0, machine.stderr
                if client == daemon:
                    shapes[daemon] = _shape(json.loads(machine.stdout))
            with Varlink(Path(node.settings["runtime"]) / "io.lbd") as connection:
                parameters = {"interface": "io.lbd"}
                reply = connection.call("org.varlink.service.GetInterfaceDescription", parameters)
                described[daemon] = reply["description"]
    then, now = both
    # What there may be or not at a moment: the last warning, and how long ago.
    passing = re.compile(r"^\.(lastError|problems)|\.problem: |announcedSeconds|\.interfaces\[\]: |\.stretch: ")
    assert {key for key in shapes[then] - shapes[now] if not passing.search(key)} == set()
    fields = r"^ +(\w+: \S+?),?$|^(?:type|method) (\w+)"
    assert set(re.findall(fields, described[then], re.MULTILINE)) <= set(
        re.findall(fields, described[now], re.MULTILINE)
    )
