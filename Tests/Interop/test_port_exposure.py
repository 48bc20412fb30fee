"""A forward never leads the Internet to another Service.

The Service with the pods `public` asks for the forward. The pods `private` and `other` must not be reached by it.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import shlex
import time

import pytest
from lab import dhcp, objects
from lab.fixtures import folder_of, use
from lab.forwards import ANNOTATION, POOL, annotate, behind_router, events, run_lbd, wait_for_states
from lab.lan import NODES
from lab.miniupnpd import METHODS, PREFIX, PUBLIC
from lab.pools import home
from lab.traffic import Flow
from lab.visitor import Visitor
from lab.waiting import eventually

REQUEST = "metallb.io/loadBalancerIPs"
SHARED = {"metallb.io/allow-shared-ip": "yes"}
RELEASE = "kubectl -n lbd-system delete lease lbd-forwards"
CONFLICT, ONLY_PERMANENT_LEASES = 718, 725
_NUMBERS = itertools.count()
_HOSTS = itertools.cycle(range(160, 250))


def new_address(family="IPv4"):
    """Not the first free one of the pool, nor one of the last tests."""
    return f"192.168.2.{next(_HOSTS)}" if family == "IPv4" else f"{PREFIX}10{next(_HOSTS):x}"


def ports(*numbers):
    return [{"name": f"tcp-{number}", "port": number, "targetPort": 8080} for number in numbers]


class Home:
    """A cluster behind the router. A test has at most one Service for each app, and calls it by the app's name."""

    def __init__(self, cluster, router):
        self.cluster, self.router = cluster, router
        self._number = next(_NUMBERS)
        self.outside, self.port = PUBLIC, 443
        """Where the Internet reaches `public`. The port is also the default for each Service."""

    def name(self, app):
        return f"{app}-{self._number}"

    def create(self, app, address=None, port=None, annotations=None, pods=None):
        annotations = ({REQUEST: address} if address else {}) | (annotations or {})
        service = objects.service(
            self.name(app), annotations=annotations, selector={pods or app: "yes"}, ports=ports(port or self.port),
            ipFamilies=["IPv6" if ":" in (address or "") else "IPv4"],
        )
        self.cluster.control.api("POST", objects.SERVICES, service)

    def publish(self, address=None, annotations=None):
        """Creates `public` with a forward of its port. Returns its address, once all nodes know of the forward."""
        if ":" in (address or ""):
            # miniupnpd has no pinholes below 1024.
            self.outside, self.port = address, 8443
        self.create("public", address, annotations={ANNOTATION: str(self.port)} | (annotations or {}))
        wait_for_states(self.cluster, "open")
        return self.addresses("public")[0]

    def delete(self, app):
        self.cluster.delete_service(self.name(app))

    def change(self, app, **spec):
        self.cluster.control.api("PATCH", f"{objects.SERVICES}/{self.name(app)}", {"spec": spec})

    def move(self, app, address):
        annotate(self.cluster, self.name(app), address, key=REQUEST)

    def addresses(self, app):
        return self.cluster.control.ingress(self.name(app))

    @contextlib.contextmanager
    def visited(self, port=None, app="public"):
        """Inside, a client on the Internet connects every 10 ms. It reaches the app at first, and never another."""
        with Visitor(Flow(self.router.internet, self.outside, port or self.port)) as visitor:
            visitor.wait_for(app)
            try:
                yield visitor
            finally:
                # Also after a failure, whose report then tells whether it has exposed a Service.
                visitor.go_on()
                reached = dict(visitor.reached())
                assert list(reached) == [app], f"the Internet has reached {reached}"

    def wait_served(self, app, address, port=None, pods=None):
        """Waits until the Service has the address, and the router reaches it there, as a forward would."""
        eventually(f"{app} has {address}", lambda: self.addresses(app) == [address], pause=0.02)
        flow = Flow(self.router.namespace, address, port or self.port)
        eventually(f"{app} replies at {address}", lambda: flow.ask(True, 1).pod.startswith(pods or app))

    def wait_unserved(self, address, port):
        """Waits until no kube-proxy has a rule for this port of the IPv4 address."""
        rule = re.compile(f"-d {address}/32 .*--dport {port} ")
        eventually("kube-proxy follows", lambda: not any(rule.search(self.cluster.proxy_rules(each)) for each in NODES))

    def wait_for_leader(self):
        """Waits until a leader has dealt with all Services so far: it has given an address to a newer one."""
        self.cluster.wait_settled()
        app = f"newest{next(_NUMBERS)}"
        self.create(app, new_address(), port=9)
        self.cluster.control.address(self.name(app))
        self.delete(app)

    def assert_waits(self, app, address, *words, doctor=False):
        """The Service does not get the address. An Event and each node's status give the cause, and these words."""
        target = f"[{address}]:{self.port}" if ":" in address else f"{address}:{self.port}"
        words = (f"the router may still forward port {self.port}/tcp to {target}", *(words or ["at most 11 minutes"]))

        def wait_until_told(where, read):
            def is_told():
                text = " ".join(read().split())
                assert all(each in text for each in words), text
                return True

            eventually(where, lambda: address in self.addresses(app) or is_told(), pause=0.2)
            assert address not in self.addresses(app), f"{app} has got {address}"

        wait_until_told("the Event", lambda: " ".join(self.warnings(app)))
        running = [node for node in self.cluster.nodes.values() if node.is_running]
        for node in running:
            wait_until_told(f"the status on {node.name}", lambda: run_lbd(node, "status").stdout)
        if doctor:
            follower = next(node for node in running if node.name != self.cluster.leader())
            wait_until_told("the doctor", lambda: run_lbd(follower, "doctor").stdout)

    def warnings(self, app):
        return [each for each in events(self.cluster, self.name(app), "WaitingForRouter") if each.startswith("Warning")]

    def restart_all(self, **settings):
        self.cluster.stop_all()
        for node in self.cluster.nodes.values():
            node.write_settings(**settings)
            node.start()

    def stop_leader(self):
        leader = self.cluster.nodes[eventually("a leader", self.cluster.leader)]
        assert leader.stop() == 0
        return leader


