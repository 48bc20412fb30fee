"""What clients lose from a node's power cut until a minute after its return, with this program and with the last
release. The cluster behaves like k3s: the pods return with new addresses, and kube-proxy learns of that late."""

from __future__ import annotations

import contextlib
import itertools
import signal
import socket
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from lab import traefik
from lab.lan import NODES
from lab.load import Client, Load
from lab.network_policies import Policy
from lab.node import lbd_binary
from lab.outages import announcers
from lab.pod_cluster import PORTS, UDP_PORTS, PodCluster, load_balancer_addresses, pod_cluster
from lab.pod_target import wait_until_calm
from lab.scope import Scope
from lab.traffic import Flow
from lab.waiting import HANG_SECONDS, eventually

from ..comparison import released_name, released_program
from ..progress import say
from ..table import aligned

FAILOVER_SECONDS = 0.5
"""A request that begins so long after a power cut, or later, should not be lost."""
AFTER_SECONDS = 60
"""For so long after the boot, requests are counted."""

_OWNER, _WORKER, _SURVIVOR = NODES
_BEFORE_SECONDS = 0.5
_OFF_SECONDS = 8
"""Longer than lbd waits before it resets connections."""
_K3S_SECONDS = 2
"""From the start of lbd to that of k3s."""
_PODS_SECONDS = 5
"""For so long, k3s runs while the API lists the dead pods."""
_CAUGHT_UP_SECONDS = 5
"""Requests are counted for at least so long after the last kube-proxy has the new addresses."""
_APPS = {"web": PORTS[0], "dns": UDP_PORTS[0]}
"""The only port of each."""
_INGRESSES = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"


@dataclass(frozen=True)
class Fault:
    """Which node loses power and returns."""

    name: str
    lag: float
    """By how many seconds kube-proxy is behind after the return."""
    is_server: bool = False
    """Whether it announces the addresses and has the API server. Otherwise it does neither."""


FAULTS = (Fault("a worker", 4), Fault("the control plane", 25, is_server=True))


@dataclass(frozen=True)
class Sample:
    """One trial. All instants are in seconds after the cut."""

    fault: str
    has_policy: bool
    program: str
    sent: int
    """On each path."""
    lost: dict[str, list[float]]
    """When each such request began, by path."""
    late: dict[str, list[float]]
    steps: dict[str, float]
    """When each step of the return was taken."""


