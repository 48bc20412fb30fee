"""A MetalLB that people have installed, by its manifests or by its Helm chart: its objects, and what its Pods do."""

from __future__ import annotations

import base64
import contextlib
import http.client
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from . import objects
from .cache import cached
from .control import APIError, ControlPlane
from .kubelet import status
from .lan import Host, Lan
from .metallb import definitions
from .objects import Json
from .scope import Scope, in_background
from .serf import key_of
from .speaker import PODS, Speaker, is_speaker
from .waiting import eventually

NAMESPACE = "metallb-system"
_SECRETS = f"/api/v1/namespaces/{NAMESPACE}/secrets"
_POOLS = f"/apis/metallb.io/v1beta1/namespaces/{NAMESPACE}/ipaddresspools"
_WEBHOOK = "metallb-webhook-configuration"
_GOSSIP_KEY = "gooseberries and blackberries for breakfast"
_POLL_SECONDS = 0.1


@dataclass(frozen=True)
class Installation:
    """What differs between the ways to install MetalLB."""

    prefix: str
    """Of the names of its objects."""
    application: str
    """The label that all its objects have."""
    component: str
    """The label that tells its parts apart."""

    def labels(self, component: str) -> dict[str, str]:
        """Those of a part's Pods."""
        return {self.application: "metallb", self.component: component}

    @property
    def objects(self) -> list[Json]:
        """All that it consists of, but for the accounts and their rights."""
        labels = self.labels("controller")
        webhook = {"name": "metallb-webhook-service", "namespace": NAMESPACE}
        return [
            *([] if self.prefix else [objects.namespace(NAMESPACE)]),
            *definitions(0.16),
            self._workload("Deployment", "controller", terminationGracePeriodSeconds=0),
            self._workload("DaemonSet", "speaker", terminationGracePeriodSeconds=2, hostNetwork=True),
            {
                "apiVersion": "v1",
                "kind": "Service",
                "metadata": webhook,
                "spec": {"selector": labels, "ports": [{"port": 443, "targetPort": 9443}]},
            },
            {
                "apiVersion": "admissionregistration.k8s.io/v1",
                "kind": "ValidatingWebhookConfiguration",
                "metadata": {"name": _WEBHOOK},
                "webhooks": [
                    {
                        "name": f"{kind}validationwebhook.metallb.io",
                        "admissionReviewVersions": ["v1"],
                        "sideEffects": "None",
                        "clientConfig": {"service": {**webhook, "path": f"/validate-metallb-io-v1beta1-{kind}"}},
                        "rules": [
                            {
                                "apiGroups": ["metallb.io"],
                                "apiVersions": ["v1beta1"],
                                "operations": ["CREATE", "UPDATE"],
                                "resources": [f"{kind}s"],
                            }
                        ],
                    }
                    for kind in ("ipaddresspool", "l2advertisement")
                ],
            },
        ]

    def _workload(self, kind: str, component: str, **spec: Any) -> Json:
        labels = self.labels(component)
        container = {"name": component, "image": f"quay.io/metallb/{component}:v0.16.1"}
        return {
            "apiVersion": "apps/v1",
            "kind": kind,
            "metadata": {"namespace": NAMESPACE, "name": f"{self.prefix}{component}", "labels": labels},
            "spec": {
                "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}, "spec": {"containers": [container], **spec}},
            },
        }

    def write(self, folder: Path) -> None:
        """Puts it into a folder as people get it: metallb-native.yaml, or the chart metallb/metallb."""
        text = yaml.safe_dump_all(self.objects)
        if not self.prefix:
            (folder / "metallb-native.yaml").write_text(text)
            return
        chart = folder / "metallb/metallb"
        (chart / "templates").mkdir(parents=True)
        (chart / "templates/metallb.yaml").write_text(text)
        (chart / "Chart.yaml").write_text("apiVersion: v2\nname: metallb\nversion: 0.16.1\n")


MANIFESTS = Installation("", "app", "component")
CHART = Installation("metallb-", "app.kubernetes.io/name", "app.kubernetes.io/component")


def helm() -> Path:
    """The program, fetched first if it must be."""
    return cached(Path(__file__).with_name("helm_build.sh")) / "helm"


