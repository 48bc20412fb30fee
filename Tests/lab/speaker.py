"""MetalLB's speakers, as far as others notice them: members of the gossip group that answer for Services' addresses."""

from __future__ import annotations

import contextlib
import re
import select
import signal
import socket
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from . import objects
from .control import ControlPlane
from .lan import Host
from .order import ranked
from .scope import Scope, in_background
from .serf import Serf
from .sniffer import decode, open_socket
from .waiting import eventually

PODS = "/api/v1/namespaces/metallb-system/pods"
"""Where MetalLB's Pods are."""

READING_SECONDS = 0.3
"""How long a speaker that starts is in the group before it has read the Services, and answers."""

_FAREWELL_SECONDS = 0.3
"""How long a speaker still runs after its farewell: until that has gone to the others a few times."""

_LOOK_SECONDS = 0.005
_NEWS = re.compile(r"serf: EventMember(Join|Leave|Failed|Reap)(?: \(forced\))?: (\S+)")
_REFUSED = re.compile(r"Failed push/pull merge: .* is incompatible: .* from=(\S+):")


class Speaker(Scope):
    """On a node, from `with` to the end of it. It counts every member of the group, whether that is ready to answer or
    not, and takes and lets go addresses the moment a member comes or goes. When it ends, it keeps what it has until its
    farewell is out."""

    def __init__(self, host: Host, folder: Path, key: str, control: ControlPlane) -> None:
        self.serf = Serf(host, folder, key)
        # From version 3 on, an agent tells of its tags. A speaker says nothing about itself: that is how lbd knows it.
        self.serf.process.argv.append("-protocol=2")
        self._host = host
        self._control = control
        self._services: list[list[str]] = []
        self._members: set[str] = set()
        self._owned: frozenset[str] = frozenset()
        self._refused: list[str] = []
        self._is_ending = False
        self._lock = threading.Lock()
        self._silent = threading.Event()
        self._ended = threading.Event()

    def _begin(self) -> None:
        self._log = self._read_log(self.serf.process.mark())
        self._open.callback(self.serf.process.end)
        start(self.serf)
        self._socket = self._open.enter_context(open_socket(self._host))
        self._socket.setblocking(False)
        self._open.enter_context(in_background(self._answer, self._ended.set))
        self._open.enter_context(in_background(self._follow, self._ended.set))
        self._open.enter_context(in_background(self._call_back, self._ended.set))
        self._open.callback(self._end)
        # It knows of no others: nodes with lbd have no such Pod.
        for address in self._peers():
            join(self.serf, address)

    def _peers(self) -> list[str]:
        """The addresses of the other speakers' Pods. Those are on the network of their nodes."""
        pods = [pod for pod in self._control.api("GET", PODS)["items"] if is_speaker(pod)]
        return [ip for pod in pods if (ip := pod["status"].get("hostIP")) not in (None, self._host.address)]

    def _call_back(self) -> None:
        """Joins those whom the agent refused, though a speaker takes them in at once: see `join`."""
        while not self._ended.wait(_LOOK_SECONDS):
            while self._refused:
                join(self.serf, self._refused.pop())

    @property
    def members(self) -> set[str]:
        """The live members that it knows, itself too."""
        with self._lock:
            return set(self._members)

    def crash(self, pause: float = 0) -> None:
        """Kills it, and starts it again after this time. It then knows no member, and its Pod has not changed."""
        with self._lock:
            self.serf.kill()
            self._owned = frozenset()
            self._members = set()
            time.sleep(pause)
            self._log = self._read_log(self.serf.process.mark())
            start(self.serf)
            time.sleep(READING_SECONDS)

    def _end(self) -> None:
        """By SIGINT the agent says farewell. It would then wait for longer than a speaker does."""
        self._is_ending = True
        self.serf.process.signal(signal.SIGINT)
        self._silent.wait(10)
        self.serf.kill()

    def _follow(self) -> None:
        """Takes addresses, and lets them go, as the members come and go."""
        self._ended.wait(READING_SECONDS)
        for item in self._control.api("GET", "/api/v1/services")["items"]:
            entries = item["status"].get("loadBalancer", {}).get("ingress") or []
            if entries:
                self._services.append([entry["ip"] for entry in entries])
        while not self._ended.wait(_LOOK_SECONDS):
            with self._lock:
                self._take_news()
                if self._host.name not in self._members:
                    if self._members:
                        time.sleep(_FAREWELL_SECONDS)
                    self._owned = frozenset()
                    self._silent.set()
                    return
                if not self._is_ending:
                    self._choose()

    def _choose(self) -> None:
        """The first address of a Service decides about all of them."""
        mine = [each for each in self._services if ranked(self._members, each[0])[0] == self._host.name]
        before, self._owned = self._owned, frozenset(address for each in mine for address in each)
        for address in self._owned - before:
            self._socket.send(self._frame(address, "ff:ff:ff:ff:ff:ff", address))

    def _take_news(self) -> None:
        log = next(self._log)
        self._refused += _REFUSED.findall(log)
        for event, name in _NEWS.findall(log):
            if event == "Join":
                self._members.add(name)
            else:
                self._members.discard(name)

    def _read_log(self, place: int) -> Iterator[str]:
        """The agent's new lines, each time since the last time. To ask it for its members would take much longer."""
        rest = ""
        while True:
            with contextlib.suppress(FileNotFoundError), self.serf.process.log.open("rb") as log:
                log.seek(place)
                new = log.read()
                place += len(new)
                rest += new.decode(errors="replace")
            whole, end, rest = rest.rpartition("\n")
            yield whole + end

    def _answer(self) -> None:
        while not self._ended.is_set():
            if not select.select([self._socket], [], [], 0.05)[0]:
                continue
            packet = decode(self._socket.recv(2048), time.monotonic())
            if packet is not None and packet.opcode == 1 and packet.target_ip in self._owned:
                self._socket.send(self._frame(packet.target_ip, packet.sender_mac, packet.sender_ip))

    def _frame(self, address: str, mac: str, other: str) -> bytes:
        """The answer that this node has `address`, to the host with this MAC and the address `other`."""
        own, theirs = (bytes.fromhex(each.replace(":", "")) for each in (self._host.mac, mac))
        return (
            theirs + own + b"\x08\x06\x00\x01\x08\x00\x06\x04\x00\x02"
            + own + socket.inet_aton(address) + theirs + socket.inet_aton(other)
        )


