"""Runs the latest release in the lab, and stores what it wrote and sent in Tests/Samples/RELEASE.

    cd Tests && sudo /usr/bin/python3 -m lab.record_samples

Run it once for each release, after scripts/released-build has learnt its commit. It needs python3-cryptography beside
the packages of `make check`, and takes a few minutes."""

from __future__ import annotations

import argparse
import base64
import contextlib
import json
import os
import shutil
import signal
import socket
import tempfile
import time
from pathlib import Path
from typing import Any

from lab import forwards, objects, phone, samples
from lab.cluster import Cluster
from lab.firewall import without_gossip, without_requests
from lab.gossip_capture import (
    HANDOVER_KINDS, MEMBERLIST_KINDS, NOTIFICATION_KINDS, STREAM_KINDS, USER_KINDS, Captured, GossipCapture,
)
from lab.neighbours import resolve
from lab.node import lbd_binary
from lab.released import released_binary, released_version
from lab.samples import SECONDS, Version
from lab.shares import SHARE, wait_for_carriers
from lab.standin.control import StandInControlPlane
from lab.traffic import Flow
from lab.waiting import eventually

_SERVICE_RULES = """
add table ip web
add chain ip web prerouting {{ type nat hook prerouting priority dstnat; }}
add rule ip web prerouting ip daddr {} tcp dport 80 dnat to numgen inc mod 2 map {{ 0 : {}, 1 : {} }}:8080
add chain ip web postrouting {{ type nat hook postrouting priority srcnat; }}
add rule ip web postrouting ct status dnat masquerade
"""
_CHECK_KINDS = ("handover-check", "handover-unknown")
"""Only sent before an optional move."""


