"""A dual-stack cluster like k3s, whose pods die with their node: they are processes, and their traffic crosses the LAN.

No controller marks a Node as not ready, so Kubernetes lists a dead pod until a test says otherwise.
"""

from __future__ import annotations

import contextlib
import re
import shutil
import signal
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import kubelet, objects
from .cluster import Cluster
from .fixtures import running
from .flannel import POD_NETWORKS, PROGRAMS, Flannel, lan_addresses, pod_addresses
from .kube import KubeControlPlane
from .lan import Host
from .namespace import Namespace
from .network_policies import NetworkPolicies, Policy
from .node import UNPROBED
from .order import ranked
from .pools import POOL6
from .process import Process
from .proxies import KubeProxies
from .traffic import Flow
from .waiting import eventually

_PODS = "/api/v1/namespaces/default/pods"
_SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
POOLS = POOL6 + "- {name: routed, protocol: bgp, auto-assign: false, addresses: [10.9.0.0/24]}\n"

PORTS = [
    {"name": "tcp", "protocol": "TCP", "port": 80, "targetPort": 8080},
    {"name": "udp", "protocol": "UDP", "port": 53, "targetPort": 8080},
    {"name": "named", "protocol": "TCP", "port": 81, "targetPort": "own"},
]
"""The default ports of a Service. The port `own` has a different number on each node."""
STREAM_PORTS = [*PORTS, {"name": "quic", "protocol": "UDP", "port": 443, "targetPort": 8080}]
"""With a port for UDP streams, since a young flow to port 53 counts as a finished query."""
UDP_PORTS = [{"name": "udp", "protocol": "UDP", "port": 53, "targetPort": 8053}]
"""For a Service whose pods accept no TCP connection at its port."""


def _slices_of(service: str) -> str:
    return f"{_SLICES}?labelSelector=kubernetes.io/service-name%3D{service}"


def _own_port(host: Host) -> int:
    return 9000 + host.number


@dataclass(eq=False)
class EchoPod:
    """A pod that runs `lab.echo`."""

    name: str
    host: Host
    namespace: Namespace
    addresses: tuple[str, str]
    process: Process

    def start(self) -> None:
        """Starts the process unless it runs, and waits until it listens."""
        if not self.process.is_running:
            mark = self.process.mark()
            self.process.start()
            self.process.wait_for_line("listening", since=mark)