@pytest.fixture(scope="module")
def site(request, folder):
    with behind_router(folder_of(request, folder)) as (cluster, router):
        for app in ("public", "private", "other"):
            cluster.select(app, [cluster.add_pod(f"{app}-{node}", node) for node in NODES])
        yield cluster, router


@pytest.fixture
def house(request, site):
    cluster, router = site
    use(request, cluster)
    house = Home(cluster, router)
    yield house
    router.start()
    cluster.data_path.set_lag(0)
    cluster.delete_services()
    for node in NODES:
        cluster.power_on(node)
    for pod in cluster.echo_pods.values():
        pod.start()
    if not all(node.settings["portForwarding"] for node in cluster.nodes.values()):
        eventually("all nodes run", lambda: all(node.status() for node in cluster.nodes.values()))
        house.restart_all(portForwarding=True)
    cluster.wait_settled()
    cluster.pools(POOL)
    cluster.wait_fit()
    wait_for_states(cluster)


@pytest.mark.parametrize(("method", "family"), [*((each, "IPv4") for each in METHODS), ("UPnP", "IPv6")])
def test_the_address_of_a_deleted_service_passes_on_once_the_forward_is_gone(house, method, family):
    house.router.start(method)
    address = house.publish(new_address(family))
    with house.visited():
        house.create("private", address)
        house.wait_for_leader()
        began = time.monotonic()
        house.delete("public")
        eventually("the address", lambda: house.addresses("private"), pause=0.01)
        print(f"The Service has waited for {time.monotonic() - began:.2f} s")
        house.wait_served("private", address)