class Recorder:
    """Takes a cluster through the steps that make a release write each file and send each kind of message."""

    def __init__(self, cluster: Cluster, capture: GossipCapture, version: Version, target: Path) -> None:
        assert isinstance(cluster.control, StandInControlPlane)
        self.cluster = cluster
        self.control = cluster.control
        self.node = cluster.nodes["gooseberry"]
        self.capture = capture
        self.version = version
        self.target = target
        self.messages: dict[str, Captured] = {}

    def store(self, name: str, content: str | bytes) -> None:
        """Writes one sample."""
        data = content.encode() if isinstance(content, str) else content
        assert str(self.cluster.folder).encode() not in data, f"{name} contains a path of this machine"
        path = self.target / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)

    def store_json(self, name: str, value: Any) -> None:
        """Writes one sample as indented JSON."""
        self.store(name, json.dumps(value, indent=1, sort_keys=True) + "\n")

    def install(self) -> None:
        """The package's lbd.yaml with all keys, and the kubeconfig that `lbd enroll` prints."""
        self.store("etc/lbd.yaml", (lbd_binary().parent / "files/usr/share/doc/lbd/examples/lbd.yaml").read_bytes())
        enroll = (str(lbd_binary()), "enroll", "--kubeconfig", str(self.control.kubeconfig_for("admin")))
        self.store("etc/kubeconfig", self.control.namespace.run(*enroll, timeout=SECONDS).stdout)
        self.cluster.config_map(samples.pools(self.version))
        # Its UID identifies the cluster in saved.json.
        self.control.apply(objects.service("kubernetes", type="ClusterIP"))
        samples.start(self.cluster)

    def serve(self) -> None:
        """Creates the Services. Two of them are deleted again, so that `web` does not have the pool's first address."""
        control, wanted = self.control, samples.addresses(self.version)
        for name in ("first", "second", "web"):
            control.apply(objects.service(name))
            control.address(name, timeout=SECONDS)
        self.cluster.delete_services("default/first", "default/second")
        services = {
            "web6": {"ipFamilies": ["IPv6"], "loadBalancerIP": "fd00:2::1000"},
            "routed": {"loadBalancerIP": "10.9.0.1"},
            "leased": {"annotations": {"metallb.universe.tf/address-pool": "router"}},
            "shared": {"annotations": SHARE, "externalTrafficPolicy": "Local", "loadBalancerIP": "192.168.2.140"},
        }
        control.apply(*[objects.service(name, **spec) for name, spec in services.items()])
        control.apply(objects.service("pending", loadBalancerIP="192.168.3.1"))
        control.apply(objects.service("other", loadBalancerClass="example.org/other"))
        self.cluster.route("default", "site", ["site.example.org"], None, "web")
        samples.add_endpoints(self.cluster, self.version)
        samples.wait_announced(self.node, self.version)
        eventually("the router has the route", lambda: self.node.status()["peers"][0]["announced"], SECONDS)
        eventually("saved.json", self.node.saved.exists, SECONDS)
        eventually("BFD", lambda: self.node.status()["peers"][0].get("bfd") == "Up", SECONDS)
        eventually("the bindings", lambda: "default/second" in str(self.cluster.leases()), SECONDS)
        wait_for_carriers(self.cluster, wanted["shared"])
        eventually("the names", lambda: self.node.saved.read_text().count(".local") == len(wanted), SECONDS)
        forwards.annotate(self.cluster, "web", "80")
        forwards.wait_for_states(self.cluster, "open")
        eventually("the forward is saved", lambda: "PCP" in self.node.saved.read_text(), SECONDS)
        eventually("the Lease of the names", lambda: "shared.local" in str(self.cluster.leases()), SECONDS)
        resolve(self.cluster.lan.client, wanted["web"], SECONDS)
        layer2 = [address for name, address in wanted.items() if name != "routed"]
        eventually("all is saved", lambda: all(each in self.node.saved.read_text() for each in layer2), SECONDS)

    def store_reports(self) -> None:
        """What people's scripts and Prometheus read."""
        self.store_json("status.json", samples.status_json(self.node))
        self.store("io.lbd.varlink", samples.description(self.node))
        self.store_json("page-status.json", json.loads(samples.page(self.node, "/status.json")))
        self.store("metrics.txt", "".join(f"{name}\n" for name in sorted(samples.metric_names(self.node))))

    def store_state(self) -> None:
        """What the next daemon finds after an upgrade, which ends the old one by SIGUSR1."""
        self.node.process.signal(signal.SIGUSR1)
        self.node.process.wait(SECONDS)
        for path in [*self.node.folder.glob("state/**/*"), *self.node.folder.glob("run/*"), self.node.pools]:
            if path.is_file() and path.stat().st_size:
                self.store(str(path.relative_to(self.node.folder)), path.read_bytes())
        for plural in ("secrets", "configmaps", "leases", "services", "ingresses"):
            self.store_json(f"cluster/{plural}.json", self.control.standin.objects(plural))
        self.node.start()
        samples.wait_announced(self.node, self.version)

    def collect(self, *kinds: str) -> None:
        """Waits until these kinds were captured. Of each new kind it keeps the packet with the most content."""
        stored = self.control.standin.get("secrets", "metallb-system", "memberlist")
        secret = base64.b64decode(stored["data"]["secretkey"])
        found: dict[str, Captured] = {}

        def weight(packet: Captured) -> tuple[int, bool]:
            return len(packet.payload), packet.sender == self.node.name

        def has_all() -> bool:
            while self.capture.packets:
                packet = self.capture.packets.pop(0)
                for kind in packet.kinds(secret):
                    found[kind] = max(packet, found.get(kind, packet), key=weight)
            missing = set(kinds) - found.keys() - self.messages.keys()
            assert not missing, f"not sent: {sorted(missing)}"
            return True

        eventually("the messages", has_all, SECONDS, 0.5)
        self.messages = found | self.messages

    def cause_messages(self) -> None:
        """Causes the faults that make nodes send the rarer messages."""
        lan = self.cluster.lan
        # A daemon that starts asks the others for all that they know.
        self.cluster.nodes["raspberry"].restart(SECONDS)
        samples.wait_announced(self.node, self.version)
        eventually("all nodes gossip", lambda: len(self.cluster.nodes["raspberry"].group()) == 2, SECONDS)
        self.collect("finding")
        lan.set_voice(self.node.name, False)
        self.collect("doubted")
        lan.set_voice(self.node.name, True)
        with without_gossip(lan.nodes["raspberry"]):
            self.collect("indirect-ping", "nack", "stream-ping", "stream-ack")
        self.node.kill()
        self.collect(*MEMBERLIST_KINDS.values(), *STREAM_KINDS.values(), *set(USER_KINDS.values()) - {"offer"})
        self.hand_over()

    def store_messages(self) -> None:
        """One packet of each kind that was collected."""
        lines = [f"{kind} {each.sender} {each.payload.hex()}\n" for kind, each in sorted(self.messages.items())]
        self.store("messages.txt", "".join(lines))

    def hand_over(self) -> None:
        """Moves `web` with more open connections than fit into one message. Their pods are on the other nodes."""
        lan, address = self.cluster.lan, samples.addresses(self.version)["web"]
        self.node.start()
        samples.wait_announced(self.node, self.version)
        pods = [lan.add_pod(name, "web") for name in ("blackberry", "raspberry")]
        rules = _SERVICE_RULES.format(address, *(pod.address for pod in pods))
        for host in lan.nodes.values():
            host.namespace.run("nft", "-f", "-", stdin=rules)
        with contextlib.ExitStack() as ends:
            for pod in pods:
                with pod.namespace.entered():
                    ends.enter_context(socket.create_server((pod.address, 8080)))
            for _ in range(40):
                ends.enter_context(Flow(lan.client.namespace, address).connect(may_retransmit=True))
            self.capture.packets.clear()
            # An earlier move may have caused some of these kinds, but without connections.
            self.messages = {kind: each for kind, each in self.messages.items() if kind not in HANDOVER_KINDS.values()}
            self.node.exclude()
            # Only a slow kernel causes `busy`, which has no body.
            self.collect("steady-beat", *set(HANDOVER_KINDS.values()) - {"handover-busy", *_CHECK_KINDS})
        self.postpone_move()
        self.offer_address()
        self.node.exclude(False)

    def postpone_move(self) -> None:
        """`web` is to follow its only ready pod, but gooseberry does not track a connection to its own pod."""
        lan, address = self.cluster.lan, samples.addresses(self.version)["web"]
        owner, pod = self.cluster.owner(address), lan.add_pod(self.node.name, "web")
        rules = "flush table ip web" + _SERVICE_RULES.format(address, pod.address, pod.address)
        owner.host.namespace.run("nft", "-f", "-", stdin=rules)
        endpoints = objects.endpoints("web", self.cluster.nodes)
        for endpoint in endpoints["endpoints"]:
            endpoint["conditions"]["ready"] = endpoint["nodeName"] not in (owner.name, self.node.name)
        for host in lan.nodes.values():
            host.namespace.run("conntrack", "--flush")
        with pod.namespace.entered():
            server = socket.create_server((pod.address, 8080))
        with server, Flow(lan.client.namespace, address).connect(may_retransmit=True):
            self.node.host.namespace.run("conntrack", "--flush")
            self.control.apply(endpoints)
            self.collect(*_CHECK_KINDS)
        self.control.apply(objects.endpoints("web", self.cluster.nodes))

    def offer_address(self) -> None:
        """`web` has session affinity, so its owner is offered the address after a short outage."""
        lan, address = self.cluster.lan, samples.addresses(self.version)["web"]
        self.control.api("PATCH", f"{objects.SERVICES}/web", {"spec": {"sessionAffinity": "ClientIP"}})
        # No status shows when the daemons have seen that.
        time.sleep(3)
        owner = self.cluster.owner(address)
        lan.leave_switch(owner.name)
        time.sleep(1)
        lan.join_switch(owner.name)
        self.collect("offer")
        self.control.api("PATCH", f"{objects.SERVICES}/web", {"spec": {"sessionAffinity": "None"}})

    def store_notification(self) -> None:
        """What a webhook gets about a lost node, and what is kept of that and of the earlier incidents."""
        lan, nodes = self.cluster.lan, self.cluster.nodes.values()
        self.node.start()
        samples.wait_announced(self.node, self.version)
        with phone.Receiver(lan.client) as server:
            for node in nodes:
                phone.switch_on(node, server.url.replace(phone.NAME, lan.client.address), format="json")
                node.restart()
                eventually("all nodes gossip", lambda: list(node.group().values()) == ["alive"] * 2, SECONDS)
            eventually("no incident", lambda: "raspberry" not in str(self.node.status().get("incidents")), SECONDS)
            lan.isolate("raspberry")

            def bodies() -> list[str]:
                return [body for body in server.messages() if "raspberry is unreachable" in body]

            self.store("notifications/webhook.json", eventually("the notification", bodies, SECONDS)[0])
            self.collect("incidents", *NOTIFICATION_KINDS.values())
            self.node.process.signal(signal.SIGUSR1)
            self.node.process.wait(SECONDS)
        self.store("notifications/saved.json", self.node.saved.read_bytes())
        self.store("notifications/incidents.json", (self.node.folder / "state/history/incidents.json").read_bytes())
        lan.rejoin("raspberry")
        for node in nodes:
            del node.settings["notifications"]
            node.write_settings()
            if node.is_running:
                node.restart()

    def store_closing_forward(self) -> None:
        """What is kept of a forward whose removal the router has not confirmed."""
        samples.wait_announced(self.node, self.version)
        forwards.wait_for_states(self.cluster, "open")
        with without_requests(self.cluster.lan.switch):
            forwards.annotate(self.cluster, "web", None)
            eventually("the Lease", lambda: "isClosing" in str(self.cluster.leases()["lbd-forwards"]), SECONDS)
            eventually("saved.json", lambda: "isClosing" in self.node.saved.read_text(), SECONDS)
            self.store("closing/saved.json", self.node.saved.read_bytes())
            self.store_json("closing/leases.json", [self.cluster.leases()["lbd-forwards"]])
        forwards.wait_for_states(self.cluster)
        assert self.node.stop() == 0

    def store_rescheduling(self) -> None:
        """The taint of a lost node, and the record of its pod, which stays because no Deployment owns it."""
        role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole"}
        lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}
        renewal = {"renewTime": "2027-01-01T00:00:00.000000Z", "leaseDurationSeconds": 40}
        self.control.apply(
            role | {"metadata": {"name": "lbd-reschedule"}},
            objects.namespace("kube-node-lease"),
            lease | {"metadata": {"name": "raspberry", "namespace": "kube-node-lease"}, "spec": renewal},
            objects.service("lone", type="ClusterIP", selector={"app": "lone"}),
            objects.pod("lone", "default", "lone", "raspberry"),
            objects.endpoints("lone", ["raspberry"]),
        )
        self.node.start()
        samples.wait_announced(self.node, self.version)
        eventually("all nodes gossip", lambda: list(self.node.group().values()) == ["alive"] * 2, SECONDS)
        self.cluster.lan.isolate("raspberry")
        eventually("the pod stays", lambda: "stays" in str(self.node.status().get("rescheduling")), SECONDS)
        self.store_json("rescheduling/status.json", samples.status_json(self.node))
        self.store_json("rescheduling/leases.json", [self.cluster.leases()["lbd-reschedule"]])
        self.store_json("rescheduling/nodes.json", [self.control.get("/api/v1/nodes/raspberry")])
        self.store_replacement()
        self.cluster.lan.rejoin("raspberry")

    def store_replacement(self) -> None:
        """The record of a Deployment's pod on the lost node, whose replacement cannot get its image."""

        def create(item: dict[str, Any], owner: dict[str, Any] | None = None) -> dict[str, Any]:
            metadata = dict(item["metadata"])
            if owner:
                reference = {key: owner["metadata"][key] for key in ("name", "uid")} | {"controller": True}
                metadata["ownerReferences"] = [reference | {key: owner[key] for key in ("apiVersion", "kind")}]
            return self.control.standin.apply(item | {"metadata": metadata})

        deployment = objects.deployment("app")
        replicas = create(deployment | {"kind": "ReplicaSet"}, create(deployment))
        create(objects.pod("app-old", "default", "app", "raspberry"), replicas)
        create(objects.pod("app-new", "default", "app", "blackberry"), replicas)
        # The lab's kubelet writes the status of each pod once.
        path = "/api/v1/namespaces/default/pods/app-new"
        eventually("the kubelet", lambda: self.control.get(path)["status"]["phase"] == "Running", SECONDS)
        waiting = {"name": "web", "image": "nginx", "state": {"waiting": {"reason": "ImagePullBackOff"}}}
        self.control.api("PATCH", f"{path}/status", {"status": {"phase": "Pending", "containerStatuses": [waiting]}})
        self.control.apply(
            objects.service("app", type="ClusterIP", selector={"app": "app"}), objects.endpoints("app", ["raspberry"])
        )
        eventually("the replacement fails", lambda: "failing" in str(self.node.status().get("rescheduling")), SECONDS)
        self.store_json("replacements/status.json", samples.status_json(self.node))
        self.store_json("replacements/leases.json", [self.cluster.leases()["lbd-replacements"]])

    def store_bypass(self) -> None:
        """The status while a node is bypassed, and what the next daemon finds after an upgrade in that time."""
        samples.wait_announced(self.node, self.version)
        self.cluster.lan.isolate("raspberry")
        eventually("the bypass", lambda: "bypassed" in str(self.node.status().get("bypasses")), SECONDS)
        self.store_json("bypass-status.json", samples.status_json(self.node))
        self.node.process.signal(signal.SIGUSR1)
        self.node.process.wait(SECONDS)
        self.store("run/bypass.json", (self.node.folder / "run/bypass.json").read_bytes())
        self.cluster.lan.rejoin("raspberry")

    def store_mirror_of_resources(self) -> None:
        """The mirror has another form while MetalLB's custom resources are the pools."""
        self.control.standin.catalogue.define()
        header = {"apiVersion": "metallb.io/v1beta1", "metadata": {"name": "home", "namespace": "metallb-system"}}
        self.control.apply(
            header | {"kind": "IPAddressPool", "spec": {"addresses": ["192.168.2.128-192.168.2.200"]}},
            header | {"kind": "L2Advertisement", "spec": {"interfaces": ["eth0"]}},
        )
        # Otherwise the daemon would keep the pools that these Services use.
        self.cluster.delete_services()
        self.node.start()
        eventually("the mirror", lambda: "L2Advertisement" in self.node.pools.read_text(), SECONDS)
        self.store("etc/pools-from-resources.yaml", self.node.pools.read_bytes())


def main() -> None:
    """Records one release. Its directory is replaced only if all steps succeed."""
    argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter).parse_args()
    os.environ["LBD_BINARY"] = str(released_binary())
    version = released_version()[:2]
    release = "{}.{}".format(*version)
    with tempfile.TemporaryDirectory(prefix="lbd-samples-") as name:
        folder = Path(name)
        with samples.sample_cluster(version, folder) as cluster, GossipCapture(cluster.lan) as capture:
            recorder = Recorder(cluster, capture, version, folder / "samples")
            try:
                recorder.install()
                recorder.serve()
                recorder.store_reports()
                recorder.store_state()
                recorder.cause_messages()
                recorder.store_bypass()
                recorder.store_notification()
                recorder.store_messages()
                recorder.store_rescheduling()
                recorder.store_closing_forward()
                recorder.store_mirror_of_resources()
            except AssertionError:
                print(cluster.tail())
                raise
        shutil.rmtree(samples.SAMPLES / release, ignore_errors=True)
        shutil.copytree(recorder.target, samples.SAMPLES / release)


if __name__ == "__main__":
    main()
