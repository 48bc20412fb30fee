"""What clients lose when a node fails with its pods or gives up its address: new requests and open connections,
directly and through Traefik, with this program, the last release and MetalLB.

kube-proxy and Traefik are real. Kubernetes would drop the dead pod after about 50 s, long after a trial has ended, so
no controller for that runs. `returns` counts on through the return of a node.
"""

from __future__ import annotations

import contextlib
import http.client
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from lab import traefik
from lab.node import LbdNode
from lab.objects import endpoint, endpoints
from lab.order import ranked
from lab.requests import LOST_SECONDS, Outcome, request
from lab.scope import Scope
from lab.waiting import eventually

from .. import objects
from ..bed import Bed
from ..comparison import released_name, released_program
from ..progress import say
from ..table import aligned, percentile
from . import speakers

_INTERVAL_SECONDS = 0.02
_BEFORE_SECONDS = 0.5
_TRIAL_SECONDS = 4
_HANG_SECONDS = 12
"""The length of a trial in which the node hangs."""
_END_SECONDS = 0.5
"""Requests that fail so close to a trial's end count as still failing."""
_SHUTDOWN_SECONDS = 0.5
"""At a reboot, between the end of the pods and the end of the link."""
_OTHERS_TRIALS = 2
OPEN_COUNT = 10
"""How many connections are open on each path before the fault."""
_OPEN_INTERVAL_SECONDS = 0.2
_PORTS = {"direct": 80, "Traefik": traefik.PORT}

_Node = LbdNode | speakers.Speaker


@dataclass(frozen=True)
class Fault:
    """What happens to which node."""

    name: str
    is_owner: bool
    has_server: bool = False
    """Whether the API server goes with the node."""
    is_planned: bool = False
    ends_node: bool = True
    """Whether the node and its pod go away. If not, the bypass plays no part."""
    is_label: bool = False
    is_hang: bool = False
    """Whether its pod and its daemon stop running, while its kernel replies."""

    @property
    def seconds(self) -> float:
        """How long a trial lasts."""
        return _HANG_SECONDS if self.is_hang else _TRIAL_SECONDS


FAULTS = (
    Fault("power cut: a worker", is_owner=False),
    Fault("power cut: the owner", is_owner=True),
    Fault("power cut: the control plane", is_owner=True, has_server=True),
    Fault("hung: a worker", is_owner=False, is_hang=True),
    Fault("reboot: a worker", is_owner=False, is_planned=True),
    Fault("reboot: the owner", is_owner=True, is_planned=True),
    Fault("planned stop: the owner", is_owner=True, ends_node=False),
    Fault("exclusion label: the owner", is_owner=True, ends_node=False, is_label=True),
)


@dataclass(frozen=True)
class Sample:
    """One trial on one path. The lists say when each such request began, in seconds after the fault."""

    fault: str
    path: str
    program: str
    sent: int
    lost: list[float]
    late: list[float]
    slowest: float
    """How many seconds the slowest successful request took."""
    survivors: int
    """How many of the open connections still worked at the end."""

    @property
    def last(self) -> float:
        """When the last lost or late request began; 0 if none began after the fault."""
        return max([0.0, *self.lost, *self.late])


def _ask(connection: http.client.HTTPConnection) -> str | None:
    """One request on an open connection; returns the pod's address. Traefik answers this one itself."""
    connection.request("OPTIONS", "*")
    response = connection.getresponse()
    response.read()
    assert not response.will_close, "the next request would use a new connection"
    return response.getheader("Pod")


def _survives(connection: http.client.HTTPConnection, delay: float, ended: threading.Event) -> bool:
    """Keeps using an open connection, from after the delay until once more after the end."""
    time.sleep(delay)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        while not ended.wait(_OPEN_INTERVAL_SECONDS):
            _ask(connection)
        _ask(connection)
        return True
    return False