class Speakers(Scope):
    """The DaemonSet of the speakers, from `with` to the end of it: it runs them, each with its Pod, where a test has it
    do so."""

    def __init__(self, control: ControlPlane, folder: Path, key: str) -> None:
        self._control = control
        self._folder = folder
        self._key = key
        self._running: dict[str, contextlib.ExitStack] = {}
        self._speakers: dict[str, Speaker] = {}

    def _begin(self) -> None:
        self._open.callback(self.end)

    @property
    def running(self) -> list[str]:
        """The nodes whose speakers run."""
        return list(self._running)

    def begin(self, *hosts: Host) -> None:
        """Starts a speaker on each of these nodes, one after the other."""
        for host in hosts:
            if not self._running:
                self._prepare(host)
            with contextlib.ExitStack() as stack:
                self.make_pod(host)
                stack.callback(self._control.delete, path_of(host.name))
                folder = self._folder / f"speaker-{host.name}-{time.monotonic_ns()}"
                folder.mkdir(parents=True)
                self._speakers[host.name] = stack.enter_context(Speaker(host, folder, self._key, self._control))
                eventually("its Pod runs", lambda path=path_of(host.name): self._is_running(path))
                self._running[host.name] = stack.pop_all()

    def crash(self, name: str, pause: float = 0) -> None:
        """Kills the speaker on a node, and starts it again in the same Pod after this time."""
        self._speakers[name].crash(pause)

    def members(self, name: str) -> set[str]:
        """The live members that the speaker on a node knows, itself too."""
        return self._speakers[name].members

    def _prepare(self, host: Host) -> None:
        """Tells nodes with lbd of agents' versions: see `join`. They would not listen to an agent by the name of a node
        that has left."""
        messenger = Serf(host, self._folder, self._key)
        messenger.process.argv.append("-node=messenger")
        nodes = self._control.api("GET", "/api/v1/nodes")["items"]
        addresses = [node["status"]["addresses"][0]["address"] for node in nodes]
        mark = messenger.process.mark()
        try:
            start(messenger)
            for address in addresses:
                if address != host.address:
                    join(messenger, address)
            messenger.process.signal(signal.SIGINT)
            messenger.process.wait_for_line("EventMemberLeave: messenger", since=mark)
            time.sleep(_FAREWELL_SECONDS)
        finally:
            messenger.kill()

    def _is_running(self, path: str) -> bool:
        return "hostIP" in self._control.api("GET", path)["status"]

    def make_pod(self, host: Host) -> None:
        """Makes the Pod of a speaker that does not run."""
        pod = objects.pod(f"speaker-{host.name}", "metallb-system", "metallb", host.name)
        pod["metadata"]["labels"]["component"] = "speaker"
        self._control.api("POST", PODS, pod)

    def end(self, *names: str) -> None:
        """Ends the speakers on these nodes, or all, at once: their Pods go first, as where somebody deletes them."""
        ending = {name: self._running.pop(name) for name in names or list(self._running)}
        for name in ending:
            self._control.delete(path_of(name))
        with ThreadPoolExecutor() as threads:
            list(threads.map(contextlib.ExitStack.close, ending.values()))


def start(agent: Serf) -> None:
    """Starts an agent and waits until it is in a group of its own. It ends if its port is taken, as a speaker does."""
    mark = agent.process.mark()
    agent.process.start()

    def has_begun() -> bool:
        if not agent.process.is_running:
            raise RuntimeError(f"the speaker on {agent.name} has ended\n{agent.process.tail(5)}")
        return any("serf: EventMemberJoin" in line for line in agent.process.lines(mark))

    eventually("the gossip", has_begun, pause=0.02)


def join(agent: Serf, address: str) -> None:
    """Has an agent join whoever listens at an address, if anybody does. An agent refuses a group in which somebody has
    not heard of agents' versions yet, as lbd may not have. A speaker has no such versions."""
    eventually("a common version", lambda: "is incompatible" not in agent.join(address, check=False), pause=0.02)


def is_speaker(pod: dict[str, Any]) -> bool:
    """Whether a Pod is a speaker's, by the labels of MetalLB's manifests or those of its chart."""
    return "speaker" in pod["metadata"].get("labels", {}).values()


def path_of(node: str) -> str:
    """The path of the Pod of a node's speaker."""
    return f"{PODS}/speaker-{node}"
