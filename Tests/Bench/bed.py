"""The bed of the benchmark: a control plane, nodes, three as a rule, and a client; the daemons come and go as a measurement needs."""

from __future__ import annotations

import itertools
import shutil
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab.kube import KubeControlPlane
from lab.lan import NODES, Lan, make_control_namespace
from lab.node import LbdNode
from lab.objects import CONFIG, LEASES, namespace, pools
from lab.process import Process
from lab.scope import Scope
from lab.standin.health import healthy_proxies

from . import objects
from .client import Client
from .progress import say
from .services import Services

_SERVER_FLAGS = [
    # Every Service takes a node port; the default range has 2,768.
    "--service-node-port-range=2000-64000",
    # Hundreds of writes at once overrun the watch cache on two cores; it then ends the watches that lag behind, and
    # kube-apiserver 1.20 leaves out to tell so for those of Services (kubernetes issue 102464): they hang for good.
    # Without the cache they come from etcd and none is ended. Floor and lbd are measured with the same server.
    "--watch-cache-sizes=services#0",
    "--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112",
]


class Bed(Scope):
    """From `with` to the end of it. No daemon runs at first."""

    def __init__(self, nodes: tuple[str, ...] = NODES) -> None:
        """A bed with nodes of these names."""
        self._node_names = nodes
        self._canaries = itertools.count(1)
        self.nodes: list[LbdNode] = []

    def _begin(self) -> None:
        folder = Path(tempfile.mkdtemp(prefix="lbd-bench-"))
        self._open.callback(shutil.rmtree, folder, ignore_errors=True)
        namespace = make_control_namespace()
        self._open.callback(namespace.delete)
        say("starting etcd and kube-apiserver (which are built first if they were not, a few minutes)")
        self.control = KubeControlPlane(namespace, folder / "control")
        self._open.callback(self.control.close)
        self.control.server.argv += _SERVER_FLAGS
        if self.control.version < (1, 21):
            self.control.server.argv.append("--feature-gates=IPv6DualStack=true")
        self.control.start()
        self.lan = self._open.enter_context(Lan(self._node_names, control=namespace))
        for host in [*self.lan.nodes.values(), self.lan.client]:
            host.namespace.ip("address", "add", f"{self.pool_network_address(host.number)}/16", "dev", "eth0")
        for name in self.lan.nodes:
            node = LbdNode(self.lan, name, self.control, folder)
            self._open.callback(node.close)
            node.announce()
            self.nodes.append(node)
        self.folder = folder
        self.client = self._open.enter_context(Client(self.control, folder))
        self._make_objects()
        self.services = Services(self.client, list(self.lan.nodes))

    def __exit__(self, *details: object) -> None:
        with self._open:
            if isinstance(details[1], Exception):
                self._keep_logs()

    def _keep_logs(self) -> None:
        """Copies the logs of all programs: a failure late in a long run may never recur."""
        kept = Path(tempfile.mkdtemp(prefix="lbd-bench-logs-"))
        for log in self.folder.rglob("*.log"):
            shutil.copy(log, kept / "-".join(log.relative_to(self.folder).parts))
        running = ", ".join(node.name for node in self.nodes if node.is_running) or "no node"
        say(f"failed with lbd running on {running}; the logs are in {kept}")

    def _make_objects(self) -> None:
        self.client.call("POST", "/api/v1/namespaces", namespace(objects.NAMESPACE))
        self.client.call("POST", CONFIG.rpartition("/")[0], pools(objects.pools()))

    def set_pools(self, text: str) -> None:
        """Replaces the configuration, also while the daemons run."""
        self.client.call("PUT", CONFIG, pools(text))

    def imitate_kube_proxy(self) -> None:
        """Answers kube-proxy's /healthz on every node from now on, so that the bypass is active."""
        self._open.enter_context(healthy_proxies(self.lan))

    def start_pods(self) -> dict[str, Process]:
        """Starts the first pod of each node, which is the endpoint that all Services list. Returns them by node."""
        argv = [sys.executable, "-I", str(Path(__file__).with_name("pod.py"))]
        pods = {}
        for name in self.lan.nodes:
            pod = Process(f"pod on {name}", self.lan.add_pod(name, "web").namespace, argv, self.folder / "pods.log")
            self._open.callback(pod.kill)
            pod.start()
            pods[name] = pod
        return pods

    @staticmethod
    def pool_network_address(number: int) -> str:
        """The address of a host of the LAN in the pool's subnet."""
        return f"10.80.0.{number}"

    # The daemons

    def use(self, program: Path) -> None:
        """The daemons that start from now on run this program."""
        for node in self.nodes:
            node.process.argv[0] = str(program)

    def start_daemons(self) -> None:
        """Starts every daemon, and waits until they allocate and know of each other."""
        self.launch()
        self.wait_settled()

    def launch(self) -> float:
        """Starts every daemon, and gives the instant before the first."""
        start = time.monotonic()
        for node in self.nodes:
            node.start()
        return start

    def wait_settled(self, timeout: float = 90) -> None:
        """Waits until each daemon holds a Lease and a Service gets an address."""
        wanted = {f"lbd-node-{node.name}" for node in self.nodes}
        deadline = time.monotonic() + timeout
        while not wanted <= {lease["metadata"]["name"] for lease in self.client.call("GET", LEASES)["items"]}:
            assert time.monotonic() < deadline, f"not every daemon has a Lease\n{self.tail()}"
            self.client.sleep(time.monotonic() + 0.2)
        canary = f"canary-{next(self._canaries)}"
        self.services.create([canary], is_floor=False)
        self.services.wait_served([canary], timeout)
        self.services.delete([canary])

    def stop_daemons(self) -> None:
        """A planned stop of every daemon, at once; their Leases go with them."""
        with ThreadPoolExecutor() as threads:
            list(threads.map(lambda node: node.process.end(), self.nodes))

    def check_running(self) -> None:
        """An error if a daemon has ended by itself: its figures would be worth nothing."""
        for node in self.nodes:
            assert node.is_running, f"{node.name}'s daemon has ended with status {node.process.status()}\n{node.tail()}"

    def whole_statuses(self) -> list[dict[str, Any]]:
        """The daemons' statuses. An error unless each sees all nodes and kube-proxies healthy, and bypasses none."""
        statuses = [node.status() for node in self.nodes]
        for node, status in zip(self.nodes, statuses):
            fit = [each for each in status["members"] if each["alive"] and each.get("kubeProxy") == "healthy"]
            alive = [each for each in status["gossip"] if each["status"] == "alive"]
            assert len(fit) == len(alive) + 1 == len(self.nodes), f"{node.name}: {status['members']} {status['gossip']}"
            assert "bypasses" not in status, f"{node.name}: {status['bypasses'][0]}"
            assert node.settings.get("bypass") is False or "bypassProblem" not in status, status["bypassProblem"]
        return statuses

    def tail(self) -> str:
        """The end of every daemon's log, for a person."""
        return "\n".join(node.tail(15) for node in self.nodes)