class Site(Scope):
    """Three nodes with a pod each, and Traefik on one that never fails. Both Services share one address, so that one
    trial measures both paths, and two nodes own nothing."""

    _program = "lbd"
    _shutdown_signal = signal.SIGUSR2

    def _begin(self) -> None:
        self._bed = bed = self._open.enter_context(Bed())
        self._open.enter_context(bed.control.data_path(bed.lan, bed.folder))
        self._pods = bed.start_pods()
        self._nodes: Sequence[_Node] = self._start_daemons()
        shared = {"metallb.universe.tf/allow-shared-ip": "site"}
        bed.services.create(["web"], is_floor=False, annotations=shared)
        bed.services.create_endpoints(["web"])
        bed.services.wait_served(["web"])
        self._address = str(bed.services.addresses["web"])
        ports = [{"protocol": "TCP", "port": traefik.PORT}]
        bed.services.create(["traefik"], is_floor=False, annotations=shared, ports=ports, loadBalancerIP=self._address)
        bed.services.wait_served(["traefik"])
        owner = eventually("an owner", self._owner)
        self._survivor = next(node for node in self._nodes if node is not owner)
        self._start_traefik()

    def _start_daemons(self) -> Sequence[_Node]:
        for node in self._bed.nodes:
            # Else the address would follow Traefik's pod, and its owner could not fail.
            node.write_settings(election={"followPods": False})
        self._bed.start_daemons()
        return self._bed.nodes

    def _start_traefik(self) -> None:
        bed = self._bed
        pod = bed.lan.add_pod(self._survivor.name, "traefik")
        listed = {"endpoints": [endpoint(pod.address, pod.node)], "ports": [{"name": "", "port": traefik.PORT}]}
        bed.client.call("POST", objects.slices_path("v1"), endpoints("traefik", [], objects.NAMESPACE) | listed)
        bed.control.apply(traefik.ingress("web", objects.NAMESPACE))
        process = traefik.process(bed.control, bed.lan, pod, bed.folder)
        self._open.callback(process.kill)
        process.start()

    def downgrade(self) -> None:
        """Restarts the daemons with the last release."""
        self._settle()
        self._program = released_name()
        self._bed.use(released_program())
        for node in self._bed.nodes:
            node.restart()

    def trial(self, fault: Fault) -> list[Sample]:
        """Inflicts the fault under both clients, and repairs it."""
        bed = self._bed
        owner = self._settle()
        node = owner if fault.is_owner else next(each for each in self._nodes if each not in (owner, self._survivor))
        marks = [each.process.mark() for each in self._nodes]
        doomed = bed.lan.nodes[node.name].pods["web"].address if fault.ends_node else ""
        with self._open_connections(doomed) as survivors:
            start, results = self._under_requests(lambda: self._inflict(fault, node), fault.seconds)
        samples = [
            Sample(
                fault.name, path, self._program, len(found),
                lost=[one.begin - start for one in found if one.is_lost],
                late=[one.begin - start for one in found if one.is_late],
                slowest=max(seconds or 0 for _, seconds in found), survivors=survivors[path],
            )
            for path, found in results.items()
        ]
        say(f"  {fault.name}: " + "; ".join(
            f"{one.path} {len(one.lost)} lost, {len(one.late)} late, last {one.last:.2f} s, {one.survivors} survive"
            for one in samples
        ))
        if any(one.program == "lbd" and one.last > fault.seconds - _END_SECONDS for one in samples):
            for each, mark in zip(self._nodes, marks):
                say("\n".join([f"log of {each.name}:", *each.process.lines(mark)]))
        if fault.is_hang:
            for process in (node.process, self._pods[node.name]):
                process.signal(signal.SIGCONT)
            return samples
        if fault.has_server:
            bed.lan.control.run("nft", "delete table ip unplugged")
        if fault.ends_node:
            bed.lan.rejoin(node.name)
            self._pods[node.name].start()
        if fault.is_label:
            node.exclude(False)
        else:
            node.start()
        return samples

    def _inflict(self, fault: Fault, node: _Node) -> float:
        """Returns the instant of the fault."""
        lan = self._bed.lan
        if fault.has_server:
            rules = "table ip unplugged { chain input { type filter hook input priority 0; iifname mgmt0 drop; }; }"
            lan.control.run("nft", rules)
        start = time.monotonic()
        if not fault.ends_node:
            (node.exclude if fault.is_label else node.stop)()
            return start
        if fault.is_hang:
            for process in (node.process, self._pods[node.name]):
                process.signal(signal.SIGSTOP)
            return start
        if fault.is_planned:
            node.process.signal(self._shutdown_signal)
            node.process.wait()
            self._pods[node.name].kill()
            time.sleep(_SHUTDOWN_SECONDS)
        lan.isolate(node.name)
        node.kill()
        self._pods[node.name].kill()
        return start

    @contextlib.contextmanager
    def _open_connections(self, doomed: str) -> Iterator[dict[str, int]]:
        """Inside, each path has connections in use, none of them to the pod at the address `doomed`. Afterwards the
        result has the number of survivors by path."""
        survivors: dict[str, int] = {}
        ended = threading.Event()
        with ThreadPoolExecutor(len(_PORTS) * OPEN_COUNT) as pool:
            try:
                used = {
                    path: [
                        pool.submit(_survives, self._connect(port, doomed), delay, ended)
                        for delay in (number * _OPEN_INTERVAL_SECONDS / OPEN_COUNT for number in range(OPEN_COUNT))
                    ]
                    for path, port in _PORTS.items()
                }
                yield survivors
            finally:
                ended.set()
        survivors |= {path: sum(each.result() for each in found) for path, found in used.items()}

    def _connect(self, port: int, doomed: str) -> http.client.HTTPConnection:
        def attempt() -> http.client.HTTPConnection | None:
            connection = http.client.HTTPConnection(self._address, port, LOST_SECONDS)
            if _ask(connection) != doomed:
                return connection
            connection.close()
            return None

        with self._bed.lan.client.namespace.entered():
            connection: http.client.HTTPConnection = eventually("a connection to a pod that stays", attempt, pause=0)
        return connection

    def _under_requests(
        self, inflict: Callable[[], float], seconds: float
    ) -> tuple[float, dict[str, list[Outcome]]]:
        """The instant of the fault, and the requests by path. They begin on time however many others hang."""
        count = round((_BEFORE_SECONDS + seconds) / _INTERVAL_SECONDS)
        # The pool's threads inherit the client's namespace.
        with self._bed.lan.client.namespace.entered(), ThreadPoolExecutor(len(_PORTS) * count + 1) as pool:
            sent = []
            begin = time.monotonic()
            for number in range(count):
                time.sleep(max(0.0, begin + number * _INTERVAL_SECONDS - time.monotonic()))
                if number == round(_BEFORE_SECONDS / _INTERVAL_SECONDS):
                    fault = pool.submit(inflict)
                sent.append({path: pool.submit(request, self._address, port) for path, port in _PORTS.items()})
        return fault.result(), {path: [each[path].result() for each in sent] for path in _PORTS}

    def _settle(self) -> _Node:
        """Waits until no trace of the last trial is left, and returns the owner, which is not Traefik's node."""
        if eventually("all nodes are back", self._owner) is self._survivor:
            self._survivor.exclude()
            eventually("another owner", lambda: self._owner() not in (None, self._survivor))
            self._survivor.exclude(False)
        # Traefik would keep the connections that the last bypass has led to other pods, and so avoid the failed node.
        for pod in self._pods.values():
            pod.kill()
            pod.start()
        with self._bed.lan.client.namespace.entered():
            ports = [*_PORTS.values()] * 20
            eventually("all requests succeed", lambda: all(request(self._address, port, 0.3)[1] for port in ports))
        eventually("no node is excluded", self._are_all_eligible)
        owner: _Node = eventually("an owner", self._owner)
        return owner

    def _are_all_eligible(self) -> bool:
        return not any("problem" in each for status in self._bed.whole_statuses() for each in status["members"])

    def _owner(self) -> _Node | None:
        """The address's owner, if the cluster is whole and all daemons name the same."""
        owners = {
            address.get("owner")
            for status in self._bed.whole_statuses()
            for service in status["services"]
            for address in service["addresses"]
        }
        return next((node for node in self._bed.nodes if owners == {node.name}), None)


