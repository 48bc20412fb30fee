"""`hostAddresses`: one address for the API servers of three nodes, and one for the DNS servers of two hosts.

Both are set up as docs/virtual-ip.md says."""

from __future__ import annotations

import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest
from lab.certificates import Authority
from lab.hosts import API_ADDRESS as API
from lab.hosts import API_PAGE, DNS_PAGE, Hosts
from lab.hosts import DNS_ADDRESS as DNS
from lab.lan import NODES, Host
from lab.process import Process
from lab.servers import Servers
from lab.waiting import eventually

# The API server of three nodes


@pytest.fixture
def plane(tmp_path: Path) -> Iterator[Hosts]:
    """Three hosts for a control plane."""
    with Hosts(API_PAGE, API, NODES, tmp_path) as hosts:
        yield hosts


@pytest.fixture
def servers(plane: Hosts, tmp_path: Path) -> Iterator[Servers]:
    """Their etcd members and API servers; none runs at first."""
    with Servers(list(plane.lan.nodes.values()), tmp_path / "servers", API) as found:
        yield found


def is_served(plane: Hosts, servers: Servers) -> bool:
    """A client gets `ok` from the address."""
    answer = servers.ask(plane.lan.client)
    assert answer == "ok", f"{answer!r}; {plane.bearers()} bear the address"
    return True


def test_a_first_server_has_the_address_before_there_is_a_cluster(plane: Hosts, tmp_path: Path) -> None:
    """`kubeadm init` and `k3s server --cluster-init` wait for their own API server at it."""
    first = plane.nodes["gooseberry"].start()
    assert plane.bearer() == "gooseberry"
    assert plane.lan.client.namespace.run("ping", "-c", "1", "-W", "1", API).returncode == 0
    assert plane.told("gooseberry")["checks"][0]["result"] == "fails"
    with Servers([first.host], tmp_path / "servers", API) as servers:
        servers.start()
        eventually("the API server", lambda: is_served(plane, servers), 60)
        # A server that starts may say that it is not ready yet after its first answers.
        eventually("the check passes", lambda: plane.knows("gooseberry", ["passes"]), 30)


def test_the_address_goes_where_an_api_server_lives(plane: Hosts, servers: Servers) -> None:
    """All start at once from nothing; then each owner's API server dies, hangs, or its node goes."""
    for node in plane.nodes.values():
        node.start()
    servers.start()
    eventually("the API servers", lambda: is_served(plane, servers), 90)
    for name in NODES:
        eventually(
            f"{name} knows that all checks pass",
            lambda: {check["result"] for check in plane.told(name)["checks"]} == {"passes"}  # noqa: B023
            and len(plane.told(name)["checks"]) == 3, 30,  # noqa: B023
        )

    def fails(inflict: Callable[[str], None], repair: Callable[[str], None], seconds: float) -> None:
        owner = plane.bearer()
        inflict(owner)
        eventually("another API server", lambda: is_served(plane, servers), seconds)
        assert plane.bearer(besides=owner) != owner
        repair(owner)
        eventually("all checks pass", lambda: all(
            check["result"] == "passes" for check in plane.told(owner)["checks"]), 60)

    fails(lambda name: servers.servers[name].kill(), lambda name: servers.servers[name].start(), 5)
    fails(
        lambda name: servers.servers[name].signal(signal.SIGSTOP),
        lambda name: servers.servers[name].signal(signal.SIGCONT), 5,
    )
    fails(lambda name: _stop(plane, name), lambda name: _start(plane, name), 3)

    # Its server lives, and two others have an etcd that answers.
    fails(lambda name: servers.members[name].kill(), lambda name: servers.members[name].start(), 40)

    # Without a quorum no server is better off.
    owner = plane.bearer()
    mark = plane.nodes[owner].process.mark()
    for name in NODES[:2]:
        servers.members[name].kill()
    eventually("no server has etcd", lambda: plane.knows(owner, ["starting"] * 3))
    said = plane.nodes[owner].process.lines(mark)
    # On a busy machine the owner's server may stall while the others still pass, which is a reason to move.
    if not any(" fails: " in line for line in said):
        assert not any("no longer announcing" in line for line in said), said

    # A server that has stalled is still without etcd afterwards.
    owner = plane.bearer()
    other = next(node for node in plane.nodes.values() if node.name != owner)
    mark = other.process.mark()
    servers.servers[other.name].signal(signal.SIGSTOP)
    other.process.wait_for_line("the check for .* fails", since=mark)
    servers.servers[other.name].signal(signal.SIGCONT)
    other.process.wait_for_line("cannot reach etcd", since=mark)
    assert not any("passes" in line for line in other.process.lines(mark))
    assert plane.bearers() == [owner]


