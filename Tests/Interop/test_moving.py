"""A cluster goes over from MetalLB to lbd, and back, while a client asks for the addresses of all Services."""

from __future__ import annotations

import base64
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from lab.asking import Asking
from lab.cluster import Cluster, begin_gossip
from lab.node import LbdNode
from lab.objects import LEASES
from lab.order import ranked
from lab.pools import POOL
from lab.serf import key_of
from lab.speaker import Speakers
from lab.standin.control import StandInControlPlane
from lab.standin.server import StandIn
from lab.waiting import eventually

SECRET = "gooseberries and blackberries for breakfast"
"""What the gossip of the nodes with lbd is encrypted with."""

OTHER_SECRET = "raspberries with a little cream for dinner"
ADDRESSES = {f"web-{number}": f"192.168.2.{number}" for number in (128, 129, 130, 131, 132, 140)}
"""Of the Services: one for each order that three nodes can have."""

SILENCE_SECONDS = 2
"""Linux sends three ARP requests, a second apart, so no client gives up on an address that is silent for less than
this. `make bench-migration` measures the gaps."""

INTRODUCTION_SECONDS = 12
"""So long a new daemon that hears no other takes no address. People take longer from the one step to the next."""

DISPUTE_SECONDS = 2
"""How long two nodes may answer for an address: a speaker that starts knows of no lbd until that has seen its Pod."""

HOME = """
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: home, namespace: metallb-system}
spec: {addresses: [192.168.2.128/25]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: home, namespace: metallb-system}
"""


class MetalLB:
    """A cluster whose Services MetalLB serves, by its custom resources. lbd is installed on all nodes and does not run;
    nor do speakers yet."""

    def __init__(self, cluster: Cluster, speakers: Speakers) -> None:
        self.cluster = cluster
        self.speakers = speakers
        """Outside lbd's gossip."""
        self.hosts = [node.host for node in cluster.nodes.values()]
        self.namespace = cluster.namespace()
        cluster.pods(self.namespace, "web", cluster.nodes)
        for name, address in ADDRESSES.items():
            cluster.service(self.namespace, name, "web", annotations={"metallb.universe.tf/loadBalancerIPs": address})
        eventually("the addresses", self.are_kept)
        cluster.stop_all()
        # A daemon that remembers the Services is quicker than one that is new to the cluster.
        for node in cluster.nodes.values():
            node.pools.unlink()
            shutil.rmtree(node.saved.parent)
            node.saved.parent.mkdir()
        for lease in cluster.control.api("GET", LEASES)["items"]:
            cluster.control.delete(f"{LEASES}/{lease['metadata']['name']}")
        self._standin.catalogue.define()
        cluster.control.kubectl("apply", "-f", "-", stdin=HOME)

    @property
    def _standin(self) -> StandIn:
        assert isinstance(self.cluster.control, StandInControlPlane)
        return self.cluster.control.standin

    def delete_definitions(self) -> None:
        """Deletes the definitions of the custom resources, and with them the resources."""
        for plural in ("ipaddresspools", "l2advertisements"):
            self._standin.delete(plural, "metallb-system", "home")
        catalogue = self._standin.catalogue
        catalogue.served = [each for each in catalogue.served if each.group != "metallb.io"]
        catalogue.by_path = {path: each for path, each in catalogue.by_path.items() if each.group != "metallb.io"}

    def client(self) -> Asking:
        """Asks for all addresses."""
        return Asking(self.cluster.lan.client, ADDRESSES.values())

    def start(self, *nodes: LbdNode) -> None:
        """Starts lbd on these nodes, and waits until it has seen that MetalLB's speakers serve the Services."""
        for node in nodes:
            node.start()
        for node in nodes:
            eventually(f"{node.name} knows the Services", lambda node=node: knows_all(node), 20)
            eventually(f"{node.name} waits", lambda node=node: is_waiting(node))

    def are_kept(self) -> bool:
        """Whether each Service has its address."""
        assert (found := self.cluster.addresses(self.namespace)) == ADDRESSES, found
        return True


@pytest.fixture
def metallb(standin_cluster: Callable[..., Cluster], tmp_path: Path) -> Iterator[MetalLB]:
    """The stand-in is the control plane, since it serves custom resources."""
    cluster = standin_cluster(has_config_map=False)
    with Speakers(cluster.control, tmp_path, key_of(OTHER_SECRET)) as speakers:
        yield MetalLB(cluster, speakers)


def knows_all(node: LbdNode) -> bool:
    """Whether a node's daemon has heard of all Services."""
    known = {entry["address"] for service in node.status()["services"] for entry in service["addresses"]}
    return known == set(ADDRESSES.values())


def is_waiting(node: LbdNode) -> bool:
    """Whether a node's daemon leaves the addresses to MetalLB's speakers."""
    problems = node.status()["problems"]
    assert any("MetalLB's speaker on node" in problem for problem in problems), problems
    return True


