"""Why a port is not forwarded: the status, the page, an Event and the doctor give the cause and the cure."""

from __future__ import annotations

import contextlib
import html
import http.server
import itertools
import json
import re
import socket
import socketserver
import struct
import time

import pytest
import yaml
from lab import objects
from lab.cluster import Cluster
from lab.fixtures import folder_of, running, use
from lab.forwards import ANNOTATION, annotate, events, run_lbd, wait_for_states
from lab.kube import MANIFEST
from lab.miniupnpd import FROM_1024, METHODS, PUBLIC, HomeRouter
from lab.node import REPOSITORY, UNPROBED
from lab.scope import in_background
from lab.standin.control import StandInControlPlane
from lab.waiting import eventually

PORTS = [{"name": f"http-{port}", "protocol": "TCP", "port": port, "targetPort": 8080} for port in (80, 443, 8080)]
_NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def site(request, folder):
    own = folder_of(request, folder)
    with running(lambda namespace: StandInControlPlane(namespace, own / "control", "newest")) as control:
        control.apply(*yaml.safe_load_all(MANIFEST.read_text()))
        with contextlib.closing(Cluster(control, own, UNPROBED | {"portForwarding": True})) as cluster:
            cluster.start().pods("default", "web", cluster.nodes)
            with HomeRouter(cluster.lan, own) as router:
                yield cluster, router


@pytest.fixture
def router(site):
    site[1].stop()
    return site[1]


@pytest.fixture
def cluster(request, site):
    use(request, site[0])
    yield site[0]
    site[0].delete_services()
    wait_for_states(site[0])


def expose(cluster, ports):
    name = f"web-{next(_NUMBERS)}"
    cluster.service("default", name, "web", ports=PORTS, annotations={ANNOTATION: ports})
    return name, cluster.address("default", name)


def lbd(cluster, *words):
    return run_lbd(cluster.nodes["raspberry"], *words).stdout


def findings(cluster):
    return [each for each in json.loads(lbd(cluster, "doctor", "--json"))["findings"] if each["topic"] == "forwards"]


def page(cluster):
    return html.unescape(cluster.curl("192.168.2.13:7472"))


def fetch(router, port):
    return router.internet.run("curl", "-sS", "--max-time", "2", f"http://{PUBLIC}:{port}/", check=False).stdout


def assert_told(cluster, name, *parts):
    def has_all(text):
        assert all(part in " ".join(text.split()) for part in parts), text
        return True

    def warnings():
        return " ".join(each for each in events(cluster, name) if each.startswith("Warning PortForwardFailed"))

    eventually("the Event", lambda: has_all(warnings()))
    eventually("the status", lambda: has_all(lbd(cluster, "status")))
    eventually("the page", lambda: has_all(page(cluster)))


def test_the_recipe_serves_a_page_once_upnp_is_switched_on(cluster, router):
    (ports,) = re.findall(r'annotate .* lbd.io/forward="(.*)"', (REPOSITORY / "docs/recipes.md").read_text())
    name, address = expose(cluster, ports)
    assert_told(cluster, name, "does not answer PCP, NAT-PMP or UPnP", "switch one of them on")
    assert [(each["level"], "switch one" in each["advice"]) for each in findings(cluster)] == [("warning", True)] * 2
    router.start("UPnP")
    wait_for_states(cluster, "open", "open")
    assert fetch(router, 80).startswith("hello from web-")
    lines = [
        f"port {port}/tcp of {PUBLIC} is open to the Internet, and forwarded to default/{name} at {address}:{port}"
        for port in (80, 443)
    ]
    assert [(each["level"], each["what"]) for each in findings(cluster)] == [("hint", line) for line in lines]
    eventually("the page", lambda: lines[0][1:] in page(cluster))
    assert re.search(rf"default/{name} +80/tcp +open +{PUBLIC} +{address}:80 +UPnP", lbd(cluster, "status"))
    assert "leaseduration=600" in str(router.process.lines())
    assert not any("does not answer PCP" in str(node.status()) for node in cluster.nodes.values())


@pytest.mark.parametrize("method", METHODS)
def test_ports_below_1024_are_not_allowed(cluster, router, method):
    router.start(method, *FROM_1024)
    # By NAT-PMP, miniupnpd tries all external ports for a forbidden internal one, and logs each.
    name, address = expose(cluster, f"{'80:8080' if method == 'NAT-PMP' else '80'}, 81:8080, 8080")
    shown = wait_for_states(cluster, "failed", "failed", "open")
    assert all("ports below 1024" in each["reason"] for each in shown[:2])
    assert_told(cluster, name, "ports below 1024", f"allow them for {address}")
    eventually("no other port is open", lambda: router.forwards() == {8080: f"{address}:8080"})
    eventually("the page", lambda: fetch(router, 8080).startswith("hello from web-"))


