"""A message on the phone: one when an incident has lasted 30 s, and one when it ends."""

import contextlib
import json
import re
import signal
import time

import pytest
from lab import phone
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.node import UNPROBED, lbd_binary
from lab.phone import NAME, TOPIC, Ntfy, Receiver, Resolver
from lab.pod_cluster import pod_cluster
from lab.pools import POOL
from lab.waiting import eventually

TIME = r"(?:\w+ \d+, )?\d\d:\d\d \w+"
SPAN = rf"(?:from {TIME} to {TIME}|at {TIME} for \d+ s)"
END = rf"(?: Apps were down until {TIME}\.)?"
CLOCK = r"(?: \(\w+'s clock is not synchronized\.\))?"
TURN_SECONDS = 20
"""Longer than another node waits for the one that sends."""


@contextlib.contextmanager
def notifying(cluster, url, folder, **settings):
    """Restarts each daemon with notifications and the home's DNS server, and waits until it has looked the host up."""
    with Resolver(cluster.lan.client, folder) as resolver:
        for node in cluster.nodes.values():
            phone.switch_on(node, url, **settings)
            node.process.argv = resolver.using(node.process.argv)
            node.restart()
        for node in cluster.nodes.values():
            eventually("the lookup", lambda: node.saved.exists() and "notification-server" in node.saved.read_text())
            eventually("the lists", lambda: "risks" in node.status())
        cluster.wait_fit()
        yield resolver


def wait_for(server, count, timeout=90):
    eventually(f"{count} messages", lambda: len(server.messages()) >= count, timeout, pause=0.5)
    return server.messages()


def assert_secret(nodes, *more):
    for node in nodes:
        said = [
            node.process.log.read_text(), node.page(), node.page("/status.json"), node.page("/metrics"),
            node.saved.read_text(),
            *(node.command(*words.split()) for words in ("status --all", "status --history", "doctor")),
        ]
        assert [text for text in [*said, *more] if NAME in text or TOPIC in text] == []


@pytest.fixture
def home(standin_cluster):
    """Pi-hole's only pod is on the leader."""
    cluster = standin_cluster()
    cluster.pihole_node = cluster.leader()
    cluster.pods(cluster.namespace("home"), "pihole", [cluster.pihole_node])
    cluster.service("home", "pihole", annotations={"lbd.io/title": "Pi-hole"})
    cluster.address("home", "pihole")
    return cluster


def test_the_leader_dies_with_the_dns_server(home, tmp_path):
    with Receiver(home.lan.client) as server, notifying(home, server.url, tmp_path) as resolver:
        name = home.pihole_node
        others = [node for node in home.nodes.values() if node.name != name]
        resolver.process.signal(signal.SIGSTOP)
        home.lan.isolate(name)
        (first,) = wait_for(server, 1)
        assert re.match(rf"{name} is unreachable since {TIME}\. Pi-hole is down, because it runs only there", first)
        for node in others:
            node.restart()
        time.sleep(TURN_SECONDS)
        home.lan.rejoin(name)
        wait_for(server, 2)
        # The node that was cut off has an incident of its own.
        time.sleep(TURN_SECONDS + 5)
        _, last = server.messages()
        assert re.fullmatch(rf"Resolved: {name} was unreachable {SPAN}\.{END} Pi-hole is up again\.{CLOCK}", last)
        assert_secret(home.nodes.values(), *home.events("home"))


def test_nodes_behind_a_dead_uplink_do_not_blame_the_others(home, tmp_path):
    """The uplink returns while one of them is connecting to the server."""
    behind = [node for node in home.nodes.values() if node.name != home.pihole_node]

    def is_connecting():
        command = ("ss", "-Htn", "state", "syn-sent", "dport", str(Receiver.PORT))
        return any(node.host.namespace.run(*command).stdout for node in behind)

    with Receiver(home.lan.client) as server, notifying(home, server.url, tmp_path):
        with home.lan.second_switch([node.name for node in behind]):
            for node in behind:
                home.lan.set_management(node.name, False)
            wait_for(server, 1)
            eventually("an attempt", is_connecting, 90)
        for node in behind:
            home.lan.set_management(node.name, True)
        eventually("the end", lambda: any("Resolved" in text for text in server.messages()), 90, pause=0.5)
        assert [text for text in server.messages() if f"{home.pihole_node} is unreachable" in text] == []


