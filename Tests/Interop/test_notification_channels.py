"""The receivers of notifications: what they get, and what lbd does and says if they refuse."""

from __future__ import annotations

import json
import shutil
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import phone
from lab.cluster import Cluster
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.phone import CHAT_HOSTS, Chat, Ntfy, Receiver, Resolver
from lab.pools import POOL
from lab.waiting import eventually

TITLE = "Küche <!channel> @everyone *x*"


@pytest.fixture
def resolver(single: LbdNode, tmp_path: Path) -> Iterator[Resolver]:
    with Resolver(single.lan.client, tmp_path) as server:
        yield server


def notify(node: LbdNode, resolver: Resolver) -> str:
    """The exit status and the output of `lbd notify`."""
    argv = resolver.using([str(lbd_binary()), "notify", "--config", str(node.config)])
    done = node.host.namespace.run(*argv, check=False)
    return f"{done.returncode} {done.stdout}{done.stderr}"


@pytest.mark.parametrize("service", CHAT_HOSTS)
def test_a_chat_service_accepts_its_own_format_only(single: LbdNode, resolver: Resolver, service: str) -> None:
    with Chat(single.lan.client, service) as chat:
        phone.switch_on(single, chat.url)
        assert notify(single, resolver).startswith("0 ")
        elsewhere = chat.url.replace(CHAT_HOSTS[service], phone.NAME)
        phone.switch_on(single, elsewhere, format=service)
        assert notify(single, resolver).startswith("0 ")
        assert chat.messages() == ["Test message\nThis is a test message from lbd on gooseberry."] * 2
        for wrong in ("text", "json"):
            phone.switch_on(single, chat.url, format=wrong)
            assert "HTTP status 400" in notify(single, resolver)
        sent = json.loads(chat.requests[0].body)
        if service == "slack":
            assert sent["mrkdwn"] is False
        elif service == "discord":
            assert sent["allowed_mentions"] == {"parse": []}
        else:
            assert "parse_mode" not in sent
            phone.switch_on(single, chat.url.partition("?")[0])
            assert "?chat_id=ID" in notify(single, resolver)


def test_a_reply_is_not_taken_for_a_delivery(single: LbdNode, resolver: Resolver) -> None:
    """Home Assistant replies with 200 to any webhook ID."""
    with Receiver(single.lan.client) as server:
        phone.switch_on(single, server.url, format="json")
        said = notify(single, resolver)
        assert said.startswith("0 ") and "Check that the test message has arrived" in said and "webhook ID" in said


def test_a_user_who_may_not_read_the_url_is_told_to_use_sudo(single: LbdNode) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)
        program = shutil.copy(lbd_binary(), folder)
        (folder / "url").touch(0o640)
        (folder / "lbd.yaml").write_text(f"notifications:\n  urlFile: {folder}/url\n")
        nobody = ("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups")
        done = single.host.namespace.run(*nobody, program, "notify", "--config", f"{folder}/lbd.yaml", check=False)
    assert done.returncode == 1 and done.stderr.endswith("Permission denied: run `sudo lbd notify`\n"), done.stderr


def test_the_doctor_says_whether_notifications_are_on(single: LbdNode) -> None:
    def finding() -> str:
        (found,) = single.findings("notifications")
        return f"{found['level']}: {found['what']}"

    single.pools.write_text(POOL)
    single.write_settings(**UNPROBED)
    single.start()
    eventually("the daemon", single.status)
    assert finding().startswith("hint: switched off")
    file = phone.switch_on(single, f"http://{single.lan.client.address}:9/")
    assert finding() == "warning: switched on in lbd.yaml, but still off in the daemon"
    single.restart()
    eventually("the daemon", single.status)
    assert finding().startswith("fine: switched on")
    file.unlink()
    eventually("the problem", lambda: "notificationProblem" in single.status(), 20)
    assert finding().startswith("warning: cannot send notifications: cannot open")


def break_an_app(cluster: Cluster, url: str, **settings: str) -> list[Path]:
    """Has each node send to `url` at the client's address, and takes an app's pod away. Returns the URL's files."""
    namespace = cluster.namespace("home")
    cluster.pods(namespace, "web", ["raspberry"])
    cluster.service(namespace, "web", annotations={"lbd.io/title": TITLE})
    cluster.address(namespace, "web")
    url = url.replace(phone.NAME, cluster.lan.client.address)
    files = [phone.switch_on(node, url, **settings) for node in cluster.nodes.values()]
    for node in cluster.nodes.values():
        node.restart()
    phone.wait_until_apps_are_up(cluster.nodes.values(), 1)
    cluster.control.delete(f"/api/v1/namespaces/{namespace}/pods/web-raspberry")
    return files


def test_ntfy_shows_the_title(standin_cluster, tmp_path: Path) -> None:
    cluster = standin_cluster()
    with Ntfy(cluster.lan.client, tmp_path) as ntfy:
        break_an_app(cluster, ntfy.url)
        (message,) = eventually("the message", ntfy.published, pause=0.5)
        assert TITLE in message["title"]


@pytest.mark.parametrize("status", [401, 429])
def test_a_server_that_refuses_is_left_alone(standin_cluster, status: int) -> None:
    """Until the URL's file changes, or for the time that it asks for."""
    cluster = standin_cluster()
    with Receiver(cluster.lan.client) as server:
        server.status, server.reply_headers = status, {"Retry-After": "80"}
        files = break_an_app(cluster, server.url)
        eventually("an attempt", lambda: server.attempt_count)
        # Each node has its turn within 35 s. After any other failure, the first would try again 15 s later.
        time.sleep(65)
        assert server.attempt_count == len(cluster.nodes)
        server.status = 200
        if status == 401:
            files[0].write_text(files[0].read_text().replace("//", "//:token@"))
        eventually("the message", server.messages, 10 if status == 401 else 40)
