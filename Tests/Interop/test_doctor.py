"""`lbd doctor` among real peers: dnsmasq, hosts that answer for what is not theirs, firewalls, a control plane that forbids."""

from __future__ import annotations

import contextlib
import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from lab import objects
from lab.fixtures import nodes_alone
from lab.kube import MANIFEST
from lab.lone import Lone
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.pools import home
from lab.process import Process
from lab.waiting import eventually

POOL = home("192.168.2.128-192.168.2.254")
LIMIT_SECONDS = 20
"""It is to take ten at most; a busy machine takes more."""

Findings = list[dict[str, str]]


def doctor(node: LbdNode, *words: str, prefix: tuple[str, ...] = ()) -> subprocess.CompletedProcess[str]:
    """`lbd doctor` on the node itself."""
    argv = [*prefix, str(lbd_binary()), "doctor", "--config", str(node.config), *words]
    return node.host.namespace.run(*argv, check=False, timeout=LIMIT_SECONDS)


def findings(node: LbdNode, *, status: int, prefix: tuple[str, ...] = ()) -> Findings:
    """What it finds; the exit status must be this one, and go with what is found."""
    done = doctor(node, "--json", prefix=prefix)
    assert done.stderr == "", done.stderr
    found: Findings = json.loads(done.stdout)["findings"]
    wrong = [each for each in found if each["level"] in ("error", "warning")]
    assert done.returncode == (1 if wrong else 0), done
    assert done.returncode == status, wrong
    for each in found:
        assert ("advice" in each) == (each["level"] != "fine"), each
    return found


def of(found: Findings, topic: str, *levels: str) -> list[str]:
    """What was found about a topic, of these levels."""
    return [each["what"] for each in found if each["topic"] == topic and each["level"] in levels]


@contextlib.contextmanager
def dhcp_server(node: LbdNode, first: str, last: str, *options: str) -> Iterator[Process]:
    """dnsmasq on the router, which hands out these addresses."""
    folder = node.folder
    argv = [
        "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--user=root", "--interface=lan",
        "--bind-interfaces", f"--dhcp-range={first},{last},255.255.255.0,1h", "--log-dhcp", "--log-facility=-",
        f"--dhcp-leasefile={folder}/leases", f"--pid-file={folder}/dnsmasq.pid", "--no-resolv", *options,
    ]
    server = Process("dnsmasq", node.lan.switch, argv, folder / "dnsmasq.log")
    server.start()
    try:
        server.wait_for_line("DHCP, IP range")
        yield server
    finally:
        server.end()


def start(node: LbdNode, **settings: Any) -> None:
    """Starts the daemon with the pool, and waits until it leads."""
    node.pools.write_text(POOL)
    node.write_settings(**settings)
    node.start()
    eventually("a leader", lambda: node.status().get("leader") == node.name, 30)


# The network


def test_all_is_well(single: LbdNode) -> None:
    """With a router whose DHCP server keeps out of the pool: it is asked and gives nothing away. It looks for three seconds
    whether an address is in use before it offers it."""
    start(single)
    with dhcp_server(single, "192.168.2.60", "192.168.2.90") as server:
        found = findings(single, status=0)
        (said,) = [what for what in of(found, "dhcp", "fine") if "192.168.2.1 " in what]
        assert "on eth0 would hand out 192.168.2." in said and "in no pool" in said
        lines = "\n".join(server.lines())
        # It takes the third client only when it has looked at the second's address.
        assert 2 <= lines.count("DHCPDISCOVER(lan)") <= 3 and "DHCPOFFER(lan)" in lines
        assert "DHCPREQUEST" not in lines and (single.folder / "leases").read_text() == ""
    assert of(found, "daemon", "fine") and of(found, "pools", "fine") and of(found, "cluster", "fine")
    assert of(found, "kernel", "fine") and of(found, "answers", "fine")
    # The management network has no server, which is no mistake.
    assert "no DHCP server answered on mgmt0, which has no pool" in of(found, "dhcp", "fine")
    assert of(found, "clock", "fine")
    shown = doctor(single)
    assert shown.returncode == 0 and shown.stdout.splitlines()[0].startswith("lbd ")
    assert not [line for line in shown.stdout.splitlines() if line.startswith("!")]