def test_a_power_cut_of_the_house_is_one_message_afterwards(home, tmp_path):
    with Receiver(home.lan.client) as server, notifying(home, server.url, tmp_path, format="json"):
        files = [node.saved.parent / "history/incidents.json" for node in home.nodes.values()]
        eventually("the files", lambda: all('"hasStopped":false' in file.read_text() for file in files))
        cut = time.time()
        for node in home.nodes.values():
            node.kill()
        # The lab's nodes share one kernel, which does not boot.
        for file in files:
            file.write_text(json.dumps(json.loads(file.read_text()) | {"bootID": "an earlier boot"}))
        time.sleep(10)
        back = time.time()
        for node in home.nodes.values():
            node.start()
        wait_for(server, 1)
        time.sleep(TURN_SECONDS + 15)
        (sent,) = map(json.loads, server.messages())
        assert re.match(rf"Resolved: The whole cluster was off until {TIME}\. It lost power at some", sent["message"])
        (incident,) = sent["incidents"]
        assert incident["startUnknown"] and incident["start"] <= cut and back - 1 <= incident["end"] < back + 20


def test_a_hiccup_and_restarts_send_nothing(home, tmp_path):
    with Receiver(home.lan.client) as server, notifying(home, server.url, tmp_path):
        node = home.nodes[home.leader()]
        home.lan.isolate(node.name)
        time.sleep(4)
        home.lan.rejoin(node.name)
        node.restart()
        other = next(each for each in home.nodes.values() if each is not node)
        other.stop()
        time.sleep(45)
        other.start()
        assert server.attempt_count == 0


def test_a_hanging_server_delays_nothing_and_gets_the_true_times_later(home, tmp_path):
    with Receiver(home.lan.client) as server, notifying(home, server.url, tmp_path, format="json"):
        server.answers.clear()
        title = "Two\r\nX-Evil: 1 \x1b"
        home.pods("home", "idle", ["raspberry"])
        home.service("home", "idle", annotations={"lbd.io/title": title})
        phone.wait_until_apps_are_up(home.nodes.values(), 2)
        marks, begun = home.marks(), time.time()
        home.control.delete("/api/v1/namespaces/home/pods/idle-raspberry?gracePeriodSeconds=0")
        eventually("an attempt", lambda: server.attempt_count, 60)

        def complaints():
            return [each for node in home.nodes.values() for each in node.status()["problems"]]

        assert "cannot send notifications: no answer within 10 s" in eventually("the problem", complaints)[0]
        assert_secret(home.nodes.values())
        home.pods("home", "idle", ["raspberry"])
        ended = time.time()
        time.sleep(35)
        server.answers.set()
        wait_for(server, 1, 150)
        eventually("no problem", lambda: not complaints())
        (request,) = server.requests
        sent = json.loads(request.body)
        assert (request.path, request.headers["Content-Type"]) == (f"/{TOPIC}", "application/json")
        assert sent["state"] == "resolved" and "X-Evil" not in request.headers and "X-Evil" in sent["message"]
        (incident,) = sent["incidents"]
        assert begun - 1 <= incident["start"] < begun + 25 and ended - 5 <= incident["end"] < ended + 10
        for name, node in home.nodes.items():
            assert not re.search("stalled|starved|failed over", node.process.log.read_text()[marks[name]:])


