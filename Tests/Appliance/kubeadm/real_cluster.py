"""A cluster that kubeadm makes: real kubelets with TLS bootstrap, containerd, static Pods and kube-proxy.

Each node is a machine that boots. Its kubelet cannot run in there, so it runs beside it: in the same network, and with
the same /etc/kubernetes and the same certificates."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from pathlib import Path

import yaml
from images import pack
from lab.cache import cached
from lab.lan import NODES, Host, Lan
from lab.objects import Json
from lab.process import Process
from lab.scope import Scope
from lab.waiting import HANG_SECONDS, eventually
from rig import hang
from rig.machine import Machine, base_root

GREETING = "hello from"
WEB_IMAGE = "lab.invalid/web:1"
"""Serves the greeting and the name of its Pod at port 80."""
PYTHON_IMAGE = "lab.invalid/python:1"
"""This Python without its standard library, which a Pod has to mount."""

_HERE = Path(__file__).parent
_KERNEL = (
    "vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys",
    "kernel/keys/root_maxbytes",
)
"""What a kubelet sets for the whole machine."""
_CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
restrict_oom_score_adj = true
sandbox_image = "lab.invalid/pause:1"
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/var/lib/cni.d" }
registry = { config_path = "/var/lib/registries" }
"""


def _control_groups() -> set[Path]:
    return {group for group in Path("/sys/fs/cgroup").glob("**/k8s.io/*") if group.is_dir()}


def _remove_control_groups(kept: set[Path]) -> None:
    """Containers that end with their containerd leave theirs. The kernel removes none that is in use."""
    for group in _control_groups() - kept:
        with suppress(OSError):
            group.rmdir()


