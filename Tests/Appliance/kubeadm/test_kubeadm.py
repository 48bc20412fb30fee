"""docs/install.md on a cluster in which nothing is played; nodes fail and return, a Pod moves, cables are loose."""

from __future__ import annotations

import itertools
import json
import re
import shlex
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import echo_pods
import lone_app
import pytest
import single_pod
from echo_pods import ECHO_PORT, EchoService
from lab import logs, objects
from lab.dhcp import Dnsmasq
from lab.lan import NODES, Host, Lan
from lab.load import Client, Load
from lab.node import REPOSITORY
from lab.outages import GRACE_SECONDS, Outage, matrix
from lab.traffic import Flow, ask
from lab.waiting import HANG_SECONDS, eventually
from lone_app import HOME_NODE, REGISTRY_NAME, REGISTRY_PORT, LoneApp
from real_cluster import GREETING, WEB_IMAGE, RealCluster
from rig.machine import Machine
from rig.repository import Repository
from rig.visitor import Visitor, bypassed, has_table
from single_pod import Clients

_EXCLUSION = "node.kubernetes.io/exclude-from-external-load-balancers"
_OFF_SECONDS = 10
"""Longer than lbd waits before it resets connections, and too short for Kubernetes to notice."""
_AFTER_RETURN_SECONDS = 60
_HUNG_SECONDS = 30
"""Too short for Kubernetes to notice."""


def _command(start: str) -> str:
    """The document's first command that begins so. Root needs no sudo."""
    lines = (REPOSITORY / "docs/install.md").read_text().splitlines()
    return next(line for line in lines if line.startswith(start)).replace("sudo ", "")


def _alive(machine: Machine) -> set[str]:
    return {member["name"] for member in json.loads(machine.shell("lbd status --json"))["members"] if member["alive"]}


def _owner(lan: Lan, address: str) -> str | None:
    """The node to which the client sends what is for an address."""
    entry = lan.client.namespace.ip("neighbour", "show", address)
    return next((name for name, host in lan.nodes.items() if host.mac in entry), None)


class Home:
    """The control plane and one worker, with lbd installed and enrolled as the document says."""

    def __init__(self, ends: ExitStack, package: Path, folder: Path) -> None:
        self.lan = ends.enter_context(Lan())
        repository = ends.enter_context(Repository(self.lan.control, folder / "repository"))
        repository.publish(package)
        self.router = ends.enter_context(Dnsmasq(self.lan, folder, "192.168.2.60", "192.168.2.99"))
        self.cluster = ends.enter_context(RealCluster(self.lan, folder))
        self.server, self.worker = self.cluster.machines["gooseberry"], self.cluster.join("blackberry")
        self._install = _command("curl -fsSL https://SERVER/install").replace("https://SERVER/", repository.url)
        for machine in (self.server, self.worker):
            machine.shell(self._install, timeout=180)
        self.server.shell(_command("sudo lbd enroll --dhcp"), timeout=180)
        eventually("both have joined", lambda: _alive(self.server) == {"gooseberry", "blackberry"}, 90, 1)

    def add_late_node(self) -> None:
        """The third node, unless it is there."""
        if "raspberry" not in self.cluster.machines:
            self.cluster.join("raspberry").shell(self._install, timeout=180)
        eventually("the late node has joined", lambda: "raspberry" in _alive(self.server), 90, 1)

    def address(self, command: str) -> str:
        """The address that a command shows for a Service, once it has one."""
        (found,) = eventually("an address", lambda: re.findall(r"192\.168\.2\.\d+", self.cluster.admin(command)), 90, 1)
        return str(found)


@pytest.fixture(scope="module")
def home(request: pytest.FixtureRequest, package: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Home]:
    with ExitStack() as ends:
        yield Home(ends, package, logs.note(request.node, tmp_path_factory.mktemp("kubeadm")))