class PodCluster(Cluster):
    """All its pods and Services are in the namespace `default`."""

    control: KubeControlPlane
    data_path: KubeProxies
    flannel: Flannel

    def __init__(
        self, control: KubeControlPlane, folder: Path, proxy: str, has_overlay: bool, **settings: Any
    ) -> None:
        """`proxy` is `iptables-nft`, `iptables-legacy` or `nftables`. Pod traffic is routed, or uses VXLAN. Each
        lbd.yaml gets the `settings`."""
        super().__init__(control, folder, UNPROBED | settings)
        self._proxy = proxy
        self._backend = "legacy" if proxy == "iptables-legacy" else "nft"
        self._has_overlay = has_overlay
        self._free = [
            [f"192.168.2.{number}" for number in range(129, 250)],
            [f"fd00:2::{number:x}" for number in range(0x1000, 0x1100)],
        ]
        self._policies = NetworkPolicies(self._backend)
        self.echo_pods: dict[str, EchoPod] = {}
        self.server: str | None = None
        """The node that is the only server, if a test names one: the control plane loses power with it."""

    def start_kubernetes(self) -> None:
        """The pod network and kube-proxy. There is no kubelet, which would end a terminating pod at once."""
        self.lan.switch.ip("address", "add", "fd00:2::1/64", "dev", "lan", "nodad")
        for host in (self.lan.client, *self.lan.nodes.values()):
            host.namespace.ip("address", "add", f"{lan_addresses(host)[1]}/64", "dev", "eth0", "nodad")
            host.namespace.ip("-6", "route", "add", "default", "via", "fd00:2::1")
        assert Path("/proc/sys/net/bridge").exists(), "the pod network needs br_netfilter: run `modprobe br_netfilter`"
        self.flannel = Flannel(self.lan, self._backend, self._has_overlay)
        for host in self.lan.nodes.values():
            # A stale UDP entry must not expire by itself during a test.
            host.namespace.sysctl("net.netfilter.nf_conntrack_udp_timeout", 600)
            self.flannel.start(host)
            addresses = [{"type": "InternalIP", "address": address} for address in lan_addresses(host)]
            self.control.api("PATCH", f"/api/v1/nodes/{host.name}/status", {"status": {"addresses": addresses}})
        tools = self.folder / "tools"
        tools.mkdir()
        for name in PROGRAMS:
            for suffix in ("", "-save", "-restore"):
                (tools / f"{name}{suffix}").symlink_to(str(shutil.which(f"xtables-{self._backend}-multi")))
        options = [f"--proxy-mode={self._proxy.partition('-')[0]}", f"--cluster-cidr={','.join(POD_NETWORKS)}"]
        proxies = KubeProxies(self.control, self.lan, self.folder, options, tools, can_lag=True)
        self.data_path = self._open.enter_context(proxies)

    # What the tests make

    def add_pod(self, name: str, node: str, **spec: Any) -> EchoPod:
        """A ready pod that listens on 8080, 8081 and its port `own`, and by UDP alone on 8053."""
        host = self.lan.nodes[node]
        pod = self.echo_pods[name] = EchoPod(name, host, *self._sandbox(name, host, None))
        pod.start()
        manifest = objects.pod(name, "default", name, node)
        manifest["spec"]["containers"][0]["ports"].append({"name": "own", "containerPort": _own_port(host)})
        manifest["spec"] |= spec
        self.control.apply(manifest)
        self.set_ready(pod, True)
        return pod

    def _sandbox(self, name: str, host: Host, number: int | None) -> tuple[Namespace, tuple[str, str], Process]:
        """A pod's namespace, addresses and process, which is not started yet."""
        place, mtu = self.lan.add_pod(host.name, name, number), self.flannel.mtu
        addresses = pod_addresses(host, int(place.address.rpartition(".")[2]))
        commands = [
            f"link set eth0 mtu {mtu}",
            f"address add {addresses[1]}/64 dev eth0 nodad",
            f"route add ::/0 via {pod_addresses(host, 1)[1]}",
        ]
        place.namespace.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")
        host.namespace.ip("link", "set", place.link, "mtu", str(mtu), "type", "bridge_slave", "hairpin", "on")
        echo = str(Path(__file__).with_name("echo.py"))
        argv = [sys.executable, "-IS", echo, name, "8080", "8081", "8053/udp", str(_own_port(host))]
        process = Process(name, place.namespace, argv, self.folder / f"{name}.log")
        self._open.callback(process.kill)
        return place.namespace, addresses, process

    def set_ready(self, pod: EchoPod, is_ready: bool) -> None:
        """Writes the pod's status, with its present addresses."""
        path = f"{_PODS}/{pod.name}"
        status = kubelet.status(self.control.get(path), pod.host, pod.addresses[0], is_ready)
        status["status"]["podIPs"] = [{"ip": address} for address in pod.addresses]
        self.control.api("PATCH", f"{path}/status", status)
        self._policies.note(pod.name, pod.host, pod.addresses)

    def set_policy(self, policy: Policy | None, pods: Iterable[EchoPod]) -> None:
        """Replaces the NetworkPolicy of these pods, or removes it."""
        self._policies.apply(policy, [pod.name for pod in pods])

    def terminate(self, pod: EchoPod) -> None:
        """Deletes the pod with a long grace period, in which it still serves."""
        self.control.api("DELETE", f"{_PODS}/{pod.name}?gracePeriodSeconds=3600")

    def delete_pod(self, pod: EchoPod) -> None:
        """The pod ends, and Kubernetes forgets it."""
        self.control.delete(f"{_PODS}/{pod.name}?gracePeriodSeconds=0")
        self.set_policy(None, [pod])
        pod.process.kill()
        if pod.name in pod.host.pods:
            self.lan.remove_pod(pod.host.pods[pod.name])
        del self.echo_pods[pod.name]

    def select(self, service: str, pods: Iterable[EchoPod]) -> None:
        """Labels these pods for a Service."""
        for pod in pods:
            self.control.api("PATCH", f"{_PODS}/{pod.name}", {"metadata": {"labels": {service: "yes"}}})

    def add_service(self, name: str, pods: Iterable[EchoPod], owner: str | None = None, **spec: Any) -> objects.Json:
        """A dual-stack Service of these pods, as the API server stored it. With `owner` it is a LoadBalancer whose
        addresses go to that node first, unless only others have a pod, and has them when this returns."""
        pods = list(pods)
        # The addresses go to the node whose pod is listed first, and the port `own` gives each node its own slice.
        first = [pod for pod in pods if pod.host.name == owner] or pods
        self.select(name, first)
        spec = {
            "type": "LoadBalancer" if owner else "ClusterIP", "selector": {name: "yes"}, "ports": PORTS,
            "ipFamilyPolicy": "RequireDualStack",
        } | spec
        if owner:
            wanted = [next(each for each in free if ranked(self.nodes, each)[0] == owner) for free in self._free]
            for free, address in zip(self._free, wanted):
                free.remove(address)
            spec["annotations"] = spec.get("annotations", {}) | {"metallb.io/loadBalancerIPs": ",".join(wanted)}
        self.control.api("POST", objects.SERVICES, objects.service(name, **spec))
        if spec["type"] == "LoadBalancer":
            self.control.address(name)
        stored: objects.Json = self.control.get(f"{objects.SERVICES}/{name}")
        if first != pods:
            families = set(stored["spec"]["ipFamilies"])
            eventually(f"the endpoints of {name}", lambda: self._listed_families(name) == families, pause=0.02)
            self.select(name, [pod for pod in pods if pod not in first])
        return stored

    def delete_service(self, name: str) -> None:
        """Deletes a Service of `add_service`. Its addresses are used again when all others have been."""
        path = f"{objects.SERVICES}/{name}"
        wanted = self.control.get(path)["metadata"].get("annotations", {}).get("metallb.io/loadBalancerIPs")
        self.control.api("DELETE", path)
        # There is no garbage collector.
        self.control.api("DELETE", _slices_of(name))
        for free, address in zip(self._free, wanted.split(",") if wanted else []):
            free.append(address)

    def _listed_families(self, service: str) -> set[str]:
        slices = self.control.get(_slices_of(service))["items"]
        return {each["addressType"] for each in slices if each["endpoints"]}

    def add_ingress(self, service: str) -> None:
        """An Ingress with this Service's port 80 as its backend."""
        backend = {"service": {"name": service, "port": {"number": 80}}}
        path = {"path": "/", "pathType": "Prefix", "backend": backend}
        ingress = {"metadata": {"name": service}, "spec": {"rules": [{"http": {"paths": [path]}}]}}
        self.control.api("POST", "/apis/networking.k8s.io/v1/namespaces/default/ingresses", ingress)

    # Faults

    def stop_pods(self, node: str) -> None:
        """Kills the processes of a node's pods."""
        for pod in self.echo_pods.values():
            if pod.host.name == node:
                pod.process.kill()

    def kill_k3s(self, node: str) -> None:
        """As k3s-killall.sh: k3s and the pods end, and kube-proxy's rules, `cni0` and flannel's devices are deleted."""
        host = self.lan.nodes[node]
        self.stop_pods(node)
        self.data_path.remove(node)
        for place in list(host.pods.values()):
            self.lan.remove_pod(place)
        host.namespace.ip("link", "delete", "cni0")
        self.flannel.stop(host)
        if node == self.server:
            self.control.stop()

    @contextlib.contextmanager
    def hung(self, node: str, with_lbd: bool) -> Iterator[None]:
        """Inside, the node's pods and kube-proxy do not run, as after an error of its SD card. Its kernel does."""
        processes = [pod.process for pod in self.echo_pods.values() if pod.host.name == node]
        processes += [self.data_path.process(node), *[self.nodes[node].process] * with_lbd]
        with contextlib.ExitStack() as undo:
            for process in processes:
                process.signal(signal.SIGSTOP)
                undo.callback(process.signal, signal.SIGCONT)
            yield

    def power_off(self, node: str) -> None:
        """The node leaves both networks, and then lbd and the pods end."""
        if node == self.server:
            self.lan.set_control_power(False)
        self.lan.isolate(node)
        self.nodes[node].kill()
        self.stop_pods(node)
        if node == self.server:
            self.control.stop()

    def power_on(self, node: str) -> None:
        """The host and lbd are back, but not yet the pods. Unlike after `boot`, the kernel has kept its state."""
        if node == self.server:
            self.lan.set_control_power(True)
        self.lan.rejoin(node)
        if not self.nodes[node].is_running:
            self.nodes[node].start()

    def boot(self, node: str) -> None:
        """After `power_off`: the host and lbd are back, with nothing of what was in memory, and without forwarding.
        The steps that follow on a real node are `start_k3s`, `flannel.publish`, `recreate` and `set_ready`."""
        host = self.lan.nodes[node]
        self.data_path.kill(node)
        for place in list(host.pods.values()):
            self.lan.remove_pod(place)
        self.flannel.forget(host)
        host.namespace.run("nft", "flush", "ruleset")
        if self._backend == "legacy":
            for program in PROGRAMS:
                host.namespace.run(f"{program}-legacy-restore", "--wait", stdin="*filter\nCOMMIT\n*nat\nCOMMIT\n")
        host.namespace.run("conntrack", "--flush")
        host.namespace.ip("neighbour", "flush", "all")
        runtime = Path(self.nodes[node].settings["runtime"])
        shutil.rmtree(runtime)
        runtime.mkdir()
        self.power_on(node)
        # systemd starts k3s only after that.
        eventually(f"lbd on {node} is ready", self.nodes[node].status)

    def start_k3s(self, node: str) -> None:
        """After `boot` or `kill_k3s`: the API server if this is the server, then flannel, kube-proxy and the policies.
        They all work with the pods that the API still lists."""
        host = self.lan.nodes[node]
        self.lan.add_pod_bridge(host)
        if node == self.server:
            self.control.start()
        self.flannel.start(host)
        self.data_path.start(node)
        eventually(f"kube-proxy's rules on {node}", lambda: self._has_proxy_rules(node))
        self._policies.write(host)

    def _has_proxy_rules(self, node: str) -> bool:
        rules = self.proxy_rules(node)
        if self._proxy == "nftables":
            return rules.count(" kube-proxy {") == len(PROGRAMS)
        return rules.count("-A KUBE-POSTROUTING -j MARK") == len(PROGRAMS)

    def recreate(self, pod: EchoPod, addresses: tuple[str, str] | None = None, starts: bool = True) -> None:
        """After `boot`: the pod runs again, with new addresses or with these, which a pod of its node has had. The API
        lists the old ones until `set_ready`. Unless it `starts`, its ports stay closed until `EchoPod.start`."""
        number = int(addresses[0].rpartition(".")[2]) if addresses else None
        pod.namespace, pod.addresses, pod.process = self._sandbox(pod.name, pod.host, number)
        if starts:
            pod.start()

    @contextlib.contextmanager
    def radio(self, node: str, falls_back: bool = False) -> Iterator[None]:
        """Inside, the node also has Wi-Fi: see `Lan.radio`."""
        with self.lan.radio(node, falls_back):
            self.flannel.add_radio_routes(self.lan.nodes[node])
            yield

    # What the tests see

    def proxy_rules(self, node: str) -> str:
        """The node's NAT rules of both families, among which are kube-proxy's."""
        run = self.lan.nodes[node].namespace.run
        if self._proxy == "nftables":
            return "".join(run("nft", f"list table {each} kube-proxy", check=False).stdout for each in ("ip", "ip6"))
        return "".join(run(f"{program}-{self._backend}-save", "-t", "nat").stdout for program in PROGRAMS)

    def wait_for_proxies(self, present: Iterable[str] = (), absent: Iterable[str] = ()) -> None:
        """Waits until each kube-proxy leads to the `present` pod addresses, and to none of the `absent` ones."""
        present, absent = set(present), set(absent)

        def has_caught_up(node: str) -> bool:
            # In nftables, the empty chain of an old endpoint stays for a while.
            found = set(re.findall(r"(?i)dnat .*?(10\.244\.\d+\.\d+|fd00:244:\d+::\d+)", self.proxy_rules(node)))
            assert present <= found and not absent & found, found
            return True

        for node in self.nodes:
            eventually(f"kube-proxy on {node} has caught up", lambda: has_caught_up(node), pause=0.5)

    def tables(self, node: str) -> set[str]:
        """The families in which the node has an nftables table of lbd."""
        listed = self.lan.nodes[node].namespace.run("nft", "list", "tables").stdout
        return {line.split()[1] for line in listed.splitlines() if line.endswith(" lbd")}

    def bypasses(self, node: str) -> dict[tuple[str, str], tuple[str, str]]:
        """The cause and state in a node's status, by the Service's name and the failed node."""
        return {
            (each["service"].removeprefix("default/"), each["node"]): (each["cause"], each["state"])
            for each in self.nodes[node].status().get("bypasses", [])
        }

    def wait_for_bypass(self, nodes: Iterable[str], failed: str, *services: str, cause: str = "unreachable") -> None:
        """Waits until each of these nodes reports that the Services bypass the failed node."""

        def is_reported(node: str) -> bool:
            found = self.bypasses(node)
            assert all(found.get((service, failed)) == (cause, "bypassed") for service in services), found
            return True

        for node in nodes:
            eventually(f"{node} bypasses {failed}", lambda: is_reported(node), pause=0.05)


