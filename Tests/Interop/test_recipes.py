"""README's set-up, `lbd enroll --dhcp`, followed by the manual's recipes and by ordinary changes of the pools."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from lab import objects
from lab.cluster import Cluster
from lab.dhcp import Dnsmasq
from lab.kube import KubeControlPlane
from lab.node import REPOSITORY
from lab.pools import POOL
from lab.waiting import eventually

LEASE_SECONDS = 60
ORIGIN = "metallb.io/ip-allocated-from-pool"
FIXED = {"pihole": "192.168.2.253", "traefik": "192.168.2.252", "home-assistant": "192.168.2.251"}


def block(page: str, heading: str) -> str:
    """The first YAML block below a heading of the manual."""
    section = (REPOSITORY / "docs" / page).read_text().split(f"\n## {heading}\n")[1]
    return re.findall(r"(?ms)^```yaml\n(.*?)^```$", section)[0]


def apply(cluster: Cluster, text: str, namespace: str | None = None) -> None:
    cluster.control.kubectl("apply", "-f", "-", *(["--namespace", namespace] if namespace else []), stdin=text)


def enroll(cluster: Cluster) -> str:
    """README's command, with the settings and the mirror of a node."""
    assert isinstance(cluster.control, KubeControlPlane)
    admin, settings = cluster.control.kubeconfig_for("admin"), cluster.nodes["raspberry"].config
    return cluster.control.enroll("--dhcp", "--kubeconfig", str(admin), "--config", str(settings)).stderr


def wait_for_pools(cluster: Cluster, *names: str) -> None:
    for node in cluster.nodes.values():
        eventually(
            f"{names} on {node.name}", lambda node=node: tuple(pool["name"] for pool in node.status()["pools"]) == names
        )


def problems(cluster: Cluster) -> list[str]:
    return [problem for node in cluster.nodes.values() for problem in node.status()["problems"]]


def restart_all(cluster: Cluster, *addresses: str) -> None:
    """Each address is announced again afterwards."""
    with cluster.sniffer.move(returns=True):
        cluster.stop_all()
        for node in cluster.nodes.values():
            node.start()
        cluster.wait_settled()
        cluster.wait_fit()
        for address in addresses:
            cluster.owner(address, 30)


@pytest.fixture
def namespace(cluster: Cluster) -> Iterator[str]:
    """Has pods for `web`. No custom resource is left afterwards."""
    name = cluster.namespace()
    cluster.pods(name, "web", cluster.nodes)
    yield name
    cluster.delete_services()
    kinds = "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers"
    cluster.control.kubectl("delete", "--namespace", "metallb-system", "--all", kinds)


@pytest.fixture
def web(cluster: Cluster, namespace: str, tmp_path: Path) -> Iterator[str]:
    """README's commands: the address that the router has given to the Service `web`."""
    with Dnsmasq(cluster.lan, tmp_path, "192.168.2.60", "192.168.2.99"):
        cluster.control.delete(objects.CONFIG)
        enroll(cluster)
        wait_for_pools(cluster, "home")
        cluster.service(namespace, "web")
        address = cluster.address(namespace, "web", LEASE_SECONDS)
        eventually("the page", lambda: cluster.curl(address))
        yield address


def follow_recipes(cluster: Cluster, namespace: str) -> None:
    """Applies the three recipes with a fixed address, and waits until each address is announced."""
    for name in FIXED:
        cluster.pods(namespace, name, ["raspberry"])
    apply(cluster, block("recipes.md", "Pi-hole"), namespace)
    apply(cluster, block("recipes.md", "Home Assistant"), namespace)
    # What k3s's chart makes of these values.
    values = yaml.safe_load(yaml.safe_load(block("recipes.md", "Traefik on k3s"))["spec"]["valuesContent"])["service"]
    cluster.service(namespace, "traefik", annotations=values["annotations"], **values["spec"])
    for name, address in FIXED.items():
        assert cluster.address(namespace, name) == address
        cluster.owner(address, 30)
    eventually("Traefik's page", lambda: cluster.curl(FIXED["traefik"]))


