"""Which open connections survive a fault that passes, and how long they pause: with this program, the last release, a
group of both, MetalLB and keepalived. All run on the same cluster, with the same kube-proxies and pods."""

from __future__ import annotations

import contextlib
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from lab.lan import NODES
from lab.node import lbd_binary
from lab.outages import Outage, Part, Target
from lab.pod_cluster import STREAM_PORTS, EchoPod, PodCluster, load_balancer_addresses, pod_cluster
from lab.pod_target import PodService, PodTarget, restart
from lab.streams import Use
from lab.waiting import eventually

from ..comparison import released_name, released_program
from ..progress import say
from ..table import aligned
from . import speakers
from .keepalived import Keepalived

OUTAGES = (
    (1, Outage(Part.OWNER, 1)),
    (1, Outage(Part.OWNER, 8)),
    (1, Outage(Part.BYSTANDER, 8)),
    *((3, Outage(Part.OWNER, seconds)) for seconds in (1, 4, 8)),
    *((3, Outage(Part.DAEMON, seconds)) for seconds in (1, 3, 8)),
    *((3, Outage(Part.CRASH, seconds)) for seconds in (0.2, 3)),
    (3, Outage(Part.SWITCH, 8)),
)
"""Each with the number of pods."""
_OWNER = NODES[0]
"""It has the highest priority in keepalived, and a Service's only pod."""
_MOST_ROUNDS = 3
"""A round takes about a quarter of an hour."""
_ADVERT_SECONDS = (1, 0.1)
_METALLB_POOL = ["192.168.2.128/25", "fd00:2::1000-fd00:2::10ff"]

_MakeTarget = Callable[[str, list[EchoPod]], PodService]


@dataclass(frozen=True)
class Sample:
    """One trial."""

    outage: str
    pods: int
    program: str
    tcp: tuple[int, int]
    """How many connections survived, and how many were open."""
    udp: tuple[int, int]
    pause: float
    """The longest of any survivor, in seconds."""


class _KeepalivedTarget(PodService):
    """A Service whose external IPs are keepalived's addresses."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], keepalived: Keepalived) -> None:
        super().__init__(cluster, name, pods, [keepalived.address, keepalived.address6])
        self._keepalived = keepalived
        cluster.add_service(name, pods, externalIPs=self.addresses, ports=STREAM_PORTS)

    def settle(self) -> str:
        """The first node takes the addresses back."""

        def holders() -> list[str]:
            hosts = self.lan.nodes.values()
            return [host.name for host in hosts if f" {self.addresses[0]}/" in host.namespace.ip("address")]

        eventually(f"{_OWNER} alone has the address", lambda: holders() == [_OWNER])
        # The client may have missed the last announcement.
        self.lan.client.namespace.ip("neighbour", "flush", "all")
        self.wait_for_pods()
        return _OWNER

    def freeze(self, node: str) -> None:
        """SIGSTOP to both processes."""
        self._keepalived.freeze(self.lan.nodes[node])

    def thaw(self, node: str) -> None:
        """SIGCONT."""
        self._keepalived.thaw(self.lan.nodes[node])

    @contextlib.contextmanager
    def killed(self, node: str) -> Iterator[None]:
        """SIGKILL to both processes, and new ones at the end."""
        self._keepalived.kill(self.lan.nodes[node])
        try:
            yield
        finally:
            self._keepalived.start(self.lan.nodes[node])


class _MetalLBTarget(PodService):
    """A LoadBalancer of MetalLB."""

    def __init__(self, cluster: PodCluster, name: str, pods: list[EchoPod], group: speakers.Speakers) -> None:
        service = cluster.add_service(name, pods, _OWNER, ports=STREAM_PORTS)
        super().__init__(cluster, name, pods, load_balancer_addresses(service))
        self._group = group

    def settle(self) -> str:
        """Its order of the nodes is lbd's."""
        self._group.wait_until_whole()
        owner = self._group.nodes[_OWNER]
        eventually(f"{_OWNER} alone answers", lambda: self._group.owner(self.lan.client, self.addresses[0]) is owner)
        self.lan.client.namespace.ip("neighbour", "flush", "all")
        self.wait_for_pods()
        return _OWNER

    def freeze(self, node: str) -> None:
        """SIGSTOP to the speaker."""
        self._group.nodes[node].freeze()

    def thaw(self, node: str) -> None:
        """SIGCONT."""
        self._group.nodes[node].thaw()

    @contextlib.contextmanager
    def killed(self, node: str) -> Iterator[None]:
        """SIGKILL to the speaker, and a new one at the end."""
        self._group.nodes[node].kill()
        try:
            yield
        finally:
            self._group.nodes[node].start()


