"""A MetalLB in the same cluster: its controller keeps the allocating, and its custom resources are the pools."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Iterator

import pytest
from lab import objects
from lab.lone import Lone
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.objects import LEASES, SERVICES
from lab.pools import POOL
from lab.standin.control import StandInControlPlane
from lab.waiting import eventually

PODS = "/api/v1/namespaces/metallb-system/pods"
ROLE = "/apis/rbac.authorization.k8s.io/v1/namespaces/metallb-system/roles/lbd"
YIELDED = r"MetalLB's controller is running \(pod metallb-system/controller-65db86ddc6-x7k2p\) and still assigns"


@pytest.fixture
def controller(lone: Lone) -> Iterator[str]:
    """The Pod of a MetalLB controller that runs, by its path; gone after the test."""
    path = f"{PODS}/controller-65db86ddc6-x7k2p"
    metadata = {
        "namespace": "metallb-system",
        "name": "controller-65db86ddc6-x7k2p",
        "labels": {"app": "metallb", "component": "controller"},
    }
    spec = {"nodeName": "raspberry", "containers": [{"name": "controller", "image": "metallb/controller:v0.9.3"}]}
    lone.control.api("POST", PODS, {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    lone.control.api("PATCH", f"{path}/status", {"status": {"phase": "Running"}})
    yield path
    end(lone, path)


def end(lone: Lone, path: str) -> None:
    """Ends a Pod at once; harmless where there is none."""
    if lone.control.get(path) is not None:
        lone.control.api("DELETE", path, {"kind": "DeleteOptions", "apiVersion": "v1", "gracePeriodSeconds": 0})


def test_a_controller_keeps_the_allocating_until_it_ends(lone: Lone, controller: str) -> None:
    mark = lone.start()
    lone.service("web")
    lone.node.wait_for_line(YIELDED, since=mark)
    lone.wait_for_status("MetalLB's controller still assigns the addresses (pod metallb-system/controller-")
    # What it gives is taken as it is.
    status = {"status": {"loadBalancer": {"ingress": [{"ip": "192.168.2.200"}]}}}
    lone.service("theirs")
    lone.control.api("PATCH", f"{SERVICES}/theirs/status", status)
    lone.wait_for_status("pool address-pool-1 1/128 used")
    assert lone.control.ingress("web") == []

    end(lone, controller)
    lone.node.wait_for_line("MetalLB's controller is gone: lbd now assigns addresses to Services", since=mark)
    assert lone.control.address("web") == "192.168.2.128"
    assert lone.control.ingress("theirs") == ["192.168.2.200"]
    lone.wait_for_status("MetalLB", is_there=False)


def test_allocate_always_does_not_wait_for_it(lone: Lone, controller: str) -> None:
    lone.service("web")
    mark = lone.start(allocate="always")
    lone.control.address("web")
    assert not [line for line in lone.node.process.lines(mark) if "MetalLB" in line]


def test_allocate_never_leaves_it_to_others(lone: Lone) -> None:
    lone.service("web")
    lone.start(allocate="never")
    lone.wait_for_status("1 node alive")
    lone.wait_for_status("announcing 0 of 1 service")
    leases = lone.control.api("GET", LEASES)["items"]
    assert {lease["metadata"]["name"] for lease in leases} - {"lbd-names"} == {"lbd-node-gooseberry"}
    assert lone.control.ingress("web") == []


HOME = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: home, namespace: metallb-system}
spec: {addresses: [192.168.2.128-192.168.2.200], autoAssign: true}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: home, namespace: metallb-system}
"""
"""What most clusters have."""


def test_custom_resources_are_the_pools_while_they_are_there(single: LbdNode) -> None:
    """The stand-in serves them: the real server that the tests build crashes on any custom resource."""
    assert isinstance(single.control, StandInControlPlane)
    single.control.standin.catalogue.define()
    single.control.apply(objects.pools(POOL))
    single.settings.update(UNPROBED)
    single.write_settings()
    single.start()
    single.control.apply(objects.service("web"))
    assert single.control.address("web") == "192.168.2.128"

    single.control.kubectl("apply", "-f", "-", stdin=HOME)
    single.wait_for_line("active pools: home; the ConfigMap metallb-system/config is ignored")
    eventually("the mirror", lambda: "mirrors the IPAddressPools" in single.pools.read_text())
    checked = subprocess.run([lbd_binary(), "check", single.pools], stdout=subprocess.PIPE, text=True, check=False)
    assert checked.stdout == f"{single.pools}: ok: 1 pool, 73 addresses\n"

    # The ConfigMap does not count for a moment at a start.
    mark = single.process.mark()
    single.stop()
    single.start()
    eventually("the leader", lambda: single.status().get("leader") == single.name, 30)
    time.sleep(1)
    assert not [line for line in single.process.lines(mark) if "address-pool-1" in line]

    # What lbd does not know is ignored by name, and a mistake leaves the pool as it was.
    path = "/apis/metallb.io/v1beta1/namespaces/metallb-system/ipaddresspools/home"
    single.control.api("PATCH", path, {"spec": {"priority": 1}})
    single.wait_for_line(
        'IPAddressPool metallb-system/home: warning: unknown key "priority" in the spec of an IPAddressPool is ignored'
    )
    single.control.api("PATCH", path, {"spec": {"addresses": ["192.168.2.9-192.168.2.1"]}})
    single.wait_for_line("write 192.168.2.1-192.168.2.9: it keeps its previous settings")
    assert [pool["name"] for pool in single.status()["pools"]] == ["home"]

    mark = single.process.mark()
    single.control.delete(path)
    single.wait_for_line("active pools: address-pool-1", since=mark)
    assert single.control.ingress("web") == ["192.168.2.128"]


