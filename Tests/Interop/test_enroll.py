"""`lbd enroll`: what it makes in a cluster, what it prints, and that a daemon needs just that."""

from __future__ import annotations

import base64
import copy
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from lab import objects
from lab.control import APIError
from lab.fixtures import running
from lab.kube import DEFINITIONS, MANIFEST, PORT, KubeControlPlane
from lab.lan import CONTROL_ADDRESS
from lab.lone import Lone
from lab.node import REPOSITORY, lbd_binary
from lab.pools import POOL
from lab.process import Process
from lab.standin import StandIn
from lab.standin.trial import DIALECTS, serving
from lab.waiting import eventually

OBJECTS = [obj for each in (MANIFEST, DEFINITIONS) for obj in yaml.safe_load_all(each.read_text())]
SECRET = "/api/v1/namespaces/metallb-system/secrets/memberlist"
JOINING = [f"/apis/rbac.authorization.k8s.io/v1/namespaces/lbd-system/{kind}/lbd-join" for kind in ("roles", "rolebindings")]
"""What lets the nodes fetch their kubeconfig."""
TOKEN = "/api/v1/namespaces/lbd-system/secrets/lbd-token"
LOOPBACK = f"https://127.0.0.1:{PORT}"
PLURALS = {
    "configmaps": "ConfigMaps",
    "endpointslices": "EndpointSlices",
    "leases": "Leases",
    "namespaces": "Namespaces",
    "nodes": "Nodes",
    "pods": "Pods",
    "secrets": "Secrets",
    "services": "Services",
}


def path_of(obj: dict[str, Any]) -> str:
    """Where an object of the manifest is in the API."""
    version, metadata = obj["apiVersion"], obj["metadata"]
    group = f"/apis/{version}" if "/" in version else f"/api/{version}"
    place = f"/namespaces/{metadata['namespace']}" if "namespace" in metadata else ""
    return f"{group}{place}/{obj['kind'].lower()}s/{metadata['name']}"


# On a real API server


def test_the_first_run_prepares_the_cluster(lone: Lone) -> None:
    first = lone.control.enrollment
    assert first is not None
    made = [line for line in first.stderr.splitlines() if line.endswith(": created")]
    assert len(made) == len(OBJECTS) + len(JOINING) and made[4] == "ClusterRole lbd: created"
    for obj in OBJECTS:
        there = lone.control.api("GET", path_of(obj))
        assert there.get("rules") == obj.get("rules") and there.get("subjects") == obj.get("subjects")
        if obj["metadata"]["name"] == "bgppeers.metallb.io":
            assert ("x-kubernetes-validations" in json.dumps(there["spec"])) == (lone.control.version >= (1, 25))


def test_another_run_changes_nothing_and_prints_the_same(lone: Lone) -> None:
    """Also with a loopback address in the admin's kubeconfig: the nodes get the address on the network."""
    first = lone.control.enrollment
    assert first is not None

    def versions() -> list[str]:
        # The server renews a Namespace's version when it is applied, although it has no field to change.
        kept = [obj for obj in OBJECTS if obj["kind"] != "Namespace"]
        return [lone.control.api("GET", path_of(obj))["metadata"]["resourceVersion"] for obj in kept]

    before = versions()
    for arguments in (
        ["--kubeconfig", str(lone.control.kubeconfig_for("admin"))],
        ["--kubeconfig", str(lone.control.kubeconfig_for("admin", LOOPBACK))],
    ):
        again = lone.control.enroll(*arguments)
        assert again.stdout == first.stdout
        assert again.stderr.count(": up to date\n") == len(OBJECTS) + len(JOINING)
    assert again.stderr.endswith(f"the nodes' kubeconfig works: the API server is https://{CONTROL_ADDRESS}:{PORT}\n")
    assert versions() == before


def test_a_pool_is_made_where_there_is_none(lone: Lone) -> None:
    """By --dhcp, and never beside others."""
    admin = ("--dhcp", "--kubeconfig", str(lone.control.kubeconfig_for("admin")))
    before = lone.control.api("GET", objects.CONFIG)["data"]
    assert "the cluster already has pools" in lone.control.enroll(*admin).stderr
    assert lone.control.api("GET", objects.CONFIG)["data"] == before
    lone.control.delete(objects.CONFIG)
    assert "addresses from this network's DHCP server" in lone.control.enroll(*admin).stderr
    text = yaml.safe_load(lone.control.api("GET", objects.CONFIG)["data"]["config"])
    assert text == {"address-pools": [{"name": "home", "protocol": "layer2", "addresses": ["dhcp"]}]}
    lone.control.apply(objects.pools(POOL))