@pytest.mark.parametrize(("method", "family"), [*((each, "IPv4") for each in METHODS[:3]), ("UPnP", "IPv6")])
def test_a_hanging_router_holds_the_address_through_a_new_leader_and_a_restart(house, method, family):
    house.router.start(method)
    address = house.publish(new_address(family))
    with house.visited():
        house.create("private", address)
        house.router.freeze()
        house.delete("public")
        house.assert_waits("private", address, doctor=True)
        wait_for_states(house.cluster, "closing")

        former = house.stop_leader()
        house.wait_for_leader()
        house.assert_waits("private", address)
        former.start()
        eventually("it runs", former.status)

        house.restart_all()
        house.wait_for_leader()
        house.assert_waits("private", address)

        house.router.thaw()
        house.wait_served("private", address)
    wait_for_states(house.cluster)


def test_the_record_outlasts_a_power_cut_of_the_owner_and_the_leader(house):
    cluster = house.cluster
    house.router.start()
    address = house.publish(new_address())
    with house.visited():
        house.create("private", address)
        house.router.freeze()
        for node in {cluster.owner(address).name, cluster.leader()}:
            cluster.power_off(node)
        house.delete("public")
        house.wait_for_leader()
        house.assert_waits("private", address)
        house.router.thaw()
        eventually("the address", lambda: house.addresses("private"))
        for node in NODES:
            cluster.power_on(node)
        for pod in cluster.echo_pods.values():
            pod.start()
        house.wait_served("private", address)


@pytest.mark.parametrize("router", ["working", "hanging"])
def test_switching_the_setting_off_removes_the_forward(house, router):
    cluster = house.cluster
    house.router.start()
    address = house.publish(new_address())
    with house.visited():
        if router == "hanging":
            house.router.freeze()
        house.restart_all(portForwarding=False)
        if router == "hanging":
            wait_for_states(cluster, "closing")
        else:
            wait_for_states(cluster, "off")
            assert not house.router.forwards()
        house.create("private", address)
        house.delete("public")
        if router == "hanging":
            house.assert_waits("private", address)
            house.router.thaw()
        house.wait_served("private", address)
    wait_for_states(cluster)


@pytest.mark.parametrize("method", METHODS[:3])
def test_a_forward_whose_reply_was_lost_is_removed(house, method):
    router, address = house.router, new_address()
    router.start(method, is_secure=False)
    with contextlib.ExitStack() as loss:
        loss.enter_context(router.losing_replies())
        house.create("public", address, annotations={ANNOTATION: "443"})
        with house.visited():
            router.freeze()
            house.create("private", address)
            house.delete("public")
            house.assert_waits("private", address)
            assert router.forwards() == {443: f"{address}:443"}
            assert "PortForwarded" not in str(events(house.cluster, house.name("public")))
            loss.close()
            router.thaw()
            house.wait_served("private", address)
    assert not router.forwards()


def test_of_two_newcomers_to_a_shared_address_only_the_one_with_the_port_waits(house):
    house.router.start()
    address = house.publish(new_address(), SHARED)
    with house.visited():
        house.router.freeze()
        house.delete("public")
        house.create("other", address, 80, SHARED)
        house.wait_served("other", address, 80)
        house.create("private", address, 443, SHARED)
        house.assert_waits("private", address)
        house.router.thaw()
        house.wait_served("private", address)
    assert not house.warnings("other") and house.addresses("other") == [address]


def test_a_sharer_that_adds_the_port_loses_the_address_while_the_router_hangs(house):
    """kube-proxy serves the new port without asking lbd, so the Service is exposed until then."""
    house.router.start()
    address = house.publish(new_address(), SHARED)
    house.create("private", address, 80, SHARED)
    house.create("other", address, 81, SHARED)
    house.wait_served("private", address, 80)
    house.wait_served("other", address, 81)
    with Visitor(Flow(house.router.internet, PUBLIC, 443)) as visitor:
        visitor.wait_for("public")
        house.router.freeze()
        house.delete("public")
        house.change("private", ports=ports(80, 443))
        eventually("it loses the address", lambda: not house.addresses("private"))
        house.assert_waits("private", address)
        house.wait_unserved(address, 443)
        print(f"Until then, the Internet has reached {dict(visitor.reached())}")
        closed = time.monotonic()
        house.wait_served("other", address, 81)
        house.router.thaw()
        house.wait_served("private", address)
        visitor.go_on()
        assert not visitor.reached(closed)