def test_one_command_for_each_node_then_pull_any_plug(home: Home, capsys: pytest.CaptureFixture[str]) -> None:
    """A node that comes later joins by its kubelet's own certificate, and takes over from one that stops. Then the
    Deployment gets a Pod on each node, and survives each of them."""
    lan, cluster, worker = home.lan, home.cluster, home.worker
    cluster.admin(_command("kubectl create deployment web").replace("nginx", WEB_IMAGE))
    cluster.admin(_command("kubectl expose deployment web"))
    address = home.address(_command("kubectl get service"))
    assert home.router.resolve("web") == address

    def is_served_by(name: str) -> bool:
        page = lan.client.namespace.run("curl", "-s", "--max-time", "2", f"http://{address}/", check=False).stdout
        return page.startswith(GREETING) and _owner(lan, address) == name

    eventually("the page", lambda: is_served_by("blackberry"), 90, 1)
    home.add_late_node()
    worker.run("systemctl", "stop", "lbd")
    eventually("the page by the late node", lambda: is_served_by("raspberry"), 30, 1)
    worker.run("systemctl", "start", "lbd")

    pages = _spread(cluster)
    with Visitor(lan.client, address) as visitor:
        _wait_until_whole(cluster, visitor, set(pages.values()))
        # The owner is the first.
        for name in sorted(NODES, key=lambda name: name != _owner(lan, address)):
            role = "the owner" if name == _owner(lan, address) else "not the owner"
            cut = time.monotonic()
            lan.isolate(name)
            _wait_for_bypass(cluster, name)
            eventually("a living owner", lambda name=name: _owner(lan, address) != name, 30)
            since = time.monotonic()
            assert visitor.next_pages(250) == set(pages.values()) - {pages[name]}
            assert visitor.failed(since) == []
            # A bypass ends when Kubernetes drops the Pod, so it has not noticed yet.
            _wait_for_bypass(cluster, name)
            failed = visitor.failed(cut)
            last = f", the last began {max(failed) - cut:.2f} s after the cut" if failed else ""
            with capsys.disabled():
                print(f"\n{name} ({role}): {len(failed)} requests failed{last}")
            lan.rejoin(name)
            _wait_until_whole(cluster, visitor, set(pages.values()))


def test_only_the_end_of_its_pod_breaks_a_connection(home: Home) -> None:
    """A Service with one Pod, which is rolled from node to node. Then each other node is stopped, is rebooted and loses
    power: both have announced the address, and the last connections were opened through one of them."""
    lan, cluster = home.lan, home.cluster
    home.add_late_node()
    # kubeadm's label would keep the address from following the Pod to the control plane.
    cluster.admin(f"kubectl label node gooseberry {_EXCLUSION}-")
    pod = single_pod.roll(cluster, NODES[0])
    address = home.address("kubectl get service single")
    with ExitStack() as ends:
        clients = ends.enter_context(Clients(lan.client, address, pod))
        _assert_one_link(lan, address, NODES[0])
        for before, name in itertools.pairwise(NODES):
            old_pod, old_clients = pod, clients
            # However slow the machine is, the label keeps the address away until the connections are open.
            cluster.admin(f"kubectl label node {name} {_EXCLUSION}=")
            pod = single_pod.roll(cluster, name)
            clients = ends.enter_context(Clients(lan.client, address, pod))
            assert _owner(lan, address) == before
            cluster.admin(f"kubectl label node {name} {_EXCLUSION}-")
            eventually("the address follows the Pod", lambda: _owner(lan, address) == name)
            # The old Pod is terminating, and serves its connections until it ends.
            old_clients.assert_unbroken()
            old_clients.stop()
            cluster.end_pod(old_pod, before)
            clients.assert_unbroken()
            _assert_one_link(lan, address, name)

        for name, fault in itertools.product(NODES[:-1], (_stopped, _rebooted, _without_power)):
            with fault(lan, cluster.machines[name]):
                for other in cluster.machines.keys() - {name}:
                    eventually(f"{other} misses {name}", lambda: name not in _alive(cluster.machines[other]))
                # Longer than a bypass waits before it resets connections.
                time.sleep(GRACE_SECONDS + 1)
                clients.assert_unbroken()
            for machine in cluster.machines.values():
                eventually(f"{name} is back", lambda: _alive(machine) == set(NODES), pause=1)
            clients.assert_unbroken()
            assert _owner(lan, address) == NODES[-1]


@pytest.fixture(scope="module")
def services(home: Home) -> dict[int, EchoService]:
    """A Service with one Pod and one with three, by that number."""
    home.add_late_node()
    home.cluster.admin(f"kubectl label node gooseberry {_EXCLUSION}-")
    return {
        len(pods): EchoService(home.lan, home.cluster, name, home.address(f"kubectl get service {name}"), pods)
        for name, pods in echo_pods.create(home.cluster).items()
    }


