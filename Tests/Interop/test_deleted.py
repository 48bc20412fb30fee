"""What lbd needs in the cluster is deleted: every node says so, restarts change nothing, and `lbd enroll` cures it."""

from __future__ import annotations

import json
import time
from pathlib import Path

import pytest
from lab.cluster import Cluster
from lab.dhcp import Dnsmasq
from lab.kube import KubeControlPlane
from lab.node import LbdNode, lbd_binary
from lab.objects import CONFIG
from lab.pools import home
from lab.waiting import eventually

NAMESPACES = "/api/v1/namespaces"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def serve(cluster: Cluster) -> tuple[str, str]:
    """A Service that every node has saved: its namespace and its address."""
    namespace, address = cluster.expose()
    cluster.owner(address)
    for node in cluster.nodes.values():
        eventually(f"{node.name} saves", node.saved.exists)
        eventually("the address", lambda: address in json.loads(node.saved.read_text()).get("remembered", ()))
    return namespace, address


def delete(cluster: Cluster, path: str, address: str) -> None:
    """Deletes an object. Every node names the cure in its journal and its status, and the address stays announced."""
    marks = cluster.marks()
    cluster.control.delete(path)
    eventually("it is gone", lambda: cluster.control.get(path) is None)
    # A watch that is open would go on for five minutes at least.
    cluster.wait_for_lines("`lbd enroll`", marks, 60)
    for node in cluster.nodes.values():
        assert any("`lbd enroll`" in problem for problem in node.status()["problems"])
    cluster.owner(address)


def knows_an_owner(node: LbdNode) -> bool:
    """Whether the daemon takes part, so that it can take an address over."""
    return any(address.get("owner") for service in node.status()["services"] for address in service["addresses"])


def reboot_and_fail_over(cluster: Cluster, address: str) -> None:
    """All daemons end without a word and start again. Then the owner dies, and comes back."""
    with cluster.sniffer.move(returns=True):
        for node in cluster.nodes.values():
            node.kill()
        for node in cluster.nodes.values():
            node.start()
        cluster.owner(address, 60)
        for node in cluster.nodes.values():
            eventually(f"{node.name} knows the owner", lambda node=node: knows_an_owner(node))
    with cluster.sniffer.move(address, returns=True):
        owner = cluster.owner(address)
        owner.die()
        cluster.sniffer.wait_for_answer(address, 30, other_than=owner.host.mac)
        owner.start()
        eventually(f"{owner.name} is back", lambda: knows_an_owner(owner))


def enroll(cluster: Cluster, control: KubeControlPlane, address: str) -> None:
    """The cure ends all problems, and there is a leader again."""
    began = time.monotonic()
    with cluster.sniffer.move(address, returns=True):
        admin, settings = control.kubeconfig_for("admin"), cluster.nodes["gooseberry"].config
        control.enrollment = control.enroll("--kubeconfig", str(admin), "--config", str(settings))
        # Real nodes fetch a new token themselves.
        control.kubeconfig_for("lbd")
        for node in cluster.nodes.values():
            eventually(f"{node.name} has no problem", lambda node=node: node.status()["problems"] == [])
        cluster.wait_settled()
    cluster.owner(address)
    assert cluster.sniffer.longest_silence(address, began, time.monotonic()) < 5


def test_the_namespace_of_the_pools(cluster: Cluster, control: KubeControlPlane, tmp_path: Path) -> None:
    """It looks like a leftover of MetalLB. With the mirror and the saved gossip secret, leases are renewed and a new
    Service gets one. The cure restores the ConfigMap from the mirror."""
    with Dnsmasq(cluster.lan, tmp_path, "192.168.2.60", "192.168.2.99") as router:
        cluster.pools(home("dhcp"))
        namespace, address = serve(cluster)
        delete(cluster, f"{NAMESPACES}/metallb-system", address)
        node = cluster.nodes["gooseberry"]
        doctor = (str(lbd_binary()), "doctor", "--json", "--config", str(node.config))
        findings = json.loads(node.host.namespace.run(*doctor, check=False).stdout)["findings"]
        assert any("lbd enroll" in each["advice"] for each in findings if each["level"] == "error")

        router.restart(forgets=True)
        reboot_and_fail_over(cluster, address)
        cluster.service(namespace, "with-a-new-lease", "web")
        second = cluster.address(namespace, "with-a-new-lease", 90)
        eventually("both leases", lambda: router.leases().keys() == {address, second})

        enroll(cluster, control, address)
        assert control.get(CONFIG)["data"]["config"] == home("dhcp")
        eventually("a new gossip secret", lambda: control.get(f"{NAMESPACES}/metallb-system/secrets/memberlist"))
        assert cluster.addresses(namespace) == {"web": address, "with-a-new-lease": second}
        cluster.delete_all()


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(f"{RBAC}/namespaces/lbd-system/rolebindings/lbd", id="permission-for-leases"),
        pytest.param(f"{RBAC}/clusterrolebindings/lbd", id="permission-for-services"),
        pytest.param(f"{NAMESPACES}/lbd-system", id="namespace-with-token-and-leases"),
    ],
)
def test_nobody_can_lead(cluster: Cluster, control: KubeControlPlane, path: str) -> None:
    """The gossip replaces the Leases, and the last known state the Services."""
    namespace, address = serve(cluster)
    with cluster.sniffer.move(address):
        delete(cluster, path, address)
    reboot_and_fail_over(cluster, address)
    enroll(cluster, control, address)
    assert cluster.addresses(namespace) == {"web": address}


def test_a_refused_event_is_no_problem_after_the_cure(cluster: Cluster, control: KubeControlPlane) -> None:
    """The node has no further Event to write, which would show that it may."""
    _, address = serve(cluster)
    delete(cluster, f"{RBAC}/clusterrolebindings/lbd", address)
    with cluster.sniffer.move(address, returns=True):
        owner = cluster.owner(address)
        owner.die()
        cluster.sniffer.wait_for_answer(address, 30, other_than=owner.host.mac)
        others = [node for node in cluster.nodes.values() if node is not owner]
        eventually("the refusal", lambda: "cannot write Events" in str([node.status()["problems"] for node in others]))
        owner.start()
    enroll(cluster, control, address)
