"""A real Traefik as the cluster's Ingress controller."""

from __future__ import annotations

from pathlib import Path

from .cache import cached
from .control import ControlPlane
from .lan import Lan, Pod
from .objects import Json
from .process import Process

PORT = 8000


def program() -> Path:
    """Traefik, which is fetched the first time."""
    return cached(Path(__file__).with_name("traefik_build.sh")) / "traefik"


def process(control: ControlPlane, lan: Lan, pod: Pod, folder: Path) -> Process:
    """Traefik in a pod, not yet started. With its default settings it keeps its connections to the backends open."""
    # The API server's replies need a route to the pod.
    lan.control.ip("route", "replace", pod.address, "via", lan.nodes[pod.node].management_address)
    argv = [
        "env", "-i", f"KUBECONFIG={control.kubeconfig_for('admin')}", str(program()), "--providers.kubernetesingress",
        f"--entrypoints.web.address=:{PORT}", "--global.checknewversion=false", "--global.sendanonymoususage=false",
    ]
    return Process("traefik", pod.namespace, argv, folder / "traefik.log")


def ingress(service: str, namespace: str) -> Json:
    """An Ingress that sends all requests to port 80 of a Service."""
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "Ingress",
        "metadata": {"namespace": namespace, "name": service},
        "spec": {"rules": [{"http": {"paths": [
            {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": service, "port": {"number": 80}}}},
        ]}}]},
    }
