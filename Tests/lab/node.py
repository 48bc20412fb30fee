"""One node of the cluster: lbd in the node's namespace."""

from __future__ import annotations

import abc
import json
import os
import re
import signal
from pathlib import Path
from typing import Any

import yaml

from . import objects
from .control import ControlPlane
from .lan import Host, Lan
from .process import Process, Program
from .varlink import call
from .waiting import HANG_SECONDS, eventually

UNPROBED = {"addresses": {"probe": False}}
"""For daemons that start often, so that no test waits until its addresses are known to be free."""

REPOSITORY = Path(__file__).resolve().parents[2]


def lbd_binary() -> Path:
    """The daemon under test: LBD_BINARY, else the debug build."""
    return Path(os.environ.get("LBD_BINARY", REPOSITORY / ".build/debug/lbd"))


class Node(abc.ABC):
    """A node of the LAN, with a folder of its own below `folder`; a subclass runs the daemon."""

    control: ControlPlane

    def __init__(self, lan: Lan, name: str, control: ControlPlane | None, folder: Path) -> None:
        """A node of a cluster, or a plain host where `control` is nil."""
        self.name = name
        self.lan = lan
        self.host: Host = lan.nodes[name]
        if control is not None:
            self.control = control
        self.folder = folder / name

    @property
    @abc.abstractmethod
    def is_running(self) -> bool:
        """Whether the daemon runs."""

    def announce(self) -> None:
        """Makes the Node object that a kubelet would: Ready, with its addresses."""
        self.control.apply(objects.node(self.host))

    def exclude(self, is_excluded: bool = True) -> None:
        """Takes the node out of service for load balancers, by the label that Kubernetes has for it, or ends that."""
        labels = {"node.kubernetes.io/exclude-from-external-load-balancers": "" if is_excluded else None}
        self.control.api("PATCH", f"/api/v1/nodes/{self.name}", {"metadata": {"labels": labels}})

    @abc.abstractmethod
    def close(self) -> None:
        """Ends the daemon."""

    @abc.abstractmethod
    def tail(self, count: int = 60) -> str:
        """The end of its log, for a person."""