def test_a_sharer_that_adds_the_port_of_an_open_forward_loses_the_address_at_once(house):
    """kube-proxy chooses between the two by chance. Without a forward, lbd would leave it the address for 10 s."""
    house.router.start()
    address = house.publish(new_address(), SHARED)
    house.create("private", address, 80, SHARED)
    house.wait_served("private", address, 80)
    house.change("private", ports=ports(80, 443))
    eventually("it loses the address", lambda: not house.addresses("private"), 9)
    house.wait_unserved(address, 80)
    with house.visited():
        assert house.addresses("public") == [address]


@pytest.mark.parametrize("router", ["working", "hanging"])
def test_a_swap_waits_for_the_forward_at_the_new_address(house, router):
    house.router.start()
    first, second = house.publish(new_address()), new_address()
    house.create("private", second)
    house.wait_served("private", second)
    with house.visited():
        if router == "hanging":
            house.router.freeze()
        house.move("private", first)
        house.move("public", second)
        if router == "hanging":
            house.assert_waits("private", first)
            house.router.thaw()
        house.wait_served("private", first)
        house.wait_served("public", second)


@pytest.mark.parametrize("method", METHODS[:3])
def test_two_forwarded_services_swap_their_addresses(house, method):
    house.router.start(method)
    first, second = house.publish(new_address()), new_address()
    house.create("other", second, annotations={ANNOTATION: "8443:443"})
    with house.visited(), house.visited(port=8443, app="other"):
        house.move("other", first)
        house.move("public", second)
        house.wait_served("other", first)
        house.wait_served("public", second)
        swapped = {443: f"{second}:443", 8443: f"{first}:443"}
        eventually("the forwards follow", lambda: house.router.forwards() == swapped)


def test_a_service_that_is_created_again_gets_its_former_address(house):
    """It has the same name, but other pods and no annotation."""
    house.router.start()
    address = house.publish(new_address())
    with house.visited():
        house.delete("public")
        house.create("public", pods="private")
        house.wait_served("public", address, pods="private")


def test_a_service_that_requests_no_address_takes_another_while_the_router_hangs(house):
    house.router.start()
    address = house.publish(new_address())
    with house.visited():
        house.router.freeze()
        house.delete("public")
        house.create("public", pods="private")
        other = house.cluster.control.address(house.name("public"))
        house.wait_served("public", other, pods="private")
        assert other != address


def test_a_service_waits_for_the_only_address_of_the_pool(house):
    house.router.start()
    house.cluster.pools(home(f"{new_address()}/32"))
    address = house.publish()
    with house.visited():
        house.create("private")
        house.router.freeze()
        house.delete("public")
        wait_for_states(house.cluster, "closing")
        house.assert_waits("private", address)
        house.router.thaw()
        house.wait_served("private", address)


def publish_against_a_rival(house):
    """`other` is older, and asks for the same external port later. Returns the addresses of `public` and `other`."""
    house.router.start()
    rivals = new_address()
    # Of two Services from the same second, the name decides, and `other` comes first.
    house.create("other", rivals)
    house.wait_served("other", rivals)
    address = house.publish(new_address())
    annotate(house.cluster, house.name("other"), "443")
    eventually("it is refused", lambda: "already goes to" in str(events(house.cluster, house.name("other"))))
    return address, rivals