class RealCluster(Scope):
    """Has its control plane on gooseberry from `with` on; other nodes `join`."""

    def __init__(self, lan: Lan, folder: Path) -> None:
        self._lan = lan
        self._folder = folder
        self._programs = cached(_HERE / "programs.sh")
        self._environment = os.environ | {"PATH": f"{self._programs}:{os.environ['PATH']}"}
        self._nodes: dict[str, subprocess.Popen[bytes]] = {}
        self._leaders: dict[str, str] = {}
        self.machines: dict[str, Machine] = {}

    def _begin(self) -> None:
        self._foreign_groups = _control_groups()
        self._open.callback(_remove_control_groups, self._foreign_groups)
        for setting in (Path("/proc/sys", name) for name in _KERNEL):
            self._open.callback(setting.write_text, setting.read_text())
        version = subprocess.check_output([self._programs / "kubeadm", "version", "-o", "short"], text=True).strip()
        self._pack_images(version)
        host = self._lan.nodes[NODES[0]]
        # kubeadm's own wants a newer etcd.
        argv = [str(self._programs / "etcd"), f"--data-dir={self._folder}/etcd"]
        self._etcd = Process("etcd", host.namespace, argv, self._folder / "etcd.log")
        self._open.callback(self._etcd.kill)
        self._etcd.start()
        self._add(host)
        cluster = {
            "apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "ClusterConfiguration", "kubernetesVersion": version,
            "imageRepository": "lab.invalid", "etcd": {"external": {"endpoints": ["http://127.0.0.1:2379"]}},
        }
        # The kubelets share this machine's control groups and its disk.
        kubelet = {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": "cgroupfs",
            "cgroupsPerQOS": False, "enforceNodeAllocatable": ["none"], "failSwapOn": False,
            "imageGCHighThresholdPercent": 100, "evictionHard": {"nodefs.available": "0%"},
        }
        config = self._folder / "kubeadm.yaml"
        config.write_text(yaml.safe_dump_all([cluster, kubelet]))
        self._run(host.name, f"kubeadm init --config={config} --skip-phases=preflight,addon")
        self._wait_ready(host.name)

    def join(self, name: str) -> Machine:
        """One more node, as docs/install.md has it join."""
        self._add(self._lan.nodes[name])
        command = self.admin("kubeadm token create --print-join-command").strip()
        self._run(name, f"{command} --ignore-preflight-errors=all")
        self._wait_ready(name)
        return self.machines[name]

    def admin(self, command: str) -> str:
        """What a command prints that has the admin's kubeconfig."""
        return self._run(NODES[0], f"KUBECONFIG=/etc/kubernetes/admin.conf KUBECACHEDIR=/run/kube {command}")

    def apply(self, *items: Json) -> None:
        """Creates or changes these objects."""
        manifest = json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
        self.admin(f"sh -c {shlex.quote(f'printf %s {shlex.quote(manifest)} | kubectl apply --filename=-')}")

    def end_pod(self, pod: str, node: str) -> None:
        """Kills a terminating Pod's containers, as the end of its grace period would, and waits until it is gone. The
        kubelet does not shorten a grace period that it is waiting for."""
        labels = f'labels."io.kubernetes.pod.name"=={pod},labels."io.cri-containerd.kind"==container'
        ctr = "ctr --namespace=k8s.io"
        self._run(node, f"{ctr} containers list --quiet '{labels}' | xargs -n1 {ctr} tasks kill --signal=KILL")
        eventually(f"{pod} is gone", lambda: not self.admin(f"kubectl get pod {pod} --ignore-not-found"), pause=1)

    def ctr(self, node: str, arguments: str) -> str:
        """What containerd's own client prints on a node."""
        return self._run(node, f"ctr --namespace=k8s.io {arguments}")

    def add_image(self, node: str, tag: str, program: Path, *arguments: str) -> None:
        """Gives one node an image that runs the program."""
        archive = self._folder / "image.tar"
        pack(archive, tag, program, *arguments)
        self.ctr(node, f"images import {archive}")

    def allow_plain_http(self, registry: str) -> None:
        """Lets each node pull from this host and port without TLS."""
        for name in self.machines:
            folder = self._folder / name / "lib/registries" / registry
            folder.mkdir(parents=True, exist_ok=True)
            (folder / "hosts.toml").write_text(f'server = "http://{registry}"\n[host."http://{registry}"]\n')

    @contextmanager
    def resolving_by(self, node: str, address: str) -> Iterator[None]:
        """Makes that address the node's only resolver: its machine's, and that of its containerd."""
        path, machine = "/etc/resolv.conf", self.machines[node]
        change = f"touch {path}; mv {path} {path}.kept; echo nameserver {address} >{path}"
        self._run(node, change)
        machine.shell(change)
        try:
            yield
        finally:
            self._run(node, f"mv {path}.kept {path}")
            machine.shell(f"mv {path}.kept {path}")

    @contextmanager
    def without_pause_image(self, node: str) -> Iterator[None]:
        """Inside, the node can make no sandbox for a new Pod."""
        self.ctr(node, "images remove lab.invalid/pause:1")
        try:
            yield
        finally:
            self.ctr(node, f"images import {self._folder}/images/pause")

    def hung(self, name: str) -> AbstractContextManager[None]:
        """Inside, the node's kubelet, containerd, kube-proxy and Pods do not run. Its machine does."""
        return hang.stopped(int(self._leaders[name]))

    def power_off(self, name: str) -> None:
        """Kills all that runs on an isolated node. Its network namespace outlasts that, so it is emptied here."""
        self.machines[name].cut_power()
        # Its parent ends when all of its descendants have.
        os.kill(int(self._leaders[name]), signal.SIGKILL)
        self._nodes[name].wait(HANG_SECONDS)
        # The next kubelet would spend seconds on each.
        _remove_control_groups(self._foreign_groups)
        if name == NODES[0]:
            self._etcd.kill()
        namespace = self._lan.nodes[name].namespace
        # A connection that has something to send keeps a dead Pod's namespace, whose kernel would still reply.
        for link in json.loads(namespace.ip("-json", "link", "show", "master", "cni0")):
            namespace.run("ip", "link", "delete", link["ifname"], check=False)
        namespace.run("nft", "flush", "ruleset")
        namespace.run("conntrack", "--flush")
        namespace.ip("neighbour", "flush", "all")

    def power_on(self, name: str) -> None:
        """Boots a node after `power_off`. lbd starts first, and the kubelet gives the Pods new addresses."""
        self.machines[name].boot()
        if name == NODES[0]:
            self._etcd.start()
        self._start_kubernetes(self._lan.nodes[name])

    def _wait_ready(self, name: str) -> None:
        eventually(f"the Node {name}", lambda: self.admin(f"kubectl wait --for=condition=Ready node/{name}"), 120, 1)

    def _pack_images(self, version: str) -> None:
        images = self._folder / "images"
        images.mkdir()
        self._open.callback(shutil.rmtree, images)
        busybox = Path(shutil.which("busybox") or "busybox")
        pack(images / "pause", "lab.invalid/pause:1", busybox, "sleep", "86400")
        serve = f"echo {GREETING} $HOSTNAME >index.html; exec busybox httpd -f"
        pack(images / "web", WEB_IMAGE, busybox, "sh", "-c", serve)
        pack(images / "python", PYTHON_IMAGE, Path(sys.executable).resolve())
        for name in ("kube-apiserver", "kube-controller-manager", "kube-scheduler"):
            pack(images / name, f"lab.invalid/{name}:{version}", self._programs / name)

    def _add(self, host: Host) -> None:
        own = self._folder / host.name
        for part in ("etc", "etc-work", "kubernetes", "log", "lib/cni.d", "lib/kubelet/pki"):
            (own / part).mkdir(parents=True)
        self._open.callback(shutil.rmtree, own / "lib", ignore_errors=True)
        (own / "containerd.toml").write_text(_CONTAINERD)
        addresses = {"type": "host-local", "subnet": f"{host.pod_network}.0/24", "routes": [{"dst": "0.0.0.0/0"}]}
        network = {"cniVersion": "0.4.0", "name": "lab", "type": "bridge", "isGateway": True, "ipam": addresses}
        (own / "lib/cni.d/lab.conf").write_text(json.dumps(network))
        self._start_kubernetes(host)
        for image in (self._folder / "images").glob("*" if host.name == NODES[0] else "[pw]*"):
            self._run(host.name, f"ctr --namespace=k8s.io images import {image}")

        shared = {"/etc/kubernetes": own / "kubernetes", "/var/lib/kubelet/pki": own / "lib/kubelet/pki"}
        machine = self.machines[host.name] = Machine(host, base_root(), own, shared)
        self._open.callback(machine.close)
        machine.write("/etc/hostname", f"{host.name}\n")
        machine.write("/etc/cloud/cloud-init.disabled", "")
        machine.boot()

    def _start_kubernetes(self, host: Host) -> None:
        own = self._folder / host.name
        (own / "log/containerd").unlink(missing_ok=True)
        # Not by `ip netns exec`, which hides the control groups.
        enter = ["nsenter", f"--net=/run/netns/{host.namespace.name}", "unshare", "--mount-proc", "--uts", "--pid"]
        node = subprocess.Popen([*enter, "--kill-child", _HERE / "node.sh", host.name], cwd=own, env=self._environment)
        self._nodes[host.name] = node
        self._open.callback(node.wait)
        self._open.callback(node.kill)
        eventually("its mounts", (own / "log/containerd").exists)
        self._leaders[host.name] = subprocess.check_output(["pgrep", "-P", str(node.pid)], text=True).strip()
        eventually("containerd", lambda: self._run(host.name, "ctr version"), 30)

    def _run(self, name: str, command: str) -> str:
        enter = ["nsenter", f"--target={self._leaders[name]}", "--mount", "--uts", "--pid", "--net"]
        done = subprocess.run(
            [*enter, "sh", "-c", command], env=self._environment, text=True, capture_output=True, timeout=300
        )
        assert done.returncode == 0, f"on {name}: {command}\n{done.stdout}{done.stderr}"
        return done.stdout