def test_kubectl_accepts_what_is_printed(lone: Lone) -> None:
    """And may do what lbd may, and no more."""

    def kubectl(*args: str, fails: bool = False) -> str:
        program = str(lone.control.programs / "kubectl")
        options = ["--kubeconfig", str(lone.control.kubeconfig_for("lbd"))]
        done = lone.control.namespace.run(program, *options, *args, check=not fails)
        assert (done.returncode != 0) == fails, done.stdout
        return done.stderr if fails else done.stdout

    assert "gooseberry" in kubectl("get", "nodes")
    assert "kubernetes" in kubectl("get", "services", "-A", "-o", "name")
    assert "Forbidden" in kubectl("get", "secrets", "-n", "lbd-system", fails=True)
    assert "Forbidden" in kubectl("get", "secrets", "-n", "metallb-system", fails=True)
    assert "Forbidden" in kubectl("get", "configmaps", "-n", "kube-system", fails=True)
    assert "Forbidden" in kubectl("delete", "service", "kubernetes", fails=True)


def test_a_node_may_read_the_token_and_nothing_else(lone: Lone) -> None:
    """With the rights of the group system:nodes alone; without the Role, not even that."""

    def status(method: str, path: str, body: Any = None) -> int:
        try:
            lone.control.api(method, path, body, user="kubelet")
            return 200
        except APIError as error:
            return error.status

    def token() -> str:
        return str(lone.control.api("GET", TOKEN, user="kubelet")["data"]["token"])

    given = yaml.safe_load(lone.control.kubeconfig_for("lbd").read_text())["users"][0]["user"]["token"]
    assert base64.b64decode(token()).decode() == given
    secrets = TOKEN.rpartition("/")[0]
    lone.control.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "lbd-system", "name": "other"}})
    for method, path in (
        ("GET", secrets), ("GET", f"{secrets}/other"), ("DELETE", TOKEN), ("PATCH", TOKEN), ("GET", SECRET),
        ("GET", "/api/v1/secrets"), ("GET", "/api/v1/services"), ("GET", path_of(OBJECTS[2])),
    ):
        assert status(method, path, {} if method == "PATCH" else None) == 403, (method, path)
    lone.control.delete(f"{secrets}/other")

    admin = ("--kubeconfig", str(lone.control.kubeconfig_for("admin")))
    for path in JOINING:
        assert lone.control.get(path)
    without = lone.control.enroll("--no-join", *admin)
    assert "Role lbd-system/lbd-join: deleted\n" in without.stderr and given in without.stdout
    assert not any(lone.control.get(path) for path in JOINING)
    eventually("the right is gone", lambda: status("GET", TOKEN) == 403)
    assert "deleted" not in lone.control.enroll("--no-join", *admin).stderr
    lone.control.enroll(*admin)
    eventually("it is back", lambda: status("GET", TOKEN) == 200)


def test_at_a_terminal_a_person_reads_how_things_stand(lone: Lone) -> None:
    """What was done, who has joined, the pools, and what comes next; no kubeconfig."""
    command = [str(lbd_binary()), "enroll", "--kubeconfig", str(lone.control.kubeconfig_for("admin"))]

    def enroll(*options: str) -> str:
        done = lone.control.namespace.run("script", "-qec", " ".join([*command, *options]), "/dev/null", timeout=60)
        return done.stdout.replace("\r", "")

    lone.start()
    eventually("the node has joined", lambda: "lbd-node-" in json.dumps(lone.control.api("GET", objects.LEASES)))
    said = enroll()
    assert "lbd's service account and RBAC rules are in place\n" in said
    assert re.search(r"(?m)^1 of \d+ nodes have joined", said), said
    assert "\npools: address-pool-1\n" in said
    assert said.endswith("next: kubectl expose deployment NAME --type=LoadBalancer --port=80\n")
    assert "token" not in said
    lone.control.delete(objects.CONFIG)
    said = enroll("--no-join")
    assert "sudo lbd enroll --no-join > kubeconfig" in said and "there are no pools yet: sudo lbd enroll --dhcp" in said
    lone.control.apply(objects.pools(POOL))
    lone.control.enroll(*command[2:])