class Pods(Scope):
    """Scheduler and kubelets for MetalLB's Pods, from `with` to the end of it. The Pods come from Kubernetes' own
    controllers."""

    def __init__(self, lan: Lan, control: ControlPlane, folder: Path) -> None:
        self._lan = lan
        self._control = control
        self._folder = folder
        self._running: dict[str, tuple[threading.Thread, threading.Event]] = {}
        self._ended = threading.Event()

    def _begin(self) -> None:
        self._open.callback(self._end_all)
        self._open.enter_context(in_background(self._run, self._ended.set))

    def _end_all(self) -> None:
        for _, ended in self._running.values():
            ended.set()
        for thread, _ in self._running.values():
            thread.join(20)

    def _run(self) -> None:
        while not self._ended.wait(_POLL_SECONDS):
            with contextlib.suppress(OSError, http.client.HTTPException, APIError):
                self._sync()

    def _sync(self) -> None:
        pods = {pod["metadata"]["uid"]: pod for pod in self._control.api("GET", PODS)["items"]}
        for uid, (_, ended) in self._running.items():
            if uid not in pods or "deletionTimestamp" in pods[uid]["metadata"]:
                ended.set()
        for uid in pods.keys() - self._running.keys():
            pod, ended = pods[uid], threading.Event()
            host = self._lan.nodes[self._bind(pod)]
            thread = threading.Thread(target=self._live, args=(pod, host, ended), name=pod["metadata"]["name"])
            self._running[uid] = thread, ended
            thread.start()

    def _bind(self, pod: Json) -> str:
        """Gives a Pod its node. A DaemonSet's controller has chosen one."""
        node = next(iter(self._lan.nodes))
        if is_speaker(pod):
            affinity = pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
            node = affinity["nodeSelectorTerms"][0]["matchFields"][0]["values"][0]
        if "nodeName" not in pod["spec"]:
            target = {"apiVersion": "v1", "kind": "Node", "name": node}
            metadata = {"name": pod["metadata"]["name"]}
            binding = {"apiVersion": "v1", "kind": "Binding", "metadata": metadata, "target": target}
            self._control.api("POST", f"{PODS}/{pod['metadata']['name']}/binding", binding)
        return str(node)

    def _live(self, pod: Json, host: Host, ended: threading.Event) -> None:
        """A Pod's life. Where its program cannot start, the next attempt is minutes away."""
        path = f"{PODS}/{pod['metadata']['name']}"
        address = host.address if is_speaker(pod) else f"{host.pod_network}.250"
        with contextlib.ExitStack() as program:
            self._control.api("PATCH", f"{path}/status", status(pod, host, address, is_ready=False))
            with contextlib.suppress(RuntimeError):
                program.enter_context(self._program(pod, host))
                self._control.api("PATCH", f"{path}/status", status(pod, host, address))
            ended.wait()
        now = {"kind": "DeleteOptions", "apiVersion": "v1", "gracePeriodSeconds": 0}
        with contextlib.suppress(APIError):
            self._control.api("DELETE", path, now)

    def _program(self, pod: Json, host: Host) -> Scope:
        prefix = (CHART if CHART.component in pod["metadata"]["labels"] else MANIFESTS).prefix
        secret = f"{prefix}memberlist"
        if not is_speaker(pod):
            return Controller(self._control, f"{prefix}controller", secret)
        data = eventually("the gossip's Secret", lambda: self._control.get(f"{_SECRETS}/{secret}"))["data"]
        folder = self._folder / pod["metadata"]["name"]
        folder.mkdir()
        return Speaker(host, folder, key_of(base64.b64decode(data["secretkey"]).decode()), self._control)


class Controller(Scope):
    """MetalLB's controller, from `with` to the end of it, where all Services have addresses. It makes the gossip's
    Secret if there is none, and takes the addresses away if there are no pools."""

    def __init__(self, control: ControlPlane, deployment: str, secret: str) -> None:
        self._control = control
        self._deployment = deployment
        self._secret = secret
        self._ended = threading.Event()

    def _begin(self) -> None:
        if self._control.get(f"{_SECRETS}/{self._secret}") is None:
            self._make_secret()
        self._open.enter_context(in_background(self._run, self._ended.set))

    def _make_secret(self) -> None:
        """It goes with the Deployment."""
        owner = self._control.api("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/deployments/{self._deployment}")
        reference = {"apiVersion": "apps/v1", "kind": "Deployment", "name": self._deployment}
        metadata = {"name": self._secret, "ownerReferences": [{**reference, "uid": owner["metadata"]["uid"]}]}
        data = {"secretkey": base64.b64encode(_GOSSIP_KEY.encode()).decode()}
        self._control.api("POST", _SECRETS, {"metadata": metadata, "data": data})

    def _run(self) -> None:
        while not self._ended.wait(_POLL_SECONDS):
            with contextlib.suppress(OSError, http.client.HTTPException, APIError):
                if not (self._control.get(_POOLS) or {"items": []})["items"]:
                    self._clear()

    def _clear(self) -> None:
        """It would give each Service an address again once there is a pool, but not the same one."""
        for item in self._control.api("GET", "/api/v1/services")["items"]:
            if item["status"]["loadBalancer"]:
                path = f"/api/v1/namespaces/{item['metadata']['namespace']}/services/{item['metadata']['name']}/status"
                self._control.api("PATCH", path, {"status": {"loadBalancer": {"ingress": None}}})


@contextlib.contextmanager
def open_webhook(control: ControlPlane) -> Iterator[None]:
    """MetalLB's webhook, which nobody plays, lets everything through inside."""
    path = f"/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/{_WEBHOOK}"
    webhooks = control.api("GET", path)["webhooks"]
    control.api("PATCH", path, {"webhooks": [{**webhook, "failurePolicy": "Ignore"} for webhook in webhooks]})
    yield
    control.api("PATCH", path, {"webhooks": webhooks})
