"""`lbd enroll --reschedule` with the real API server. `make check-kubeadm` adds the scheduler and the kubelets."""

import contextlib
import datetime
import time

import pytest
import yaml
from lab import kubelet, objects
from lab.cluster import Cluster
from lab.control import APIError
from lab.fixtures import folder_of, running, use
from lab.kube import KubeControlPlane
from lab.lan import NODES
from lab.node import UNPROBED
from lab.waiting import eventually

TAINT = {"key": "lbd.io/unreachable", "effect": "NoSchedule"}
OTHER = {"key": "example.org/slow", "value": "yes", "effect": "PreferNoSchedule"}
PODS = "/api/v1/namespaces/default/pods"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
WAIT_SECONDS = 15
"""Longer than lbd waits before it acts."""


class Home(Cluster):
    """The test is the scheduler and the kubelets."""

    def start_kubernetes(self):
        for name in self.nodes:
            self.control.api("PATCH", f"/api/v1/nodes/{name}", {"spec": {"taints": [OTHER]}})
            self.control.api("POST", LEASES, {"metadata": {"name": name}, "spec": {"leaseDurationSeconds": 40}})
            self.renew(name)

    def renew(self, node):
        now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        self.control.api("PATCH", f"{LEASES}/{node}", {"spec": {"renewTime": now}})

    def enroll(self, *options):
        return self.control.enroll("--kubeconfig", str(self.control.kubeconfig_for("admin")), *options)

    def taints(self, node):
        return self.control.get(f"/api/v1/nodes/{node}")["spec"]["taints"]

    def deploy(self, name, node, **spec):
        """A Service with one ready pod, whose name is returned."""
        self.control.api("POST", "/apis/apps/v1/namespaces/default/deployments", objects.deployment(name, **spec))
        self.service("default", name, type="ClusterIP")
        (pod,) = eventually("the pod", lambda: self.control.get(f"{PODS}?labelSelector=app%3D{name}")["items"])
        host, made = self.lan.nodes[node], pod["metadata"]["name"]
        self.control.api("POST", f"{PODS}/{made}/binding", {"metadata": {"name": made}, "target": {"name": node}})
        address = f"{host.pod_network}.{1 + next(self._numbers)}"
        self.control.api("PATCH", f"{PODS}/{made}/status", kubelet.status(pod, host, address))
        return made

    def fail_replacement(self, name, node, known):
        """Puts the app's next pod, which is none of the `known`, on a node that cannot pull its image."""

        def names():
            return {pod["metadata"]["name"] for pod in self.control.get(f"{PODS}?labelSelector=app%3D{name}")["items"]}

        (pod,) = eventually("the pod", lambda: names() - known)
        self.control.api("POST", f"{PODS}/{pod}/binding", {"metadata": {"name": pod}, "target": {"name": node}})
        waiting = {"name": "web", "image": "nginx", "state": {"waiting": {"reason": "ImagePullBackOff"}}}
        self.control.api("PATCH", f"{PODS}/{pod}/status", {"status": {"containerStatuses": [waiting]}})
        return pod

    def is_evicted(self, pod):
        return "deletionTimestamp" in self.control.get(f"{PODS}/{pod}")["metadata"]

    def refusal(self, method, path, body=None):
        """Why lbd's account may not do that; empty if it may."""
        try:
            self.control.api(method, f"{path}?dryRun=All", body, user="lbd")
        except APIError as error:
            return str(error)
        return ""


@pytest.fixture(scope="module", params=["newest", "oldest"])
def shared(request, folder):
    own = folder_of(request, folder) / request.param
    with running(lambda namespace: KubeControlPlane(namespace, own / "control", release=request.param)) as control:
        with contextlib.closing(Home(control, own, UNPROBED)) as cluster:
            yield cluster.start()


@pytest.fixture
def home(request, shared):
    use(request, shared)
    shared.wait_fit()
    return shared


