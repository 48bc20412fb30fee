"""A cluster without Kubernetes' programs, which use more processor time than all else in a test."""

from __future__ import annotations

from ..cluster import Cluster
from .health import healthy_proxies


class StandInCluster(Cluster):
    """To lbd, each node seems to have a healthy kube-proxy."""

    def start_kubernetes(self) -> None:
        """Also answers in kube-proxy's place."""
        super().start_kubernetes()
        self._open.enter_context(healthy_proxies(self.lan))