def test_the_report_has_what_a_maintainer_needs_and_no_secret(single: LbdNode) -> None:
    url, secret = single.folder / "etc/url", single.folder / "etc/gossip"
    url.write_text("http://127.0.0.1:1/hunter2-topic\n")
    secret.write_text("hunter2-gossip" * 4)
    kubeconfig = yaml.safe_load(Path(single.settings["kubernetes"]["kubeconfig"]).read_text())
    kubeconfig["users"][0]["user"] = {"token": "hunter2-token"}
    own = single.folder / "etc/kubeconfig"
    own.write_text(yaml.safe_dump(kubeconfig))
    start(single, kubernetes={"kubeconfig": str(own)}, notifications={"urlFile": str(url)}, gossip={"secretFile": str(secret)})
    peer = "peers:\n- {peer-address: 203.0.113.9, peer-asn: 64501, my-asn: 64500, password: hunter2-bgp}\n"
    single.pools.write_text(POOL + peer)
    single.reload()
    eventually("the peer", lambda: single.status()["peers"])
    said = doctor(single, "--report").stdout
    for part in ("\nkernel: ", "\neth0: ", "\nKubernetes: v1.", "\ngossip.secretFile: ", " is running", "public-ip-1"):
        assert part in said, said
    assert "Nothing has happened yet" not in said and "does not answer." not in said
    assert "hunter2" not in said and "203.0.113.9" not in said


def test_a_dhcp_range_inside_the_pool(single: LbdNode) -> None:
    """Each address that it would hand out is named, with the server, the pool and what to do."""
    start(single)
    with dhcp_server(single, "192.168.2.150", "192.168.2.160", "--no-ping"):
        found = findings(single, status=1)
    wrong = of(found, "dhcp", "error")
    assert wrong and all("192.168.2.1 (" in what and 'in the pool "home"' in what for what in wrong)
    assert all("would hand out 192.168.2.15" in what or "would hand out 192.168.2.160" in what for what in wrong)
    assert "Shrink the range" in next(each["advice"] for each in found if each["topic"] == "dhcp" and "advice" in each)


def test_a_second_announcer(single: LbdNode) -> None:
    """A host that has an address of ours beside us, and answers for it."""
    start(single, **UNPROBED)
    address = single.serve()
    squatter = single.lan.add_client("squatter", 66)
    squatter.namespace.ip("address", "add", f"{address}/24", "dev", "eth0")
    found = findings(single, status=1)
    assert of(found, "answers", "error") == [
        f"{squatter.mac}, which is not a node, replies for {address}, whose owner is gooseberry"
    ]
    squatter.namespace.ip("address", "delete", f"{address}/24", "dev", "eth0")
    found = findings(single, status=of_daemon(single))
    assert of(found, "answers", "fine") == ["no other host replies for the 1 address of this node"]


def of_daemon(node: LbdNode) -> int:
    """The exit status that the daemon's own problems lead to, such as an address that was contested a moment ago."""
    return 1 if node.status()["problems"] else 0


# This node


def test_ipvs_without_strict_arp(single: LbdNode) -> None:
    """What kube-proxy makes in IPVS mode, without and with what strictARP sets."""
    start(single)
    namespace = single.host.namespace
    # Its name is what tells: not every kernel has dummies.
    namespace.ip("link", "add", "kube-ipvs0", "type", "bridge")
    found = findings(single, status=1)
    (what,) = of(found, "kernel", "error")
    assert "without strictARP" in what and "eth0" in what
    namespace.sysctl("net.ipv4.conf.all.arp_ignore", 1)
    namespace.sysctl("net.ipv4.conf.all.arp_announce", 2)
    assert of(findings(single, status=0), "kernel", "fine")
    namespace.sysctl("net.ipv4.conf.eth0.proxy_arp", 1)
    namespace.sysctl("net.ipv4.ip_forward", 0)
    assert len(of(findings(single, status=1), "kernel", "warning")) == 2