def test_the_rights_come_on_request_are_narrow_and_go_with_the_taints(home):
    node, pod = "/api/v1/nodes/raspberry", home.deploy("spare", "raspberry")
    tainting = {"spec": {"taints": [OTHER, TAINT]}}
    eviction = {"apiVersion": "policy/v1beta1", "kind": "Eviction", "metadata": {"name": pod}}

    def has_no_rights():
        requests = (("PATCH", node, tainting), ("POST", f"{PODS}/{pod}/eviction", eviction), ("GET", PODS))
        return all(": 403: " in home.refusal(*each) for each in requests)

    assert has_no_rights()
    done = home.enroll("--reschedule")
    assert "token" not in done.stdout and ("can now change any Node" in done.stderr) == (home.control.version < (1, 30))
    assert "rescheduling is on" in home.enroll().stderr
    if home.control.version >= (1, 30):
        for change in (
            {"metadata": {"labels": {"a": "b"}}}, {"metadata": {"annotations": {"a": "b"}}},
            {"spec": {"unschedulable": True}}, {"spec": {"taints": [TAINT]}},
            {"spec": {"taints": [OTHER, TAINT | {"effect": "NoExecute"}]}},
        ):
            eventually(f"{change} is refused", lambda: "may only add or remove" in home.refusal("PATCH", node, change))
        forced = eviction | {"deleteOptions": {"preconditions": {"uid": "1"}, "gracePeriodSeconds": 0}}
        for each in (eviction, forced):
            assert "may only evict" in home.refusal("POST", f"{PODS}/{pod}/eviction", each)
    assert home.refusal("PATCH", node, tainting) == "" and home.refusal("DELETE", f"{PODS}/{pod}")

    # As when the rights are pruned from Git.
    home.control.kubectl("delete", "clusterrolebinding", "lbd-reschedule")
    eventually("no rights", has_no_rights)
    home.control.api("PATCH", node, tainting)
    (finding,) = eventually("the finding", lambda: home.nodes["gooseberry"].findings("rescheduling"))
    assert finding["level"] == "warning" and finding["advice"].endswith("taint node raspberry lbd.io/unreachable-")
    home.enroll("--no-reschedule")
    assert home.taints("raspberry") == [OTHER]
    assert "lbd-reschedule" not in home.control.kubectl("get", "clusterroles,roles,rolebindings", "-A")


def test_only_a_lost_node_loses_its_pods(home):
    """The node is the leader. First its daemon stops, then its host is silent too, and last its kubelet. The
    replacement cannot get its image."""
    home.enroll("--reschedule")
    dead = home.leader()
    others = [node for name, node in home.nodes.items() if name != dead]
    free, guarded = home.deploy("free", dead), home.deploy("guarded", dead)
    stored = home.deploy("stored", dead, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    version = "v1" if home.control.version >= (1, 21) else "v1beta1"
    budgets = f"/apis/policy/{version}/namespaces/default/poddisruptionbudgets"
    budget = {"minAvailable": 1, "selector": {"matchLabels": {"app": "guarded"}}}
    home.control.api("POST", budgets, {"metadata": {"name": "guarded"}, "spec": budget})

    home.nodes[dead].kill()
    time.sleep(WAIT_SECONDS)
    assert home.taints(dead) == [OTHER]
    home.lan.isolate(dead)
    for _ in range(WAIT_SECONDS):
        home.renew(dead)
        time.sleep(1)
    assert "its kubelet still renews" in others[0].status()["rescheduling"][0]["reason"]
    assert home.taints(dead) == [OTHER] and not home.is_evicted(free)

    def is_explained(node):
        said = " ".join(node.command("status", "--all").split())
        assert f"{free} was evicted" in said and "persistentVolumeClaim volume" in said and "disruption budget" in said
        return True

    for node in others:
        eventually(f"the status of {node.name}", lambda: is_explained(node), pause=1)
    assert home.taints(dead) == [OTHER, TAINT]
    assert [home.is_evicted(pod) for pod in (free, guarded, stored)] == [True, False, False]
    (actor,) = [node for node in others if any(f"{free} was evicted" in line for line in node.process.lines())]
    assert 'lbd_reschedule_actions_total{action="taint"} 1' in actor.page("/metrics")
    assert f"{stored} stays" in actor.page()
    assert [each["services"] for each in actor.status()["rescheduling"] if stored in each.get("pod", "")] == [
        ["default/stored"]
    ]

    replacement = home.fail_replacement("free", actor.name, {free})
    eventually("the failure", lambda: "failing" in [each["state"] for each in others[0].status()["rescheduling"]])
    for node in others:
        node.restart()
    assert not home.is_evicted(replacement)
    home.lan.rejoin(dead)
    eventually("no taint", lambda: home.taints(dead) == [OTHER])
    eventually("the way back", lambda: home.is_evicted(replacement))
    for name, reasons in ((dead, {"TaintAdded", "TaintRemoved"}), ("free", {"PodEvicted"})):
        eventually("the Events", lambda: reasons <= {each["reason"] for each in home.control.events("default", name)})
    home.nodes[dead].start()


def test_an_eviction_waits_for_the_taint_of_a_second_lost_node(tmp_path):
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path / "control")) as control:
        with contextlib.closing(Home(control, tmp_path, UNPROBED)) as home:
            home.start(names=(*NODES, "strawberry")).enroll("--reschedule")
            first, second = sorted(home.nodes.keys() - {home.leader()})[:2]
            pod = home.deploy("free", first)
            home.lan.isolate(first)
            time.sleep(5)
            home.lan.isolate(second)
            eventually("the eviction", lambda: home.is_evicted(pod))
            assert home.taints(first) == home.taints(second) == [OTHER, TAINT]


