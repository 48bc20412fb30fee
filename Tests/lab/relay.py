"""A relay on a node between kube-proxy and the API server, which can make kube-proxy lag."""

from __future__ import annotations

import base64
import collections
import contextlib
import select
import socket
import ssl
import threading
import time
import urllib.parse
from pathlib import Path

import yaml

from .namespace import Namespace
from .scope import Scope, in_background
from .waiting import HANG_SECONDS

_PAUSE_SECONDS = 0.2
_REFUSAL_SECONDS = 3
"""A watch that ends this soon was refused, as after a restart of the server. The client has to see why."""


class Relay(Scope):
    """Takes plain HTTP, so it can delay the events of watches and nothing else: no timeout of the client notices.

    While the server is away, a request waits here. The client's own back-off would add a random lag of up to a minute.
    """

    def __init__(self, namespace: Namespace, kubeconfig: Path, own_kubeconfig: Path) -> None:
        """Uses the server and token of `kubeconfig`, and writes one for its client to `own_kubeconfig`."""
        self.lag = 0.0
        """How many seconds each event of a watch is held back."""
        self._namespace = namespace
        self._own_kubeconfig = own_kubeconfig
        self._config = yaml.safe_load(kubeconfig.read_text())
        cluster = self._config["clusters"][0]["cluster"]
        self._server = urllib.parse.urlsplit(cluster["server"])
        self._tls = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
        self._token = self._config["users"][0]["user"]["token"]
        self._ended = threading.Event()

    def _begin(self) -> None:
        with self._namespace.entered():
            self._listener = self._open.enter_context(socket.create_server(("127.0.0.1", 0)))
        self._listener.settimeout(_PAUSE_SECONDS)
        self._config["clusters"][0]["cluster"] = {"server": f"http://127.0.0.1:{self._listener.getsockname()[1]}"}
        self._own_kubeconfig.write_text(yaml.safe_dump(self._config))
        self._open.enter_context(in_background(self._accept, self._ended.set))

    def _accept(self) -> None:
        while not self._ended.is_set():
            with contextlib.suppress(TimeoutError):
                threading.Thread(target=self._serve, args=(self._listener.accept()[0],), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        """Relays one request."""
        with client, contextlib.suppress(OSError):
            client.settimeout(HANG_SECONDS)
            line, _, rest = client.recv(1 << 16).partition(b"\r\n")
            if line and (server := self._connect()):
                with server:
                    added = f"\r\nAuthorization: Bearer {self._token}\r\nConnection: close\r\n"
                    server.sendall(line + added.encode() + rest)
                    self._pass(client, server, b"watch=true" in line)

    def _connect(self) -> ssl.SSLSocket | None:
        while not self._ended.is_set():
            with contextlib.suppress(OSError):
                with self._namespace.entered():
                    plain = socket.create_connection((self._server.hostname, self._server.port), 2)
                # A server that loses power closes no connection.
                plain.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
                    plain.setsockopt(socket.IPPROTO_TCP, option, 2)
                plain.settimeout(HANG_SECONDS)
                return self._tls.wrap_socket(plain, server_hostname=self._server.hostname)
            self._ended.wait(_PAUSE_SECONDS)
        return None

    def _pass(self, client: socket.socket, server: ssl.SSLSocket, is_watch: bool) -> None:
        """What is still held back when a watch ends is dropped, and the client asks for it again."""
        held: collections.deque[tuple[float, bytes]] = collections.deque()
        began, events = time.monotonic(), select.poll()
        for end in (client, server):
            events.register(end, select.POLLIN)
        server.setblocking(False)
        while not self._ended.is_set():
            for descriptor, _ in events.poll(1000 * _PAUSE_SECONDS):
                with contextlib.suppress(ssl.SSLWantReadError):
                    # More than a TLS record holds, so nothing stays in a buffer that poll cannot see.
                    if not (data := (client if descriptor == client.fileno() else server).recv(1 << 16)):
                        if time.monotonic() < began + _REFUSAL_SECONDS:
                            client.sendall(b"".join(data for _, data in held))
                        return
                    if descriptor == client.fileno():
                        server.sendall(data)
                    else:
                        held.append((time.monotonic(), data))
            while held and (not is_watch or held[0][0] + self.lag <= time.monotonic()):
                client.sendall(held.popleft()[1])