def test_what_somebody_changed_is_put_back(lone: Lone) -> None:
    role = next(obj for obj in OBJECTS if obj["kind"] == "ClusterRole")
    label = {"metadata": {"labels": {"team": "home"}}}
    lone.control.api("PATCH", path_of(role), {**label, "rules": []})
    said = lone.control.enroll("--kubeconfig", str(lone.control.kubeconfig_for("admin"))).stderr
    assert [line for line in said.splitlines() if line.endswith(": updated")] == ["ClusterRole lbd: updated"]
    there = lone.control.api("GET", path_of(role))
    assert there["rules"] == role["rules"]
    assert there["metadata"]["labels"] == {"team": "home"}
    lone.control.api("PATCH", path_of(role), {"metadata": {"labels": None}})


def test_enroll_waits_for_a_server_that_starts(tmp_path: Path) -> None:
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path)) as control:
        admin = str(control.kubeconfig_for("admin"))
        control.stop()
        argv = [str(lbd_binary()), "enroll", "--no-join", "--kubeconfig", admin]
        enrollment = Process("enroll", control.namespace, argv, tmp_path / "enroll.log")
        enrollment.start()
        try:
            eventually("it waits", lambda: "waiting up to 180 s for the API server" in enrollment.tail())
            control.start()
            assert enrollment.wait(120) == 0, enrollment.tail()
        finally:
            enrollment.kill()


def test_enroll_does_not_wait_for_a_dead_node(tmp_path: Path) -> None:
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path)) as control:
        admin = ("--kubeconfig", str(control.kubeconfig_for("admin")))
        control.api("POST", "/api/v1/nodes", {"metadata": {"name": "blackberry"}})
        said = control.enroll("--no-reschedule", *admin).stderr
        assert "0 of 1 nodes have joined" in said and "waiting" not in said
        lost = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}
        control.api("PATCH", "/api/v1/nodes/blackberry/status", lost)
        said = control.enroll("--dhcp", *admin).stderr
        assert "0 of 1 nodes have joined; Kubernetes cannot reach blackberry\n" in said and "waiting" not in said


def test_the_admin_s_kubeconfig_is_found(lone: Lone, tmp_path: Path) -> None:
    """$KUBECONFIG, of which the first file that exists counts, before ~/.kube/config."""
    good = lone.control.kubeconfig_for("admin")
    (tmp_path / ".kube").mkdir()
    (tmp_path / ".kube/config").write_text(good.read_text())
    named = lone.control.enroll(KUBECONFIG=f"{tmp_path}/none:{good}", HOME=str(tmp_path))
    assert named.stderr.startswith(f"{good}: the API server is ")
    usual = lone.control.enroll(HOME=str(tmp_path))
    assert usual.stderr.startswith(f"{tmp_path}/.kube/config: the API server is ")
    first = lone.control.enrollment
    assert first is not None and named.stdout == usual.stdout == first.stdout


def test_what_goes_wrong_is_told(lone: Lone, tmp_path: Path) -> None:
    """In words, with status 1, and nothing on standard output."""

    def fails(*args: str, **environment: str) -> str:
        done = lone.control.enroll(*args, check=False, **environment)
        assert (done.returncode, done.stdout) == (1, ""), done.stderr
        return done.stderr.splitlines()[-1] if environment == {} else done.stderr

    told = fails(KUBECONFIG=f"{tmp_path}/none", HOME=str(tmp_path))
    assert told == (
        "lbd: cannot read an admin kubeconfig; tried\n"
        f"  {tmp_path}/none: No such file or directory\n"
        "  /etc/rancher/k3s/k3s.yaml: No such file or directory\n"
        "  /etc/kubernetes/admin.conf: No such file or directory\n"
        f"  {tmp_path}/.kube/config: No such file or directory\n"
        "  /var/lib/k0s/pki/admin.conf: No such file or directory\n"
        "run this as root on a control plane node, or use --kubeconfig FILE\n"
    )
    proxy = lone.control.kubeconfig_for("kube-proxy")
    assert fails("--kubeconfig", str(proxy)) == (
        'lbd: cannot read the IPAddressPools: ipaddresspools.metallb.io is forbidden: User "system:kube-proxy" '
        'cannot list resource "ipaddresspools" in API group "metallb.io" at the cluster scope; '
        f"{proxy} lacks admin permissions: use --kubeconfig FILE with an admin kubeconfig"
    )
    stranger = tmp_path / "stranger"
    stranger.write_text(proxy.read_text().replace("token-of-kube-proxy", "token-of-nobody"))
    told = f"lbd: the API server at {lone.control.url} does not accept the credentials in {stranger}: Unauthorized"
    assert fails("--kubeconfig", str(stranger)) == told
    elsewhere = lone.control.kubeconfig_for("admin", "https://127.0.0.1:1")
    told = fails("--print", "--kubeconfig", str(elsewhere))
    assert told.startswith("lbd: the API server at https://127.0.0.1:1 cannot be reached: Failed to connect to ")
    plugin = tmp_path / "plugin"
    plugin.write_text(proxy.read_text().replace("token: token-of-kube-proxy", "exec: {command: aws}"))
    assert "error: exec is not supported: use a token, a tokenFile or a client certificate" in fails(
        "--kubeconfig", str(plugin)
    )


