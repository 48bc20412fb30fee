"""keepalived on three nodes, with VRRPv3 adverts at a pace of choice, and what is its default otherwise."""

from __future__ import annotations

import os
import shutil
import signal
import tempfile
from pathlib import Path

from lab.lan import Host, Lan
from lab.neighbours import address6
from lab.process import Process

from .contender import Contender
from .prober import prepare

ADDRESS, ADDRESS6 = "192.168.2.200", "fd00:2::1000"
_CONFIG = """\
global_defs {{
  router_id {node}
}}
vrrp_instance lan {{
  state BACKUP
  interface eth0
  virtual_router_id 51
  version 3
  priority {priority}
  advert_int {advert}
  virtual_ipaddress {{
    {address}/24 dev eth0
  }}
  virtual_ipaddress_excluded {{
    {address6}/64 dev eth0
  }}
}}
"""


class Keepalived(Contender):
    """The first node has the highest priority and takes the address back, as is the default."""

    def __init__(self, advert_seconds: float, disks: dict[str, Path] | None = None, lan: Lan | None = None) -> None:
        """With `disks`, each node's files but for the log are in the folder that stands there for it. A given `lan` has
        IPv6 and a data path for the addresses; without one, it makes its own, whose nodes reply themselves."""
        self.name = f"keepalived, adverts each {advert_seconds:g} s"
        self.address, self.address6 = ADDRESS, ADDRESS6
        self._advert = advert_seconds
        self._disks = disks or {}
        self._given_lan = lan
        self._processes: dict[str, Process] = {}

    @property
    def processes(self) -> dict[str, Process]:
        """The parent of each node's two."""
        return self._processes

    def _begin(self) -> None:
        folder = Path(tempfile.mkdtemp(prefix="lbd-keepalived-"))
        self._open.callback(shutil.rmtree, folder, ignore_errors=True)
        self.lan = self._given_lan or self._open.enter_context(Lan())
        for rank, host in enumerate(self.lan.nodes.values()):
            if self._given_lan is None:
                self._open.enter_context(address6(host))
                prepare(host, self.address, self.address6)
            self.processes[host.name] = self._process(host, 150 - 50 * rank, self._disks.get(host.name, folder), folder)
            self._open.callback(self._end, host)
            self.start(host)

    def _process(self, host: Host, priority: int, folder: Path, log: Path) -> Process:
        config = folder / f"{host.name}.conf"
        config.write_text(
            _CONFIG.format(
                node=host.name, priority=priority, advert=self._advert, address=self.address, address6=self.address6
            )
        )
        argv = ["keepalived", "--vrrp", "--dont-fork", "--log-console", "--use-file", str(config)]
        for kind in ("pid", "vrrp_pid"):
            argv += [f"--{kind}", str(self._pid_file(config, kind))]
        return Process(f"keepalived on {host.name}", host.namespace, argv, log / f"{host.name}.log")

    @staticmethod
    def _pid_file(config: Path, kind: str) -> Path:
        return config.with_suffix(f".{kind}")

    def _signal(self, host: Host, number: signal.Signals) -> None:
        """To both its processes: they are a process group of their own."""
        os.killpg(self.processes[host.name].pid, number)

    def _end(self, host: Host) -> None:
        process = self.processes[host.name]
        if process.is_running:
            self._signal(host, signal.SIGCONT)
            process.end()

    def start(self, host: Host) -> None:
        """Starts the daemon."""
        process = self.processes[host.name]
        config = Path(process.argv[process.argv.index("--use-file") + 1])
        for kind in ("pid", "vrrp_pid"):
            # One that was killed has left its behind, and the pid may be somebody's.
            self._pid_file(config, kind).unlink(missing_ok=True)
        process.start()

    def stop(self, host: Host) -> None:
        """SIGTERM: it says so with an advert of priority 0."""
        self.processes[host.name].signal(signal.SIGTERM)
        self.processes[host.name].wait(15)

    def kill(self, host: Host) -> None:
        """SIGKILL to both processes; the address stays on the interface."""
        self._signal(host, signal.SIGKILL)
        self.processes[host.name].wait()

    def freeze(self, host: Host) -> None:
        """SIGSTOP to both processes."""
        self._signal(host, signal.SIGSTOP)

    def thaw(self, host: Host) -> None:
        """SIGCONT to both processes."""
        self._signal(host, signal.SIGCONT)

    def is_settled(self, owner: Host) -> bool:
        """Whether the node with the highest priority has the address."""
        return owner is next(iter(self.lan.nodes.values())) and all(one.is_running for one in self.processes.values())
