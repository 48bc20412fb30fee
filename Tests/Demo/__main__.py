"""Shows lbd at work on a home network made of network namespaces: enroll, a Service, and a power cut.

`sudo make demo` runs it. HOLD=1 keeps it up until Ctrl-C. KUBE=real uses etcd, kube-apiserver and kube-proxy instead of
the stand-in. The output fits into 60 lines. Exit status: 0 done, 1 a step failed, 2 cannot start, 130 interrupted.
"""

from __future__ import annotations

import contextlib
import os
import pty
import select
import shlex
import shutil
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import textwrap
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import TypeVar

from lab import objects
from lab.control import APIError, ControlPlane
from lab.dhcp import Dnsmasq
from lab.kube import KubeControlPlane, programs
from lab.kubelet import Kubelet
from lab.lan import Lan
from lab.node import LbdNode, lbd_binary
from lab.proxies import KubeProxies
from lab.requests import LATE_SECONDS, Outcome, request
from lab.scope import Scope, in_background
from lab.standin.control import StandInControlPlane
from lab.standin.health import healthy_proxies

TOOLS = ("curl", "dnsmasq", "ip", "kubectl", "nft")
REAL_TOOLS = ("iptables", "openssl")
PAGE_PORT = 7472
PAUSE_SECONDS = 0.02
"""The time between two requests of the client."""
LIMIT_SECONDS = 90
"""Ends a step that hangs."""
HOLD_HOURS = 12

ON = """\
#!/bin/sh
# Runs a command on a host of the demo.
case $#:$1 in
[01]:*) echo "usage: $0 HOST COMMAND..." >&2; exit 2 ;;
{cases}
*) echo "$0: the hosts are {hosts}" >&2; exit 2 ;;
esac
host=$1
shift
if [ "$1" = lbd ]; then
    shift
    set -- {binary} "$@" --config {directory}/"$host"/etc/lbd.yaml
fi
export no_proxy='*' NO_PROXY='*' PATH={path} HOME={directory} KUBECONFIG={kubeconfig}
exec ip netns exec "$namespace" "$@"
"""

T = TypeVar("T")


def say(text: str) -> None:
    """Prints a paragraph."""
    print(textwrap.fill(text, 100), flush=True)


def heading(title: str) -> None:
    """Prints the title of a step."""
    print(f"\n\033[1m{title}\033[0m" if sys.stdout.isatty() else f"\n{title}", flush=True)


def pause(seconds: float) -> None:
    """Sleeps, and raises KeyboardInterrupt after Ctrl-C. SIGINT is blocked elsewhere: see `main`."""
    # Not sigtimedwait: Python 3.11's reports a signal that never came if a wait is interrupted as its time ends.
    deadline = time.monotonic() + seconds
    while signal.SIGINT not in signal.sigpending():
        left = deadline - time.monotonic()
        if left <= 0:
            return
        time.sleep(min(left, 0.1))
    raise KeyboardInterrupt


def wait_for(what: str, look: Callable[[], T | None]) -> T:
    """Returns the first true result of `look`. A failed assertion in it counts as false."""
    deadline = time.monotonic() + LIMIT_SECONDS
    while time.monotonic() < deadline:
        pause(0.1)
        with contextlib.suppress(AssertionError):
            if found := look():
                return found
    raise RuntimeError(f"waited {LIMIT_SECONDS} s for {what}")


def losses(outcomes: list[Outcome], cut: float) -> str:
    """What the client experienced around a power cut at the instant `cut`."""
    lost = [one.begin - cut for one in outcomes if one.is_lost]
    late = [one.begin - cut for one in outcomes if one.is_late]
    last = f" The last began {max(0, *lost, *late):.2f} s after the cut." if lost or late else ""
    return f"Of {len(outcomes)} requests: {len(lost)} lost, {len(late)} late (over {LATE_SECONDS} s).{last}"