@pytest.mark.parametrize("method", METHODS[:3])
def test_the_port_is_taken(cluster, router, method):
    router.start("all")
    with cluster.lan.client.namespace.entered(), socket.socket(type=socket.SOCK_DGRAM) as other:
        other.sendto(struct.pack("!BBHHHI", 0, 2, 0, 22, 9000, 600), ("192.168.2.1", 5351))
    eventually("the other host's forward", router.forwards)
    router.reject_all_but(method)
    name, address = expose(cluster, "8080, 9000:8080")
    wait_for_states(cluster, "open", "failed")
    assert_told(cluster, name, "by a forward to 192.168.2.50:22" if method == "UPnP" else "is taken", "choose another")
    eventually("no other port is open", lambda: router.forwards().keys() == {8080, 9000})
    annotate(cluster, name, None)
    wait_for_states(cluster)
    assert router.forwards() == {9000: "192.168.2.50:22"}


@pytest.mark.parametrize("method", METHODS[:3])
def test_the_router_is_behind_another_nat(cluster, router, method):
    router.start(method, external="100.64.0.7")
    name, _ = expose(cluster, "8080")
    wait_for_states(cluster, "failed")
    cause = "100.64.0.7 is private" if method == "PCP" else "is private"
    assert_told(cluster, name, cause, "double NAT or CGNAT", "bridge mode")


def test_mistakes_in_an_annotation_leave_the_rest_in_force(cluster, router):
    router.start()
    first, address = expose(cluster, "8080, 22, https")
    assert_told(cluster, first, '"22" in lbd.io/forward is not a port of the Service', '"https" in lbd.io/forward')
    wait_for_states(cluster, "open", "failed", "failed")
    second, _ = expose(cluster, "8080")
    assert_told(cluster, second, f"port 8080/tcp already goes to port 8080 of default/{first}")
    assert router.forwards() == {8080: f"{address}:8080"}


def test_a_service_without_pods_loses_its_forward_until_they_return(cluster, router):
    def select(app):
        cluster.control.api("PATCH", f"{objects.SERVICES}/{name}", {"spec": {"selector": {"app": app}}})

    router.start()
    name, _ = expose(cluster, "8080")
    wait_for_states(cluster, "open")
    select("none")
    assert wait_for_states(cluster, "pending", timeout=150)[0]["reason"] == "no node announces the address"
    assert not router.forwards()
    select("web")
    eventually("the page", lambda: fetch(router, 8080).startswith("hello from web-"))


@contextlib.contextmanager
def upnp_device(namespace, address, named="192.168.2.50", reply=b""):
    """Answers multicast searches with a URL on the `named` host, and each GET with `reply`. Gives the requests."""
    requests = []

    class Search(socketserver.BaseRequestHandler):
        def handle(self):
            requests.append("search")
            kind = "urn:schemas-upnp-org:device:InternetGatewayDevice:1"
            text = f"HTTP/1.1 200 OK\r\nST: {kind}\r\nLOCATION: http://{named}:5000/\r\n\r\n"
            self.request[1].sendto(text.encode(), self.client_address)

    class Description(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append("GET")
            with contextlib.suppress(OSError):
                self.wfile.write(reply)

    class Server(socketserver.TCPServer):
        allow_reuse_address = True

    with namespace.entered():
        udp, tcp = socketserver.UDPServer(("239.255.255.250", 1900), Search), Server((address, 5000), Description)
    membership = socket.inet_aton("239.255.255.250") + socket.inet_aton(address)
    udp.socket.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, membership)
    with udp, tcp, in_background(udp.serve_forever, udp.shutdown), in_background(tcp.serve_forever, tcp.shutdown):
        yield requests


@pytest.mark.parametrize(
    ("reply", "told"),
    [
        pytest.param(None, "does not answer", id="silence"),
        pytest.param(b"HTTP/1.0 302 Found\r\nLocation: http://192.168.2.50:5000/\r\n\r\n", "malformed", id="redirect"),
        pytest.param(b"HTTP/1.0 200 OK\r\n\r\n" + b"<a>" * 1_000_000, "more than 131072 bytes", id="large"),
    ],
)
def test_only_the_gateway_is_believed_and_its_replies_are_bounded(cluster, router, reply, told):
    gateway = upnp_device(router.namespace, "192.168.2.1", reply=reply) if reply else contextlib.nullcontext()
    with gateway, upnp_device(cluster.lan.client.namespace, "192.168.2.50") as other:
        name, _ = expose(cluster, "8080")
        assert_told(cluster, name, told)
        assert set(other) == {"search"}


def test_without_the_setting_only_a_removal_is_sent(cluster, router):
    """This is the last test, since it leaves the setting off."""
    router.start()
    expose(cluster, "8080")
    wait_for_states(cluster, "open")
    cluster.stop_all()
    for node in cluster.nodes.values():
        del node.settings["portForwarding"]
        node.write_settings()
        node.start()
    cluster.wait_settled()
    wait_for_states(cluster, "off")
    assert not router.forwards()
    router.start()
    _, address = expose(cluster, "80")
    cluster.owner(address)
    assert all("`portForwarding: true`" in each["reason"] for each in wait_for_states(cluster, "off", "off"))
    time.sleep(3)
    assert router.request_count() == 0 and not fetch(router, 80)
    assert not any(":5350" in host.namespace.run("ss", "-lun").stdout for host in cluster.lan.nodes.values())