def test_the_pools_of_a_metallb_are_taken_over_when_its_speaker_goes(single: LbdNode) -> None:
    """Until then the speaker, which lbd does not hear, answers for the addresses."""
    assert isinstance(single.control, StandInControlPlane)
    single.control.standin.catalogue.define()
    speaker = objects.pod("speaker", "metallb-system", "metallb", single.name)
    speaker["metadata"]["labels"]["component"] = "speaker"
    single.control.apply(objects.service("web"), objects.endpoints("web", [single.name]), speaker)
    single.control.api("PATCH", f"{PODS}/speaker/status", {"status": {"phase": "Running"}})
    single.control.api("PATCH", f"{SERVICES}/web/status", {"status": {"loadBalancer": {"ingress": [{"ip": "192.168.2.130"}]}}})
    single.control.kubectl("apply", "-f", "-", stdin=HOME)
    single.settings.update(UNPROBED)
    single.write_settings()
    single.start()
    waiting = f'MetalLB\'s speaker on node "{single.name}" announces its IPAddressPools'
    eventually("the reason", lambda: any(each.startswith(waiting) for each in single.status()["problems"]))
    mark = single.process.mark()
    single.control.delete(f"{PODS}/speaker")
    single.wait_for_line('announcing 192.168.2.130 of "default/web" on eth0', since=mark)


CHOICES = """
apiVersion: v1
kind: Namespace
metadata: {name: shop, labels: {team: a}}
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: everybody, namespace: metallb-system}
spec: {addresses: [192.168.2.128-192.168.2.139]}
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: team, namespace: metallb-system, labels: {room: upper}}
spec:
  addresses: [192.168.2.140-192.168.2.149]
  serviceAllocation: {priority: 10, namespaceSelectors: [{matchLabels: {team: a}}]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: team, namespace: metallb-system}
spec:
  ipAddressPoolSelectors: [{matchLabels: {room: upper}}]
  interfaces: [eth0]
  nodeSelectors: [{matchExpressions: [{key: rack, operator: In, values: [upper]}]}]
  serviceSelectors: [{matchExpressions: [{key: hidden, operator: DoesNotExist}]}]
"""
"""Each selector once."""


def test_pools_and_advertisements_choose_by_labels(single: LbdNode) -> None:
    """The pool of a team, for its Namespace alone, is answered for by the nodes of one rack."""
    assert isinstance(single.control, StandInControlPlane)
    single.control.standin.catalogue.define()
    single.control.kubectl("apply", "-f", "-", stdin=CHOICES)
    single.settings.update(UNPROBED)
    single.write_settings()
    single.start()
    single.wait_for_line("active pools: everybody, team")
    for namespace, expected in {"shop": "192.168.2.140", "default": "192.168.2.128"}.items():
        single.control.apply(objects.service("web", namespace), objects.endpoints("web", [single.name], namespace))
        assert single.control.address("web", namespace) == expected

    def problem() -> str:
        shown = {item["namespace"]: item.get("problem") for item in single.status()["services"]}
        return shown["shop"] or ""

    eventually("the reason", lambda: problem().startswith("no L2Advertisement of its pool selects both this Service"))
    mark = single.process.mark()
    single.control.api("PATCH", f"/api/v1/nodes/{single.name}", {"metadata": {"labels": {"rack": "upper"}}})
    single.wait_for_line('announcing 192.168.2.140 of "shop/web" on eth0', since=mark)
    assert not problem()
    path = "/api/v1/namespaces/shop/services/web"
    single.control.api("PATCH", path, {"metadata": {"labels": {"hidden": "yes"}}})
    single.wait_for_line("no longer announcing 192.168.2.140", since=mark)


def test_a_cluster_enrolled_by_an_older_release_lacks_a_permission(lone: Lone) -> None:
    """The status says so until `lbd enroll` is run again."""
    role = lone.control.api("GET", ROLE)
    rules = [rule for rule in role["rules"] if rule["apiGroups"] != ["metallb.io"]]
    lone.control.api("PUT", ROLE, {**role, "rules": rules})
    try:
        mark = lone.start()
        lone.service("web")
        lone.control.address("web")
        line = lone.node.wait_for_line("cannot read IPAddressPools: ", 25, mark)
        assert line.endswith("; grant lbd its RBAC permissions with `lbd enroll`")
        lone.wait_for_status("cannot read IPAddressPools: ")
    finally:
        lone.control.enroll("--kubeconfig", str(lone.control.kubeconfig_for("admin")))
    lone.wait_for_status("cannot read", is_there=False, timeout=90)
