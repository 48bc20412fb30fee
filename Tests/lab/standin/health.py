"""kube-proxy's /healthz where no kube-proxy runs. lbd bypasses a failed node only in a cluster where it answers."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from ..lan import Lan
from ..web import Web

_PORT = 10256


@contextlib.contextmanager
def healthy_proxies(lan: Lan) -> Iterator[None]:
    """Inside, every node answers with 200."""
    with contextlib.ExitStack() as servers:
        for host in lan.nodes.values():
            servers.callback(Web("kube-proxy", host.namespace, _PORT).start().close)
        yield