def _contenders(cluster: PodCluster) -> Iterator[tuple[str, _MakeTarget]]:
    """Runs each in turn."""
    old = released_name().removeprefix("lbd ")
    groups = {"lbd": (), f"lbd {old}": NODES, f"old owner {old}": NODES[:1], f"new owner {old}": NODES[1:]}
    for program, released in groups.items():
        restart(cluster, {node: released_program() if node in released else lbd_binary() for node in NODES})
        yield program, lambda name, pods: PodTarget(cluster, name, pods, _OWNER)
    cluster.stop_all()
    if speakers.directory():
        with speakers.Speakers(cluster.control, cluster.lan, cluster.folder, _METALLB_POOL) as group:
            yield speakers.NAME, lambda name, pods: _MetalLBTarget(cluster, name, pods, group)
    for seconds in _ADVERT_SECONDS:
        with Keepalived(seconds, lan=cluster.lan) as keepalived:
            yield keepalived.name, lambda name, pods: _KeepalivedTarget(cluster, name, pods, keepalived)


def _trial(program: str, target: Target, outage: Outage) -> Sample:
    result = target.suffer(outage)
    say(f"  {len(target.pods)} of 3 nodes with a pod, {outage}: {result}")

    def count(is_udp: bool) -> tuple[int, int]:
        chosen = [stream for stream in result.streams if (stream.use is Use.UDP) == is_udp]
        return sum(stream in result.survivors for stream in chosen), len(chosen)

    return Sample(str(outage), len(target.pods), program, count(False), count(True), result.longest_pause)


def measure(trials: int) -> list[Sample]:
    """So many trials of each outage with each contender, but no more than a few."""
    samples: list[Sample] = []
    rounds = min(trials, _MOST_ROUNDS)
    with (
        tempfile.TemporaryDirectory(prefix="lbd-outages-") as folder,
        pod_cluster(Path(folder)) as cluster,
        contextlib.closing(_contenders(cluster)) as contenders,
    ):
        pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        for program, make in contenders:
            say(f"short outages with {program}, {rounds} rounds")
            for count, outage in OUTAGES * rounds:
                with contextlib.closing(make(f"web{len(samples)}", pods[:count])) as target:
                    samples.append(_trial(program, target, outage))
    return samples


def table(samples: list[Sample]) -> str:
    """A line for each outage and program, in Markdown."""

    def survivors(counts: list[tuple[int, int]]) -> str:
        return "{} of {}".format(*map(sum, zip(*counts)))

    lines = [["what happens", "program", "trials", "connections that survive", "UDP streams", "longest pause"]]
    for pods, outage in dict.fromkeys((one.pods, one.outage) for one in samples):
        name = f"{'one pod' if pods == 1 else 'three pods'}: {outage}"
        for program in dict.fromkeys(one.program for one in samples):
            chosen = [one for one in samples if (one.pods, one.outage, one.program) == (pods, outage, program)]
            pause = max(one.pause for one in chosen)
            counts = [survivors([one.tcp for one in chosen]), survivors([one.udp for one in chosen])]
            lines.append([name, program, str(len(chosen)), *counts, f"{pause:.1f} s" if pause else "–"])
            name = ""
    return aligned(lines, left=2)