def test_the_holder_keeps_its_external_port_when_it_moves(house):
    _, rivals = publish_against_a_rival(house)
    with house.visited() as visitor:
        moved = new_address()
        house.move("public", moved)
        house.wait_served("public", moved)
        eventually("a new forward", lambda: set(house.router.forwards().values()) & {f"{moved}:443", f"{rivals}:443"})
        assert house.router.forwards() == {443: f"{moved}:443"}
        visitor.wait_for("public")
    house.delete("public")
    eventually("the port passes on", lambda: house.router.forwards() == {443: f"{rivals}:443"})


def test_the_holder_keeps_its_external_port_in_a_swap_while_kube_proxy_lags(house):
    """For that time, the holder's new address still leads to the rival's pods."""
    address, rivals = publish_against_a_rival(house)
    with house.visited() as visitor:
        house.cluster.data_path.set_lag(5)
        house.move("public", rivals)
        house.move("other", address)
        house.wait_served("public", rivals)
        house.wait_served("other", address)
        visitor.wait_for("public")
    assert house.router.forwards() == {443: f"{rivals}:443"}


def test_the_holder_keeps_its_external_port_without_pods(house):
    publish_against_a_rival(house)
    with house.visited() as visitor:
        house.change("public", selector={"public": "no"})
        eventually("the forward is removed", lambda: not house.router.forwards(), 150)
        house.restart_all()
        house.wait_for_leader()
        house.change("public", selector={"public": "yes"})
        visitor.wait_for("public")


def test_a_dhcp_lease_is_kept_until_the_forward_is_gone(house, tmp_path):
    cluster = house.cluster
    house.router.start()
    server = dhcp.Dnsmasq(cluster.lan, tmp_path, "192.168.2.60", "192.168.2.99")
    server.options = ("--no-ping",)
    with server:
        cluster.pools(home("dhcp"))
        address = house.publish()
        lease = server.leases()[address]
        house.create("other")
        unforwarded = cluster.control.address(house.name("other"))
        with house.visited():
            house.router.freeze()
            house.delete("public")
            wait_for_states(cluster, "closing")
            house.delete("other")
            eventually("the lease of a Service that was deleted later ends", lambda: unforwarded not in server.leases())
            assert dhcp.ask(cluster.lan.client, address) != address, "a laptop has got the address"
            for change in (lambda: house.stop_leader().start().wait_for_renewal(), house.restart_all):
                # A server without its leases shows that the next leader asks for this one.
                server.restart(forgets=True)
                change()
                eventually("the lease is renewed", lambda: address in server.leases())
                assert server.leases()[address].station == lease.station
            house.router.thaw()
            eventually("the lease ends", lambda: address not in server.leases())
            assert not house.router.forwards()


def only_permanent(request):
    return ONLY_PERMANENT_LEASES if re.search("<NewLeaseDuration>[1-9]", request) else None


def test_a_permanent_forward_on_a_dead_router_is_released_by_the_printed_command(house):
    cluster, router = house.cluster, house.router
    router.start("UPnP", is_secure=False)
    with router.upnp_filter(only_permanent):
        address = house.publish(new_address())
        router.freeze()
    with house.visited():
        house.create("private", address)
        house.delete("public")
        house.assert_waits("private", address, "does not expire", RELEASE, doctor=True)
        # The user deletes the forward on the router, which still does not reply.
        router.stop()
        wait_for_states(cluster, "closing")
        assert not house.addresses("private")
        cluster.control.kubectl(*shlex.split(RELEASE)[1:])
        house.wait_served("private", address)
    wait_for_states(cluster)


def test_the_release_holds_although_a_request_to_the_router_is_under_way(house):
    cluster, router = house.cluster, house.router
    router.start("UPnP", is_secure=False)
    with router.upnp_filter(only_permanent):
        address = house.publish(new_address())
        router.freeze()
    house.create("private", address)
    house.delete("public")
    wait_for_states(cluster, "closing")
    cluster.control.kubectl(*shlex.split(RELEASE)[1:])
    wait_for_states(cluster)
    # This ends the request.
    router.stop()
    house.wait_served("private", address)
    house.wait_for_leader()
    wait_for_states(cluster)
    assert house.addresses("private") == [address]


