"""What faults cost a client of the API server, where three nodes of a control plane have one address: with lbd, and
with keepalived and a check script.

The client opens a connection each 25 ms, as each `kubectl` does, and asks for /livez. What counts is the longest time
between two answers.
"""

from __future__ import annotations

import http.client
import os
import signal
import socket
import ssl
import threading
import time
from abc import abstractmethod
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from lab.hosts import API_ADDRESS, API_PAGE, Hosts
from lab.kube import PORT
from lab.lan import NODES, Lan
from lab.process import Process
from lab.scope import Scope, in_background
from lab.servers import Servers
from lab.waiting import eventually

from .cells import samples as cell_samples
from .progress import say
from .table import aligned, percentile

_INTERVAL_SECONDS = 0.025
_ANSWER_SECONDS = 1.0
_AT_ONCE = 64
_SETTLE_SECONDS = 120
_PAUSE_SECONDS = 0.5
"""Between two looks at the nodes, each of which starts several programs."""
_CELLS = min(4, max(1, len(os.sched_getaffinity(0)) // 2))
"""How many clusters with keepalived are tried at once: a round takes two minutes, most of it waiting. Each gets two
cores, so that its API servers can restart in time."""
_TAKEOVER_SECONDS = 90
"""keepalived finds out after half a minute that an API server is dead."""

# The usual settings, as kubeadm's manual has them.
_KEEPALIVED = """\
global_defs {{
  router_id {node}
  script_user root
  enable_script_security
}}
vrrp_script api_server {{
  script "{script}"
  interval 3
  weight -2
  fall 10
  rise 2
}}
vrrp_instance control_plane {{
  state {state}
  interface eth0
  virtual_router_id 51
  priority {priority}
  virtual_ipaddress {{
    {address}
  }}
  track_script {{
    api_server
  }}
}}
"""
_SCRIPT = f"#!/bin/sh\nexec curl --silent --insecure --max-time 2 --output /dev/null https://localhost:{PORT}/livez\n"


class Contender(Scope):
    """Three nodes with etcd, an API server and a daemon each, from `with` to the end of it."""

    name: str
    lan: Lan
    servers: Servers

    @abstractmethod
    def start(self, node: str) -> None:
        """Starts the daemon."""

    @abstractmethod
    def stop(self, node: str) -> None:
        """The planned stop."""

    @abstractmethod
    def kill(self, node: str) -> None:
        """SIGKILL."""

    def upgrade(self, node: str) -> None:
        """Another daemon follows at once."""
        self.stop(node)
        self.start(node)

    def bearers(self) -> list[str]:
        """The nodes whose kernels have the address."""
        return [
            name for name, host in self.lan.nodes.items()
            if f" {API_ADDRESS}/32 " in host.namespace.ip("address", "show", "dev", "eth0")
        ]

    def settled(self) -> str:
        """The owner, once all is as before any fault."""

        def look() -> str:
            found = self.bearers()
            assert len(found) == 1, f"{found} have the address"
            answers = [self.servers.ask(host, "127.0.0.1") for host in self.lan.nodes.values()]
            assert set(answers) == {"ok"}, f"the API servers say {answers}"
            assert self.knows_all(), "a daemon does not know all others"
            return found[0]

        owner: str = eventually(f"{self.name}: all as before", look, _SETTLE_SECONDS, _PAUSE_SECONDS)
        return owner

    def knows_all(self) -> bool:
        """Whether each daemon knows that all are well."""
        return True


class Lbd(Contender):
    """As docs/virtual-ip.md sets it up."""

    name = "lbd"

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def _begin(self) -> None:
        self._hosts = self._open.enter_context(Hosts(API_PAGE, API_ADDRESS, NODES, self._folder))
        self.lan = self._hosts.lan
        self.servers = self._open.enter_context(
            Servers(list(self.lan.nodes.values()), self._folder / "servers", API_ADDRESS)
        )
        self.servers.start()
        for name in NODES:
            self.start(name)

    def start(self, node: str) -> None:
        """Starts the daemon."""
        self._hosts.nodes[node].start()

    def stop(self, node: str) -> None:
        """SIGTERM."""
        self._hosts.nodes[node].stop()

    def kill(self, node: str) -> None:
        """SIGKILL."""
        self._hosts.nodes[node].kill()

    def upgrade(self, node: str) -> None:
        """SIGUSR1."""
        self._hosts.nodes[node].restart()

    def knows_all(self) -> bool:
        """Whether each daemon's status says so."""
        return all(self._hosts.knows(name, ["passes"] * len(NODES)) for name in NODES)


class Keepalived(Contender):
    """With the settings and the check script of kubeadm's manual."""

    name = "keepalived"

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._processes: dict[str, Process] = {}

    def _begin(self) -> None:
        self.lan = self._open.enter_context(Lan())
        self.servers = self._open.enter_context(
            Servers(list(self.lan.nodes.values()), self._folder / "servers", API_ADDRESS)
        )
        self.servers.start()
        script = self._folder / "check"
        script.write_text(_SCRIPT)
        script.chmod(0o755)
        for rank, (name, host) in enumerate(self.lan.nodes.items()):
            config = self._folder / f"{name}.conf"
            config.write_text(_KEEPALIVED.format(
                node=name, script=script, state="BACKUP" if rank else "MASTER", priority=100 if rank else 101,
                address=API_ADDRESS,
            ))
            argv = ["keepalived", "--vrrp", "--dont-fork", "--log-console", "--use-file", str(config)]
            argv += [f"--{kind}={self._folder}/{name}.{kind}" for kind in ("pid", "vrrp_pid")]
            self._processes[name] = Process(f"keepalived on {name}", host.namespace, argv, self._folder / f"{name}.log")
            self._open.callback(self._processes[name].end)
            self.start(name)

    def knows_all(self) -> bool:
        """Whether each daemon's script has succeeded, and the first node has the address: it comes back there by
        itself, which would look like a takeover after a fault."""
        logs = [(self._folder / f"{name}.log").read_text(encoding="utf-8") for name in self.lan.nodes]
        verdicts = [log.rpartition("VRRP_Script(api_server) ")[2].startswith("succeeded") for log in logs]
        return all(verdicts) and self.bearers() == [next(iter(self.lan.nodes))]

    def start(self, node: str) -> None:
        """Starts it; what a killed one has left goes."""
        for kind in ("pid", "vrrp_pid"):
            (self._folder / f"{node}.{kind}").unlink(missing_ok=True)
        self._processes[node].start()

    def stop(self, node: str) -> None:
        """SIGTERM."""
        self._processes[node].end()

    def kill(self, node: str) -> None:
        """SIGKILL to all its processes."""
        self._processes[node].kill()


@dataclass(frozen=True)
class Fault:
    """Something that happens to the owner, and how it is mended."""

    name: str
    inflict: Callable[[Contender, str], object]
    repair: Callable[[Contender, str], object]
    has_heir: bool = True
    """Whether another node is to have the address."""


def _power_off(contender: Contender, node: str) -> None:
    """All programs end at once, and what the kernel had is gone."""
    contender.lan.isolate(node)
    contender.kill(node)
    contender.servers.servers[node].kill()
    contender.servers.members[node].kill()
    if node in contender.bearers():
        contender.lan.nodes[node].namespace.ip("address", "del", f"{API_ADDRESS}/32", "dev", "eth0")


def _boot(contender: Contender, node: str) -> None:
    contender.lan.rejoin(node)
    contender.servers.start()
    contender.start(node)


FAULTS = (
    # What the client shows without a fault: the API server and the client have their own pauses.
    Fault("nothing", lambda one, owner: None, lambda one, owner: None, has_heir=False),
    Fault("API server killed", lambda one, owner: one.servers.servers[owner].kill(),
          lambda one, owner: one.servers.servers[owner].start()),
    Fault("API server hung (SIGSTOP)", lambda one, owner: one.servers.servers[owner].signal(signal.SIGSTOP),
          lambda one, owner: one.servers.servers[owner].signal(signal.SIGCONT)),
    Fault("node gone (link gone at switch)", lambda one, owner: one.lan.isolate(owner),
          lambda one, owner: one.lan.rejoin(owner)),
    Fault("node rebooted", _power_off, _boot),
    Fault("daemon killed", lambda one, owner: one.kill(owner), lambda one, owner: one.start(owner), has_heir=False),
    Fault("planned stop", lambda one, owner: one.stop(owner), lambda one, owner: one.start(owner)),
    Fault("upgrade", lambda one, owner: one.upgrade(owner), lambda one, owner: None, has_heir=False),
)


@dataclass(frozen=True)
class Sample:
    """What a fault cost."""

    contender: str
    fault: str
    milliseconds: float

    def record(self) -> dict[str, Any]:
        """For JSON."""
        return asdict(self)


class Client(Scope):
    """Asks all the time, from `with` to the end of it."""

    def __init__(self, contender: Contender, authority: Path) -> None:
        self._namespace = contender.lan.client.namespace
        self._context = ssl.create_default_context(cafile=str(authority))
        # The default one takes the client three times as much of the machine's time.
        self._context.set_ecdh_curve("prime256v1")
        self._ended = threading.Event()
        self.answered: list[float] = []
        """When each answer came."""

    def _begin(self) -> None:
        self._threads = self._open.enter_context(ThreadPoolExecutor(_AT_ONCE))
        self._open.enter_context(in_background(self._run, self._ended.set))

    def _run(self) -> None:
        # A socket belongs to the namespace of the thread that makes it.
        with self._namespace.entered():
            due = time.monotonic()
            while not self._ended.wait(max(0.0, due - time.monotonic())):
                due = max(due + _INTERVAL_SECONDS, time.monotonic())
                self._threads.submit(self._ask, socket.socket(socket.AF_INET, socket.SOCK_STREAM))

    def _ask(self, opened: socket.socket) -> None:
        # It would read all the system's certificates for a context of its own.
        connection = http.client.HTTPSConnection(API_ADDRESS, PORT, timeout=_ANSWER_SECONDS, context=self._context)
        try:
            opened.settimeout(_ANSWER_SECONDS)
            opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            opened.connect((API_ADDRESS, PORT))
            connection.sock = self._context.wrap_socket(opened, server_hostname=API_ADDRESS)
            connection.request("GET", "/livez")
            if connection.getresponse().status == 200:
                self.answered.append(time.monotonic())
        except (OSError, http.client.HTTPException):
            pass
        finally:
            connection.close()
            opened.close()

    def is_served(self) -> bool:
        """Whether answers come."""
        now = time.monotonic()
        return sum(now - 0.5 < instant for instant in self.answered[-40:]) > 5

    def longest_gap(self, since: float, until: float) -> float:
        """In milliseconds."""
        instants = sorted(instant for instant in list(self.answered) if since <= instant <= until)
        ends = [since, *instants, until]
        return 1000 * max(after - before for before, after in zip(ends, ends[1:]))


def keepalived(trials: int) -> list[Sample]:
    """So many trials of each fault for keepalived, on several clusters at once."""
    cells = min(_CELLS, trials)
    say(f"keepalived: {trials} rounds, {cells} at a time")
    command = ["-m", "Bench.commands.api_server", "--keepalived"]
    return [Sample(**record) for record in cell_samples(command, trials, cells)]


def measure(make: Callable[[Path], Contender], trials: int, folder: Path) -> list[Sample]:
    """So many trials of each fault."""
    samples = []
    folder.mkdir()
    with make(folder) as contender, Client(contender, folder / "servers/ca.crt") as client:
        say(f"{contender.name}: {trials} rounds of {len(FAULTS)} faults")
        for number in range(1, trials + 1):
            samples += [Sample(contender.name, fault.name, _trial(contender, client, fault)) for fault in FAULTS]
            say(f"  {number} of {trials} rounds")
    return samples


def _trial(contender: Contender, client: Client, fault: Fault) -> float:
    owner = contender.settled()
    eventually("the client is served", client.is_served, _TAKEOVER_SECONDS)
    start = time.monotonic()
    fault.inflict(contender, owner)
    time.sleep(0.6)
    eventually(f"the client is served after: {fault.name}", client.is_served, _TAKEOVER_SECONDS)
    if fault.has_heir:
        eventually(
            "another node has the address", lambda: set(contender.bearers()) - {owner}, _TAKEOVER_SECONDS,
            _PAUSE_SECONDS,
        )
    time.sleep(0.4)
    gap = client.longest_gap(start, time.monotonic())
    fault.repair(contender, owner)
    return gap


def table(samples: list[Sample]) -> str:
    """The table in Markdown; times in milliseconds."""
    lines = [["what happens to the owner", "program", "trials", "median", "worst"]]
    for fault in FAULTS:
        for contender in dict.fromkeys(sample.contender for sample in samples):
            times = [one.milliseconds for one in samples if (one.contender, one.fault) == (contender, fault.name)]
            cells = [f"{percentile(times, share):.0f}" for share in (0.5, 1)]
            lines.append([fault.name, contender, str(len(times)), *cells])
    return aligned(lines, left=2)