def test_a_pool_that_suits_no_network(single: LbdNode) -> None:
    single.settings["interfaces"] = {"include": ["mgmt0"]}
    start(single)
    found = findings(single, status=0)
    assert of(found, "pools", "fine") == [
        'this node can announce 192.168.2.128-192.168.2.254 of the pool "home" on mgmt0'
    ]
    single.write_settings(interfaces={"exclude": ["eth0"]})
    (what,) = of(findings(single, status=1), "pools", "error")
    assert what.endswith("of eth0, which lbd cannot use: it is excluded by `interfaces` in lbd.yaml")


def test_a_radio_is_explained(single: LbdNode) -> None:
    """One that the settings name stands for a real one, which a namespace cannot have; its driver says nothing."""
    start(single, interfaces={"wireless": ["eth0"]})
    found = findings(single, status=0)
    assert of(found, "wireless", "fine") and of(found, "wireless", "unknown")


def test_without_raw_sockets(single: LbdNode) -> None:
    """What could not be looked at is said, and is nothing wrong."""
    start(single)
    prefix = ("setpriv", "--inh-caps=-net_raw", "--bounding-set=-net_raw")
    found = findings(single, status=0, prefix=prefix)
    unknown = of(found, "dhcp", "unknown")
    assert any("no DHCP request was sent on eth0" in what and "not permitted" in what for what in unknown)


# Without the others


def test_without_a_daemon_and_without_an_api_server(single: LbdNode) -> None:
    """The rest is looked at all the same, and in time."""
    single.pools.write_text(POOL)
    single.control.stop()
    found = findings(single, status=1)
    assert "lbd is not running on this node" in of(found, "daemon", "warning")[0]
    assert "is unreachable" in of(found, "cluster", "warning")[0]
    for topic in ("answers", "permissions", "gossip", "clock"):
        assert of(found, topic, "unknown"), topic
    assert of(found, "pools", "fine") and of(found, "dhcp", "fine") and of(found, "kernel", "fine")


def test_without_kubeconfig_and_pools(single: LbdNode) -> None:
    single.write_settings(kubernetes={"kubeconfig": str(single.folder / "nothing")})
    found = findings(single, status=1)
    assert of(found, "cluster", "warning") == [
        f"there is no kubeconfig at {single.folder}/nothing: lbd cannot watch Services"
    ]
    assert of(found, "pools", "warning") == [f"there are no pools: {single.pools} is missing"]
    single.pools.write_text("address-pools:\n- name: home\n")
    assert of(findings(single, status=1), "pools", "error")[0].startswith(f"{single.pools}:2:")


def test_a_service_with_the_addresses_of_nodes(single: LbdNode) -> None:
    """As k3s's ServiceLB writes them."""
    status = {"loadBalancer": {"ingress": [{"ip": single.host.address}]}}
    single.control.apply(objects.service("traefik") | {"status": status})
    start(single)
    assert '"default/traefik"' in of(findings(single, status=1), "serviceLB", "error")[0]


def test_wrong_words_and_wrong_settings(single: LbdNode) -> None:
    assert doctor(single, "please").returncode == 2
    single.config.write_text("nod: gooseberry\n")
    done = doctor(single)
    assert done.returncode == 78 and 'did you mean "node"' in done.stderr and done.stdout == ""


# The cluster


def test_a_verb_that_is_missing(lone: Lone) -> None:
    """Each is asked for by a SelfSubjectAccessReview of the real API server, as lbd's own account."""
    lone.start()
    eventually("a leader", lambda: lone.node.status().get("leader") == lone.node.name, 30)
    # The cluster has MetalLB's custom resources. lbd can do without routes.
    needed = sum(
        len(rule["resources"]) * len(rule["verbs"])
        for each in yaml.safe_load_all(MANIFEST.read_text()) for rule in each.get("rules", [])
        if not {"ingresses", "httproutes", "ingressroutes"} & set(rule["resources"])
    )
    found = findings(lone.node, status=0)
    assert of(found, "permissions", "fine") == [f"lbd has all {needed} of the permissions that it needs"]
    (leases,) = [
        each for each in yaml.safe_load_all(MANIFEST.read_text())
        if each["kind"] == "Role" and each["metadata"]["namespace"] == "lbd-system"
    ]
    leases["rules"][0]["verbs"] = ["list", "watch", "create", "delete"]
    lone.control.apply(leases)

    def missing() -> list[str]:
        done = doctor(lone.node, "--json")
        assert done.returncode == 1, done
        what = of(json.loads(done.stdout)["findings"], "permissions", "error")
        assert what, done.stdout
        return what

    assert eventually("the missing verb", missing, 20) == ["lbd may not patch leases in the namespace lbd-system"]


