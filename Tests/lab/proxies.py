"""kube-proxy on every node: the real data path."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from .control import DataPath
from .lan import Host, Lan
from .process import Process
from .relay import Relay
from .waiting import eventually

if TYPE_CHECKING:
    from .kube import KubeControlPlane


class KubeProxies(DataPath):
    """A kube-proxy in the namespace of each node of `lan`; what it has set up stays in the kernel after its end."""

    def __init__(
        self, control: KubeControlPlane, lan: Lan, folder: Path, options: Sequence[str] = (), tools: Path | None = None,
        can_lag: bool = False,
    ) -> None:
        """`options` override the lab's own. Programs in the folder `tools` come before those on the PATH. With
        `can_lag`, each reaches the API server through a `Relay`."""
        self._can_lag = can_lag
        self._relays: dict[str, Relay] = {}
        self._options = options
        self._prefix = ["env", f"PATH={tools}:{os.environ['PATH']}"] if tools else []
        self._control = control
        self._lan = lan
        self._proxies = {host.name: self._process(host, folder / host.name) for host in lan.nodes.values()}

    def _begin(self) -> None:
        self._server = self._control.server.pid
        for relay in self._relays.values():
            self._open.enter_context(relay)
        for proxy in self._proxies.values():
            self._open.callback(proxy.kill)
            proxy.start()
        self._wait_healthy()

    def set_lag(self, seconds: float, *nodes: str) -> None:
        """From now on, kube-proxy on these nodes, or on all, sees changes so much later, and stays healthy. One that
        starts is up to date at first."""
        assert self._can_lag
        for node in nodes or self._relays:
            self._relays[node].lag = seconds

    def kill(self, node: str) -> None:
        """SIGKILL to a node's kube-proxy: its rules stay."""
        self._proxies[node].kill()

    def process(self, node: str) -> Process:
        """A node's kube-proxy."""
        return self._proxies[node]

    def remove(self, node: str) -> None:
        """Ends a node's kube-proxy, and its rules go with it: so a node is that has booted without Kubernetes."""
        self.kill(node)
        for table in ("nat", "filter"):
            for option in ("-F", "-X"):
                self._lan.nodes[node].namespace.run("iptables", "-w", "-t", table, option)

    def start(self, node: str) -> None:
        """Starts a node's kube-proxy, unless it runs."""
        if not self._proxies[node].is_running:
            self._proxies[node].start()

    def renew(self) -> None:
        """Starts each kube-proxy that does not run, and replaces each that has seen the API server go: one that met a
        closed port waits for up to 30 s before it looks again."""
        if self._server != self._control.server.pid:
            self._server = self._control.server.pid
            for proxy in self._proxies.values():
                proxy.kill()
        for node in self._proxies:
            self.start(node)
        self._wait_healthy()

    def tail(self, count: int = 10) -> str:
        """The end of each log."""
        return "\n".join(proxy.tail(count) for proxy in self._proxies.values())

    def _wait_healthy(self) -> None:
        """A daemon that saw its kube-proxy begin trusts it seconds later than one that found it running, and the nodes
        whose daemon trusts it come first."""
        for node in self._proxies:
            ask = ("curl", "--silent", "--fail", "--max-time", "2", "http://127.0.0.1:10256/healthz")
            namespace = self._lan.nodes[node].namespace
            eventually(f"kube-proxy on {node}", lambda: namespace.run(*ask, check=False).returncode == 0)

    def _process(self, host: Host, folder: Path) -> Process:
        folder.mkdir(parents=True, exist_ok=True)
        kubeconfig = self._control.kubeconfig_for("kube-proxy")
        if self._can_lag:
            self._relays[host.name] = Relay(host.namespace, kubeconfig, folder / "kube-proxy.kubeconfig")
            kubeconfig = folder / "kube-proxy.kubeconfig"
        argv = [
            *self._prefix,
            str(self._control.programs / "kube-proxy"),
            f"--kubeconfig={kubeconfig}",
            f"--hostname-override={host.name}",
            "--proxy-mode=iptables",
            "--cluster-cidr=10.244.0.0/16",
            "--iptables-min-sync-period=100ms",
            "--healthz-bind-address=127.0.0.1:10256",
            "--metrics-bind-address=127.0.0.1:10249",
            # The machine's own conntrack tables are none of its business.
            "--conntrack-max-per-core=0",
            "--conntrack-min=0",
            "--conntrack-tcp-timeout-established=0",
            "--conntrack-tcp-timeout-close-wait=0",
            *self._options,
        ]
        return Process(f"kube-proxy on {host.name}", host.namespace, argv, folder / "kube-proxy.log")
