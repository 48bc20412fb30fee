"""For each kind of fault, the page, `lbd status`, the doctor, the status line and the metrics agree with curl."""

import contextlib
import html
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml
from lab import objects, traefik
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.manager import ServiceManager
from lab.pod_cluster import load_balancer_addresses, pod_cluster
from lab.waiting import eventually

WATCHER, WORKER, EDGE = NODES
SERVICES = {"Pi-hole": "pihole", "Local": "local", "Web": "web", "Traefik": "traefik"}
HOSTS = {"Photos": "photos.local", "Wiki": "wiki.local"}
WIKI = "/apis/traefik.io/v1alpha1/namespaces/default/ingressroutes/wiki"
PHOTOS = f"/apis/{traefik.GATEWAY_API}/v1/namespaces/default/httproutes/photos"
TOPICS = ("services", "routes")
HTTP = [{"name": "web", "port": 80, "targetPort": 8080}]


@pytest.fixture(scope="module")
def shared(request, folder):
    """Pi-hole, Local and Photos run only on WORKER, Traefik only on EDGE, and Wiki on WATCHER."""
    with pod_cluster(folder_of(request, folder)) as cluster, contextlib.ExitStack() as ends:
        control, watcher = cluster.control, cluster.nodes[WATCHER]
        control.apply(*traefik.definitions())
        pods = {name: cluster.add_pod(name, WORKER) for name in ("pihole", "local", "immich", "web-2")}
        pods |= {name: cluster.add_pod(name, WATCHER) for name in ("wiki", "web-1")}
        cluster.add_service("pihole", [pods["pihole"]], WORKER, ports=HTTP, annotations={"lbd.io/title": "Pi-hole"})
        cluster.add_service("local", [pods["local"]], WORKER, ports=HTTP, externalTrafficPolicy="Local")
        cluster.add_service("web", [pods["web-1"], pods["web-2"]], WORKER, ports=HTTP)
        for name in ("immich", "wiki"):
            cluster.add_service(name, [pods[name]], ports=HTTP)
        ports = [{"name": "web", "port": 80, "targetPort": traefik.PORT}]
        cluster.add_service("traefik", [cluster.add_pod("traefik", EDGE)], EDGE, ports=ports)
        control.kubectl("wait", "--for=condition=Established", "crd", "--all")
        routes = [traefik.http_route("photos", "immich"), traefik.ingress_route("wiki", "Host(`wiki.local`)", "wiki")]
        control.apply(*traefik.gateway(), *routes)
        status = "--providers.kubernetesgateway.statusaddress.service"
        process = traefik.process(
            control, cluster.lan, cluster.lan.nodes[EDGE].pods["traefik"], cluster.folder,
            "--providers.kubernetescrd", f"{status}.name=traefik", f"{status}.namespace=default",
        )
        ends.callback(process.kill)
        process.start()
        cluster.manager = ends.enter_context(ServiceManager(watcher.process, cluster.folder))
        watcher.restart()
        yield cluster


@pytest.fixture
def home(request, shared):
    use(request, shared)
    wait_until_all_is_well(shared)
    # A fault within 30 s of the last one would continue its incident.
    time.sleep(max(0, getattr(shared, "settled_at", 0) - time.monotonic()))
    yield shared
    shared.settled_at = time.monotonic() + 34


# What the client gets, and what each outlet says: the names of the apps that are down.

def address(cluster, service):
    stored = cluster.control.get(f"{objects.SERVICES}/{service}")
    return load_balancer_addresses(stored)[0] if stored["status"]["loadBalancer"].get("ingress") else None


def by_curl(cluster):
    def is_down(name):
        target = address(cluster, SERVICES.get(name, "traefik"))
        # Traefik's own page is an error.
        options = ("--fail", "--header", f"Host: {HOSTS[name]}") if name in HOSTS else ()
        curl = ("curl", "--silent", "--max-time", "3", *options, f"http://{target}/")
        return target is None or cluster.lan.client.namespace.run(*curl, check=False).returncode != 0

    # A client that has the old owner's MAC address may get through although nobody announces the address.
    cluster.lan.client.namespace.ip("neighbour", "flush", "all")
    names = [*SERVICES, *HOSTS]
    with ThreadPoolExecutor(len(names)) as threads:
        return {name for name, down in zip(names, threads.map(is_down, names)) if down}


