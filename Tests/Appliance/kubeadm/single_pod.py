"""The Service `single` with one Pod, and clients that keep their connections to it."""

from __future__ import annotations

import socket
import threading

from echo_pods import ECHO_PORT, PORTS, echo_spec
from lab import objects
from lab.lan import Host
from lab.scope import Scope, in_background
from lab.traffic import Flow, Reply, ask
from lab.waiting import eventually
from real_cluster import WEB_IMAGE, RealCluster

FILM_BYTES = 64 << 20
"""The size of `/film`, which the Pod serves at port 80."""

_TCP_COUNT = 20


def roll(cluster: RealCluster, node: str) -> str:
    """Creates the Deployment or rolls it to this node, and returns its ready Pod. An old Pod ignores SIGTERM, so it
    is terminating until `RealCluster.end_pod`."""
    serve = f"busybox truncate -s {FILM_BYTES} film; exec busybox httpd -f"
    pod = echo_spec(node) | {"terminationGracePeriodSeconds": 3600}
    pod["containers"].insert(0, {"name": "film", "image": WEB_IMAGE, "command": ["busybox", "sh", "-c", serve]})
    labels = {"app": "single"}
    template = {"metadata": {"labels": labels | {"node": node}}, "spec": pod}
    deployment = {
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "single"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }
    cluster.apply(deployment, objects.service("single", selector=labels, ports=[{"name": "film", "port": 80}, *PORTS]))
    cluster.admin("kubectl rollout status deployment/single --timeout=180s")
    found = cluster.admin(f"kubectl get pods --selector=app=single,node={node} --output=name")
    return found.strip().removeprefix("pod/")


def _ask(connection: socket.socket) -> Reply:
    """A datagram that is under way when the address moves may be lost, so it is repeated once, as TCP would."""
    if connection.type == socket.SOCK_DGRAM:
        try:
            return ask(connection, 2)
        except AssertionError as error:
            print(f"repeating a datagram: {error}")
    return ask(connection)


class Clients(Scope):
    """Twenty TCP connections and a UDP flow to one Pod, in use from `with` on."""

    def __init__(self, host: Host, address: str, pod: str) -> None:
        self._tcp = Flow(host.namespace, address, ECHO_PORT)
        self._udp = Flow(host.namespace, address, ECHO_PORT, socket.SOCK_DGRAM)
        self._pod = pod
        self._ended = threading.Event()
        self._errors: list[AssertionError] = []
        self._rounds = 0

    def _begin(self) -> None:
        eventually(f"{self._pod} alone gets new connections", lambda: self._tcp.pods(timeout=1) == {self._pod})
        connections = [self._open.enter_context(flow.connect()) for flow in [self._tcp] * _TCP_COUNT + [self._udp]]
        self._replies = {each: ask(each) for each in connections}
        assert {reply.pod for reply in self._replies.values()} == {self._pod}
        self._thread = self._open.enter_context(in_background(self._run, self._ended.set, 15))

    def assert_unbroken(self) -> None:
        """Every request so far and the next ones were answered by the Pod, which still sees the same source address."""
        end = self._rounds + 2
        eventually("more requests", lambda: self._errors or self._rounds >= end)
        assert not self._errors, self._errors

    def stop(self) -> None:
        """Sends no more requests. The connections stay open."""
        self._ended.set()
        self._thread.join(60)

    def _run(self) -> None:
        try:
            while not self._ended.wait(0.05):
                for connection, reply in self._replies.items():
                    assert (found := _ask(connection)) == reply, f"{connection}: {found} after {reply}"
                self._rounds += 1
        except AssertionError as error:
            self._errors.append(error)