def test_a_server_that_takes_no_token(lone: Lone) -> None:
    config = yaml.safe_load(lone.control.kubeconfig_for("lbd").read_text())
    config["users"][0]["user"] = {"token": "wrong"}
    kubeconfig = lone.node.folder / "kubeconfig"
    kubeconfig.write_text(yaml.safe_dump(config))
    settings = {**lone.node.settings, "kubernetes": {"kubeconfig": str(kubeconfig)}}
    lone.node.config.write_text(yaml.safe_dump(settings))
    found = findings(lone.node, status=1)
    assert "does not accept the kubeconfig's credentials" in of(found, "cluster", "error")[0]
    # A server that does not know us has a clock all the same.
    assert of(found, "clock", "fine")


# The group


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[LbdNode, LbdNode]]:
    """Two nodes whose daemons hear each other."""
    with nodes_alone(tmp_path, "gooseberry", "blackberry") as nodes:
        for node in nodes:
            node.write_settings(**UNPROBED)
            node.pools.write_text(POOL)
            node.start()
        for node, other in ((nodes[0], nodes[1]), (nodes[1], nodes[0])):

            def knows(node: LbdNode = node, other: LbdNode = other) -> bool:
                members = {each["name"]: each["addresses"] for each in node.status()["members"] if each["alive"]}
                return node.group().get(other.name) == "alive" and len(members.get(other.name, [])) > 1

            eventually(f"{other.name} in the group of {node.name}", knows, 30)
        yield nodes[0], nodes[1]


def test_a_firewall_before_the_gossip(pair: tuple[LbdNode, LbdNode]) -> None:
    """TCP alone, then both: the other node is named with what is shut."""
    here, other = pair
    assert of(findings(here, status=0), "gossip", "fine") == ["reachable by UDP and TCP: blackberry"]
    rules = "table inet wall {{\nchain input {{\ntype filter hook input priority 0\n{} dport 7946 drop\n}}\n}}\n"
    other.host.namespace.run("nft", "-f", "-", stdin=rules.format("tcp"))
    (what,) = of(findings(here, status=1), "gossip", "warning")
    assert "blackberry (" in what and "not by TCP" in what
    for node in pair:
        node.host.namespace.run("nft", "-f", "-", stdin=rules.format("meta l4proto { tcp, udp } th"))
    eventually("the end of the gossip", lambda: here.group().get("blackberry") != "alive", 30)
    # Until the next renewal, this looks like a dead node behind proxy ARP.
    eventually("it counts as alive", lambda: all(member["alive"] for member in here.status()["members"]))
    (what,) = of(findings(here, status=1), "gossip", "error")
    assert "blackberry" in what and "renews its Lease" in what


# k3s


