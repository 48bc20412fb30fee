"""kube-proxy's /healthz and /proxyMode where no kube-proxy runs. lbd bypasses a failed node only where they answer."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from ..lan import Lan
from ..web import Web

_PORTS = (10256, 10249)


@contextlib.contextmanager
def healthy_proxies(lan: Lan) -> Iterator[None]:
    """Inside, every node answers with 200."""
    with contextlib.ExitStack() as servers:
        for host in lan.nodes.values():
            for port in _PORTS:
                servers.callback(Web("kube-proxy", host.namespace, port, keeps_alive=True).start().close)
        yield