@pytest.mark.timeout(1200)
def test_a_forward_on_a_dead_router_expires_unless_it_is_permanent(house):
    router, lasting = house.router, new_address()
    router.start("UPnP", is_secure=False)
    with router.upnp_filter(lambda request: only_permanent(request) if lasting in request else None):
        address = house.publish(new_address())
        house.create("lasting", lasting, annotations={ANNOTATION: "8443:443"}, pods="public")
        wait_for_states(house.cluster, "open", "open")
        # miniupnpd runs on, so that it ends the forward at the right time.
        router.reject_all_but("PCP")
    with house.visited(), house.visited(port=8443):
        house.create("private", address)
        house.create("other", lasting)
        began = time.monotonic()
        house.delete("lasting")
        house.delete("public")
        house.assert_waits("private", address)
        eventually("the address", lambda: house.addresses("private"), 11 * 60 + 90, pause=1)
        print(f"The Service has waited for {time.monotonic() - began:.0f} s")
        assert time.monotonic() - began > 10 * 60
        house.wait_served("private", address)
        house.wait_for_leader()
        assert not house.addresses("other") and router.forwards() == {8443: f"{lasting}:443"}


def test_a_forward_that_was_made_by_hand_stays(house):
    """It has the same port and target. miniupnpd would let lbd overwrite it; other routers refuse that."""
    cluster, router, address = house.cluster, house.router, new_address()
    router.start("UPnP", is_secure=False)
    router.add_by_hand(443, address)
    with router.upnp_filter(lambda request: CONFLICT if "AddPortMapping" in request else None):
        house.create("public", address, annotations={ANNOTATION: "443"})
        wait_for_states(cluster, "failed")
        with house.visited() as visitor:
            annotate(cluster, house.name("public"), None)
            wait_for_states(cluster)
            eventually("the record ends", lambda: address not in str(cluster.leases().get("lbd-forwards")))
            assert router.forwards() == {443: f"{address}:443"}
            visitor.wait_for("public")


@pytest.mark.parametrize(("method", "family"), [*((each, "IPv4") for each in METHODS[:3]), ("UPnP", "IPv6")])
def test_cleanup_removes_the_forward_with_the_last_node(house, method, family):
    cluster, router = house.cluster, house.router
    router.start(method)
    house.publish(new_address(family))
    for node in cluster.nodes.values():
        eventually("it is saved", lambda: "externalPort" in node.saved.read_text())
    first = cluster.nodes[cluster.leader()]
    others = [node for node in cluster.nodes.values() if node is not first]
    with house.visited() as visitor:
        assert run_lbd(first, "cleanup").returncode == 1
        assert first.stop() == 0
        visitor.wait_for("public")
        done = run_lbd(first, "cleanup")
        assert (done.returncode, done.stderr) == (0, "") and done.stdout.startswith("kept the port forwards to "), done
        visitor.wait_for("public")

        assert [node.stop() for node in others] == [0, 0]
        last = others[-1]
        router.freeze()
        done = run_lbd(last, "cleanup")
        assert done.returncode == 1 and f"{house.port}/tcp" in done.stderr and not done.stdout, done
        router.thaw()
        router.namespace.ip("neighbour", "flush", "dev", "lan")
        done = run_lbd(last, "cleanup")
        assert done.returncode == 0 and f"port {house.port}/tcp is no longer forwarded to" in done.stdout, done
        assert f"dport {house.port} " not in router.namespace.run("nft", "-n", "list", "ruleset").stdout
        assert "lbd" not in last.host.namespace.run("nft", "list", "tables").stdout

        for node in cluster.nodes.values():
            node.start()
        visitor.wait_for("public")
