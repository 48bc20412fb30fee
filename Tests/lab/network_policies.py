"""Enforces NetworkPolicies as the controller of k3s does. The tests call it; it does not watch the API server."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from .flannel import PROGRAMS
from .lan import Host

_MARK = "0x10000/0x10000"
_HOOKS = ("INPUT", "FORWARD", "OUTPUT")


@dataclass(frozen=True)
class Policy:
    """Denies all that it does not allow. A port is written like `tcp/8080`."""

    ingress: tuple[str, ...] = ()
    """The pod's open ports."""
    sources: tuple[str, ...] | None = None
    """The addresses or networks that they are open to; None for all."""
    egress: tuple[str, ...] | None = None
    """The ports that the pod may connect to, after a Service's translation; None for all."""


class NetworkPolicies:
    """A chain for each pod that has a policy, at the addresses that the API lists, whether or not the pod is there."""

    def __init__(self, backend: str) -> None:
        """`backend` is that of iptables: `nft` or `legacy`."""
        self._backend = backend
        self._listed: dict[str, tuple[Host, tuple[str, str]]] = {}
        self._policies: dict[str, Policy] = {}

    def note(self, pod: str, host: Host, addresses: tuple[str, str]) -> None:
        """The API now lists the pod with these addresses."""
        self._listed[pod] = (host, addresses)
        if pod in self._policies:
            self.write(host)

    def apply(self, policy: Policy | None, pods: Iterable[str]) -> None:
        """Replaces the policy of these pods, or removes it."""
        pods = [pod for pod in pods if policy != self._policies.get(pod)]
        for pod in pods:
            self._policies.pop(pod, None)
            if policy is not None:
                self._policies[pod] = policy
        for host in {self._listed[pod][0] for pod in pods}:
            self.write(host)

    def write(self, host: Host) -> None:
        """Writes a node's rules in one transaction for each family, and puts them before kube-proxy's."""
        for family, program in enumerate(f"{name}-{self._backend}" for name in PROGRAMS):
            present = host.namespace.run(f"{program}-save", "-t", "filter").stdout
            chains, rules = [f"KUBE-ROUTER-{hook}" for hook in _HOOKS], []
            for hook in _HOOKS:
                if f"-A {hook} -j KUBE-ROUTER-{hook}\n" in present:
                    rules.append(f"-D {hook} -j KUBE-ROUTER-{hook}")
                rules.append(f"-I {hook} -j KUBE-ROUTER-{hook}")
            for number, (pod, (place, addresses)) in enumerate(self._listed.items()):
                if place is host and pod in self._policies:
                    chains.append(f"KUBE-POD-FW-{number}")
                    rules += _pod_rules(chains[-1], addresses[family], self._policies[pod])
            lines = ["*filter", *(f":{chain} -" for chain in chains), *rules, "COMMIT"]
            host.namespace.run(f"{program}-restore", "--wait", "--noflush", stdin="\n".join(lines) + "\n")


def _to_port(port: str) -> str:
    protocol, number = port.split("/")
    return f"-p {protocol} --dport {number}"


def _pod_rules(chain: str, address: str, policy: Policy) -> list[str]:
    sources = [f"-s {each}" for each in policy.sources or () if (":" in each) == (":" in address)]
    allowed = [
        f"{source} -d {address} {_to_port(port)}"
        for source in ([""] if policy.sources is None else sources)
        for port in policy.ingress
    ]
    allowed += [f"-s {address} {_to_port(port)}" for port in policy.egress or ()]
    own = [
        "-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
        *["-p ipv6-icmp -m hl --hl-eq 255 -j ACCEPT"] * (":" in address),  # Neighbour discovery.
        f"-d {address} -m addrtype --src-type LOCAL -j ACCEPT",
        *(f"{match} -j MARK --set-xmark {_MARK}" for match in allowed),
        # The default of REJECT is "port unreachable", which a client cannot tell from a closed port.
        f"-m mark ! --mark {_MARK} -j REJECT",
        "-j MARK --set-xmark 0/0x10000",
    ]
    jumps = [f"-A KUBE-ROUTER-{hook} -d {address} -j {chain}" for hook in ("FORWARD", "OUTPUT")]
    if policy.egress is not None:
        jumps += [f"-A KUBE-ROUTER-{hook} -s {address} -j {chain}" for hook in _HOOKS]
    return [*(f"-A {chain} {rule}" for rule in own), *jumps]