@pytest.mark.parametrize("name", [NODES[1], NODES[0]], ids=["a worker", "the control plane"])
def test_a_node_that_returns_loses_no_request(
    home: Home, services: dict[int, EchoService], name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    """The node's kubelet, kube-proxy and Pods end too. Clients are on the LAN, and on a node that stays."""
    lan, cluster, service = home.lan, home.cluster, services[len(NODES)]
    role = "the owner" if service.settle() == name else "not the owner"
    cluster_ip = cluster.admin("kubectl get service three --output=jsonpath={.spec.clusterIP}")
    outside, inside, address = lan.client.namespace, lan.nodes[NODES[2]].namespace, service.flows[0].address
    pods = frozenset(service.pods)
    clients = [
        Client("TCP from the LAN", Flow(outside, address, ECHO_PORT), pods),
        Client("TCP from the LAN, from reused ports", Flow(outside, address, ECHO_PORT), pods, reuses_ports=True),
        Client("UDP from the LAN", Flow(outside, address, ECHO_PORT, socket.SOCK_DGRAM), pods),
        Client("TCP to the cluster IP", Flow(inside, cluster_ip, ECHO_PORT), pods),
        Client("UDP to the cluster IP", Flow(inside, cluster_ip, ECHO_PORT, socket.SOCK_DGRAM), pods),
    ]
    old = eventually("the Pod is ready", lambda: _ready_address(cluster, f"echo-{name}"))
    cursors = {machine: machine.cursor() for machine in cluster.machines.values()}
    with Load(clients) as load:
        cut, clock = time.monotonic(), time.time()
        lan.isolate(name)
        _wait_for_bypass(cluster, name, "default/three")
        eventually("the failover", lambda: service.flows[0].ask(timeout=1))
        since = time.monotonic()
        cluster.power_off(name)
        time.sleep(_OFF_SECONDS)
        booted = time.monotonic()
        lan.rejoin(name)
        cluster.power_on(name)
        (new,) = eventually("a new address", lambda: {_ready_address(cluster, f"echo-{name}")} - {None, old}, 300, 1)
        back = time.monotonic()
        # A kube-proxy that has missed the API server tries again at intervals of up to a minute.
        for host in lan.nodes.values():
            rules = ("iptables-save", "--table=nat")
            eventually(f"kube-proxy on {host.name}", lambda: f" {new}:" in host.namespace.run(*rules).stdout, 180, 1)
        caught_up = time.monotonic()
        time.sleep(max(5, back + _AFTER_RETURN_SECONDS - caught_up))
        unused = load.unused(clients)

    counted = [each for each in load.requests if each.begin >= since]
    with capsys.disabled():
        steps = f"counted from {since - cut:.1f} s, boot at {booted - cut:.0f} s, Pod ready at {back - cut:.0f} s"
        steps += f", in each kube-proxy at {caught_up - cut:.0f} s"
        lost, late = sum(bool(each.problem) for each in counted), sum(each.is_late for each in counted)
        print(f"\n{name} ({role}): {steps}; {lost} of {len(counted)} requests lost, {late} late ", end="")
    # The report of a failure shows this. The journals end with their machines.
    print(f"the cut was at {clock:.3f}")
    for machine, cursor in cursors.items():
        print(machine.shell(f"journalctl --unit=lbd --output=short-unix --after-cursor='{cursor}'"))
    assert not (problems := load.losses(since) + unused), "\n".join(problems)


@pytest.mark.parametrize("with_lbd", [False, True], ids=["lbd runs", "lbd hangs"])
def test_a_hung_node_is_bypassed_and_its_only_pod_keeps_its_clients(
    home: Home, services: dict[int, EchoService], with_lbd: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    """A worker has the only Pod of one Service, and one of another's three."""
    name, one, three = NODES[1], services[1], services[len(NODES)]
    for service in (one, three):
        service.settle()
    lone, replicated = (Client(f"{len(each.pods)} Pods", each.flows[0], frozenset(each.pods)) for each in (one, three))
    with one.flows[0].connect() as connection, Load([lone, replicated]) as load:
        with ExitStack() as ends:
            ends.enter_context(home.cluster.hung(name))
            if with_lbd:
                ends.enter_context(home.cluster.machines[name].hung())
            hung = time.monotonic()
            time.sleep(_HUNG_SECONDS)
            assert _ready_address(home.cluster, f"echo-{name}"), "Kubernetes has noticed"
        woken = time.monotonic()
        unused = load.unused([lone, replicated], seconds=15)
        time.sleep(15)
        assert ask(connection).pod == f"echo-{name}"

    def last_loss(client: Client, since: float) -> float:
        return max([since] + [each.begin for each in load.requests if each.client == client and each.problem]) - since

    with capsys.disabled():
        print(f"\nreplicas: the last lost request began {last_loss(replicated, hung):.1f} s after the fault; ", end="")
        print(f"one Pod: {last_loss(lone, woken):.1f} s after its end ", end="")
    problems = load.losses(hung + 20, clients=[replicated]) + load.losses(woken + 1, clients=[lone]) + unused
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize("is_leader", [False, True], ids=["a follower", "the leader"])
def test_a_lone_pod_is_replaced_on_request(home: Home, is_leader: bool, capsys: pytest.CaptureFixture[str]) -> None:
    """Both Pods prefer the node that fails, so only the taint keeps the scheduler from choosing it again."""
    lan, cluster, name = home.lan, home.cluster, NODES[1]
    home.add_late_node()
    cluster.admin(f"kubectl label node gooseberry {_EXCLUSION}-")
    spec = {"affinity": lone_app.preferring(name), "terminationGracePeriodSeconds": 1}

    def pods() -> dict[str, str]:
        found = json.loads(cluster.admin("kubectl get pods --selector='app in (lone,stored)' --output=json"))["items"]
        living = [pod for pod in found if "deletionTimestamp" not in pod["metadata"]]
        return {pod["metadata"]["name"]: pod["spec"]["nodeName"] for pod in living}

    def taints() -> str:
        return cluster.admin(f"kubectl get node {name} --output=jsonpath={{.spec.taints}}")

    def answers() -> bool:
        return GREETING in lan.client.namespace.run("curl", "-s", "-m", "0.5", f"http://{address}/", check=False).stdout

    with ExitStack() as ends:
        home.server.shell("lbd enroll --reschedule", timeout=180)
        ends.callback(home.server.shell, "lbd enroll --no-reschedule", timeout=180)
        for app, volumes in (("lone", []), ("stored", [{"name": "data", "hostPath": {"path": "/tmp"}}])):
            service = objects.service(app, selector={"app": app}, ports=[{"port": 80}])
            cluster.apply(objects.deployment(app, WEB_IMAGE, volumes=volumes, **spec), service)
            ends.callback(cluster.admin, f"kubectl delete deployment,service {app} --cascade=foreground")
            cluster.admin(f"kubectl rollout status deployment/{app} --timeout=180s")
        address, before = home.address("kubectl get service lone"), pods()
        lone, stored = sorted(before)
        assert before == {lone: name, stored: name}
        eventually("the app", answers)
        ends.callback(lan.rejoin, name)

        lan.isolate(name)
        time.sleep(8)
        lan.rejoin(name)
        time.sleep(10)
        assert pods() == before and not taints()

        _make_leader(home, name if is_leader else NODES[0])
        eventually("the app", answers)
        cut = time.monotonic()
        lan.isolate(name)
        eventually("the replacement", answers)
        down = time.monotonic() - cut
        with capsys.disabled():
            print(f"\nthe app answered {down:.1f} s after the cut ", end="")
        assert 10 < down < 20 and "lbd.io/unreachable" in taints()
        assert lone not in pods() and pods()[stored] == name
        eventually("the reason", lambda: "hostPath volume" in home.server.shell("lbd status --json"))
        for words in (
            f"{name} is unreachable since", f"Stored is down until {name} returns, because its data is there.",
            "Lone has moved to",
        ):
            _wait_for_words(home.server, "lbd status", words)

        with Visitor(lan.client, address) as visitor:
            since = time.monotonic()
            lan.rejoin(name)
            eventually("no taint", lambda: not taints(), pause=1)
            eventually("the old Pod ends", lambda: lone not in cluster.admin("kubectl get pods"), pause=1)
            time.sleep(10)
            assert visitor.failed(since) == []


@pytest.fixture
def rescheduling(home: Home) -> Iterator[ExitStack]:
    """Rescheduling is on. The test's ends come before it is switched off."""
    home.add_late_node()
    home.cluster.admin(f"kubectl label node gooseberry {_EXCLUSION}-")
    with ExitStack() as ends:
        home.server.shell("lbd enroll --reschedule", timeout=180)
        ends.callback(home.server.shell, "lbd enroll --no-reschedule", timeout=180)
        echo_pods.wait_until_calm(home.cluster)
        yield ends


def _wait_for_words(machine: Machine, command: str, words: str, seconds: float = 25) -> None:
    def has_words() -> bool:
        said = " ".join(machine.shell(command, check=False).split())
        assert words in said, said
        return True

    eventually(f"{command} says so", has_words, seconds, 1)


@pytest.mark.parametrize("obstacle", ["never", "resolver", "anti-affinity", "spread"])
def test_a_lone_pod_stays_for_a_known_obstacle(
    home: Home, rescheduling: ExitStack, obstacle: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The acting node has a resolver outside the cluster, so it has to learn of the third node's."""
    lan, cluster, ends, other = home.lan, home.cluster, rescheduling, NODES[2]
    image = f"{REGISTRY_NAME}:{REGISTRY_PORT}/{obstacle}:1"
    apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"kind": obstacle}}}
    spec = {
        "anti-affinity": {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}}},
        "spread": {"topologySpreadConstraints": [apart | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]},
    }.get(obstacle, {})
    for number in range(2 if spec else 0):
        cluster.admin(
            f"kubectl run {obstacle}-{number} --image={WEB_IMAGE} --labels=kind={obstacle} "
            f"--overrides={shlex.quote(json.dumps({'spec': {'nodeName': other}}))}"
        )
    ends.callback(cluster.admin, f"kubectl delete pods --selector=kind={obstacle} --now")
    app = LoneApp(ends, lan, cluster, obstacle, image, "Never" if obstacle == "never" else "IfNotPresent", **spec)
    if obstacle == "resolver":
        ends.enter_context(lone_app.registry(lan, cluster, tmp_path))
        for name in (HOME_NODE, other):
            ends.enter_context(cluster.resolving_by(name, app.address))
        cluster.ctr(HOME_NODE, f"images push --plain-http {image}")
    _make_leader(home, NODES[0])

    with lone_app.away(lan, cluster, reboots=obstacle == "resolver") as back:
        time.sleep(20)
        status = " ".join(home.server.shell("lbd status --all").split())
    last = app.assert_recovers(back)
    with capsys.disabled():
        print(f"\nthe last request failed {last:.1f} s after the node's return ", end="")
    assert app.pods() == app.first_pods
    assert {
        "never": f'node "{other}" lacks the image {image}, and its imagePullPolicy is Never',
        "resolver": f'node "{other}" needs default/resolver, its only resolver, to pull the image {image}',
        "anti-affinity": "no other node meets the required pod anti-affinity",
        "spread": "no other node meets its topology spread constraints",
    }[obstacle] in status
    if obstacle == "resolver":
        cluster.ctr(other, f"images pull --plain-http {image}")
        _wait_for_words(cluster.machines[other], "lbd doctor", "this node resolves names only by the Service default/")


