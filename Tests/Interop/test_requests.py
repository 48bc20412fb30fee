"""What Services ask for and could not get: each other's address, a shared one, that of a removed load balancer."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lab import objects
from lab.cluster import Cluster
from lab.control import ControlPlane
from lab.fixtures import lend
from lab.kube import KubeControlPlane
from lab.node import UNPROBED, LbdNode
from lab.pools import POOL, home
from lab.sniffer import Sniffer
from lab.waiting import eventually

SHARED = {"metallb.io/allow-shared-ip": "dns"}


@pytest.fixture
def cluster(
    request: pytest.FixtureRequest, fleets: list[Cluster], control: KubeControlPlane, folder: Path
) -> Iterator[Cluster]:
    """As everywhere, but without probes, so that no test waits for them."""
    yield from lend(request, fleets, lambda own: Cluster(control, own, UNPROBED), folder)


def _message(control: ControlPlane, namespace: str, name: str, reason: str) -> str:
    """The message of a Service's first Event with this reason, once there is one."""
    events = eventually(reason, lambda: [each for each in control.events(namespace, name) if each["reason"] == reason])
    return str(events[0]["message"])


def _port(number: int) -> list[dict[str, Any]]:
    return [{"protocol": "TCP", "port": number, "targetPort": 8080}]


@pytest.mark.parametrize("count", [2, 3])
def test_services_swap_their_addresses(cluster: Cluster, count: int) -> None:
    """In a full pool, beside Services that wait for those addresses. The fixture checks that none is given twice."""
    addresses = [f"192.168.2.{200 + number}" for number in range(count)]
    names = [f"web{number}" for number in range(count)]
    cluster.pools(home(f"{addresses[0]}-{addresses[-1]}"))
    namespace = cluster.namespace()
    for name, address in zip(names, addresses):
        cluster.pods(namespace, name, ["gooseberry"])
        cluster.service(namespace, name, loadBalancerIP=address)
        cluster.owner(address, 30)
    waiting = {"any": None, "first": addresses[0], "last": addresses[-1]}
    for name, wish in waiting.items():
        cluster.service(namespace, name, **({"loadBalancerIP": wish} if wish else {}))
        _message(cluster.control, namespace, name, "AllocationFailed")
    cluster.watch.forget()

    wanted = dict(zip(names, addresses[1:] + addresses[:1]))
    with cluster.sniffer.move(returns=True):
        for name, address in wanted.items():
            path = f"/api/v1/namespaces/{namespace}/services/{name}"
            cluster.control.api("PATCH", path, {"spec": {"loadBalancerIP": address}})
        eventually("the swap", lambda: cluster.addresses(namespace) == wanted, 20)
        for name, address in wanted.items():
            page = f"hello from {name}-gooseberry\n"
            eventually(f"the page of {name}", lambda address=address, page=page: cluster.curl(address) == page, 30)
    assert len(cluster.watch.changes) == count + 1, "one Service alone is without an address in between"


def test_services_with_one_key_share_although_a_lower_address_is_free(cluster: Cluster) -> None:
    """The pool has grown in between. One that cannot share hears why."""
    cluster.pools(home("192.168.2.200-192.168.2.209"))
    namespace = cluster.namespace()
    cluster.service(namespace, "one", annotations=SHARED)
    address = cluster.address(namespace, "one")
    cluster.pools(POOL)
    cluster.service(namespace, "two", annotations=SHARED, ports=_port(81))
    assert cluster.address(namespace, "two") == address
    cluster.service(namespace, "three", annotations=SHARED)
    assert cluster.address(namespace, "three") != address
    assert "both use port 80/TCP" in _message(cluster.control, namespace, "three", "NotShared")


def test_a_pool_of_a_nodes_own_address_gives_that_reason(cluster: Cluster) -> None:
    """A Service gets an address as soon as the advice is followed."""
    own = cluster.nodes["gooseberry"].host.address
    cluster.pools(home(f"{own}/32"))
    namespace = cluster.namespace()
    cluster.service(namespace, "web")
    message = _message(cluster.control, namespace, "web", "AllocationFailed")
    assert message.endswith(f'({own} is the address of node "gooseberry"): add unused addresses to the pool')
    cluster.pools(home(f"{own}/32", "192.168.2.200/32"))
    assert cluster.address(namespace, "web") == "192.168.2.200"


def test_a_service_of_a_removed_load_balancer_is_announced_without_probes(single: LbdNode) -> None:
    """It keeps its class and its address. lbd leaves it to that load balancer for 30 seconds."""
    address = "192.168.2.200"
    service = objects.service("web", loadBalancerClass="kube-vip.io/kube-vip-class")
    single.control.apply(service, objects.endpoints("web", [single.name]))
    status = {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}}
    single.control.api("PATCH", f"{objects.SERVICES}/web/status", status)
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    single.start()
    with Sniffer(single.lan.client) as sniffer:
        assert sniffer.wait_for_answer(address, 60).sender_mac == single.host.mac
    assert single.control.ingress("web") == [address]