def test_the_test_message_says_what_went_wrong(single, tmp_path):
    client = single.lan.client
    with Receiver(client) as server, Resolver(client, tmp_path) as resolver:

        def notify():
            argv = resolver.using([str(lbd_binary()), "notify", "--config", str(single.config)])
            done = single.host.namespace.run(*argv, check=False)
            assert NAME not in done.stderr + done.stdout and TOPIC not in done.stderr + done.stdout
            return f"{done.returncode} {done.stdout}{done.stderr}"

        assert notify().startswith("1 lbd: notifications are off")
        file = phone.switch_on(single, server.url)
        assert notify().startswith("0 The server has replied")
        assert server.messages() == ["This is a test message from lbd on gooseberry."]
        file.write_bytes(f"# ntfy\r\n{server.url.replace('//', '//me:word@')}\r\n".encode("utf-16"))
        assert notify().startswith("0 ") and server.requests[-1].headers["Authorization"] == "Basic bWU6d29yZA=="
        for server.status, cure in ((302, "no redirect"), (403, "password or token"), (404, "path"), (500, "log")):
            assert re.match(f"1 .*HTTP status {server.status}: .*{cure}", notify())
        for url, cause in (
            (f"http://{NAME}:9/{TOPIC}", "cannot connect"), (f"http://no.{NAME}/{TOPIC}", "does not resolve"),
            (server.url.replace("http", "https"), "SSL"), (f"{NAME}/{TOPIC}", "no valid URL"), ("", "no valid URL"),
            (f"file:///{TOPIC}", "no valid URL"), (f"{server.url}\n{server.url}", "no valid URL"),
        ):
            file.write_text(url)
            assert re.match(f"1 .*{cause}", notify()), url
        file.unlink()
        assert re.match("1 .*No such file", notify())
    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    single.start()
    eventually("the daemon says so too", lambda: any("No such file" in each for each in single.status()["problems"]))


@pytest.mark.parametrize("victim", ["worker", "server"])
def test_ntfy_hears_of_a_power_cut(request, folder, victim):
    """The server is the only control plane."""
    own = folder_of(request, folder)
    with pod_cluster(own) as cluster, Ntfy(cluster.lan.client, own) as ntfy:
        use(request, cluster)
        cluster.server, worker, _ = NODES
        dead = worker if victim == "worker" else cluster.server
        role = {"metadata": {"labels": {"node-role.kubernetes.io/control-plane": "true"}}}
        cluster.control.api("PATCH", f"/api/v1/nodes/{cluster.server}", role)
        pod = cluster.add_pod("jellyfin", dead)
        cluster.add_service("jellyfin", [pod], dead)
        with notifying(cluster, ntfy.url, own) as resolver:
            resolver.process.signal(signal.SIGSTOP)
            # A daemon that has only just started has not seen the node up, and marks the time as not known.
            time.sleep(2)
            cluster.power_off(dead)
            (first,) = wait_for(ntfy, 1)
            assert re.match(rf"{dead} is unreachable since {TIME}\. Jellyfin is down", first)
            cluster.power_on(dead)
            # In this order the server never sees the app down.
            pod.start()
            if victim == "server":
                # If the API server is back before the others' reports arrive, the server has no incident to end.
                eventually("the server has the incident", lambda: cluster.nodes[dead].status().get("incidents"))
            cluster.control.start()
            wait_for(ntfy, 2)
            time.sleep(TURN_SECONDS + 15)
            assert [(each["title"], each["tags"]) for each in ntfy.published()] == [
                ("Jellyfin is down", ["warning"]), ("Jellyfin is up again", ["white_check_mark"]),
            ], ntfy.messages()
            last = ntfy.messages()[1]
            assert re.fullmatch(rf"Resolved: {dead} was unreachable {SPAN}\.{END} Jellyfin is up again\.{CLOCK}", last)
            if victim == "server":
                cluster.nodes[dead].wait_for_line(f"^{dead} was unreachable .* Jellyfin is up again")
