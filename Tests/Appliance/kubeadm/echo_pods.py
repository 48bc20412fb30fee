"""Real Pods that run `lab.echo`, and Services of them that suffer short outages."""

from __future__ import annotations

import json
import sysconfig
from pathlib import Path
from typing import Any

import lab
from lab import objects
from lab.lan import NODES, Lan
from lab.outages import Target, announcers, assert_calm
from lab.traffic import Flow
from lab.waiting import eventually
from real_cluster import PYTHON_IMAGE, RealCluster
from rig.machine import Machine

ECHO_PORT = 8080
PORTS = [{"name": each.lower(), "protocol": each, "port": ECHO_PORT} for each in ("TCP", "UDP")]


def echo_spec(node: str) -> objects.Json:
    """The spec of a Pod on this node."""
    library = sysconfig.get_path("stdlib")
    echo = {
        "name": "echo", "image": PYTHON_IMAGE,
        "args": ["-ISc", Path(lab.__file__).with_name("echo.py").read_text(), "$(POD)", str(ECHO_PORT)],
        "env": [{"name": "POD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}],
        "volumeMounts": [{"name": "library", "mountPath": library, "readOnly": True}],
        "readinessProbe": {"tcpSocket": {"port": ECHO_PORT}, "periodSeconds": 1, "failureThreshold": 60},
    }
    return {"nodeName": node, "containers": [echo], "volumes": [{"name": "library", "hostPath": {"path": library}}]}


def create(cluster: RealCluster) -> dict[str, dict[str, str]]:
    """Creates a Pod on each node, a Service of a worker's Pod and one of all. Returns the nodes by Service and Pod."""
    pods = {f"echo-{node}": node for node in NODES}
    cluster.apply(
        *(
            {
                "apiVersion": "v1", "kind": "Pod", "spec": echo_spec(node),
                "metadata": {"name": name, "labels": {"app": "echo", "node": node}},
            }
            for name, node in pods.items()
        ),
        objects.service("one", selector={"app": "echo", "node": NODES[1]}, ports=PORTS),
        objects.service("three", selector={"app": "echo"}, ports=PORTS),
    )
    cluster.admin("kubectl wait --for=condition=Ready pods --selector=app=echo --timeout=180s")
    return {"one": {name: node for name, node in pods.items() if node == NODES[1]}, "three": pods}


def _status(machine: Machine) -> dict[str, Any]:
    status: dict[str, Any] = json.loads(machine.run("lbd", "status", "--json").stdout)
    return status


def wait_until_calm(cluster: RealCluster) -> None:
    """Waits until all daemons count on each other, and none has a table of a fault or a move."""
    for name, machine in cluster.machines.items():
        eventually(f"{name} is calm", lambda: assert_calm(machine.host, _status(machine), set(NODES)), pause=0.3)


class EchoService(Target):
    """One of the Services of `create`."""

    def __init__(self, lan: Lan, cluster: RealCluster, name: str, address: str, pods: dict[str, str]) -> None:
        super().__init__(lan, [Flow(lan.client.namespace, address, ECHO_PORT)], ECHO_PORT, pods)
        self._cluster, self._name = cluster, name

    def settle(self) -> str:
        """The owner has a Pod: after an outage, the address follows the only one back."""

        def owner() -> str:
            found = announcers({name: _status(each) for name, each in self._cluster.machines.items()}, self._name)
            assert len(found) == 1 and found <= set(self.pods.values()), found
            return found.pop()

        eventually(f"an owner of {self._name} with a Pod", owner, pause=0.5)
        wait_until_calm(self._cluster)
        eventually(f"all Pods of {self._name} serve", lambda: self.flows[0].pods(timeout=1) == self.pods.keys())
        return str(eventually(f"the owner of {self._name}", owner))

    def freeze(self, node: str) -> None:
        """SIGSTOP to the node's daemon."""
        self._cluster.machines[node].run("systemctl", "kill", "--signal=STOP", "lbd")

    def thaw(self, node: str) -> None:
        """SIGCONT."""
        self._cluster.machines[node].run("systemctl", "kill", "--signal=CONT", "lbd")