def test_an_agent_that_has_rebooted_while_its_server_is_dead(pair: tuple[LbdNode, LbdNode], tmp_path: Path) -> None:
    """Its kubeconfig leads to k3s's local proxy, and k3s has not turned forwarding on."""
    here, other = pair
    for node in pair:
        node.control.apply(objects.service(node.name))
        node.control.apply(objects.endpoints(node.name, [node.name]))
    addresses = {here.control.address(node.name) for node in pair}
    eventually("the saved state", lambda: here.saved.exists() and all(a in here.saved.read_text() for a in addresses))
    here.control.stop()
    here.kill()
    kubeconfig = tmp_path / "agent.kubeconfig"
    kubeconfig.write_text(here.control.kubeconfig_for("lbd").read_text().replace(here.control.url, "https://127.0.0.1:6444"))
    here.write_settings(kubernetes={"kubeconfig": str(kubeconfig)})
    here.host.namespace.sysctl("net.ipv4.ip_forward", 0)
    here.start()

    def knows_owners() -> bool:
        return other.name in [place.get("owner") for each in here.status()["services"] for place in each["addresses"]]

    eventually("the other agent owns an address", knows_owners, 40)
    assert "k3s waits for its server" in here.status()["problems"][0]
    units = tmp_path / "etc/systemd/system"
    units.mkdir(parents=True)
    (units / "k3s-agent.service").write_text("[Service]\nExecStart=/usr/local/bin/k3s agent\n")
    script = f'mount -t overlay overlay -o lowerdir={tmp_path}/etc:/etc /etc && exec "$@"'
    found = findings(here, status=1, prefix=("unshare", "--mount", "sh", "-c", script, "sh"))
    assert [each["advice"][:24] for each in found if each["topic"] == "cluster"] == ["k3s waits for its server"]
    assert {each["topic"] for each in found if each["level"] in ("error", "warning")} == {"cluster", "daemon"}, found
    assert not [word for word in ("not a node", "ip_forward", "MetalLB") if word in json.dumps(found)], found
    for topic in ("services", "bypass", "permissions", "serviceLB"):
        assert not of(found, topic, "fine"), found


def test_servicelb_holds_a_service_beside_a_dhcp_pool(pair: tuple[LbdNode, LbdNode]) -> None:
    """Only the leader has seen ServiceLB write the status, and the other node must not blame the router."""
    control = pair[0].control
    control.apply(objects.pools("address-pools:\n- {name: home, protocol: layer2, addresses: [dhcp]}\n"))
    leader = eventually("a leader", lambda: pair[0].status().get("leader"))
    (follower,) = [node for node in pair if node.name != leader]
    eventually("the pool", lambda: follower.status()["pools"][0]["addresses"] == ["dhcp"])
    status = {"loadBalancer": {"ingress": [{"ip": node.host.address} for node in pair]}}
    control.apply(objects.service("traefik") | {"status": status})

    def outage() -> dict[str, str] | None:
        outages = [each.get("outage") for each in follower.status()["services"]]
        return next((each for each in outages if each and each["state"] == "down"), None)

    found = eventually("the outage", outage, 40)
    assert found["kind"] == "foreign-status" and "ServiceLB" in found["cause"], found


def test_a_server_that_is_starting(single: LbdNode) -> None:
    """It says 503, and then does not know lbd's token for longer than lbd puts up with at other times."""
    start(single)
    server = single.control.standin
    single.control.stop()
    server.faults.add(fault="503", times=None)
    server.faults.add(fault="503", method="WATCH", times=None)
    single.control.start()
    single.wait_for_line("the API server is unreachable")
    tokens, server.tokens = server.tokens, {"another"}
    server.faults.clear()
    eventually("the refusal", lambda: "credentials" in single.status()["problems"][0], 30)
    found = findings(single, status=1)
    assert "is not ready" in of(found, "cluster", "warning")[0] and "enroll" not in json.dumps(found), found
    time.sleep(7)
    server.tokens = tokens
    eventually("no problem", lambda: single.status()["problems"] == [], 30)
    assert not [line for line in single.process.lines() if "enroll" in line]


def test_a_slow_api_server_is_checked_in_full(single):
    single.control.apply(objects.service("web"))
    single.control.standin.faults.add(fault="late", method="POST", seconds=0.3, times=None)
    found = findings(single, status=1)
    assert "default/web" in json.dumps(found) and of(found, "permissions", "fine")[0].startswith("lbd has all "), found


def test_services_are_checked_even_if_permissions_time_out(single):
    single.control.apply(objects.service("web"))
    single.control.standin.faults.add(fault="late", path="^/apis/metallb.io$", seconds=1, times=None)
    single.control.standin.faults.add(fault="late", method="POST", seconds=6, times=None)
    found = findings(single, status=1)
    assert "default/web" in json.dumps(found) and "no answer within 4 s" in of(found, "permissions", "unknown")[0]
