"""What lbd and MetalLB have in common as contenders: a bed with ten Services, and one process on each node."""

from __future__ import annotations

import ipaddress
import signal

from lab.lan import Host
from lab.order import twin

from ..bed import Bed
from .contender import Contender
from .prober import prepare

SERVICES = 10
POOL6 = "fd00:2::1:0/112"


class KubernetesContender(Contender):
    """One address of each family is probed."""

    bed: Bed

    def _serve(self) -> None:
        """Creates the Services, once the daemons run."""
        services = self.bed.services
        name, *_ = services.ensure(SERVICES)
        address = services.addresses[name]
        assert address is not None, f"{name} has no address"
        self.address = address
        self.address6 = twin(self.lan.nodes, address, map(str, ipaddress.IPv6Network(POOL6)))
        services.create(["six"], is_floor=False, ipFamilies=["IPv6"], loadBalancerIP=self.address6)
        services.create_endpoints(["six"], "IPv6")
        services.wait_served(["six"])
        for host in self.lan.nodes.values():
            prepare(host, self.address, self.address6)

    def join(self, host: Host) -> str:
        """By the pool's network."""
        address = self.bed.pool_network_address(host.number)
        host.namespace.ip("address", "add", f"{address}/16", "dev", "eth0")
        return address

    def set_server(self, serves: bool) -> None:
        """SIGSTOP to the API server, or SIGCONT."""
        if serves:
            self.bed.control.thaw()
        else:
            self.bed.control.freeze()

    def kill(self, host: Host) -> None:
        """SIGKILL."""
        self.processes[host.name].kill()

    def freeze(self, host: Host) -> None:
        """SIGSTOP."""
        self.processes[host.name].signal(signal.SIGSTOP)

    def thaw(self, host: Host) -> None:
        """SIGCONT."""
        self.processes[host.name].signal(signal.SIGCONT)

    def drain(self, host: Host) -> None:
        """By the node's label."""
        next(node for node in self.bed.nodes if node.host is host).exclude()

    def readmit(self, host: Host) -> None:
        """By the node's label."""
        next(node for node in self.bed.nodes if node.host is host).exclude(False)
