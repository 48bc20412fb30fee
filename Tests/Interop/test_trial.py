"""The trial beside k3s's ServiceLB, the whole move and the way back, as docs/install.md has them."""

from __future__ import annotations

import json
import re
import shlex
import time
from pathlib import Path

from lab import objects, phone
from lab.dhcp import Dnsmasq
from lab.lan import NODES
from lab.manual import commands
from lab.node import lbd_binary
from lab.pod_cluster import PodCluster, pod_cluster, wait_for_pods
from lab.pod_target import wait_until_calm
from lab.servicelb import ServiceLB
from lab.traffic import Flow, ask, without_loss
from lab.waiting import eventually


def expose_for_the_trial(cluster: PodCluster) -> str:
    """Runs the manual's commands, and returns the Service's address."""
    for command in commands("install.md"):
        if command.section == "Try it beside ServiceLB" and command.text.startswith(("kubectl cr", "kubectl ex")):
            cluster.control.kubectl(*shlex.split(command.text.replace("\\\n", ""))[1:])
    change = {"spec": {"selector": {"app": None, "trial": "yes"}, "ports": [{"port": 80, "targetPort": 8080}]}}
    cluster.control.api("PATCH", f"{objects.SERVICES}/trial", change)
    return cluster.control.address("trial")


def doctor(cluster: PodCluster) -> list[dict[str, str]]:
    node = cluster.nodes[NODES[1]]
    done = node.host.namespace.run(str(lbd_binary()), "doctor", "--json", "--config", str(node.config), check=False)
    findings = json.loads(done.stdout)["findings"]
    return [each for each in findings if each["topic"] in ("incidents", "services", "routes", "serviceLB")]


def test_a_trial_leaves_the_other_apps_alone_and_outlasts_servicelb(tmp_path: Path) -> None:
    with pod_cluster(tmp_path) as cluster:
        control, client = cluster.control, cluster.lan.client.namespace
        nodes = [host.address for host in cluster.lan.nodes.values()]
        proxy, app, spare = (cluster.add_pod(name, NODES[1]) for name in ("proxy", "app", "spare"))
        cluster.select("trial", [app])
        with ServiceLB(control, cluster.lan) as servicelb:
            eventually("lbd knows of it", lambda: any("lbd.io/lbd" in each["what"] for each in doctor(cluster)))
            cluster.add_service("traefik", [proxy], type="LoadBalancer", ipFamilyPolicy="SingleStack")
            assert control.ingress("traefik") == nodes
            wait_for_pods(old := Flow(client, nodes[0]), [proxy])
            with without_loss(old):
                address = expose_for_the_trial(cluster)
                wait_for_pods(trial := Flow(client, address), [app])
                wait_until_calm(cluster)
                owner, connection, marks = cluster.owner(address), trial.connect(), cluster.marks()

                # Each change of the endpoints makes ServiceLB clear the status.
                before = servicelb.writes.count("trial")
                cluster.select("trial", [spare])
                for is_ready in (False, True) * 3:
                    time.sleep(1)
                    cluster.set_ready(spare, is_ready)
                    eventually("the status is back", lambda: control.ingress("trial") == [address], 10)
                wait_for_pods(trial, [app, spare])
                assert servicelb.writes.count("trial") >= before + 4
                assert ask(connection).pod == "app" and cluster.owner(address) is owner
                assert not [line for name, node in cluster.nodes.items()
                            for line in node.process.lines(marks[name]) if address in line]

            assert servicelb.writes.count("traefik") == 1
            assert [each["level"] for each in doctor(cluster) if each["level"] != "fine"] == ["hint"], doctor(cluster)
            status = cluster.nodes[NODES[0]].status()
            assert [each["name"] for each in status["others"]] == ["traefik"] and not status.get("incidents")
            assert "trial.local" in json.dumps(status) and "traefik.local" not in json.dumps(status)
            said = control.enroll("--json", "--kubeconfig", str(control.kubeconfig_for("admin")))
            assert json.loads(said.stdout)["warnings"] == [] and '"loadBalancerClass":"lbd.io/lbd"' in said.stderr

        with without_loss(trial):
            eventually("the move", lambda: len(control.ingress("traefik")) == 1)
            wait_for_pods(Flow(client, control.address("traefik")), [proxy])
        assert control.ingress("trial") == [address]

        with ServiceLB(control, cluster.lan) as servicelb:
            wait_for_pods(old, [proxy])
            wait_for_pods(trial, [app, spare])
            writes = servicelb.writes.count("traefik")
            time.sleep(3)
            assert servicelb.writes.count("traefik") == writes and control.ingress("trial") == [address]
            assert "ForeignStatus" not in [each["reason"] for each in control.events("default")]


def test_a_move_while_the_router_gives_no_leases_is_one_alarm_and_one_end(tmp_path: Path) -> None:
    """Only the leader knows why the Services have no address."""
    with pod_cluster(tmp_path) as cluster, phone.Receiver(cluster.lan.client) as receiver:
        control, names = cluster.control, ("traefik", "pihole")
        cluster.pools("address-pools:\n- {name: home, protocol: layer2, addresses: [dhcp]}\n")
        for node in cluster.nodes.values():
            phone.switch_on(node, receiver.url.replace(phone.NAME, receiver.host.address))
            node.restart()
        with ServiceLB(control, cluster.lan):
            eventually("lbd knows of it", lambda: any("lbd.io/lbd" in each["what"] for each in doctor(cluster)))
            for name in names:
                cluster.add_service(
                    name, [cluster.add_pod(name, NODES[1])], type="LoadBalancer", ipFamilyPolicy="SingleStack")
            # The daemons record the apps' states half a second after a change.
            time.sleep(3)
        for name in names:
            control.api("PATCH", f"{objects.SERVICES}/{name}/status", {"status": {"loadBalancer": {"ingress": None}}})
        eventually("the alarm", receiver.messages, 90)
        ids = [[each["id"] for each in node.status()["incidents"]] for node in cluster.nodes.values()]
        assert ids == [ids[0][:1]] * len(NODES)
        with Dnsmasq(cluster.lan, tmp_path, "192.168.2.60", "192.168.2.99"):
            eventually("the end", lambda: len(receiver.messages()) > 1, 180, pause=1)
            assert all(control.ingress(name) for name in names)
            # Longer than another node waits for the one that sends.
            time.sleep(20)
        alarm, end = receiver.messages()
        # Apps are named in the order in which they failed, and by name if one review saw both fail.
        both = "(Pihole and Traefik|Traefik and Pihole)"
        assert re.search(f"{both} are down", alarm) and re.search(f"{both} were down", end)