def test_a_server_that_is_given_is_believed(lone: Lone) -> None:
    """The nodes may reach what this host does not."""
    url = "https://127.0.0.1:1"
    done = lone.control.enroll("--kubeconfig", str(lone.control.kubeconfig_for("admin")), "--server", f"{url}/")
    assert yaml.safe_load(done.stdout)["clusters"][0]["cluster"]["server"] == url
    warning = done.stderr.splitlines()[-1]
    assert warning.startswith(f"warning: the nodes' kubeconfig does not work from here, at {url}: Failed to connect")


def test_a_daemon_needs_just_that(lone: Lone) -> None:
    """Its whole work: the Leases, an address, the Events, an answer on the LAN, the gossip's Secret, the hand-over."""
    lone.control.delete(SECRET)
    mark = lone.start()
    lone.service("web")
    address = lone.control.address("web")
    version = "v1" if lone.control.version >= (1, 21) else "v1beta1"
    slices = f"/apis/discovery.k8s.io/{version}/namespaces/default/endpointslices"
    lone.control.api("POST", slices, objects.endpoints("web", ["gooseberry"], version=version))
    lone.node.wait_for_line(f"announcing {address} of", since=mark)
    answer = lone.lan.client.namespace.run("arping", "-c", "1", "-w", "5", "-I", "eth0", address)
    assert lone.node.host.mac in answer.stdout.lower()

    def reasons() -> bool:
        return {item["reason"] for item in lone.control.events("default", "web")} == {"IPAllocated", "nodeAssigned"}

    eventually("both Events", reasons)
    secret = eventually("the gossip's Secret", lambda: lone.control.get(SECRET))
    assert len(base64.b64decode(base64.b64decode(secret["data"]["secretkey"]))) == 128
    assert lone.node.stop() == 0
    lone.control.delete(f"{slices}/web")
    assert not [line for line in lone.node.process.lines(mark) if "forbidden" in line or "cannot" in line]
    leases = lone.control.api("GET", objects.LEASES)["items"]
    assert {lease["metadata"]["name"] for lease in leases} - {"lbd-names"} == {"lbd-controller"}


def test_the_rights_are_where_lbd_yaml_needs_them(lone: Lone, tmp_path: Path) -> None:
    """The ConfigMap has the name and the namespace that MetalLB's chart gives it. What the daemon advises is what helps."""
    places = {"namespace": "metallb", "configMap": "metallb-config", "leaseNamespace": "leases"}
    text = POOL.replace("192.168.2.128/25", "192.168.2.240-192.168.2.250")
    lone.control.apply(objects.namespace("metallb"), objects.config_map("metallb-config", "metallb", config=text))
    settings = tmp_path / "lbd.yaml"
    settings.write_text(yaml.safe_dump({"kubernetes": places}))
    try:
        lone.node.pools.unlink(missing_ok=True)
        mark = lone.start(kubernetes={**lone.node.settings["kubernetes"], **places})
        line = lone.node.wait_for_line("cannot read ConfigMaps: ", 25, mark)
        assert line.endswith("; grant lbd its RBAC permissions with `lbd enroll` on a node with the same lbd.yaml")
        admin = str(lone.control.kubeconfig_for("admin"))
        told = lone.control.enroll("--kubeconfig", admin, "--config", str(settings)).stderr
        assert "Role metallb/lbd: created" in told and "Role leases/lbd: created" in told
        assert "metallb-system" not in told
        lone.service("web")
        assert lone.control.address("web", timeout=40) == "192.168.2.240"
        assert lone.node.stop() == 0
        mark = lone.start(kubernetes={**lone.node.settings["kubernetes"], **places})
        lone.node.wait_for_line("is now the leader", 25, mark)
        assert not [line for line in lone.node.process.lines(mark) if "cannot" in line]
    finally:
        lone.node.process.end()
        for name in ("metallb", "leases"):
            lone.control.delete(f"/api/v1/namespaces/{name}")