def test_the_address_leaves_a_server_whose_certificate_has_expired(plane: Hosts, tmp_path: Path) -> None:
    """Any server that answers by TLS will do for that."""
    authority = Authority(tmp_path / "authority")
    with ExitStack() as ends:
        for name, days in (("gooseberry", 0), ("blackberry", 30)):
            node, place = plane.nodes[name], authority.issue(name, API, days)
            argv = ["openssl", "s_server", "-www", "-accept", "6443", "-cert", f"{place}/tls.crt"]
            server = Process("server", node.host.namespace, [*argv, "-key", f"{place}/tls.key"], place / "log")
            ends.callback(server.kill)
            server.start()
            node.start()
            eventually(f"{name} has the address", lambda name=name: plane.bearers() == [name], 40)
        assert plane.told("gooseberry")["checks"][1]["reason"] == "its certificate has expired"


def _stop(plane: Hosts, name: str) -> None:
    assert plane.nodes[name].stop() == 0


def _start(plane: Hosts, name: str) -> None:
    plane.nodes[name].start()
    eventually("it knows the others", lambda: len(plane.told(name)["checks"]) == 3, 20)


# The DNS servers of two hosts without Kubernetes


class Pair(Hosts):
    """Two hosts with lbd and dnsmasq, which knows a single name."""

    _QUERY = bytes.fromhex("000701000001000000000000") + b"\x02pi\x04home\x00\x00\x01\x00\x01"
    _ANSWER = bytes([192, 0, 2, 7])

    def _begin(self) -> None:
        super()._begin()
        self.dns = {name: self._dnsmasq(node.host) for name, node in self.nodes.items()}
        for name, process in self.dns.items():
            self._open.callback(process.end)
            process.start()
            self.nodes[name].start()

    def _dnsmasq(self, host: Host) -> Process:
        argv = [
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--user=root",
            "--pid-file=", "--address=/pi.home/192.0.2.7",
        ]
        return Process(f"dnsmasq on {host.name}", host.namespace, argv, self._folder / f"dnsmasq-{host.name}.log")

    def resolves(self) -> bool:
        """A client gets the name from the address."""
        with self.lan.client.namespace.entered():
            asked = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        with closing(asked):
            asked.settimeout(0.2)
            try:
                asked.sendto(self._QUERY, (self.address, 53))
                return asked.recv(512).endswith(self._ANSWER)
            except OSError:
                return False


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[Pair]:
    """Two hosts whose programs run."""
    with Pair(DNS_PAGE, DNS, NODES[:2], tmp_path) as hosts:
        yield hosts


def test_two_hosts_without_kubernetes_have_one_address(pair: Pair) -> None:
    """The name resolves again after each fault, and nothing complains about a cluster."""
    owner = pair.bearer(30)
    eventually("the name", pair.resolves, 10)
    for node in pair.nodes.values():
        other = next(name for name in pair.nodes if name != node.name)
        eventually("they know each other", lambda: len(pair.told(node.name)["checks"]) == 2, 20)  # noqa: B023
        assert node.group().get(other) == "alive" and node.status()["problems"] == []

    def fails(inflict: Callable[[str], object], repair: Callable[[str], object], seconds: float) -> None:
        owner = pair.bearer()
        inflict(owner)
        eventually("the name", pair.resolves, seconds)
        repair(owner)
        eventually("both checks pass", lambda: [
            check["result"] for check in pair.told(owner)["checks"]] == ["passes"] * 2, 20)

    fails(lambda name: pair.dns[name].kill(), lambda name: pair.dns[name].start(), 3)
    fails(lambda name: pair.nodes[name].stop(), lambda name: pair.nodes[name].start(), 2)
    fails(lambda name: pair.lan.isolate(name), lambda name: pair.lan.rejoin(name), 3)
    # A restart moves nothing.
    owner = pair.bearer()
    assert pair.nodes[owner].restart() == 0
    eventually("it knows the other", lambda: len(pair.told(owner)["checks"]) == 2, 20)
    assert pair.bearer() == owner


def test_a_program_on_the_former_owner_hears_of_the_move(pair: Pair) -> None:
    """Its connection to the address ends, and no other one."""
    owner = pair.nodes[pair.bearer(30)]
    eventually("both checks pass", lambda: pair.knows(owner.name, ["passes"] * 2), 20)
    with owner.host.namespace.entered(), socket.create_server(("", 8000)):
        moved, other = (socket.create_connection((address, 8000), 10) for address in (DNS, owner.host.address))
        with moved, other:
            pair.dns[owner.name].kill()
            with pytest.raises(ConnectionError):
                moved.recv(1)
            other.sendall(b"still there")


def test_an_address_of_another_host_is_left_to_it(pair: Pair) -> None:
    """Such as keepalived's or kube-vip's, before a person removes it."""
    for node in pair.nodes.values():
        node.stop()
    pair.lan.client.namespace.ip("address", "add", f"{DNS}/32", "dev", "eth0")
    for node in pair.nodes.values():
        node.start()
    found = eventually("one says so", lambda: [
        problem for node in pair.nodes.values() for problem in node.status()["problems"]], 20)
    assert f"{DNS} from hostAddresses is used by another host" in found[0]
    assert pair.bearers() == []
    pair.lan.client.namespace.ip("address", "del", f"{DNS}/32", "dev", "eth0")
    assert pair.bearer(40)