def named(text):
    return set(re.findall("|".join([*SERVICES, *HOSTS]), text))


def by_outlet(cluster):
    node = cluster.nodes[WATCHER]
    page, table = html.unescape(node.page()), node.command("status")
    incidents = " ".join(" ".join(table.split("\n\n")[1:]).partition("SERVICE ")[0].split())
    rows = set(re.findall(r"(?m) (\S+) +down$", table))
    sentences = re.findall(r"([^.]*) (?:is|are) down", incidents)
    assert rows == named(" ".join(sentences)) & SERVICES.keys(), table
    return {
        "page": set(re.findall(r'data-state="down">.*?<b>(.*?)</b>', page)),
        "headline": named(re.search("<h1>.*</h1>", page)[0]),
        "status": named(" ".join(sentences)),
        "line": named(cluster.manager.status.partition(": run `lbd status`")[0]),
        "metrics": set(re.findall(r'(?m)^lbd_app_up\{app="(.*)"\} 0', node.page("/metrics"))),
    }


def doctor(cluster):
    return json.loads(cluster.nodes[WATCHER].command("doctor", "--json"))["findings"]


def wait_for_agreement(cluster, down, titles):
    def agree():
        found = [each["title"] for each in cluster.nodes[WATCHER].status().get("incidents", [])]
        assert found == titles
        said = by_outlet(cluster)
        assert said == dict.fromkeys(said, down)
        assert by_curl(cluster) == down
        return True

    eventually(f"all say that {down or 'nothing'} is down", agree, 90, pause=0.5)


def wait_until_all_is_well(cluster):
    wait_for_agreement(cluster, set(), [])
    node = cluster.nodes[WATCHER]
    eventually("every app is up", lambda: {app["state"] for app in node.status()["apps"]} == {"up"})


# The faults. Each lasts while its generator is suspended.

@contextlib.contextmanager
def lasting(fault, cluster):
    steps = fault(cluster)
    next(steps)
    try:
        yield
    finally:
        next(steps, None)


def power_cut(node):
    def fault(cluster):
        cluster.lan.isolate(node)
        yield
        cluster.lan.rejoin(node)
    return fault


def unready(*pods):
    def fault(cluster):
        for is_ready in (False, True):
            for pod in pods:
                cluster.set_ready(cluster.echo_pods[pod], is_ready)
            if not is_ready:
                yield
    return fault


def patched(path, change, undo):
    def fault(cluster):
        cluster.control.api("PATCH", path, change)
        yield
        cluster.control.api("PATCH", path, undo)
    return fault


def node_not_ready(status):
    """The node controller writes "Unknown" after 40 s of silence, and a kubelet "False" when containerd hangs."""
    def fault(cluster):
        changes = [{"status": {"conditions": [{"type": "Ready", "status": each}]}} for each in (status, "True")]
        with lasting(unready("pihole", "local", "immich", "web-2"), cluster):
            yield from patched(f"/api/v1/nodes/{WORKER}/status", *changes)(cluster)
    return fault


def cable_beside_wifi(cluster):
    node = cluster.nodes[WORKER]
    node.write_settings(interfaces={"wireless": ["^wlan0$"]})
    node.reload()
    with cluster.radio(WORKER):
        eventually("the radio", lambda: len({
            address for each in cluster.nodes[WATCHER].status()["members"] if each["name"] == WORKER
            for address in each["addresses"] if address.startswith("192.168.2.")
        }) == 2)
        cluster.lan.set_cable(WORKER, False)
        yield
        cluster.lan.set_cable(WORKER, True)
        cluster.lan.wait_for_carrier(WORKER)


def daemon_crashes(cluster):
    cluster.nodes[WORKER].kill()
    yield
    cluster.nodes[WORKER].start()


def excluded(cluster):
    cluster.nodes[WORKER].exclude()
    yield
    cluster.nodes[WORKER].exclude(False)


