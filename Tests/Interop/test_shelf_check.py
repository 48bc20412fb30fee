"""The owner's own check of failover, word for word from docs/install.md."""

import time

from lab.lan import NODES
from lab.manual import commands
from lab.pod_cluster import load_balancer_addresses, pod_cluster, wait_for_pods
from lab.pod_target import wait_until_calm
from lab.process import Process
from lab.traffic import Flow
from lab.waiting import eventually


def test_the_loop_prints_what_the_manual_expects(tmp_path):
    (loop,) = (each.text for each in commands("install.md") if each.text.startswith("while "))
    with pod_cluster(tmp_path) as cluster:
        owner, other, _ = NODES
        pods = [cluster.add_pod(f"web-{node}", node) for node in NODES]
        address = load_balancer_addresses(cluster.add_service("web", pods, owner))[0]
        wait_for_pods(Flow(cluster.lan.client.namespace, address), pods)
        cluster.wait_for_proxies(pod.addresses[0] for pod in pods)
        wait_until_calm(cluster)
        argv = ["timeout", "120", "sh", "-c", loop.replace("EXTERNAL-IP", address)]
        client = Process("loop", cluster.lan.client.namespace, argv, tmp_path / "loop.log")
        client.start()
        try:
            eventually("dots", lambda: "....." in client.log.read_text())
            with cluster.lan.unplugged([owner], True):
                time.sleep(20)
            before = client.log.read_text()
            eventually("more dots", lambda: len(client.log.read_text()) > len(before) + 60)
        finally:
            client.end()
        assert before.count("X") <= 2 and before.endswith("." * 20), before
        assert "X" not in client.log.read_text().removeprefix(before)
        assert f"{owner} is unreachable" in " ".join(cluster.nodes[other].command("status", "--history").split())
