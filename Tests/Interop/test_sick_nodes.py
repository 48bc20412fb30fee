"""A node's kernel replies, but its pods accept no connection, and Kubernetes goes on listing them."""

from __future__ import annotations

import contextlib
import resource
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest
from lab.firewall import without_forwarding
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.network_policies import Policy
from lab.outages import GRACE_SECONDS
from lab.pod_cluster import EchoPod, PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import PodTarget, wait_until_calm
from lab.traffic import Flow, ask

SICK, SECOND, THIRD = NODES
LONGER_THAN_A_CHECK_SECONDS = 12


class Home(NamedTuple):
    """`web` has a pod on each node, and `single` one on SICK."""

    cluster: PodCluster
    web: PodTarget
    pods: list[EchoPod]
    single: EchoPod

    def wait_for_pods(self, pods: list[EchoPod]) -> None:
        """Waits until the clients of `web` reach exactly these pods."""
        for flow in self.web.flows:
            wait_for_pods(flow, pods)


@pytest.fixture(scope="module")
def shared_home(request: pytest.FixtureRequest, folder: Path) -> Iterator[Home]:
    with pod_cluster(folder_of(request, folder)) as cluster:
        pods, single = [cluster.add_pod(f"web-{node}", node) for node in NODES], cluster.add_pod("single", SICK)
        cluster.add_service("single", [single])
        yield Home(cluster, PodTarget(cluster, "web", pods, SICK), pods, single)


@pytest.fixture
def home(request: pytest.FixtureRequest, shared_home: Home) -> Home:
    use(request, shared_home.cluster)
    wait_until_calm(shared_home.cluster)
    shared_home.web.wait_for_pods()
    return shared_home


@pytest.mark.parametrize("with_lbd", [False, True], ids=["lbd-runs", "lbd-hangs"])
def test_a_hung_node_is_bypassed_until_it_wakes(home: Home, with_lbd: bool) -> None:
    cluster, caller = home.cluster, home.pods[1].namespace
    cluster_ip = cluster.control.get("/api/v1/namespaces/default/services/web")["spec"]["clusterIP"]
    with Flow(caller, cluster_ip).connect_to(home.pods[0].name) as connection:
        with cluster.hung(SICK, with_lbd):
            cluster.wait_for_bypass([SECOND, THIRD], SICK, "web", cause="unresponsive")
            home.wait_for_pods(home.pods[1:])
            assert cluster.bypasses(SECOND)["single", SICK] == ("unresponsive", "down")
            time.sleep(GRACE_SECONDS + 1)
        assert ask(connection).pod == home.pods[0].name
    home.wait_for_pods(home.pods)


@pytest.mark.parametrize("obstacle", ["policy", "firewall", "slow-app", "rollout", "no-descriptors"])
def test_a_healthy_node_in_doubt_is_not_bypassed(home: Home, obstacle: str) -> None:
    """First its own daemon probes the pods, because kube-proxy is down, and then the others, because it is stalled."""
    cluster, marks = home.cluster, home.cluster.marks()

    def wait() -> None:
        if obstacle == "rollout":
            cluster.stop_pods(SICK)
            time.sleep(2)
            for pod in (home.pods[0], home.single):
                cluster.recreate(pod)
                cluster.set_ready(pod, True)
        time.sleep(LONGER_THAN_A_CHECK_SECONDS)

    with contextlib.ExitStack() as undo:
        if obstacle == "policy":
            cluster.set_policy(Policy(), [home.pods[0], home.single])
            undo.callback(cluster.set_policy, None, [home.pods[0], home.single])
        elif obstacle == "firewall":
            undo.enter_context(without_forwarding(home.single.host))
        elif obstacle == "slow-app":
            home.pods[0].process.signal(signal.SIGSTOP)
            undo.callback(home.pods[0].process.signal, signal.SIGCONT)
        elif obstacle == "no-descriptors":
            pid, limit = cluster.nodes[SICK].process.pid, resource.RLIMIT_NOFILE
            soft, hard = resource.prlimit(pid, limit)
            resource.prlimit(pid, limit, (0, hard))
            undo.callback(resource.prlimit, pid, limit, (soft, hard))
        cluster.data_path.kill(SICK)
        undo.callback(cluster.data_path.start, SICK)
        wait()
        cluster.nodes[SICK].freeze()
        undo.callback(cluster.nodes[SICK].thaw)
        wait()
    lines = [line for name, node in cluster.nodes.items() for line in node.process.lines(marks[name])]
    assert not [line for line in lines if "bypassing" in line or "accept no connection" in line]


def test_a_node_without_its_overlay_is_bypassed(home: Home) -> None:
    """Its own pods and kube-proxy are well."""
    cluster, host = home.cluster, home.single.host
    cluster.flannel.stop(host)
    cluster.wait_for_bypass([SECOND, THIRD], SICK, "web", cause="unresponsive")
    home.wait_for_pods(home.pods[1:])
    cluster.flannel.start(host)
    cluster.flannel.publish(host)
    home.wait_for_pods(home.pods)


def test_the_only_server_is_bypassed_after_k3s_killall(home: Home) -> None:
    cluster = home.cluster
    cluster.server = SICK
    cluster.kill_k3s(SICK)
    cluster.wait_for_bypass([SECOND, THIRD], SICK, "web", cause="unresponsive")
    home.wait_for_pods(home.pods[1:])
    assert any("accept no connections" in each for each in cluster.nodes[SICK].status()["problems"])
    cluster.start_k3s(SICK)
    cluster.flannel.publish(home.single.host)
    for pod in (home.pods[0], home.single):
        cluster.recreate(pod)
        cluster.set_ready(pod, True)
    cluster.data_path.renew()
    home.wait_for_pods(home.pods)