def permissions() -> Iterator[Any]:
    """Each verb on each resource that the manifest allows; test_metallb.py has the custom resources.
    lbd can do without routes."""
    optional = ("metallb.io", "networking.k8s.io", "gateway.networking.k8s.io", "traefik.io")
    for role in (obj for obj in OBJECTS if "rules" in obj):
        for rule in (rule for rule in role["rules"] if rule["apiGroups"][0] not in optional):
            for resource in rule["resources"]:
                for verb in rule["verbs"]:
                    yield pytest.param(role, resource, verb, id=f"{verb}-{resource.replace('/', '-')}")


def without(role: dict[str, Any], resource: str, verb: str) -> dict[str, Any]:
    """The role with one verb on one resource taken away."""
    rules = []
    for rule in role["rules"]:
        for each in rule["resources"]:
            verbs = [allowed for allowed in rule["verbs"] if (each, allowed) != (resource, verb)]
            rules.append({**rule, "resources": [each], "verbs": verbs})
    return {**copy.deepcopy(role), "rules": [rule for rule in rules if rule["verbs"]]}


def problems(resource: str, verb: str) -> list[str]:
    """How the lines begin that tell of a missing permission."""
    match resource, verb:
        case "services/status", _:
            return ["cannot write the status of Services: "]
        case "secrets", "create":
            return ["cannot create the gossip Secret: "]
        case "events", _:
            return ["cannot write Events: "]
        case "leases", "create":
            return ["cannot write the Lease lbd-controller: ", "cannot write this node's Lease: "]
        case "leases", "patch":
            return ["cannot write the Lease lbd-controller: ", "cannot write this node's Lease: "]
        case "leases", "delete":
            return ["cannot write this node's Lease: "]
    return [f"cannot read {PLURALS[resource]}: "]


@pytest.mark.parametrize("role, resource, verb", permissions())
def test_a_missing_permission_is_told(lone: Lone, role: dict[str, Any], resource: str, verb: str) -> None:
    """One clear line, and a status that says the same; the daemon goes on."""
    lone.control.api("PUT", path_of(role), without(role, resource, verb))
    if resource == "secrets":
        lone.control.delete(SECRET)
    lone.service("web")
    mark = lone.start()
    if verb == "delete":
        # What is deleted is this node's Lease, at the end.
        lone.control.address("web")
        assert lone.node.stop() == 0
    if resource == "events":
        # lbd may lose an Event: that of another Service is refused as well.
        lone.control.address("web")
        lone.service("other")
    expected = problems(resource, verb)
    for problem in expected:
        line = lone.node.wait_for_line(problem, 25, mark)
        assert f'cannot {verb} resource "{resource}"' in line
        assert line.endswith("; grant lbd its RBAC permissions with `lbd enroll`")
        if verb != "delete":
            lone.wait_for_status(line)
    if resource in ("pods", "events", "secrets"):
        # Nothing waits for these.
        lone.control.address("web")
    assert lone.node.is_running == (verb != "delete")
    told = [line for line in lone.node.process.lines(mark) if "forbidden" in line]
    assert len(told) == len(expected), told


@pytest.mark.parametrize("resource, verb", [("services", "list"), ("services/status", "patch")])
def test_a_permission_that_is_given_again_ends_it(lone: Lone, resource: str, verb: str) -> None:
    role = next(obj for obj in OBJECTS if obj["kind"] == "ClusterRole")
    lone.control.api("PUT", path_of(role), without(role, resource, verb))
    lone.service("web")
    lone.start()
    problem = problems(resource, verb)[0]
    lone.wait_for_status(problem)
    lone.control.enroll("--kubeconfig", str(lone.control.kubeconfig_for("admin")))
    lone.control.address("web", timeout=40)
    lone.wait_for_status(problem, is_there=False)