def test_node_by_node_and_back(metallb: MetalLB, tmp_path: Path) -> None:
    """As docs/moving-from-metallb.md has it: a node has a speaker or lbd, and all are in one group."""
    nodes = metallb.cluster.nodes
    data = {"secretkey": base64.b64encode(SECRET.encode()).decode()}
    metadata = {"namespace": "metallb-system", "name": "memberlist"}
    metallb.cluster.control.apply({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data})
    # Speakers know no other rule than this.
    owners = {address: nodes[ranked(nodes, address)[0]].host.mac for address in ADDRESSES.values()}
    with Speakers(metallb.cluster.control, tmp_path, key_of(SECRET)) as speakers, metallb.client() as client:
        speakers.begin(*metallb.hosts)
        eventually("the speakers share the addresses", lambda: client.is_served_by(owners))
        for name, node in nodes.items():
            since = time.monotonic()
            # A Pod takes a moment to end, and lbd is there by then. With probes it hears the speaker's last answers.
            mark = node.process.mark()
            node.write_settings(addresses={"probe": True})
            node.start()
            node.wait_for_line("Address already in use", 20, mark)
            speakers.end(name)
            others = ["alive"] * (len(nodes) - 1)
            eventually(f"{name} is in the group", lambda node=node: list(node.group().values()) == others, 30)
            if speakers.running:
                eventually(f"{name} takes its share", lambda: client.is_served_by(owners), 15)
            assert client.silences(SILENCE_SECONDS, since) == {}, f"{name} goes over"
            assert client.disputes(DISPUTE_SECONDS, since) == {}, f"{name} goes over"
        assert metallb.are_kept()
        for name, node in nodes.items():
            since = time.monotonic()
            assert node.stop() == 0
            speakers.begin(node.host)
            eventually(f"{name} takes its share", lambda: client.is_served_by(owners), 15)
            assert client.silences(SILENCE_SECONDS, since) == {}, f"{name} goes back"
            assert client.disputes(DISPUTE_SECONDS, since) == {}, f"{name} goes back"
        assert metallb.are_kept()


def test_lbd_answers_for_all_when_all_speakers_end(metallb: MetalLB) -> None:
    """The IPAddressPools and L2Advertisements stay."""
    metallb.speakers.begin(*metallb.hosts)
    with metallb.client() as client:
        eventually("the speakers answer", client.is_served)
        metallb.start(*metallb.cluster.nodes.values())
        time.sleep(INTRODUCTION_SECONDS)
        metallb.speakers.end()
        eventually("lbd answers for all", client.is_served)
        assert client.silences(SILENCE_SECONDS) == {}
    assert metallb.are_kept()


def test_lbd_answers_for_all_when_metallb_is_deleted_with_its_definitions(metallb: MetalLB) -> None:
    """As `kubectl delete -f metallb-native.yaml` does it: the definitions go while the speakers still run."""
    metallb.speakers.begin(*metallb.hosts)
    with metallb.client() as client:
        eventually("the speakers answer", client.is_served)
        metallb.start(*metallb.cluster.nodes.values())
        time.sleep(INTRODUCTION_SECONDS)
        metallb.delete_definitions()
        # kubectl takes as long from the one to the other.
        time.sleep(1)
        metallb.speakers.end()
        eventually("lbd answers for all", client.is_served)
        assert client.silences(SILENCE_SECONDS) == {}
    assert metallb.are_kept()


def test_lbd_does_not_wait_for_the_speaker_of_a_dead_node(metallb: MetalLB) -> None:
    """Its Pod stays `Running` for ever, since nobody is there to tell otherwise."""
    *living, dead = metallb.cluster.nodes.values()
    metallb.speakers.make_pod(dead.host)
    with metallb.client() as client:
        metallb.start(*living)
        assert not any(client.owners().values()), "the node may live"
        conditions = [{"type": "Ready", "status": "Unknown", "reason": "NodeStatusUnknown"}]
        status = {"status": {"conditions": conditions}}
        metallb.cluster.control.api("PATCH", f"/api/v1/nodes/{dead.name}/status", status)
        eventually("lbd answers for all", client.is_served)
    assert metallb.are_kept()


def test_old_pools_do_not_have_lbd_answer_beside_speakers(metallb: MetalLB) -> None:
    """A pools.yaml of an earlier try is left on a node, and the speakers on the others are not in its group."""
    *others, node = metallb.cluster.nodes.values()
    node.pools.write_text(POOL)
    metallb.speakers.begin(*[other.host for other in others])
    with metallb.client() as client:
        eventually("the speakers answer", client.is_served)
        metallb.start(node)
        time.sleep(1)
        assert node.host.mac not in client.answerers()
        metallb.speakers.end()
        eventually("lbd answers for all", lambda: set(client.owners().values()) == {node.host.mac})
        assert client.silences(SILENCE_SECONDS) == {}
    assert metallb.are_kept()


def test_a_speaker_does_not_run_beside_lbd(single: LbdNode, tmp_path: Path) -> None:
    """Both listen on port 7946, so it ends."""
    begin_gossip(single)
    with Speakers(single.control, tmp_path, key_of(SECRET)) as speakers, pytest.raises(RuntimeError, match="in use"):
        speakers.begin(single.host)
