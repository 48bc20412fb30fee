"""A Debian system that runs, systemd and all."""

from __future__ import annotations

import os
import select
import subprocess
import sys
import time
from pathlib import Path

from lab.scope import Scope

_TIMEOUT_SECONDS = 60

_REDIRECT = """
import http.server, sys
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(301)
        self.send_header("Location", sys.argv[1] + self.path[1:])
        self.end_headers()
        self.wfile.write(b"<html>Moved Permanently</html>")
server = http.server.HTTPServer(("127.0.0.1", 8001), Handler)
print("Serving")
server.serve_forever()
"""


class Booted(Scope):
    """From `with` to the end of it, a Debian system without network, booted from `root`, which stays as it is. It sees
    `folder` as /mnt."""

    def __init__(self, root: Path, folder: Path) -> None:
        self._root = root
        self._folder = folder
        self._log = folder / "console.log"
        self._nspawn: subprocess.Popen[bytes] | None = None
        self._leader = 0

    def _begin(self) -> None:
        with self._log.open("ab") as log:
            self._nspawn = subprocess.Popen(
                [
                    # Not longer than this process, however that ends; and with it goes all that runs inside.
                    "setpriv", "--pdeathsig=KILL", "--", "unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
                    "systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--boot", "--private-network",
                    f"--machine=lbd-{os.getpid()}", f"--directory={self._root}", "--volatile=overlay",
                    f"--bind={self._folder}:/mnt",
                ],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
            )
        self._open.callback(self._end)
        self._wait_until_up()

    def run(self, *argv: str, check: bool = True) -> str:
        """What a command prints that runs in the system, as root."""
        outcome = self._run(*argv)
        assert not check or outcome.returncode == 0, f"{argv} ended with status {outcome.returncode}\n{outcome.stdout}"
        return outcome.stdout.strip()

    def ip(self, *argv: str) -> str:
        """What this machine's ip(8) says of the system's network; the system has none of its own."""
        command = ("nsenter", f"--target={self._leader}", "--net", "ip", *argv)
        return subprocess.run(command, check=True, text=True, capture_output=True, timeout=_TIMEOUT_SECONDS).stdout

    def serve(self, folder: Path) -> str:
        """Has this machine serve `folder` to the system, by a web server at its own loopback address; gives that."""
        self._start_server("-m", "http.server", "--bind", "127.0.0.1", "--directory", str(folder), "8000")
        return "http://127.0.0.1:8000/"

    def redirect(self, url: str) -> str:
        """Starts a second web server that redirects every request to `url`, and returns its URL."""
        self._start_server("-c", _REDIRECT, url)
        return "http://127.0.0.1:8001/"

    def _start_server(self, *argv: str) -> None:
        server = subprocess.Popen(
            [
                "setpriv", "--pdeathsig=KILL", "--", "nsenter", f"--target={self._leader}", "--net",
                sys.executable, "-u", *argv,
            ],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
        )
        assert server.stdout is not None
        self._open.enter_context(server)
        self._open.callback(server.kill)
        assert select.select([server.stdout], [], [], _TIMEOUT_SECONDS)[0], "the web server hangs"
        assert server.stdout.readline().startswith("Serving"), "the web server does not start"

    def property(self, name: str, unit: str = "lbd") -> str:
        """A property of a unit, as `systemctl show` tells it."""
        return self.run("systemctl", "show", unit, f"--property={name}", "--value")

    def _run(self, *argv: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [
                "nsenter", f"--target={self._leader}", "--all", "--wdns=/", "env", "-i",
                "PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive", *argv,
            ],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=_TIMEOUT_SECONDS,
        )

    def _wait_until_up(self) -> None:
        assert self._nspawn is not None
        deadline = time.monotonic() + _TIMEOUT_SECONDS
        state = ""
        while state != "running":
            assert self._nspawn.poll() is None, f"the system has ended:\n{self._log.read_text()}"
            assert time.monotonic() < deadline, f"the system is {state or 'not up'}:\n{self._log.read_text()}"
            time.sleep(0.1)
            nspawn = _only_child(self._nspawn.pid)
            leader = nspawn and _only_child(nspawn)
            if leader is None:
                continue
            self._leader = leader
            state = self._run("systemctl", "is-system-running").stdout.strip()
            assert state != "degraded", self._run("systemctl", "--failed").stdout

    def _end(self) -> None:
        if self._nspawn is not None:
            self._nspawn.kill()
            self._nspawn.wait(_TIMEOUT_SECONDS)


def _only_child(pid: int) -> int | None:
    """The process that the process `pid` has started, if it has."""
    try:
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except FileNotFoundError:
        return None
    return int(children[0]) if children else None