def test_the_recipes_work_after_enroll_dhcp(cluster: Cluster, namespace: str, web: str) -> None:
    """The router's pool stays, also over a restart without the API server and the loss of its ConfigMap."""
    apply(cluster, block("recipes.md", "A pool for fixed addresses"))
    wait_for_pools(cluster, "fixed", "home")
    follow_recipes(cluster, namespace)
    cluster.service(namespace, "later", "web")
    assert re.fullmatch(r"192\.168\.2\.[6-9]\d", cluster.address(namespace, "later", LEASE_SECONDS))
    before = cluster.addresses(namespace)
    assert before["web"] == web and problems(cluster) == []

    with cluster.sniffer.move(returns=True):
        cluster.stop_all()
        cluster.control.stop()
        for node in cluster.nodes.values():
            node.start()
        for address in (web, FIXED["traefik"]):
            cluster.owner(address, 60)
        cluster.control.start()
        cluster.wait_caught_up()

    cluster.control.delete(objects.CONFIG)
    eventually("the cure", lambda: any("lbd enroll --dhcp" in problem for problem in problems(cluster)))
    restart_all(cluster, *before.values())
    assert "restored the ConfigMap" in enroll(cluster)
    eventually("no problem", lambda: problems(cluster) == [], 60)
    assert cluster.addresses(namespace) == before


def test_the_recipes_work_with_a_range(cluster: Cluster, namespace: str) -> None:
    apply(cluster, block("install.md", "Address pools"))
    apply(cluster, block("recipes.md", "A pool for fixed addresses"))
    wait_for_pools(cluster, "fixed", "home")
    follow_recipes(cluster, namespace)


def test_the_bgp_recipe_works_beside_the_manual_s_other_pools(cluster: Cluster, namespace: str) -> None:
    """An L2Advertisement that named no pools would select the routed one too, which is in no node's network."""
    apply(cluster, block("install.md", "Address pools"))
    apply(cluster, block("recipes.md", "A pool for fixed addresses"))
    apply(cluster, block("recipes.md", "BGP"))
    wait_for_pools(cluster, "fixed", "home", "routed")
    cluster.service(namespace, "web", annotations={"metallb.io/address-pool": "routed"})
    assert cluster.address(namespace, "web") == "10.9.0.1"


def test_the_manual_s_pool_has_the_name_of_the_router_s(cluster: Cluster, namespace: str, web: str) -> None:
    apply(cluster, block("install.md", "Address pools"))
    wait_for_pools(cluster, "home", "home-dhcp")
    cluster.service(namespace, "later", "web")
    assert cluster.address(namespace, "later") == "192.168.2.128"
    assert cluster.addresses(namespace)["web"] == web and cluster.curl(web) and problems(cluster) == []


def test_an_old_annotation_does_not_cost_the_address(cluster: Cluster, namespace: str, web: str) -> None:
    """Git puts it back while no daemon runs, so that none can correct it before the restart."""
    def annotate() -> None:
        cluster.control.kubectl("annotate", "--overwrite", "-n", namespace, "service", "web", f"{ORIGIN}=first-pool")

    def is_corrected() -> bool:
        service = cluster.control.api("GET", f"/api/v1/namespaces/{namespace}/services/web")
        return service["metadata"]["annotations"][ORIGIN] == "home"

    with cluster.sniffer.move(returns=True):
        cluster.stop_all()
        annotate()
        for node in cluster.nodes.values():
            node.start()
        eventually("the annotation", is_corrected, 60)
        wait_for_pools(cluster, "home")
        cluster.owner(web, 30)
        cluster.wait_fit()
    annotate()
    eventually("the annotation", is_corrected)
    assert cluster.addresses(namespace) == {"web": web}
    eventually("the page", lambda: cluster.curl(web))


def test_a_pool_can_be_corrected_after_a_new_router(cluster: Cluster, namespace: str) -> None:
    """The nodes have left the network of the pool, so its addresses are not protected."""
    def renumber(action: str, network: str) -> None:
        for host in [node.host for node in cluster.nodes.values()] + [cluster.lan.client]:
            host.namespace.ip("address", action, f"{network}.{host.address.rpartition('.')[2]}/24", "dev", "eth0")

    renumber("add", "10.20.0")
    cluster.pools(POOL.replace("192.168.2", "10.20.0"))
    cluster.service(namespace, "web")
    assert cluster.address(namespace, "web") == "10.20.0.128"
    cluster.pools(POOL, is_good=False)
    eventually("the way out", lambda: any("or delete the Service" in problem for problem in problems(cluster)))
    time.sleep(1)
    assert cluster.addresses(namespace) == {"web": "10.20.0.128"}
    renumber("del", "10.20.0")
    eventually("a new address", lambda: cluster.addresses(namespace) == {"web": "192.168.2.128"}, 60)
    eventually("the page", lambda: cluster.curl("192.168.2.128"))