def test_the_oldest_kubernetes_that_readme_names(tmp_path: Path) -> None:
    """It refuses validation rules in definitions, and has EndpointSlices only as v1beta1."""
    oldest = running(lambda namespace: KubeControlPlane(namespace, tmp_path / "control", release="oldest"))
    with oldest as control, Lone(control, tmp_path) as lone:
        assert f"needs Kubernetes 1.{control.version[1]} or later" in (REPOSITORY / "README.md").read_text()
        test_the_first_run_prepares_the_cluster(lone)
        assert control.enroll("--kubeconfig", str(control.kubeconfig_for("admin"))).stdout == control.enrollment.stdout
        test_a_daemon_needs_just_that(lone)

        control.api("PATCH", f"{objects.SERVICES}/web", {"spec": {"selector": {"app": "none"}}})
        doctor = (str(lbd_binary()), "doctor", "--config", str(lone.node.config))
        said = lone.node.host.namespace.run(*doctor, check=False).stdout
        assert "default/web is unreachable: it has no ready endpoint" in said and "lbd has all " in said, said

        head = {"apiVersion": "metallb.io/v1beta1", "metadata": {"name": "home", "namespace": "metallb-system"}}
        group = "/apis/metallb.io/v1beta1/namespaces/metallb-system"
        spec = {"addresses": [f"{control.address('web')}/32"]}
        control.api("POST", f"{group}/ipaddresspools", head | {"kind": "IPAddressPool", "spec": spec})
        control.api("POST", f"{group}/l2advertisements", head | {"kind": "L2Advertisement"})
        lone.start()
        eventually("the pool's status", lambda: control.get(f"{group}/ipaddresspools/home").get("status"), 40)
        assert lone.node.status()["problems"] == []


# On the stand-in, on loopback


@pytest.fixture(params=DIALECTS)
def standin(request: pytest.FixtureRequest) -> Iterator[StandIn]:
    """A stand-in of each dialect."""
    with serving(request.param) as server:
        yield server


def enroll(standin: StandIn, folder: Path, *args: str) -> subprocess.CompletedProcess[str]:
    """`lbd enroll` with the stand-in's kubeconfig."""
    kubeconfig = folder / "admin.conf"
    kubeconfig.write_text(standin.kubeconfig())
    argv = [str(lbd_binary()), "enroll", "--kubeconfig", str(kubeconfig), *args]
    return subprocess.run(argv, text=True, capture_output=True, timeout=60)


def test_every_dialect_is_prepared(standin: StandIn, tmp_path: Path) -> None:
    standin.apply(objects.namespace("lbd-system"))
    standin.apply(objects.account_secret("abc"))
    first = enroll(standin, tmp_path, "--server", standin.url)
    assert first.returncode == 0, first.stderr
    printed = yaml.safe_load(first.stdout)
    assert printed["users"][0]["user"] == {"token": "abc"}
    assert printed["clusters"][0]["cluster"] == {"server": standin.url}
    assert standin.get("secrets", "lbd-system", "lbd-token")["type"] == "kubernetes.io/service-account-token"
    before = standin.store.version
    again = enroll(standin, tmp_path, "--server", standin.url)
    assert (again.stdout, standin.store.version) == (first.stdout, before)
    assert again.stderr.count(": up to date\n") == len(OBJECTS) + len(JOINING)


def test_what_metallb_has_defined_stays(tmp_path: Path) -> None:
    """lbd's own definitions are for a cluster that has none, so that the manifests of MetalLB's tutorials can be applied."""
    theirs = copy.deepcopy(next(obj for obj in OBJECTS if obj["metadata"]["name"] == "ipaddresspools.metallb.io"))
    theirs["metadata"]["labels"] = {"app.kubernetes.io/managed-by": "Helm"}
    with serving("newest") as standin:
        for obj in (objects.namespace("lbd-system"), objects.account_secret("abc"), theirs):
            standin.apply(obj)
        done = enroll(standin, tmp_path, "--server", standin.url)
        kept = standin.get("customresourcedefinitions", "", "ipaddresspools.metallb.io")
    assert done.returncode == 0, done.stderr
    assert "CustomResourceDefinition ipaddresspools.metallb.io: kept, because lbd did not create it\n" in done.stderr
    assert "CustomResourceDefinition l2advertisements.metallb.io: created\n" in done.stderr
    assert kept["metadata"]["labels"] == theirs["metadata"]["labels"]


