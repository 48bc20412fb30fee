"""Apps behind an HTTPRoute and an IngressRoute, served by the real Traefik."""

import contextlib

import pytest
import yaml
from lab import mdns, traefik
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.page import tiles
from lab.pod_cluster import load_balancer_addresses, pod_cluster
from lab.waiting import eventually

NEAR, DEAD, FAR = NODES
"""Traefik is on NEAR, and each app has a pod on the two others."""
LINKS = {"Photos": "http://photos.local/", "Wiki": "http://wiki.local/"}
ROUTES = [
    traefik.http_route("photos", "photos"),
    traefik.ingress_route("wiki", "Host(`wiki.local`) && !PathPrefix(`/admin`)", "wiki"),
]


@pytest.fixture(scope="module")
def shared(request, folder):
    """The definitions come after the daemons."""
    with pod_cluster(folder_of(request, folder)) as cluster:
        control = cluster.control
        control.apply(*traefik.definitions())
        for app in ("photos", "wiki"):
            cluster.add_service(app, [cluster.add_pod(f"{app}-{node}", node) for node in (DEAD, FAR)])
        ports = [{"name": "web", "port": 80, "targetPort": traefik.PORT}]
        cluster.add_service("traefik", [cluster.add_pod("traefik", NEAR)], NEAR, ports=ports)
        control.kubectl("wait", "--for=condition=Established", "crd", "--all")
        control.apply(*traefik.gateway(), *ROUTES)
        status = "--providers.kubernetesgateway.statusaddress.service"
        process = traefik.process(
            control, cluster.lan, cluster.lan.nodes[NEAR].pods["traefik"], cluster.folder,
            "--providers.kubernetescrd", f"{status}.name=traefik", f"{status}.namespace=default",
        )
        try:
            process.start()
            yield cluster
        finally:
            process.kill()


@pytest.fixture
def home(request, shared):
    use(request, shared)
    for node in shared.nodes.values():
        wait_for_tiles(node, LINKS)
    return shared


def wait_for_tiles(node, expected):
    def are_shown():
        assert tiles(node.page()) == expected
        return True

    eventually(f"the tiles on {node.name}", are_shown, pause=0.5)


def address(cluster):
    return load_balancer_addresses(cluster.control.get("/api/v1/namespaces/default/services/traefik"))[0]


def pods_behind(cluster, app):
    """The pods that answer six requests, which Traefik sends to each in turn. A failed one is an empty name."""
    curl = ("curl", "-sf", "--max-time", "5", "--header", f"Host: {app}.local", f"http://{address(cluster)}/")
    return {cluster.lan.client.namespace.run(*curl, check=False).stdout.partition(" ")[0] for _ in range(6)}


@contextlib.contextmanager
def applied(cluster, *items):
    cluster.control.apply(*items)
    try:
        yield
    finally:
        cluster.control.kubectl("delete", "-f", "-", stdin=yaml.safe_dump_all(items))


def test_their_names_lead_to_traefik(home):
    for name in ("photos.local", "wiki.local"):
        eventually(name, lambda: set(mdns.answers(home.lan.client, name).values()) == {address(home)})


def test_a_child_route_links_to_the_host_of_its_parent(home):
    parent = traefik.ingress_route("gate", "Host(`gate.local`)", "wiki")
    del parent["spec"]["routes"][0]["services"]
    child = traefik.ingress_route("notes", "PathPrefix(`/notes`)", "wiki")
    child["spec"] = {"parentRefs": [{"name": "gate"}], "routes": child["spec"]["routes"]}
    curl = ("curl", "-sf", "--max-time", "5", "--header", "Host: gate.local", f"http://{address(home)}/notes")
    with applied(home, parent, child):
        wait_for_tiles(home.nodes[NEAR], LINKS | {"Notes": "http://gate.local/notes"})
        eventually("the link opens", lambda: home.lan.client.namespace.run(*curl, check=False).returncode == 0)


