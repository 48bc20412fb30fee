"""The package for arm64 on a machine that boots: Debian's kernel for arm64, systemd, a virtio network card."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from board import MODELS, Board
from lab import objects
from lab.kube import KubeControlPlane
from lab.lan import Lan
from lab.objects import LEASES
from lab.pools import POOL
from lab.sniffer import Sniffer
from lab.waiting import eventually

NODE = "raspberry"
ADDRESS = "192.168.2.128"


@pytest.fixture
def lan(control: KubeControlPlane) -> Iterator[Lan]:
    """The home network with one node, whose objects are in the cluster with a Service that it can serve."""
    with Lan((NODE,), control=control.namespace) as lan:
        version = "v1" if control.version >= (1, 21) else "v1beta1"
        control.apply(
            objects.node(lan.nodes[NODE]), objects.service("web"), objects.endpoints("web", [NODE], version=version)
        )
        yield lan


@pytest.fixture(params=MODELS)
def board(request, lan: Lan, control: KubeControlPlane, package: Path, tmp_path: Path) -> Iterator[Board]:
    """The node as a machine that is off, with the package and the node's two files on its disk."""
    files = {"/etc/lbd/pools.yaml": POOL, "/etc/lbd/kubeconfig": control.kubeconfig_for("lbd").read_text()}
    board = Board(MODELS[request.param], lan.nodes[NODE], package, files, tmp_path)
    try:
        yield board
    finally:
        board.close()


def test_a_board_boots_announces_and_goes(
    board: Board, lan: Lan, control: KubeControlPlane, capsys: pytest.CaptureFixture[str]
) -> None:
    """systemd starts lbd, which is READY, gives the Service its address and answers for it; a power-off is a planned stop."""
    board.boot()
    assert board.run("uname --machine") == "aarch64\n"
    assert int(board.run("getconf PAGESIZE")) == board.model.page_bytes
    assert board.run("systemctl is-active lbd") == "active\n"

    def is_serving() -> bool:
        line = board.run("systemctl show lbd --value --property=StatusText")
        assert line.startswith("announcing 1 of 1 service on eth0; pool address-pool-1 1/128 used; 1 node alive"), line
        return True

    eventually("the status line", is_serving, 60)
    with Sniffer(lan.client) as sniffer:
        assert sniffer.wait_for_answer(ADDRESS, 20).sender_mac == lan.nodes[NODE].mac
    assert control.ingress("web") == [ADDRESS]
    # It starts before the network is there, and says so; nothing worse.
    assert board.run("journalctl --unit=lbd --priority=err --quiet --no-pager") == ""
    assert board.run("systemctl is-system-running") == "running\n"
    assert ADDRESS in board.run("lbd status")

    with capsys.disabled():
        print(f"\n{_figures(board)}")
    board.power_off()
    assert f"lbd-node-{NODE}" not in _names(control.get(LEASES))


def _figures(board: Board) -> str:
    """What it costs there, for a person."""
    pid = board.run("systemctl show lbd --value --property=MainPID").strip()
    memory = dict(line.split(":") for line in board.run(f"cat /proc/{pid}/status").splitlines() if "rss" in line.lower())
    started = board.run("systemctl show lbd --property=ExecMainStartTimestampMonotonic,ActiveEnterTimestampMonotonic")
    times = dict(line.split("=") for line in started.splitlines())
    ready = int(times["ActiveEnterTimestampMonotonic"]) - int(times["ExecMainStartTimestampMonotonic"])
    boot = int(times["ActiveEnterTimestampMonotonic"]) / 1e6
    anonymous, resident = (int(memory[key].split()[0]) * 1024 / 1e6 for key in ("RssAnon", "VmRSS"))
    return (
        f"arm64, emulated: {board.run('uname --kernel-release').strip()}; READY {boot:.1f} s after the kernel's start, "
        f"{ready / 1e3:.0f} ms after its own; RssAnon {anonymous:.1f} MB, resident set {resident:.1f} MB"
    )


def _names(found: dict[str, Any]) -> list[str]:
    return [item["metadata"]["name"] for item in found["items"]]