def test_the_webhook_of_a_metallb_that_is_gone(tmp_path: Path) -> None:
    """It refuses each change of a pool. One whose controller runs is left alone."""
    name = "metallb-webhook-configuration"
    service = {"namespace": "metallb-system", "name": "metallb-webhook-service"}
    webhook = {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": name},
        "webhooks": [{"name": "pools.metallb.io", "clientConfig": {"service": {**service, "path": "/x"}}}],
    }
    pods = [{"addresses": [{"ip": "10.244.11.2"}]}]
    endpoints = {"apiVersion": "v1", "kind": "Endpoints", "metadata": service, "subsets": pods}
    with serving("newest") as standin:
        secret = objects.account_secret("abc")
        for obj in (*map(objects.namespace, ("lbd-system", "metallb-system")), secret, webhook, endpoints):
            standin.apply(obj)

        def told(*args: str) -> str:
            done = enroll(standin, tmp_path, "--server", standin.url, *args)
            assert done.returncode == 0, done.stderr
            return done.stderr

        assert "its webhook" not in told()
        assert "kept, because MetalLB's controller still serves it" in told("--remove-metallb-webhook")
        standin.apply({**endpoints, "subsets": []})
        assert "remove it with `lbd enroll --remove-metallb-webhook`" in told()
        assert f"{name}: removed, because MetalLB's controller is gone\n" in told("--remove-metallb-webhook")
        assert "its webhook" not in told()


def test_a_busy_server_is_told(standin: StandIn, tmp_path: Path) -> None:
    standin.faults.add(fault="503", method="PATCH", path="/clusterroles/lbd")
    done = enroll(standin, tmp_path)
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.splitlines()[-1] == "lbd: cannot apply the ClusterRole lbd: the stand-in was told to answer 503"


def test_enroll_waits_for_a_slow_server(tmp_path: Path) -> None:
    """New CRDs keep a small API server busy for many seconds."""
    with serving("newest") as standin:
        standin.apply(objects.namespace("lbd-system"))
        standin.apply(objects.account_secret("abc"))
        standin.faults.add(fault="late", method="PATCH", path="/clusterroles/lbd", seconds=12)
        done = enroll(standin, tmp_path, "--server", standin.url)
    assert done.returncode == 0, done.stderr
    assert yaml.safe_load(done.stdout)["users"][0]["user"] == {"token": "abc"}


def test_a_token_that_does_not_come_is_told(tmp_path: Path) -> None:
    with serving("newest") as standin:
        done = enroll(standin, tmp_path)
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.splitlines()[-1] == (
        "lbd: the cluster has not put a token into the Secret lbd-system/lbd-token within 30 s: check that the "
        "controller manager is running, and try again"
    )


def test_a_server_on_the_loopback_address_alone_is_told(lone: Lone, tmp_path: Path) -> None:
    """The nodes would not reach it, whatever address is put into its place."""
    with lone.lan.client.namespace.entered():
        standin = StandIn().start()
    try:
        standin.apply(objects.namespace("lbd-system"))
        standin.apply(objects.account_secret("abc"))
        kubeconfig = tmp_path / "admin.conf"
        kubeconfig.write_text(standin.kubeconfig())
        argv = [str(lbd_binary()), "enroll", "--kubeconfig", str(kubeconfig)]
        done = lone.lan.client.namespace.run(*argv, check=False)
        assert (done.returncode, done.stdout) == (1, "")
        last = done.stderr.splitlines()[-1]
        server = f"http://{lone.lan.client.address}:{standin.port}"
        assert last.startswith(f"lbd: the nodes would not reach the API server at {server}: Failed to connect to ")
        assert last.endswith("; use --server https://HOST:PORT with an address that they can reach")
    finally:
        standin.stop()


def test_a_host_without_a_way_out_is_told(tmp_path: Path, lone: Lone) -> None:
    """Nothing says by which address the nodes reach it."""
    route = lone.control.namespace.ip("route", "show", "default").strip()
    lone.control.namespace.ip("route", "del", "default")
    try:
        done = lone.control.enroll("--kubeconfig", str(lone.control.kubeconfig_for("admin", LOOPBACK)), check=False)
    finally:
        lone.control.namespace.ip("route", "add", *route.split())
    assert (done.returncode, done.stdout) == (1, "")
    assert done.stderr.splitlines()[-1] == (
        f"lbd: {LOOPBACK} is a loopback address, and this host has no default route from which to derive an address "
        "for the nodes: use --server https://ADDRESS:PORT"
    )