def wiki_route(rule="Host(`wiki.local`)", **backend):
    def spec(rule, **backend):
        services = [{"name": "wiki", "port": 80} | backend]
        return {"spec": {"routes": [{"kind": "Rule", "match": rule, "services": services}]}}
    return patched(WIKI, spec(rule, **backend), spec("Host(`wiki.local`)"))


def address_in_no_pool(cluster):
    path = f"{objects.SERVICES}/web"
    stored = cluster.control.get(path)
    spec = {key: stored["spec"][key] for key in ("type", "selector", "ports")}
    cluster.control.api("DELETE", path)
    cluster.control.api("POST", objects.SERVICES, objects.service("web", loadBalancerIP="10.77.7.7", **spec))
    yield
    cluster.control.api("PATCH", path, {"spec": {"loadBalancerIP": None}})


def listener(name):
    return {"spec": traefik.http_route("photos", "immich", name)["spec"]}


ON_WORKER = {"Pi-hole", "Local", "Photos"}
BEHIND = {"Traefik", "Photos", "Wiki"}
FAULTS = {
    "node": (power_cut(WORKER), ON_WORKER, f"{WORKER} is unreachable"),
    "node of the controller": (power_cut(EDGE), BEHIND, f"{EDGE} is unreachable"),
    "cable beside Wi-Fi": (cable_beside_wifi, ON_WORKER, f"{WORKER} is unreachable"),
    "kubelet": (node_not_ready("Unknown"), ON_WORKER, f"Kubernetes on {WORKER} is not responding"),
    "container runtime": (node_not_ready("False"), ON_WORKER, f"Kubernetes on {WORKER} is not responding"),
    "daemon": (daemon_crashes, {"Local"}, f"lbd on {WORKER} is not responding"),
    "endpoint": (unready("pihole"), {"Pi-hole"}, "Pi-hole is down"),
    "endpoint of a route": (unready("immich"), {"Photos"}, "Photos is down"),
    "endpoint of the controller": (unready("traefik"), BEHIND, "Traefik is down"),
    "route without a Service": (wiki_route(name="x`; sudo reboot; `"), {"Wiki"}, "Wiki is down"),
    "route with a wrong port": (wiki_route(port=81), {"Wiki"}, "Wiki is down"),
    "rejected route": (patched(PHOTOS, listener("wbe"), listener("web")), {"Photos"}, "Photos is down"),
    "announcement": (excluded, {"Local"}, "Local is down"),
    "address": (address_in_no_pool, {"Web"}, "Web is down"),
}


@pytest.mark.parametrize("kind", FAULTS)
def test_all_outlets_agree_with_curl(home, kind):
    fault, down, title = FAULTS[kind]
    with lasting(fault, home):
        wait_for_agreement(home, down, [title])
        findings = doctor(home)
        errors = [each["what"] for each in findings if each["level"] == "error" and each["topic"] in TOPICS]
        assert {what.partition(" (")[0] for what in errors} == down
        (cause,) = [each for each in findings if each["topic"] == "incidents"]
        assert {each.get("incident") for each in findings if each["level"] == "error"} == {cause["incident"]}, findings
        assert ("Check that its pods exist" in json.dumps(findings)) == kind.startswith("endpoint")
        page = home.nodes[WATCHER].page()
        assert "sudo reboot" not in "".join(re.findall("<code>.*?</code>", page))
        assert "1 problem for the admin" in page
    wait_until_all_is_well(home)
    assert {each["level"] for each in doctor(home) if each["topic"] in ("incidents", *TOPICS)} == {"fine"}