class MetalLBSite(Site):
    """The same with MetalLB. Its address returns to the first owner after each trial."""

    _program = speakers.NAME
    _shutdown_signal = signal.SIGTERM

    def _start_daemons(self) -> Sequence[_Node]:
        bed = self._bed
        self._group = self._open.enter_context(speakers.Speakers(bed.control, bed.lan, bed.folder, [objects.POOL]))
        return list(self._group.nodes.values())

    def _are_all_eligible(self) -> bool:
        return self._owner() is self._group.nodes[ranked(self._group.nodes, self._address)[0]]

    def _owner(self) -> _Node | None:
        self._group.wait_until_whole()
        return self._group.owner(self._bed.lan.client, self._address)


def _rounds(site: Site, program: str, count: int) -> Iterator[Sample]:
    for number in range(1, count + 1):
        say(f"requests with {program}, round {number} of {count}")
        for fault in FAULTS:
            yield from site.trial(fault)


def measure(trials: int) -> list[Sample]:
    """So many trials of each fault, and a few with the last release and with MetalLB."""
    traefik.program()
    with Site() as site:
        samples = list(_rounds(site, "lbd", trials))
        site.downgrade()
        samples += _rounds(site, released_name(), min(trials, _OTHERS_TRIALS))
    if speakers.directory():
        with MetalLBSite() as site:
            samples += _rounds(site, speakers.NAME, min(trials, _OTHERS_TRIALS))
    return samples


def table(samples: list[Sample]) -> str:
    """A line for each fault, program and path, in Markdown. Counts of requests are means per trial."""

    def last(fault: Fault, chosen: list[Sample], share: float) -> str:
        if percentile([len(one.lost + one.late) for one in chosen], share) == 0:
            return "none"
        seconds = percentile([one.last for one in chosen], share)
        return "still failing" if seconds > fault.seconds - _END_SECONDS else f"{seconds:.2f} s"

    lines = [["what happens", "program", "path", "trials", "lost", "late", "slowest", "last began: median", "worst"]]
    lines[0].append("connections that survive")
    for fault in FAULTS:
        name = fault.name
        for program in dict.fromkeys(one.program for one in samples):
            for path in _PORTS:
                key = (fault.name, program, path)
                chosen = [one for one in samples if (one.fault, one.program, one.path) == key]
                if not chosen:
                    continue
                counts = sum(len(one.lost) for one in chosen), sum(len(one.late) for one in chosen)
                cells = [f"{count / len(chosen):.1f}" for count in counts]
                cells.append(f"{max(one.slowest for one in chosen):.1f} s")
                cells += [last(fault, chosen, 0.5), last(fault, chosen, 1)]
                cells.append(f"{sum(one.survivors for one in chosen)} of {len(chosen) * OPEN_COUNT}")
                lines.append([name, program, path, str(len(chosen)), *cells])
                name = ""
    return aligned(lines, left=3)
