"""An app with one Pod, whose image only that Pod's node has, and a registry for it."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import yaml
from lab import objects
from lab.lan import NODES, Lan
from lab.objects import Json
from lab.process import Process
from lab.waiting import eventually
from real_cluster import GREETING, WEB_IMAGE, RealCluster
from rig.visitor import Visitor

HOME_NODE = NODES[1]
"""Where the Pod starts. The scheduler's only other choice is the third node."""
REGISTRY_NAME = "registry.home"
REGISTRY_PORT = 5000
AWAY_SECONDS = 30
RECOVERY_SECONDS = 60
"""How long after the node's return the app has to answer."""
_STEADY_SECONDS = 15


@contextmanager
def registry(lan: Lan, cluster: RealCluster, folder: Path) -> Iterator[Process]:
    """A real registry on the client's host. The nodes may pull from it by its address, or by `REGISTRY_NAME`."""
    address = f"{lan.client.address}:{REGISTRY_PORT}"
    config = {"version": 0.1, "storage": {"filesystem": {"rootdirectory": str(folder)}}, "http": {"addr": address}}
    (folder / "registry.yaml").write_text(yaml.safe_dump(config))
    argv = ["docker-registry", "serve", str(folder / "registry.yaml")]
    process = Process("registry", lan.client.namespace, argv, folder / "registry.log")
    process.start()
    try:
        ask = ("curl", "-fsS", f"http://{address}/v2/")
        eventually("the registry", lambda: lan.client.namespace.run(*ask, check=False).stdout)
        for host in (address, f"{REGISTRY_NAME}:{REGISTRY_PORT}"):
            cluster.allow_plain_http(host)
        yield process
    finally:
        process.kill()


def preferring(node: str) -> Json:
    """The affinity of a Pod that the scheduler puts on this node whenever it can."""
    wanted = {"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}
    preference = {"weight": 100, "preference": {"matchExpressions": [wanted]}}
    return {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [preference]}}


class LoneApp:
    """A Deployment and a Service of this name, which `ends` deletes. Its Pod serves the web, and has a second container
    of `image`, which answers for `REGISTRY_NAME` by DNS."""

    def __init__(
        self, ends: ExitStack, lan: Lan, cluster: RealCluster, name: str, image: str, policy: str = "IfNotPresent",
        **pod_spec: Any,
    ) -> None:
        self._lan, self._cluster, self._name = lan, cluster, name
        dnsmasq = Path(shutil.which("dnsmasq") or "dnsmasq")
        answer = (f"--local=/{REGISTRY_NAME}/", f"--address=/{REGISTRY_NAME}/{lan.client.address}")
        cluster.add_image(HOME_NODE, image, dnsmasq, "--no-daemon", "--no-resolv", "--user=", *answer)
        containers = [{"name": "web", "image": WEB_IMAGE}, {"name": "dns", "image": image, "imagePullPolicy": policy}]
        ports = [{"name": "web", "port": 80}, {"name": "dns", "port": 53, "protocol": "UDP"}]
        cluster.admin(f"kubectl cordon {NODES[2]}")
        try:
            cluster.apply(
                objects.deployment(name, containers=containers, **{"affinity": preferring(HOME_NODE)} | pod_spec),
                objects.service(name, selector={"app": name}, ports=ports),
            )
            ends.callback(cluster.admin, f"kubectl delete pods --selector=app={name} --now --wait=false")
            ends.callback(cluster.admin, f"kubectl delete deployment,service {name}")
            cluster.admin(f"kubectl rollout status deployment/{name} --timeout=180s")
        finally:
            cluster.admin(f"kubectl uncordon {NODES[2]}")
        query = f"kubectl get service {name} --output=jsonpath={{.status.loadBalancer.ingress[0].ip}}"
        self.address: str = eventually("an address", lambda: cluster.admin(query), pause=1)
        eventually("the app", self.answers)
        self.first_pods = self.pods()
        assert list(self.first_pods.values()) == [HOME_NODE]

    def pods(self) -> dict[str, str]:
        """The node of each Pod that is not terminating."""
        found = json.loads(self._cluster.admin(f"kubectl get pods --selector=app={self._name} --output=json"))["items"]
        living = [pod for pod in found if "deletionTimestamp" not in pod["metadata"]]
        return {pod["metadata"]["name"]: pod["spec"].get("nodeName", "") for pod in living}

    def answers(self) -> bool:
        """Whether the client gets the page."""
        page = self._lan.client.namespace.run("curl", "-s", "-m", "0.5", f"http://{self.address}/", check=False)
        return GREETING in page.stdout

    def assert_recovers(self, since: float) -> float:
        """Watches the app after its node's return. Returns how long after that the last request failed."""
        with Visitor(self._lan.client, self.address) as visitor:
            time.sleep(since + RECOVERY_SECONDS + _STEADY_SECONDS - time.monotonic())
            failed = [began - since for began in visitor.failed()]
        late = ", ".join(f"{seconds:.2f}" for seconds in failed if seconds >= RECOVERY_SECONDS)
        assert not late, f"failed {late} s after the return\n{self._cluster.admin('kubectl get pods --output=wide')}"
        return max(failed, default=0.0)


@contextmanager
def away(lan: Lan, cluster: RealCluster, reboots: bool) -> Iterator[float]:
    """`HOME_NODE` is cut off, or without power, for `AWAY_SECONDS`. Yields the time of its return."""
    end = time.monotonic() + AWAY_SECONDS
    lan.isolate(HOME_NODE)
    if reboots:
        cluster.power_off(HOME_NODE)
    try:
        yield end
        time.sleep(max(0, end - time.monotonic()))
    finally:
        lan.rejoin(HOME_NODE)
        if reboots:
            cluster.power_on(HOME_NODE)