def test_the_printed_objects_do_what_an_enrollment_does(tmp_path):
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path)) as control:
        text = control.enroll("--print", "--reschedule", "--dhcp").stdout
        assert [each.keys() & {"data", "stringData"} for each in yaml.safe_load_all(text) if "type" in each] == [set()]
        made = {line.split(":")[0] for line in control.enrollment.stderr.splitlines() if line.endswith(": created")}
        printed = {
            f"{each['kind']} " + f"{each['metadata'].get('namespace', '')}/{each['metadata']['name']}".lstrip("/")
            for each in yaml.safe_load_all(text)
        }
        assert made and made | {"ConfigMap metallb-system/config", "ClusterRole lbd-reschedule"} <= printed
        # A field that differs from the enrollment's would be a conflict.
        control.kubectl("apply", "--server-side", "--field-manager=git", "-f", "-", stdin=text)
        assert "rescheduling is on" in control.enroll("--kubeconfig", str(control.kubeconfig_for("admin"))).stderr

        chart = objects.deployment("metallb-controller")
        chart["metadata"]["labels"] = {"app.kubernetes.io/name": "metallb", "app.kubernetes.io/component": "controller"}
        control.api("POST", "/apis/apps/v1/namespaces/metallb-system/deployments", chart)
        secret = {"metadata": {"name": "metallb-memberlist"}}
        control.api("POST", "/api/v1/namespaces/metallb-system/secrets", secret)
        assert "warning: cannot read the cluster" in control.enroll("--print").stderr
        # As on a laptop. The annotation tells the nodes the name.
        printed = control.enroll("--print", KUBECONFIG=str(control.kubeconfig_for("admin"))).stdout
        assert '["metallb-memberlist"]' in printed and '"metallb-system/metallb-memberlist"' in printed
        control.kubectl("apply", "--server-side", "--field-manager=git", "--force-conflicts", "-f", "-", stdin=printed)
        noted = control.get("/api/v1/namespaces/lbd-system/secrets/lbd-token")["metadata"]["annotations"]
        assert "metallb-system/metallb-memberlist" in noted.values()
        kubeconfig, settings = tmp_path / "node.kubeconfig", tmp_path / "lbd.yaml"
        kubeconfig.write_text(control.enroll("--kubeconfig", str(control.kubeconfig_for("admin"))).stdout)
        settings.write_text(yaml.safe_dump({"kubernetes": {"kubeconfig": str(kubeconfig)}}))
        assert '["metallb-memberlist"]' in control.enroll("--print", "--config", str(settings)).stdout