class LbdNode(Node, Program):
    """`lbd run` in a node's namespace, with all its files in a folder of its own below `folder`."""

    def __init__(
        self, lan: Lan, name: str, control: ControlPlane | None, folder: Path, settings: dict[str, Any] | None = None
    ) -> None:
        super().__init__(lan, name, control, folder)
        for part in ("etc", "state", "run"):
            (self.folder / part).mkdir(parents=True, exist_ok=True)
        self.config = self.folder / "etc/lbd.yaml"
        self.pools = self.folder / "etc/pools.yaml"
        self.saved = self.folder / "state/saved.json"
        self.settings: dict[str, Any] = {
            "node": name,
            "kubernetes": {
                "kubeconfig": str(self.folder / "etc/kubeconfig" if control is None else control.kubeconfig_for("lbd"))
            },
            "pools": str(self.pools),
            "state": str(self.folder / "state"),
            "runtime": str(self.folder / "run"),
        }
        for key, value in (settings or {}).items():
            if isinstance(value, dict):
                self.settings.setdefault(key, {}).update(value)
            else:
                self.settings[key] = value
        self.write_settings()
        self._is_off = False
        self.process = Process(
            f"lbd on {name}", self.host.namespace, [str(lbd_binary()), "run", "--config", str(self.config)],
            self.folder / "lbd.log",
        )

    def write_settings(self, **changes: Any) -> None:
        """Puts `settings`, with these changes, into lbd.yaml; the daemon reads it when it starts."""
        self.settings.update(changes)
        # A daemon that is just starting would take a truncated file for the defaults.
        new = self.config.with_suffix(".new")
        new.write_text(yaml.safe_dump(self.settings, sort_keys=False))
        new.replace(self.config)

    @property
    def is_running(self) -> bool:
        """Whether the daemon runs."""
        return self.process.is_running

    def start(self) -> LbdNode:
        """Starts the daemon."""
        assert lbd_binary().exists(), f"{lbd_binary()} is missing: build it first, or set LBD_BINARY"
        if self._is_off:
            self.lan.join_switch(self.name)
            self._is_off = False
        self.process.start()
        return self

    def die(self) -> None:
        """The host vanishes from the LAN with its daemon, until `start`. After `kill` it would keep its addresses."""
        self.lan.leave_switch(self.name)
        self._is_off = True
        self.kill()

    def stop(self, timeout: float = HANG_SECONDS) -> int:
        """SIGTERM, the planned stop; waits for the end and gives the exit status."""
        self.process.signal(signal.SIGTERM)
        return self.process.wait(timeout)

    def restart(self, timeout: float = HANG_SECONDS) -> int:
        """SIGUSR1, which keeps everything, and a new daemon at once; gives the exit status of the old one."""
        self.process.signal(signal.SIGUSR1)
        status = self.process.wait(timeout)
        self.start()
        return status

    def reload(self) -> None:
        """SIGHUP."""
        self.process.signal(signal.SIGHUP)

    def wait_for_line(self, pattern: str, timeout: float = HANG_SECONDS, since: int = 0) -> str:
        """The first line of the daemon's log that holds the regular expression."""
        return self.process.wait_for_line(pattern, timeout, since)

    def assert_order(self, first: str, later: str, since: int = 0) -> None:
        """The log has a line with the regular expression `first`, and none with `later` before that."""
        self.wait_for_line(first, since=since)
        line = self.wait_for_line(f"{first}|{later}", since=since)
        assert re.search(first, line), f"{self.name} logged {line!r} before {first!r}"

    def status(self) -> dict[str, Any]:
        """What the daemon tells of itself."""
        try:
            return call(Path(self.settings["runtime"]) / "io.lbd", "io.lbd.GetStatus")
        except (FileNotFoundError, ConnectionError) as error:
            raise AssertionError(f"{self.name} does not answer: {error}") from error

    def command(self, *words: str) -> str:
        """What an lbd command prints on the node, whatever its exit status."""
        return self.host.namespace.run(str(lbd_binary()), *words, "--config", str(self.config), check=False).stdout

    def findings(self, topic: str) -> list[dict[str, str]]:
        """What the doctor finds about a topic."""
        return [each for each in json.loads(self.command("doctor", "--json"))["findings"] if each["topic"] == topic]

    def page(self, path: str = "/") -> str:
        """A page of the daemon's web server."""
        url = f"http://{self.host.address}:7472{path}"
        done = self.host.namespace.run("curl", "-sS", "--max-time", "20", url, check=False)
        # An assertion, so that `eventually` waits for a daemon that is starting.
        assert done.returncode == 0, done.stderr
        return done.stdout

    def group(self) -> dict[str, str]:
        """The other members as the daemon sees them: `alive`, `suspect`, `dead` or `left`, by name."""
        return {member["name"]: member["status"] for member in self.status()["gossip"]}

    def wait_for_death(self, other: Node) -> None:
        """Waits until the gossip calls the other node dead, which it does seconds after the beats."""
        eventually(f"{self.name} calls {other.name} dead", lambda: self.group().get(other.name) == "dead", 45)

    def wait_for_renewal(self, timeout: float = 60) -> None:
        """Waits until the daemon has written its Lease once more."""

        def version() -> str | None:
            lease = self.control.get(f"{objects.LEASES}/lbd-node-{self.name}")
            return lease and lease["metadata"]["resourceVersion"]

        before = version()
        eventually(f"{self.name} renews its Lease", lambda: version() != before, timeout)

    def assert_knows(self, namespace: str, name: str, endpoint_count: int) -> bool:
        """The daemon has heard that this Service has an address, and of so many endpoints that are ready."""
        services = self.status()["services"]
        known = [item for item in services if (item["namespace"], item["name"]) == (namespace, name)]
        assert known and known[0]["addresses"] and known[0]["readyEndpoints"] == endpoint_count, services
        return True

    def serve(self, service: str = "web") -> str:
        """Makes a Service with an endpoint on the node; gives its address once the daemon answers for it."""
        self.control.apply(objects.service(service), objects.endpoints(service, [self.name]))
        address = self.control.address(service)
        # Releases up to 0.3 say "answering for".
        self.wait_for_line(f"(?:announcing|answering for) {address}")
        return address

    def close(self) -> None:
        """Ends the daemon as a planned stop, so that no Lease of its lingers."""
        self.process.end()

    def tail(self, count: int = 60) -> str:
        """The end of its log, for a person."""
        return self.process.tail(count)
