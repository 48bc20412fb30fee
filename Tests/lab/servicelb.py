"""A stand-in for k3s's ServiceLB, which writes statuses as the source of k3s 1.36 does.

A Service without a class gets a finalizer, an empty status until its pods are ready, and then the nodes' addresses.
The status of a Service with a class is cleared at the start, and whenever one of its EndpointSlices changes.
It needs no pods: kube-proxy forwards those addresses.
"""

from __future__ import annotations

import contextlib
import http.client
import json
import threading
from collections.abc import Callable, Iterator
from typing import Any

from .control import APIError
from .kube import KubeControlPlane
from .lan import Lan
from .scope import Scope, in_background

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
_POD_START_SECONDS = 1


class ServiceLB(Scope):
    """Enabled from `with` to the end of it, on the first node, which is the only server."""

    def __init__(self, control: KubeControlPlane, lan: Lan) -> None:
        self._control, self._lan = control, lan
        self._ended, self._lock = threading.Event(), threading.Lock()
        self._ready: set[str] = set()
        self.writes: list[str] = []
        """The name of the Service of each status that it has corrected."""

    def _begin(self) -> None:
        self._start_k3s("server")
        self._open.callback(self._start_k3s, "server", "--disable", "servicelb")
        self._watch("/api/v1/services", self._service_changed)
        self._watch("/apis/discovery.k8s.io/v1/endpointslices", self._slice_changed)

    def _start_k3s(self, *words: str) -> None:
        for index, node in enumerate(self._lan.nodes):
            annotations = {"k3s.io/node-args": json.dumps(["agent"] if index else words)}
            self._control.api("PATCH", f"/api/v1/nodes/{node}", {"metadata": {"annotations": annotations}})

    def _watch(self, path: str, handle: Callable[[dict[str, Any]], None]) -> None:
        def events() -> Iterator[dict[str, Any]]:
            listed = self._control.api("GET", path)
            yield from listed["items"]
            for line in self._control.stream(f"{path}?watch=1&resourceVersion={listed['metadata']['resourceVersion']}"):
                if (event := json.loads(line))["type"] != "ERROR":
                    yield event["object"]

        def run() -> None:
            while not self._ended.wait(0.1):
                with contextlib.suppress(OSError, http.client.HTTPException, APIError):
                    for each in events():
                        if self._ended.is_set():
                            return
                        with self._lock:
                            handle(each)

        # Nobody waits for its end, which comes with the next event.
        self._open.enter_context(in_background(run, self._ended.set, 0))

    def _service_changed(self, service: dict[str, Any]) -> None:
        metadata, spec = service["metadata"], service["spec"]
        if spec["type"] != "LoadBalancer" or "loadBalancerClass" in spec:
            return
        path = f"/api/v1/namespaces/{metadata['namespace']}/services/{metadata['name']}"
        finalizers = [] if "deletionTimestamp" in metadata else [FINALIZER]
        if metadata.get("finalizers", []) != finalizers:
            self._control.api("PATCH", path, {"metadata": {"finalizers": finalizers}})
        if metadata["uid"] not in self._ready:
            self._ready.add(metadata["uid"])
            self._control.api("PATCH", f"{path}/status", {"status": {"loadBalancer": {"ingress": None}}})
            self._ended.wait(_POD_START_SECONDS)
        self._update_status(metadata["namespace"], metadata["name"])

    def _slice_changed(self, endpoints: dict[str, Any]) -> None:
        if name := endpoints["metadata"].get("labels", {}).get("kubernetes.io/service-name"):
            self._update_status(endpoints["metadata"]["namespace"], name)

    def _update_status(self, namespace: str, name: str) -> None:
        path = f"/api/v1/namespaces/{namespace}/services/{name}"
        service = self._control.api("GET", path)
        wanted = [host.address for host in self._lan.nodes.values() if service["metadata"]["uid"] in self._ready]
        found = [each["ip"] for each in service["status"]["loadBalancer"].get("ingress", [])]
        if service["spec"]["type"] == "LoadBalancer" and found != wanted:
            status = {"loadBalancer": {"ingress": [{"ip": address} for address in wanted] or None}}
            self._control.api("PATCH", f"{path}/status", {"status": status})
            self.writes.append(name)
