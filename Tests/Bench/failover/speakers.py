"""MetalLB in layer 2 mode with its default settings, from the user's own `controller` and `speaker`. Tried: 0.16.1.

The environment variable METALLB names their directory. They run as processes, with the admin's kubeconfig and the CRDs
of `lbd enroll`.
"""

from __future__ import annotations

import functools
import os
import re
import signal
import subprocess
from pathlib import Path

from lab import objects
from lab.kube import KubeControlPlane
from lab.lan import Host, Lan
from lab.node import Node
from lab.process import Process, Program
from lab.scope import Scope
from lab.waiting import eventually

NAME = "MetalLB"
REJOIN_SECONDS = 150
"""A speaker that was declared dead rejoins within a minute, and now and then needs a second attempt."""
_NAMESPACE = "metallb-system"
_PODS = f"/api/v1/namespaces/{_NAMESPACE}/pods"
_EVENT = re.compile(r'"node event":"Node(Join|Leave)","node name":"([^"]+)"')


def directory() -> Path | None:
    """Where the programs are; None if MetalLB is not to be measured."""
    return Path(name).resolve() if (name := os.environ.get("METALLB")) else None


def objection() -> str | None:
    """Why the programs cannot be measured."""
    if (folder := directory()) is None:
        return None
    for program in (folder / "controller", folder / "speaker"):
        if not (program.is_file() and os.access(program, os.X_OK)):
            return f"{program} is missing or not executable: set METALLB to a directory with MetalLB's two programs"
    return None


@functools.cache
def version() -> str:
    """From the speaker's first message. Without a configuration it then exits."""
    argv = ["unshare", "--net", "env", "-i", f"{directory()}/speaker"]
    done = subprocess.run(argv, text=True, capture_output=True, timeout=60)
    found = re.search(r'"version":"v?([^"]+)"', done.stdout + done.stderr)
    return found[1] if found else "of unknown version"


class Speaker(Node, Program):
    """The speaker of one node."""

    def __init__(self, lan: Lan, name: str, control: KubeControlPlane, folder: Path) -> None:
        super().__init__(lan, name, control, folder)
        argv = [
            f"{directory()}/speaker", f"--kubeconfig={control.kubeconfig_for('admin')}", f"--namespace={_NAMESPACE}",
            f"--node-name={name}", f"--pod-name=speaker-{name}", f"--ml-bindaddr={self.host.address}",
            "--ml-labels=app=speaker", f"--ml-secret-key-path={folder}",
        ]
        self.process = Process(f"speaker on {name}", self.host.namespace, argv, folder / f"{name}.log")
        self._started = 0

    @property
    def is_running(self) -> bool:
        """Whether the process runs."""
        return self.process.is_running

    def start(self) -> None:
        """Starts the process."""
        self._started = self.process.mark()
        self.process.start()

    def stop(self) -> None:
        """SIGTERM, as from the kubelet; returns when it has ended."""
        self.process.signal(signal.SIGTERM)
        self.process.wait()

    def members(self) -> set[str]:
        """The nodes in its memberlist, which only its log shows."""
        last = {name: event for event, name in _EVENT.findall("\n".join(self.process.lines(self._started)))}
        return {name for name, event in last.items() if event == "Join"}

    def close(self) -> None:
        """Ends the process."""
        self.process.end()

    def tail(self, count: int = 60) -> str:
        """The end of its log."""
        return self.process.tail(count)


class Speakers(Scope):
    """The controller, and a speaker on each node of the LAN, with one pool."""

    def __init__(self, control: KubeControlPlane, lan: Lan, folder: Path, pool: list[str]) -> None:
        self._control, self._lan, self._folder, self._pool = control, lan, folder / "metallb", pool

    def _begin(self) -> None:
        self._folder.mkdir()
        (self._folder / "secretkey").write_text(os.urandom(64).hex())
        self._configure()
        argv = [
            f"{directory()}/controller", f"--kubeconfig={self._control.kubeconfig_for('admin')}",
            f"--namespace={_NAMESPACE}", "--pod-name=controller", "--webhook-mode=disabled", "--disable-cert-rotation",
        ]
        self.controller = Process("controller", self._control.namespace, argv, self._folder / "controller.log")
        self._open.callback(self.controller.end)
        self.controller.start()
        self.nodes = {name: Speaker(self._lan, name, self._control, self._folder) for name in self._lan.nodes}
        for speaker in self.nodes.values():
            self._open.callback(speaker.close)
            speaker.start()
        self.wait_until_whole()

    def _configure(self) -> None:
        head = {"apiVersion": "metallb.io/v1beta1", "metadata": {"name": "bench", "namespace": _NAMESPACE}}
        group = f"/apis/metallb.io/v1beta1/namespaces/{_NAMESPACE}"
        pool = head | {"kind": "IPAddressPool", "spec": {"addresses": self._pool}}
        eventually("the pool is accepted", lambda: self._control.api("POST", f"{group}/ipaddresspools", pool))
        self._control.api("POST", f"{group}/l2advertisements", head | {"kind": "L2Advertisement"})
        # Each program reads its own Pod, and the speakers find each other by theirs.
        self._control.api("POST", _PODS, objects.pod("controller", _NAMESPACE, "controller", [*self._lan.nodes][0]))
        for name, host in self._lan.nodes.items():
            self._control.api("POST", _PODS, objects.pod(f"speaker-{name}", _NAMESPACE, "speaker", name))
            status = {"podIP": host.address, "podIPs": [{"ip": host.address}]}
            self._control.api("PATCH", f"{_PODS}/speaker-{name}/status", {"status": status})

    def is_whole(self) -> bool:
        """Whether each speaker runs and has all nodes in its memberlist."""
        return all(speaker.is_running and speaker.members() == set(self.nodes) for speaker in self.nodes.values())

    def wait_until_whole(self) -> None:
        """Waits for `is_whole`."""

        def check() -> bool:
            assert self.is_whole(), "\n".join(speaker.tail(10) for speaker in self.nodes.values())
            return True

        eventually("the speakers know each other", check, REJOIN_SECONDS, pause=0.5)

    def owner(self, client: Host, address: str) -> Speaker | None:
        """The only node that answers the client's ARP requests for the address."""
        argv = ["arping", "-c", "2", "-W", "0.1", "-w", "1", "-I", "eth0", "-S", client.address, address]
        found = set(re.findall(r"from ([0-9a-f:]{17})", client.namespace.run(*argv, check=False).stdout))
        return next((speaker for speaker in self.nodes.values() if found == {speaker.host.mac}), None)