class Demo(Scope):
    """The network, the cluster and the steps. Everything is removed at the end of `with`."""

    def __init__(self, is_real: bool) -> None:
        self.is_real = is_real
        self.nodes: dict[str, LbdNode] = {}

    def _begin(self) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="lbd-demo-"))
        self._open.callback(shutil.rmtree, self.directory, ignore_errors=True)

    def show(self, host: str, command: str) -> str:
        """Prints a shell command, runs it on a host, and prints and returns its output."""
        pause(0)
        print(f"{host}$ {command}", flush=True)
        # lbd enroll writes its summary for people only to a terminal.
        reader, writer = pty.openpty()
        argv = ["timeout", str(LIMIT_SECONDS), "sh", "-c", f'sh "$0" {host} {command}', str(self.directory / "on")]
        with subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer) as child:
            os.close(writer)
            data = b""
            with open(reader, "rb", buffering=0) as terminal, contextlib.suppress(OSError):  # EIO is its end of file.
                while chunk := terminal.read(4096):
                    data += chunk
        output = data.decode(errors="replace")
        print("".join(f"  {line}\n" for line in output.splitlines() if line.strip()), end="", flush=True)
        assert child.returncode == 0, f"`{command}` exited with status {child.returncode}"
        return output

    def build(self) -> None:
        """Starts the network, the router, the control plane, and lbd and one pod on each node."""
        say("Starting a home network in network namespaces: a router (dnsmasq), a laptop, and three nodes")
        if self.is_real:
            say("that each run lbd and a web server pod. etcd, kube-apiserver and kube-proxy are real.")
        else:
            say("that each run lbd and a web server pod. Kubernetes is a stand-in (KUBE=real runs the real one).")
        self.lan = self._open.enter_context(Lan())
        self.router = Dnsmasq(self.lan, self.directory, "192.168.2.100", "192.168.2.199")
        # A ping before each offer blocks dnsmasq for 3 s, and lbd doctor may then miss its reply.
        self.router.options = ("--no-ping",)
        self._open.enter_context(self.router)
        plane = KubeControlPlane if self.is_real else StandInControlPlane
        self.control: ControlPlane = plane(self.lan.control, self.directory / "control")
        self._open.callback(self.control.close)
        pause(0)
        self.control.start()
        self.control.apply(*(objects.node(host) for host in self.lan.nodes.values()))
        self.data_path = self._open.enter_context(self.control.data_path(self.lan, self.directory))
        if not self.is_real:
            self._open.enter_context(healthy_proxies(self.lan))
        self._open.enter_context(Kubelet(self.lan, self.control))
        self._write_on()
        # Real nodes fetch this kubeconfig through lbd-join.socket, which needs systemd and a kubelet.
        admin = str(self.control.kubeconfig_for("admin"))
        settings = self.directory / "lbd.yaml"
        settings.write_text("{}\n")
        enrolled = self.lan.control.run(str(lbd_binary()), "enroll", "--kubeconfig", admin, "--config", str(settings))
        kubeconfig = self.directory / "kubeconfig"
        kubeconfig.touch(0o600)
        kubeconfig.write_text(enrolled.stdout)
        options = {"kubernetes": {"kubeconfig": str(kubeconfig)}}
        for name in self.lan.nodes:
            node = LbdNode(self.lan, name, self.control, self.directory, options)
            self._open.callback(node.kill)
            self.nodes[name] = node.start()
            metadata = {"namespace": "default", "name": f"web-{name}", "labels": {"app": "web"}}
            spec = {"nodeName": name, "containers": [{"name": "web", "image": "web"}]}
            self.control.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        wait_for("the nodes to find each other", self._is_whole)

    def _write_on(self) -> None:
        """Writes the script that runs a command on a host, for the steps and for the user."""
        hosts = {**self.lan.nodes, "laptop": self.lan.client}
        script = self.directory / "on"
        script.write_text(
            ON.format(
                cases="\n".join(f"*:{name}) namespace={host.namespace} ;;" for name, host in hosts.items()),
                hosts=", ".join(hosts),
                binary=shlex.quote(str(lbd_binary().absolute())),
                directory=shlex.quote(str(self.directory)),
                path=shlex.quote(os.environ["PATH"]),
                kubeconfig=shlex.quote(str(self.control.kubeconfig_for("admin"))),
            )
        )
        script.chmod(0o700)

    def _is_whole(self) -> bool:
        """Whether each daemon knows a leader and sees the others alive."""
        return all(
            node.status().get("leader") and list(node.group().values()) == ["alive"] * (len(self.nodes) - 1)
            for node in self.nodes.values()
        )

    def _owner(self) -> str | None:
        """The node that announces the Service's address, if all running daemons agree on a running one."""
        running = {name: node for name, node in self.nodes.items() if node.is_running}
        owners = {
            next((each.get("owner") for service in node.status()["services"] for each in service["addresses"]), None)
            for node in running.values()
        }
        return owners.pop() if len(owners) == 1 and owners <= running.keys() else None

    def _wait_for_pods(self) -> None:
        """Waits until the Service has an endpoint on each node and serves the laptop reliably."""
        count = len(self.nodes)
        for node in self.nodes.values():
            wait_for(f"{count} endpoints", lambda: node.assert_knows("default", "web", count))
        with self.lan.client.namespace.entered():
            wait_for(
                f"responses from {self.address}",
                lambda: not any(request(self.address, timeout=LATE_SECONDS).is_lost for _ in range(20)),
            )

    def serve(self) -> None:
        """Enrolls the cluster, creates a Service and requests its page."""
        first = next(iter(self.nodes))
        heading("1. Set up the cluster. Services get their addresses from the router.")
        self.show(first, "lbd enroll --dhcp")
        heading("2. Create a Service and use it.")
        self.show(first, "kubectl create service loadbalancer web --tcp=80:8080")
        self.address = wait_for("the Service's address", lambda: self.control.ingress("web"))[0]
        assert self.address in self.router.leases(), f"the router has no lease for {self.address}"
        self._wait_for_pods()
        self.show(first, "kubectl get service web")
        self.curl()
        self.show(first, "lbd status")

    def curl(self) -> None:
        """Requests the page from the laptop."""
        page = self.show("laptop", f"curl -sS {self.address}")
        assert page.startswith("hello from web-"), "the response is not from a pod"

    def cut_power(self) -> None:
        """Cuts the owner's power under a running client, and prints what the client lost."""
        self.dead = name = wait_for("an owner", self._owner)
        heading(f"3. Cut the power of {name}, which announces {self.address} and runs one of the three pods.")
        say(
            "Kubernetes needs about 50 s to notice. Until then kube-proxy would send a third of the requests to the "
            "dead pod. lbd moves the address and bypasses that pod."
        )

        # The pool's threads inherit the laptop's namespace.
        with self.lan.client.namespace.entered(), ThreadPoolExecutor(256) as pool:
            sent = []

            def send(count: int) -> None:
                for _ in range(count):
                    sent.append(pool.submit(request, self.address))
                    pause(PAUSE_SECONDS)

            send(50)
            cut = pool.submit(self._power_off, name)
            deadline = time.monotonic() + LIMIT_SECONDS
            while not cut.done():
                send(1)
            send(100)
            # These have had the time to finish.
            while not all(each.done() and not each.result().is_lost for each in sent[-75:-50]):
                assert time.monotonic() < deadline, f"requests to {self.address} keep failing"
                send(25)
        heir = wait_for("a new owner", self._owner)
        say(f"The laptop connects every {PAUSE_SECONDS * 1000:.0f} ms. {name} loses power, and {heir} takes over.")
        print(f"  {losses([each.result() for each in sent], cut.result())}", flush=True)
        self.curl()
        self.show(heir, "lbd status | sed -n '/unreachable/,/^$/p'")

    def _power_off(self, name: str) -> float:
        """Disconnects a node and its pod without a link event that could warn it, and kills its programs. Returns the
        instant of the cut."""
        instant = time.monotonic()
        self.lan.isolate(name)
        self.nodes[name].kill()
        if isinstance(self.data_path, KubeProxies):
            self.data_path.kill(name)
        return instant

    def hold(self) -> None:
        """Brings the dead node back, says how to look around, and waits for Ctrl-C."""
        name = self.dead
        self.lan.rejoin(name)
        self.data_path.renew()
        self.nodes[name].start()
        wait_for(f"{name} to rejoin", lambda: self._is_whole() and self._owner())
        wait_for("the bypass to end", lambda: all("bypasses" not in node.status() for node in self.nodes.values()))
        first = next(iter(self.nodes))
        port = self._relay_page(self.lan.nodes[first].address)
        on = f"sudo {shlex.quote(str(self.directory / 'on'))}"
        heading(f"{name} is back. Try these in a browser and in another terminal:")
        print(f"  http://127.0.0.1:{port}/   (its links to 192.168.2.x work only inside the demo)")
        for command in ("lbd doctor", "lbd status", "kubectl get services,pods"):
            print(f"  {on} {first} {command}")
        print(f"  {on} laptop curl -sS {self.address}")
        say(f"The demo stays up until you press Ctrl-C, for at most {HOLD_HOURS} hours.")
        with contextlib.suppress(KeyboardInterrupt):
            pause(HOLD_HOURS * 3600)

    def _relay_page(self, address: str) -> int:
        """Forwards a free loopback port of this machine to a node's page. Returns the port."""
        laptop = self.lan.client.namespace

        class Relay(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with contextlib.suppress(OSError):
                    with laptop.entered():
                        node = socket.create_connection((address, PAGE_PORT), LIMIT_SECONDS)
                    other = {node: self.request, self.request: node}
                    with node:
                        while ready := select.select(list(other), [], [], LIMIT_SECONDS)[0]:
                            if not (data := ready[0].recv(65536)):
                                return
                            other[ready[0]].sendall(data)

        server = self._open.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay))
        server.daemon_threads = True
        self._open.enter_context(in_background(server.serve_forever, server.shutdown))
        return server.server_address[1]


