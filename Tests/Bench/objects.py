"""The Kubernetes objects that the benchmark makes."""

from __future__ import annotations

from typing import Any

from lab import objects

NAMESPACE = "bench"
SERVICES = f"/api/v1/namespaces/{NAMESPACE}/services"

POOL_NETWORK = "10.80.0.0/16"
"""A second subnet of the LAN: the first has no room for thousands of addresses."""
POOL = "10.80.64.0/18"


def pools(count: int = 1) -> str:
    """The configuration: the pool that gives the addresses, and `count` - 1 that nothing asks for."""
    first = ["address-pools:", f"- {{name: bench, protocol: layer2, addresses: [{POOL}]}}"]
    others = [f"- {{name: other-{number}, protocol: layer2, addresses: [10.81.{number}.0/24]}}" for number in range(1, count)]
    return "\n".join(first + others) + "\n"


_MARK = "bench/address"
MERGE_PATCH = "application/merge-patch+json"


def service(name: str, is_floor: bool, **spec: Any) -> dict[str, Any]:
    """A Service, without a selector so that no controller makes endpoints. lbd gives a LoadBalancer an address. The
    floor's Service is a NodePort: the same work for the API server at its creation (an address and a port out of its
    ranges), and lbd leaves it alone. API servers before 1.21 know no `loadBalancerClass` that would do that."""
    return objects.service(name, NAMESPACE, type="NodePort" if is_floor else "LoadBalancer", **spec)


def is_floor(service: dict[str, Any]) -> bool:
    """Whether it is one of the floor's."""
    return bool(service["spec"]["type"] == "NodePort")


def floor_patch(service: dict[str, Any]) -> dict[str, Any]:
    """What the floor writes where lbd writes an address: a patch of the same subresource with the same optimistic
    concurrency, in an annotation, since an address in the status of a NodePort would be taken away again."""
    version = service["metadata"]["resourceVersion"]
    return {"metadata": {"resourceVersion": version, "annotations": {_MARK: "10.80.64.0"}}}


def address(service: dict[str, Any]) -> str | None:
    """The address that a Service got, from lbd or from the floor; nil before."""
    if is_floor(service):
        marked: str | None = service["metadata"].get("annotations", {}).get(_MARK)
        return marked
    ingress = service["status"]["loadBalancer"].get("ingress") or [{}]
    given: str | None = ingress[0].get("ip")
    return given


def slices_path(version: str) -> str:
    """Where the EndpointSlices are."""
    return f"/apis/discovery.k8s.io/{version}/namespaces/{NAMESPACE}/endpointslices"
