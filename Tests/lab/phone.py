"""Servers that take lbd's notifications: a small receiver, and the real ntfy. Both run on the LAN's client."""

from __future__ import annotations

import contextlib
import json
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from .cache import cached
from .lan import Host
from .node import LbdNode
from .process import Process
from .scope import Scope, in_background
from .waiting import eventually

NAME = "push.example.org"
TOPIC = "shelf-7f3a9c"
"""Both are parts of the secret."""


@dataclass
class Request:
    path: str
    headers: dict[str, str]
    body: str


class Receiver(Scope):
    """Keeps each POST that it accepts."""

    PORT = 8025

    def __init__(self, host: Host) -> None:
        self.host = host
        self.url = f"http://{NAME}:{self.PORT}/{TOPIC}"
        self.requests: list[Request] = []
        self.status = 200
        self.attempt_count = 0
        self.answers = threading.Event()
        """While it is clear, the server hangs and accepts nothing."""
        self.answers.set()

    def _begin(self) -> None:
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"])).decode()
                receiver.attempt_count += 1
                if not receiver.answers.is_set():
                    receiver.answers.wait(60)
                    return
                if receiver.status == 200:
                    receiver.requests.append(Request(self.path, dict(self.headers), body))
                with contextlib.suppress(ConnectionError):
                    self.send_response(receiver.status)
                    self.send_header("Location", receiver.url)
                    self.end_headers()
                    self.wfile.write(receiver.url.encode())

            def log_message(self, format: str, *args: object) -> None:
                """Says nothing."""

        with self.host.namespace.entered():
            server = self._open.enter_context(ThreadingHTTPServer((self.host.address, self.PORT), Handler))
        self._open.enter_context(in_background(server.serve_forever, server.shutdown))
        self._open.callback(self.answers.set)

    def messages(self) -> list[str]:
        return [request.body for request in self.requests]


class Ntfy(Scope):
    """The real server, which is fetched the first time."""

    PORT = 8026

    def __init__(self, host: Host, folder: Path) -> None:
        self.host = host
        self.url = f"http://{NAME}:{self.PORT}/{TOPIC}"
        self._folder = folder

    def _begin(self) -> None:
        program = cached(Path(__file__).with_name("ntfy_build.sh")) / "ntfy"
        # The test itself polls more often than the default limit allows.
        argv = [
            str(program), "serve", "--config", "/dev/null", "--listen-http", f"{self.host.address}:{self.PORT}",
            "--visitor-request-limit-burst", "10000",
        ]
        process = Process("ntfy", self.host.namespace, argv, self._folder / "ntfy.log")
        self._open.callback(process.end)
        process.start()
        eventually("ntfy", lambda: self._get("v1/health"))

    def _get(self, path: str) -> str:
        url = f"http://{self.host.address}:{self.PORT}/{path}"
        return self.host.namespace.run("curl", "-s", url, check=False).stdout

    def published(self) -> list[dict[str, object]]:
        """What a phone that subscribes to the topic gets."""
        return [json.loads(line) for line in self._get(f"{TOPIC}/json?poll=1").splitlines()]

    def messages(self) -> list[str]:
        return [str(each["message"]) for each in self.published()]


class Resolver(Scope):
    """The home's DNS server, which knows `NAME`."""

    def __init__(self, host: Host, folder: Path) -> None:
        self.host = host
        argv = [
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file=",
            "--log-facility=-", f"--listen-address={host.address}", "--bind-interfaces", "--local=/example.org/",
            f"--host-record={NAME},{host.address}",
        ]
        self.process = Process("dnsmasq", host.namespace, argv, folder / "resolver.log")
        self._file = folder / "resolv.conf"

    def _begin(self) -> None:
        self._file.write_text(f"nameserver {self.host.address}\n")
        self._open.callback(self.process.kill)
        self.process.start()
        self.process.wait_for_line("started")

    def using(self, argv: list[str]) -> list[str]:
        """A command for `ip netns exec`, which has its own mounts, with this resolver as the system's."""
        return ["sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"', str(self._file), *argv]


def switch_on(node: LbdNode, url: str, **settings: str) -> Path:
    """Has the node's next daemon send to `url`. Returns the file with it."""
    file = node.folder / "etc/notification-url"
    file.write_text(url + "\n")
    node.write_settings(notifications={"urlFile": str(file), **settings})
    return file