def wait_for_pods(flow: Flow, pods: Iterable[EchoPod]) -> None:
    """Waits until new connections reach exactly these pods, and none fails."""
    names = {pod.name for pod in pods}

    def is_reached() -> bool:
        assert (found := flow.pods(timeout=1)) == names, found
        return True

    # A SYN that comes before kube-proxy's rule leaves a conntrack entry without NAT, which swallows the next SYN from
    # its port.
    eventually(f"{flow} is served", lambda: flow.from_unused_port().ask(timeout=1))
    eventually(f"{flow} reaches {sorted(names)}", is_reached)


def load_balancer_addresses(service: objects.Json) -> list[str]:
    """The addresses in a Service's status, IPv4 first."""
    return sorted(each["ip"] for each in service["status"]["loadBalancer"]["ingress"])


def dual_stack_control(folder: Path) -> contextlib.AbstractContextManager[KubeControlPlane]:
    """A running control plane whose Services have both families."""

    def make(namespace: Namespace) -> KubeControlPlane:
        control = KubeControlPlane(namespace, folder / "control")
        control.server.argv.append("--service-cluster-ip-range=10.96.0.0/16,fd00:96::/112")
        assert control.version >= (1, 31), "this needs a current Kubernetes: install micromamba, and run it again"
        return control

    return running(make)


@contextlib.contextmanager
def pod_cluster(
    folder: Path, proxy: str = "iptables-nft", has_overlay: bool = True, **settings: Any
) -> Iterator[PodCluster]:
    """A running cluster with its own control plane."""
    with (
        dual_stack_control(folder) as control,
        contextlib.closing(PodCluster(control, folder, proxy, has_overlay, **settings)) as cluster,
    ):
        cluster.start()
        cluster.pools(POOLS)
        cluster.wait_fit()
        yield cluster