def test_one_dead_node_is_one_line_of_the_history_and_leaves_no_error(home):
    node, marks = home.nodes[WATCHER], home.marks()
    count = len(json.loads(node.command("status", "--history", "--json")))
    with lasting(power_cut(WORKER), home):
        node.wait_for_death(home.nodes[WORKER])
        wait_for_agreement(home, ON_WORKER, [f"{WORKER} is unreachable"])
        (incident,) = node.status()["incidents"]
        actions = "lbd sends the traffic of Web to other nodes."
        assert incident["effects"].endswith(actions)
    wait_until_all_is_well(home)
    node.wait_for_line(f"^{WORKER} was unreachable .* are up again", since=marks[WATCHER], timeout=60)
    texts = [each["text"] for each in json.loads(node.command("status", "--history", "--json"))[count:]]
    states = [text for text in texts if re.match(rf'(gossip: member |node )?"?{WORKER}"? is', text)]
    assert states == [f"{WORKER} is unreachable"]
    eventually("no error", lambda: WORKER not in node.status().get("lastError", {}).get("message", ""))
    lines = node.command("status").splitlines()
    assert "All apps are up." in lines and len(lines) < 24 and max(map(len, lines)) <= 80, lines
    home.nodes[WORKER].wait_for_line(f"^{WORKER} was cut off from the network", since=marks[WORKER])
    assert f"{WATCHER} is unreachable" not in home.nodes[WORKER].process.lines(marks[WORKER])


@pytest.mark.parametrize("change", [
    {"rule": "Host(`wiki.local`, `w.local`)"}, {"name": "wiki", "namespace": "other"}, {"name": "nas"},
], ids=["several names", "another namespace", "ExternalName"])
def test_what_traefik_refuses_is_not_called_fine(home, change):
    wiki = home.echo_pods["wiki"].addresses[0]
    items = [
        objects.namespace("other"), objects.service("wiki", "other", type="ClusterIP", selector=None, ports=HTTP),
        objects.service("nas", type="ExternalName", externalName=f"{wiki}.example.org", selector=None, ports=HTTP),
    ]
    slices = objects.endpoints("wiki", [WATCHER], "other")
    slices["endpoints"], slices["ports"] = [objects.endpoint(wiki, WATCHER)], [{"name": "web", "port": 8080}]
    home.control.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all([*items, slices]))
    node = home.nodes[WATCHER]
    with lasting(wiki_route(**change), home):
        eventually("Traefik refuses it", lambda: by_curl(home) == {"Wiki"})
        eventually("the tile", lambda: re.search("<b>Wiki</b> <em>not known</em> <span>May not work", node.page()))
        (finding,) = [each for each in node.findings("routes") if each["level"] != "fine"]
        assert finding["level"] == "unknown" and "Traefik refuses by default" in finding["what"]
        assert 'lbd_app_up{app="Wiki"}' not in node.page("/metrics") and "All apps are up" not in node.command("status")


def test_a_shared_address_that_a_stale_node_should_announce_is_not_called_up(tmp_path):
    """That node does not learn that the only pod has moved to it. Both policies share only without selectors."""
    with pod_cluster(tmp_path) as cluster:
        address, ports = "192.168.2.210", {"local": 80, "web": 81}

        def place(node):
            pod = cluster.add_pod(node, node)
            for name in ports:
                slices = objects.endpoints(name, [node])
                slices["endpoints"] = [objects.endpoint(pod.addresses[0], node)]
                cluster.control.apply(slices | {"ports": [{"name": "web", "port": 8080}]})

        place(EDGE)
        for name, port in ports.items():
            cluster.control.apply(objects.service(
                name, selector=None, ports=[HTTP[0] | {"port": port}], loadBalancerIP=address,
                externalTrafficPolicy="Local" if name == "local" else "Cluster",
                annotations={"metallb.io/allow-shared-ip": "yes"},
            ))

        def states():
            return [app["state"] for app in cluster.nodes[WATCHER].status().get("apps", [])]

        def answers():
            cluster.lan.client.namespace.ip("neighbour", "flush", "all")
            curl = ("curl", "--silent", "--max-time", "2", f"http://{address}:81/")
            return cluster.lan.client.namespace.run(*curl, check=False).returncode == 0

        eventually("both are up", lambda: states() == ["up", "up"] and answers())
        mark = cluster.marks()[WORKER]
        cluster.lan.set_management(WORKER, False)
        cluster.nodes[WORKER].wait_for_line("cannot reach the API server while other nodes can", 90, since=mark)
        place(WORKER)
        eventually("no node announces", lambda: not answers())
        eventually("both are in doubt", lambda: states() == ["unknown", "unknown"], 10)
        cluster.lan.set_management(WORKER, True)
        eventually("both are up again", lambda: states() == ["up", "up"] and answers(), 90)
