"""MetalLB's custom resources on a real API server, which checks them by the definitions that `lbd enroll` makes."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from lab import objects
from lab.control import APIError
from lab.lone import NODE, Lone
from lab.node import lbd_binary
from lab.objects import SERVICES
from lab.waiting import eventually

SPACE = ("--namespace", "metallb-system")
KINDS = "ipaddresspools,l2advertisements,bgpadvertisements,bgppeers,bfdprofiles,communities"

POOL = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: home, namespace: metallb-system}
spec: {addresses: [192.168.2.150-192.168.2.159, "fd00::1/128"]}
"""
ADVERTISEMENT = """
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: home, namespace: metallb-system}
spec: {interfaces: [eth0]}
"""


def enroll(lone: Lone, *options: str) -> list[str]:
    """What `lbd enroll` says."""
    admin = str(lone.control.kubeconfig_for("admin"))
    return lone.control.enroll("--kubeconfig", admin, *options).stderr.splitlines()


@pytest.fixture
def home(lone: Lone) -> Iterator[Lone]:
    """A cluster that has the definitions, and no resource after the test."""
    assert lone.control.version >= (1, 25), "this needs a current Kubernetes: install micromamba, and run it again"
    yield lone
    lone.node.process.end()
    lone.control.kubectl("delete", *SPACE, "--all", KINDS)


def table(lone: Lone, kind: str) -> list[list[str]]:
    """What `kubectl get` prints, without the header."""
    return [line.split() for line in lone.control.kubectl("get", *SPACE, kind, "--no-headers").splitlines()]


def test_kubectl_shows_how_it_stands(home: Lone) -> None:
    """How full the pool is, which node answers for the Service, and which pool its address is from."""
    home.control.kubectl("apply", "-f", "-", stdin=f"{POOL}---{ADVERTISEMENT}")
    home.start()
    home.service("web")
    home.control.apply(objects.endpoints("web", [NODE]))
    assert home.control.address("web") == "192.168.2.150"
    answering = [[NODE, "web", "default"]]
    eventually("who answers", lambda: [row[1:] for row in table(home, "servicel2statuses")] == answering)
    eventually("the counts", lambda: table(home, "ipaddresspools")[0][-2:] == ["1", "9"])
    (status,) = json.loads(home.control.kubectl("get", *SPACE, "servicel2statuses", "-o", "json"))["items"]
    assert status["status"]["interfaces"] == [{"name": "eth0"}]
    annotations = home.control.api("GET", f"{SERVICES}/web")["metadata"]["annotations"]
    assert annotations["metallb.io/ip-allocated-from-pool"] == "home"

    home.control.delete(f"{SERVICES}/web")
    eventually("nobody answers", lambda: table(home, "servicel2statuses") == [])
    eventually("the counts", lambda: table(home, "ipaddresspools")[0][-2:] == ["0", "10"])


def test_a_boot_without_the_api_server_has_all_of_them(home: Lone) -> None:
    """From the mirror in /etc, which the last release reads too."""
    home.control.kubectl("apply", "-f", "-", stdin=f"{POOL}---{ADVERTISEMENT.replace('eth0', 'eth7')}")
    mark = home.start()
    home.node.wait_for_line("active pools: home", since=mark)
    eventually("the mirror", lambda: '- "eth7"' in home.node.pools.read_text())
    assert home.node.stop() == 0
    home.control.stop()
    try:
        mark = home.node.process.mark()
        home.node.start()
        home.node.wait_for_line("active pools: home", since=mark)
        check = [lbd_binary(), "check", str(home.node.pools)]
        assert "1 pool, 11 addresses" in subprocess.run(check, stdout=subprocess.PIPE, text=True, check=True).stdout
    finally:
        home.control.start()


def test_control_characters_in_a_resource_do_not_break_the_mirror(home: Lone) -> None:
    """YAML refuses some of them, and takes others for line breaks."""
    pool = yaml.safe_load(POOL)
    pool["spec"]["serviceAllocation"] = {"namespaces": ["default", "a\x9bb", "a\u2028b: c", "a\x85b: c", "a\x7fb"]}
    home.control.kubectl("apply", "-f", "-", stdin=json.dumps(pool))
    home.node.pools.unlink(missing_ok=True)
    home.start()
    eventually("the mirror", lambda: home.node.pools.exists() and "serviceAllocation" in home.node.pools.read_text())
    check = [lbd_binary(), "check", str(home.node.pools)]
    assert "1 pool, 11 addresses" in subprocess.run(check, stdout=subprocess.PIPE, text=True, check=True).stdout