def test_the_doctor_and_the_page_say_what_each_plug_would_take_down(home):
    near = home.nodes[NEAR]
    loss = "would take down the ingress controller Traefik, and with it Photos and Wiki"
    assert {(each["level"], each["what"]) for each in near.findings("risks")} == {
        ("hint", f'losing node "{NEAR}" {loss}'),
        ("fine", f'losing node "{DEAD}" would take down no app'),
        ("fine", f'losing node "{FAR}" would take down no app'),
    }
    assert loss in near.page()
    (risk,) = [each for each in near.status()["risks"] if each["node"] == NEAR]
    assert risk["behindControllers"] == ["default/photos", "default/wiki"]


def test_the_doctor_names_each_broken_route_and_their_text_stays_text(home):
    far, pod = home.nodes[FAR], home.echo_pods[f"wiki-{FAR}"]
    home.add_service("idle", [])
    for name, port in (("closed", 8099), ("unnamed", "htpp")):
        home.add_service(name, [pod], ports=[{"port": 80, "targetPort": port}])
    broken = [
        traefik.ingress("idle", "default"), traefik.http_route("astray", "photos", listener="wbe"),
        traefik.http_route("closed", "closed"), traefik.ingress_route("unnamed", "Host(`unnamed.lan`)", "unnamed"),
        traefik.ingress_route("odd", 'Host(`"><u>.local`) || Host(`odd.lan`) && Path(`/"><u>`)', "<u>\x1b[2J"),
    ]

    def are_named():
        assert {each["what"] for each in far.findings("routes") if each["level"] == "error"} == {
            "Idle (Ingress default/idle) is down: its Service idle has no ready pods",
            "Astray (HTTPRoute default/astray) is down: its Gateway rejects it (NoMatchingParent)",
            "Odd (IngressRoute default/odd) is down: its Service <u>\x1b[2J does not exist",
            f"port 80 of default/closed: its pod refuses connections at {pod.addresses[0]}:8099",
            "port 80 of default/unnamed: no pod has the port that targetPort names",
        }
        return True

    with applied(home, *broken):
        eventually("the findings", are_named)
        page = far.page()
        assert 'href="http://odd.lan/"' in page and "<u>" not in page
        assert "\x1b" not in page + far.command("doctor") + far.command("status")
        assert not mdns.answers(home.lan.client, "astray.local")


def test_a_cluster_without_the_new_rights_keeps_working(home):
    far, path = home.nodes[FAR], "/apis/rbac.authorization.k8s.io/v1/clusterroles/lbd"
    new = ([traefik.GATEWAY_API], ["traefik.io"])
    rules = [rule for rule in home.control.get(path)["rules"] if rule["apiGroups"] not in new]
    home.control.api("PATCH", path, {"rules": rules})
    try:
        far.restart()
        # Routes are listed after the Services, so the tiles below are also there before the refusals.
        eventually("the refusals", lambda: len(far.status().get("forbiddenRoutes", [])) == 3)
        wait_for_tiles(far, {"Traefik": "http://traefik.local/"})
        eventually("no problem", lambda: far.status()["problems"] == [])
        (finding,) = far.findings("routes")
        assert finding["level"] == "hint" and "HTTPRoute, Gateway, IngressRoute" in finding["what"]
        assert finding["advice"].endswith("\nsudo lbd enroll")
    finally:
        home.control.enroll("--kubeconfig", str(home.control.kubeconfig_for("admin")))
    wait_for_tiles(far, LINKS)


def test_traefik_reaches_a_living_pod_after_a_power_cut(home):
    for app in ("photos", "wiki"):
        eventually("both pods", lambda: pods_behind(home, app) == {f"{app}-{DEAD}", f"{app}-{FAR}"})
    mark = home.nodes[NEAR].process.mark()
    home.lan.isolate(DEAD)
    try:
        home.nodes[NEAR].wait_for_line(r"^reset \d+ connection", since=mark)
        for app in ("photos", "wiki"):
            assert pods_behind(home, app) == {f"{app}-{FAR}"}
    finally:
        home.lan.rejoin(DEAD)


def test_a_definition_goes_and_returns(home):
    near = home.nodes[NEAR]
    home.control.kubectl("delete", "crd", "ingressroutes.traefik.io")
    wait_for_tiles(near, {"Photos": LINKS["Photos"]})
    assert near.status()["problems"] == []
    home.control.apply(*traefik.definitions())
    home.control.kubectl("wait", "--for=condition=Established", "crd", "--all")
    home.control.apply(*ROUTES)
    wait_for_tiles(near, LINKS)