def obstacles(kind: str, hold: str) -> list[str]:
    """Why the demo cannot start."""
    if os.geteuid() != 0:
        return ["network namespaces need root: run sudo make demo"]
    tools = TOOLS + (REAL_TOOLS if kind == "real" else ())
    found = [f"{tool} is not installed" for tool in tools if shutil.which(tool) is None]
    if not lbd_binary().exists():
        found.append(f"{lbd_binary()} is missing: build it first, or set LBD_BINARY")
    if kind not in ("", "standin", "real"):
        found.append(f"KUBE={kind} is unknown: omit it, or use KUBE=real")
    if hold not in ("", "0", "1"):
        found.append(f"HOLD={hold} is unknown: omit it, or use HOLD=1")
    return found


def main() -> int:
    """Runs the demo and returns the exit status."""
    kind, hold = os.environ.get("KUBE", ""), os.environ.get("HOLD", "")
    # `su` without a dash keeps the user's PATH.
    os.environ["PATH"] = os.environ.get("PATH", os.defpath) + ":/usr/sbin:/sbin"
    # The demo's addresses exist only in its namespaces, where no proxy is reachable.
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = "*"
    if found := obstacles(kind, hold):
        print("demo: " + "; ".join(found), file=sys.stderr)
        return 2
    try:
        if kind == "real":
            programs()  # The first run downloads them, which Ctrl-C must be able to end.
        # Only `pause` takes Ctrl-C, so it cannot interrupt a half-made namespace or the cleanup. Children inherit this.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
        with Demo(kind == "real") as demo:
            try:
                demo.build()
                demo.serve()
                demo.cut_power()
                if hold == "1":
                    demo.hold()
                else:
                    heading("Try next:")
                    print("  sudo make demo HOLD=1    keep the demo up, to open its web page and run lbd doctor")
                    print("  sudo make install        install lbd on a node of your cluster (docs/install.md)")
            except (AssertionError, RuntimeError, APIError, subprocess.TimeoutExpired) as error:
                logs = "".join(f"{node.tail(15)}\n" for node in demo.nodes.values())
                print(f"\n{logs}The demo failed: {error}", file=sys.stderr)
                return 1
    except KeyboardInterrupt:
        print("\nThe demo was interrupted and has cleaned up.", file=sys.stderr)
        return 130
    print("The demo succeeded and has cleaned up.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