def test_the_commonest_mistake_is_told_at_the_pool(home: Lone) -> None:
    """A pool without an L2Advertisement; then one that lbd refuses."""
    home.start()
    home.control.kubectl("apply", "-f", "-", stdin=POOL)

    def told(reason: str) -> bool:
        found = home.control.kubectl("events", *SPACE, "--for", "ipaddresspool.metallb.io/home", "--no-headers")
        return reason in found

    eventually("a warning", lambda: told("NotAdvertised"), 30)
    home.wait_for_status('no L2Advertisement selects the pool "home"')
    home.control.kubectl("apply", "-f", "-", stdin=ADVERTISEMENT)
    home.wait_for_status("no L2Advertisement", is_there=False)
    wrong = json.dumps({"spec": {"addresses": ["10.0.0.1"]}})
    home.control.kubectl("patch", *SPACE, "ipaddresspool", "home", "--type=merge", "-p", wrong)
    eventually("a warning", lambda: told("PoolsRefused"), 30)


def test_the_definitions_refuse_what_contradicts_itself(home: Lone) -> None:
    """Before it comes to a daemon."""
    peer = {
        "apiVersion": "metallb.io/v1beta2",
        "kind": "BGPPeer",
        "metadata": {"name": "router"},
        "spec": {"myASN": 64512, "peerAddress": "192.168.2.1", "peerASN": 64513, "dynamicASN": "external"},
    }
    path = "/apis/metallb.io/v1beta2/namespaces/metallb-system/bgppeers"
    with pytest.raises(APIError, match="give either peerASN or dynamicASN"):
        home.control.api("POST", path, peer)
    del peer["spec"]["peerASN"]  # type: ignore[attr-defined]
    home.control.api("POST", path, peer)


def test_the_resources_outlast_their_definitions(home: Lone) -> None:
    """`helm uninstall` deletes the definitions, and all pools with them."""
    home.control.kubectl("apply", "-f", "-", stdin=f"{POOL}---{ADVERTISEMENT}")
    assert "saved 2 of MetalLB's custom resources: if they get deleted, `lbd enroll` restores them" in enroll(
        home, "--keep-metallb"
    )
    home.control.kubectl("delete", "crd", "--all")
    told = enroll(home)
    assert {f"{kind} metallb-system/home: created" for kind in ("IPAddressPool", "L2Advertisement")} <= set(told)
    (pool,) = json.loads(home.control.kubectl("get", *SPACE, "ipaddresspools", "-o", "json"))["items"]
    assert pool["spec"]["addresses"] == ["192.168.2.150-192.168.2.159", "fd00::1/128"]
    # Whoever deletes the pools later does not get them back.
    home.control.kubectl("delete", *SPACE, "--all", KINDS)
    assert not [line for line in enroll(home) if "IPAddressPool" in line]


def test_the_doctor_tells_before_metallb_is_removed(home: Lone) -> None:
    """That the pools go with it."""

    def is_told() -> bool:
        argv = [str(lbd_binary()), "doctor", "--config", str(home.node.config), "--json"]
        found = json.loads(home.node.host.namespace.run(*argv, check=False).stdout)["findings"]
        return any("uninstalling MetalLB" in finding["what"] for finding in found)

    home.start()
    home.control.kubectl("apply", "-f", "-", stdin=f"{POOL}---{ADVERTISEMENT}")
    assert not is_told()
    home.control.apply(objects.pod("speaker", "metallb-system", "metallb", NODE))
    try:
        assert is_told()
    finally:
        home.control.kubectl("delete", *SPACE, "--force", "pod", "speaker")


def test_metallb_is_found_where_its_chart_has_put_it(home: Lone, tmp_path: Path) -> None:
    """Its pools count, and its gossip's Secret, without a word in lbd.yaml. lbd may read its routers' passwords."""
    labels = {"app.kubernetes.io/name": "metallb"}
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "mlb-controller", "namespace": "balancers", "labels": labels},
        "spec": {
            "replicas": 0,
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "a"}]}},
        },
    }
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "mlb-memberlist", "namespace": "balancers"}}
    peer = {
        "apiVersion": "metallb.io/v1beta2",
        "kind": "BGPPeer",
        "metadata": {"name": "router", "namespace": "balancers"},
        "spec": {"myASN": 1, "peerASN": 2, "peerAddress": "192.168.2.1", "passwordSecret": {"name": "md5"}},
    }
    home.control.kubectl("create", "namespace", "balancers")
    try:
        home.control.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all([deployment, secret, peer]))
        moved = f"{POOL}---{ADVERTISEMENT}".replace("metallb-system", "balancers")
        home.control.kubectl("apply", "-f", "-", stdin=moved)
        admin = str(home.control.kubeconfig_for("admin"))
        done = home.control.enroll("--kubeconfig", admin)
        assert "MetalLB is in the namespace balancers, its memberlist Secret is mlb-memberlist" in done.stderr
        kubeconfig = tmp_path / "kubeconfig"
        kubeconfig.write_text(done.stdout)
        mark = home.start(kubernetes={"kubeconfig": str(kubeconfig)})
        home.node.wait_for_line("active pools: home", since=mark)
        kubectl = (str(home.control.programs / "kubectl"), "--kubeconfig", str(kubeconfig), "--namespace", "balancers")
        may = home.control.namespace.run(*kubectl, "auth", "can-i", "get", "secret/md5")
        assert may.stdout == "yes\n"
    finally:
        home.control.kubectl("delete", "namespace", "balancers")