@pytest.mark.parametrize("is_up", [True, False], ids=["registry up", "registry down"])
def test_a_lone_pod_that_cannot_be_pulled_goes_back(
    home: Home, rescheduling: ExitStack, is_up: bool, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """lbd cannot tell the two registries apart. The node reboots."""
    lan, cluster, name = home.lan, home.cluster, "pulled" if is_up else "unpulled"
    image = f"{lan.client.address}:{REGISTRY_PORT}/{name}:1"
    registry = rescheduling.enter_context(lone_app.registry(lan, cluster, tmp_path))
    app = LoneApp(rescheduling, lan, cluster, name, image)
    cluster.ctr(HOME_NODE, f"images push --plain-http {image}")
    if not is_up:
        registry.kill()

    with lone_app.away(lan, cluster, reboots=True) as back:
        time.sleep(25)
        replacements = app.pods()
        assert list(replacements.values()) == [NODES[2]] and app.answers() == is_up
    last = app.assert_recovers(back)
    with capsys.disabled():
        print(f"\nthe last request failed {last:.1f} s after the node's return ", end="")
    assert app.pods() == replacements if is_up else list(app.pods().values()) == [HOME_NODE]


def test_a_lone_pod_without_a_sandbox_goes_back(
    home: Home, rescheduling: ExitStack, capsys: pytest.CaptureFixture[str]
) -> None:
    """The other node cannot pull the pause image, which the Pod's status does not show."""
    lan, cluster = home.lan, home.cluster
    app = LoneApp(rescheduling, lan, cluster, "sandbox", "lab.invalid/sandbox:1")
    rescheduling.enter_context(cluster.without_pause_image(NODES[2]))
    cut = time.monotonic()
    with lone_app.away(lan, cluster, reboots=False):
        time.sleep(25)
        assert list(app.pods().values()) == [NODES[2]]
        assert "ContainerCreating" in cluster.admin("kubectl get pods --selector=app=sandbox")
    eventually("the Pod is back", lambda: list(app.pods().values()) == [HOME_NODE] and app.answers(), 180, 1)
    with capsys.disabled():
        print(f"\nthe app answered {time.monotonic() - cut:.0f} s after the cut ", end="")
    assert "where it could not start" in cluster.admin("kubectl describe service sandbox")


def test_a_lone_pod_that_never_goes_back_is_reported(home: Home, rescheduling: ExitStack) -> None:
    """The scheduler prefers the node without the image. The leader changes on the way, and the advice works."""
    lan, cluster, other = home.lan, home.cluster, NODES[2]
    image = f"{lan.client.address}:{REGISTRY_PORT}/stuck:1"
    app = LoneApp(rescheduling, lan, cluster, "stuck", image, affinity=lone_app.preferring(other))
    _make_leader(home, other)

    def created() -> int:
        events = json.loads(cluster.admin("kubectl get events --field-selector=reason=Scheduled --output=json"))
        return sum(each["involvedObject"]["name"].startswith("stuck-") for each in events["items"])

    with lone_app.away(lan, cluster, reboots=False):
        time.sleep(20)
    eventually("some attempts", lambda: created() >= 5, pause=1)
    with _stopped(lan, cluster.machines[other]):
        _wait_for_words(home.server, "lbd status", "lbd has given up after 10", 180)
    _wait_for_words(home.worker, "lbd doctor", "cordon the other nodes")
    eventually("the Event", lambda: "ReplacementFailed" in cluster.admin("kubectl describe service stuck"), pause=1)
    time.sleep(20)
    # The first Pod, its replacement, and ten more. The stop may have come between an attempt's record and request.
    assert created() in (11, 12)
    assert not cluster.admin("kubectl get nodes --output=jsonpath={..taints}").count("lbd.io")

    cluster.admin(f"kubectl cordon {other}")
    rescheduling.callback(cluster.admin, f"kubectl uncordon {other}")
    cluster.admin("kubectl delete pods --selector=app=stuck --wait=false")
    eventually("the app", app.answers)
    eventually("no more complaint", lambda: "given up" not in home.server.shell("lbd status --json"), pause=1)


def _make_leader(home: Home, name: str) -> None:
    with ExitStack() as ends:
        for other in set(NODES) - {name}:
            ends.enter_context(_stopped(home.lan, home.cluster.machines[other]))
        eventually(f"{name} leads", lambda: f"leader {name}" in home.cluster.machines[name].shell("lbd status"))
    echo_pods.wait_until_calm(home.cluster)


@pytest.fixture(scope="module", params=["gateway", "silent"])
def gateway(request: pytest.FixtureRequest, home: Home, services: dict[int, EchoService]) -> Iterator[str]:
    """The gateway replies or is silent. A daemon expects replies from one that has ever sent any, so all begin anew."""
    with ExitStack() as ends:
        if request.param == "silent":
            ends.callback(home.lan.set_gateway, True)
            home.lan.set_gateway(False)
            for machine in home.cluster.machines.values():
                machine.run("systemctl", "restart", "lbd")
                echo_pods.wait_until_calm(home.cluster)
        yield request.param


@pytest.mark.parametrize("pod_count, outage", [
    pytest.param(count, outage, id=f"{count}pod-{outage.label}") for count in (1, 3) for outage in matrix(count)
])
def test_a_short_outage_breaks_no_connection(
    home: Home, services: dict[int, EchoService], gateway: str, pod_count: int, outage: Outage,
    capsys: pytest.CaptureFixture[str],
) -> None:
    cursors = {machine: machine.cursor() for machine in home.cluster.machines.values()}
    result = services[pod_count].suffer(outage)
    with capsys.disabled():
        print(f"\n{gateway}, {pod_count} of 3 nodes with a Pod, {outage}: {result} ", end="")
    # The report of a failure shows this. The journals end with their machines.
    for machine, cursor in cursors.items():
        print(machine.shell(f"journalctl --unit=lbd --output=short-precise --after-cursor='{cursor}'"))
    result.assert_harmless()


def _ready_address(cluster: RealCluster, pod: str) -> str | None:
    status = json.loads(cluster.admin(f"kubectl get pod {pod} --output=json --request-timeout=5s"))["status"]
    is_ready = any((each["type"], each["status"]) == ("Ready", "True") for each in status["conditions"])
    return status.get("podIP") if is_ready else None


@contextmanager
def _stopped(lan: Lan, machine: Machine) -> Iterator[None]:
    machine.run("systemctl", "stop", "lbd")
    yield
    machine.run("systemctl", "start", "lbd")


@contextmanager
def _rebooted(lan: Lan, machine: Machine) -> Iterator[None]:
    machine.halt("reboot")
    with _without_power(lan, machine):
        yield


@contextmanager
def _without_power(lan: Lan, machine: Machine) -> Iterator[None]:
    """The node's network namespace outlasts this, so its conntrack table is emptied here."""
    lan.isolate(machine.host.name)
    machine.cut_power()
    machine.host.namespace.run("conntrack", "--flush")
    yield
    lan.rejoin(machine.host.name)
    machine.boot()


def _assert_one_link(lan: Lan, address: str, node: str) -> None:
    """A download leaves this node once, and passes no other. Traffic between the nodes' Pods would use `mgmt0`."""

    def sent(host: Host) -> int:
        links = json.loads(host.namespace.ip("-json", "-statistics", "link", "show"))
        return sum(link["stats64"]["tx"]["bytes"] for link in links if link["ifname"] in ("eth0", "mgmt0"))

    before = {name: sent(host) for name, host in lan.nodes.items()}
    lan.client.namespace.run("curl", "-fsS", "--output", "/dev/null", f"http://{address}/film", timeout=HANG_SECONDS)
    copies = {name: round((sent(host) - before[name]) / single_pod.FILM_BYTES) for name, host in lan.nodes.items()}
    assert copies == dict.fromkeys(NODES, 0) | {node: 1}


def _spread(cluster: RealCluster) -> dict[str, str]:
    """Gives the Deployment one Pod on each node; returns each node's page."""
    apart = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "web"}}}
    pod = {
        "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [apart]}},
        "tolerations": [{"key": "node-role.kubernetes.io/control-plane"}],
    }
    patch = json.dumps({"spec": {"replicas": len(NODES), "template": {"spec": pod}}})
    cluster.admin("kubectl scale deployment web --replicas=0")
    # The old Pods ignore SIGTERM, and would occupy their nodes for half a minute.
    cluster.admin("kubectl delete pods --selector=app=web --now --ignore-not-found")
    cluster.admin(f"kubectl patch deployment web --patch {shlex.quote(patch)}")
    cluster.admin("kubectl rollout status deployment/web --timeout=180s")
    pods = json.loads(cluster.admin("kubectl get pods --selector=app=web --output=json"))["items"]
    return {pod["spec"]["nodeName"]: f"{GREETING} {pod['metadata']['name']}\n" for pod in pods}


def _wait_for_bypass(cluster: RealCluster, gone: str, service: str = "default/web") -> None:
    for name in cluster.machines.keys() - {gone}:
        eventually(
            f"{name} bypasses {gone}",
            lambda name=name: bypassed(cluster.machines[name], service) == {gone: "unreachable"}, 30,
        )


def _wait_until_whole(cluster: RealCluster, visitor: Visitor, pages: set[str]) -> None:
    for name, machine in cluster.machines.items():
        eventually(f"{name} sees all nodes", lambda machine=machine: _alive(machine) == set(NODES), 90, 1)
        eventually(f"no table on {name}", lambda machine=machine: not has_table(machine))
    eventually("all Pods serve", lambda: visitor.next_pages() == pages)
