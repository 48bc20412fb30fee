"""A small HTTP server for a pod: its page names the pod that served it."""

from __future__ import annotations

import contextlib
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from .namespace import Namespace


class Web:
    """Serves `hello from NAME` on every path of `port` in a namespace, from `start` to `close`. With `keeps_alive`
    it keeps connections open and sends each response in one piece, as kube-proxy does."""

    def __init__(self, name: str, namespace: Namespace, port: int = 8080, keeps_alive: bool = False) -> None:
        self.name = name
        self.page = f"hello from {name}\n"
        page = self.page.encode()
        connections: set[socket.socket] = set()
        self._connections = connections

        class Handler(BaseHTTPRequestHandler):
            """Answers each GET with the page."""

            if keeps_alive:
                protocol_version, wbufsize = "HTTP/1.1", -1

            def handle(self) -> None:
                """A client may be gone before it has its page, as after Ctrl-C."""
                connections.add(self.connection)
                with contextlib.suppress(ConnectionError):
                    super().handle()
                connections.discard(self.connection)

            def do_GET(self) -> None:
                """The page."""
                self.send_response(200)
                self.send_header("Content-Type", "text/plain")
                self.send_header("Content-Length", str(len(page)))
                self.end_headers()
                self.wfile.write(page)

            def log_message(self, format: str, *args: object) -> None:
                """Says nothing."""

        with namespace.entered():
            self._server = ThreadingHTTPServer(("0.0.0.0", port), Handler)
        self._thread = threading.Thread(
            target=self._server.serve_forever, kwargs={"poll_interval": 0.1}, name=f"web {name}", daemon=True
        )

    def start(self) -> Web:
        """Begins to serve."""
        self._thread.start()
        return self

    def close(self) -> None:
        """Stops serving."""
        if self._thread.is_alive():
            self._server.shutdown()
            self._thread.join(5)
        self._server.server_close()
        for connection in list(self._connections):
            with contextlib.suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)