class Site(Scope):
    """Each node has a pod of each app. One that never fails also has Traefik, whose pod is a client too."""

    def _begin(self) -> None:
        folder = Path(self._open.enter_context(tempfile.TemporaryDirectory(prefix="lbd-returns-")))
        self.cluster: PodCluster = self._open.enter_context(pod_cluster(folder))
        cluster = self.cluster
        self._numbers = itertools.count(1)
        self._pods = {app: [cluster.add_pod(f"{app}-{node}", node) for node in NODES] for app in _APPS}
        self._proxy_pod = cluster.add_pod("traefik", _SURVIVOR)
        service = cluster.add_service("traefik", [self._proxy_pod], _SURVIVOR, ports=[{"port": traefik.PORT}])
        self._proxy_address = load_balancer_addresses(service)[0]
        self._proxy = traefik.process(cluster.control, cluster.lan, self._proxy_pod.host.pods["traefik"], folder)
        self._open.callback(self._proxy.kill)

    def restart(self, program: Path) -> None:
        """Starts daemons that know nothing of the last trial, whose node would get no address for minutes."""
        for node in self.cluster.nodes.values():
            node.process.argv[0] = str(program)
            node.process.signal(signal.SIGUSR1)
            node.process.wait()
            Path(node.settings["runtime"], "bypass.json").unlink(missing_ok=True)
            node.start()
            wait_until_calm(self.cluster)

    def trial(self, program: str, fault: Fault, has_policy: bool, after: float) -> Sample:
        """Counts until `after` seconds after the boot, or longer if kube-proxy has not caught up by then."""
        cluster = self.cluster
        for app, port in _APPS.items():
            policy = Policy(ingress=(f"{port['protocol']}/{port['targetPort']}".lower(),))
            cluster.set_policy(policy if has_policy else None, self._pods[app])
        failing = _OWNER if fault.is_server else _WORKER
        cluster.server = failing if fault.is_server else None
        with self._served() as clients:
            marks = {node: node.process.mark() for node in cluster.nodes.values()}
            with Load(clients) as load:
                time.sleep(_BEFORE_SECONDS)
                cut = time.monotonic()
                cluster.power_off(failing)
                time.sleep(_OFF_SECONDS)
                steps = {step: time.monotonic() - cut for step in self._return(failing, fault.lag)}
                time.sleep(max(_CAUGHT_UP_SECONDS, cut + steps["boot"] + after - time.monotonic()))
            cluster.data_path.set_lag(0)
        found = {client.name: [one for one in load.requests if one.client == client] for client in clients}
        sample = Sample(
            fault.name, has_policy, program, len(found["direct"]),
            lost={path: [one.begin - cut for one in each if one.problem] for path, each in found.items()},
            late={path: [one.begin - cut for one in each if one.is_late] for path, each in found.items()}, steps=steps,
        )
        _report(sample)
        if program == "lbd" and any(map(_after_failover, sample.lost.values())):
            for node, mark in marks.items():
                say("\n".join([f"log of {node.name}:", *node.process.lines(mark)]))
        return sample

    def _return(self, node: str, lag: float) -> Iterator[str]:
        """Brings the node back, and names each step that it has reached."""
        cluster = self.cluster
        cluster.boot(node)
        yield "boot"
        time.sleep(_K3S_SECONDS)
        cluster.data_path.set_lag(lag)
        cluster.start_k3s(node)
        cluster.flannel.publish(cluster.lan.nodes[node])
        yield "k3s"
        time.sleep(_PODS_SECONDS)
        returned = [pod for pods in self._pods.values() for pod in pods if pod.host.name == node]
        for pod in returned:
            cluster.recreate(pod)
            cluster.set_ready(pod, True)
        yield "pods"
        cluster.wait_for_proxies(address for pod in returned for address in pod.addresses)
        yield "kube-proxy"

    @contextlib.contextmanager
    def _served(self) -> Iterator[list[Client]]:
        """A client for each path. The Services are new, so that their addresses begin at `_OWNER`. So is Traefik, which
        would keep the connections that the last bypass has led to other pods."""
        cluster, outside = self.cluster, self.cluster.lan.client.namespace
        cluster.wait_fit()
        number = next(self._numbers)
        names = {app: f"{app}{number}" for app in _APPS}
        web, dns = (cluster.add_service(names[app], self._pods[app], _OWNER, ports=[_APPS[app]]) for app in _APPS)
        cluster.add_ingress(names["web"])
        self._proxy.start()
        cluster.wait_for_proxies(address for app in _APPS for pod in self._pods[app] for address in pod.addresses)
        for name in names.values():
            eventually(f"{_OWNER} announces {name}", lambda: self._owners(name) == {_OWNER})
        web_pods, dns_pods = (frozenset(pod.name for pod in self._pods[app]) for app in _APPS)
        clients = [
            Client("direct", Flow(outside, load_balancer_addresses(web)[0]), web_pods, is_http=True),
            Client("Traefik", Flow(outside, self._proxy_address, traefik.PORT), web_pods, is_http=True),
            Client("from a pod", Flow(self._proxy_pod.namespace, web["spec"]["clusterIP"]), web_pods, is_http=True),
            Client("UDP", Flow(outside, load_balancer_addresses(dns)[0], 53, socket.SOCK_DGRAM), dns_pods),
        ]
        with Load(clients) as load:
            assert not (unused := load.unused(clients, seconds=HANG_SECONDS)), unused
        wait_until_calm(cluster)
        yield clients
        self._proxy.kill()
        cluster.control.api("DELETE", f"{_INGRESSES}/{names['web']}")
        for name in names.values():
            cluster.delete_service(name)

    def _owners(self, service: str) -> set[str]:
        return announcers({name: node.status() for name, node in self.cluster.nodes.items()}, service)


def _after_failover(instants: list[float]) -> list[float]:
    return [instant for instant in instants if instant >= FAILOVER_SECONDS]


def _report(sample: Sample) -> None:
    steps = ", ".join(f"{step} {seconds:.1f} s" for step, seconds in sample.steps.items())
    say(f"  {sample.fault}, {'default deny' if sample.has_policy else 'no policy'}: {steps}")
    for word, paths in (("lost", sample.lost), ("late", sample.late)):
        for path, instants in paths.items():
            if found := _after_failover(instants):
                say(f"    {path}: {len(found)} {word}, from {found[0]:.1f} to {found[-1]:.1f} s")


def measure(after: float = AFTER_SECONDS) -> list[Sample]:
    """One trial of each fault with each program, with and without a policy."""
    traefik.program()
    samples = []
    with Site() as site:
        for program, path in {"lbd": lbd_binary(), released_name(): released_program()}.items():
            say(f"power cuts and returns with {program}")
            for fault, has_policy in itertools.product(FAULTS, (False, True)):
                site.restart(path)
                samples.append(site.trial(program, fault, has_policy, after))
    return samples


def table(samples: list[Sample]) -> str:
    """A line for each trial, in Markdown."""
    first, *others = samples[0].lost
    lines = [["power cut and return", "policy", "program", "requests", "lost at the cut", f"lost later: {first}"]]
    lines[0] += [*others, "late", "until"]
    for fault, has_policy in itertools.product(FAULTS, (False, True)):
        names = [fault.name, "default deny" if has_policy else "none"]
        for one in (one for one in samples if (one.fault, one.has_policy) == (fault.name, has_policy)):
            lost, late = ([*itertools.chain(*paths.values())] for paths in (one.lost, one.late))
            counts = [one.sent, len(lost) - len(_after_failover(lost))]
            counts += [len(_after_failover(instants)) for instants in (*one.lost.values(), late)]
            last = f"{max(0, *lost, *late):.2f} s" if lost or late else "none"
            lines.append([*names, one.program, *map(str, counts), last])
            names = ["", ""]
    return aligned(lines, left=3)
