"""Servers that take lbd's notifications: a small receiver, imitations of chat services, and the real ntfy. All run on
the LAN's client."""

from __future__ import annotations

import contextlib
import json
import threading
import time
from collections.abc import Iterable
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from .cache import cached
from .lan import Host
from .node import LbdNode
from .process import Process
from .scope import Scope, in_background
from .waiting import eventually

NAME = "push.example.org"
TOPIC = "shelf-7f3a9c"
"""Both are parts of the secret."""
CHAT_HOSTS = {"slack": "hooks.slack.com", "discord": "discord.com", "telegram": "api.telegram.org"}
"""The `Resolver` gives its own address for them."""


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
        self.reply_headers: dict[str, str] = {}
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
                request = Request(self.path, dict(self.headers), body)
                status = receiver.judge(request)
                if status < 300:
                    receiver.requests.append(request)
                with contextlib.suppress(ConnectionError):
                    self.send_response(status)
                    for name, value in {"Location": receiver.url, **receiver.reply_headers}.items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(b"" if status == 204 else receiver.url.encode())

            def log_message(self, format: str, *args: object) -> None:
                """Says nothing."""

        with self.host.namespace.entered():
            server = self._open.enter_context(ThreadingHTTPServer((self.host.address, self.PORT), Handler))
        self._open.enter_context(in_background(server.serve_forever, server.shutdown))
        self._open.callback(self.answers.set)

    def judge(self, request: Request) -> int:
        """The status of the reply."""
        return self.status

    def messages(self) -> list[str]:
        return [request.body for request in self.requests]


class Chat(Receiver):
    """Refuses what the `service`, a key of `CHAT_HOSTS`, refuses according to its documentation."""

    _RULES = {
        # The path, the field with the text, its greatest length, and the status of a success.
        "slack": (f"/services/T1/B1/{TOPIC}", "text", 40_000, 200),
        "discord": (f"/api/webhooks/1/{TOPIC}", "content", 2_000, 204),
        "telegram": (f"/bot1:{TOPIC}/sendMessage", "text", 4_096, 200),
    }

    def __init__(self, host: Host, service: str) -> None:
        super().__init__(host)
        self._path, self._field, self._limit, self.status = self._RULES[service]
        self._needs_chat = service == "telegram"
        self.url = f"http://{CHAT_HOSTS[service]}:{self.PORT}{self._path}{'?chat_id=-42' * self._needs_chat}"

    def judge(self, request: Request) -> int:
        url = urlsplit(request.path)
        if url.path != self._path:
            return 404
        fields: dict[str, Any] = dict(parse_qsl(url.query))
        if request.headers.get("Content-Type", "").partition(";")[0] == "application/json":
            with contextlib.suppress(ValueError):
                fields |= json.loads(request.body)
        text = fields.get(self._field)
        fits = isinstance(text, str) and 0 < len(text.strip()) <= self._limit
        return self.status if fits and ("chat_id" in fields or not self._needs_chat) else 400

    def messages(self) -> list[str]:
        return [json.loads(request.body)[self._field] for request in self.requests]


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
    """The home's DNS server, which knows `NAME` and the `CHAT_HOSTS`."""

    def __init__(self, host: Host, folder: Path) -> None:
        self.host = host
        argv = [
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file=",
            "--log-facility=-", f"--listen-address={host.address}", "--bind-interfaces", "--local=/example.org/",
            *(f"--host-record={name},{host.address}" for name in (NAME, *CHAT_HOSTS.values())),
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


def wait_until_apps_are_up(nodes: Iterable[LbdNode], count: int) -> None:
    """Afterwards a failure raises an alarm. The status shows a change at once, but the daemon records it half a second
    later, and takes an app that it has never recorded as up to be still starting."""
    for node in nodes:
        eventually("the apps are up", lambda: [app["state"] for app in node.status().get("apps", [])] == ["up"] * count)
    time.sleep(2)


def switch_on(node: LbdNode, url: str, **settings: str) -> Path:
    """Has the node's next daemon send to `url`. Returns the file with it."""
    file = node.folder / "etc/notification-url"
    file.write_text(url + "\n")
    node.write_settings(notifications={"urlFile": str(file), **settings})
    return file
