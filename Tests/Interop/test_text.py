"""Control characters and very long text in pools' names and in annotations, as each outlet shows them."""

from __future__ import annotations

import json
import re
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from lab import objects
from lab.fixtures import folder_of, nodes_alone
from lab.manager import ServiceManager
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.scope import in_background
from lab.waiting import eventually

ODD = "Küche😀\x1b[2J\r\nforged\x9b\u202e"
SHOWN = r"Küche😀\u{1b}[2J\u{d}\u{a}forged\u{9b}\u{202e}"
POOLS = (*[ODD + digit.center(221, "\x1b") for digit in "123"], ODD, SHOWN)
"""The first three look the same when they are escaped and cut, and so do the last two."""
LONG = f"{ODD}{'y' * 200_000}the end"
ANNOTATIONS = {
    "served": {"metallb.io/address-pool": ODD},
    "odd": {"metallb.io/address-pool": f"no {ODD}"},
    "long": {"metallb.io/address-pool": LONG},
    "address": {"metallb.io/loadBalancerIPs": LONG},
    "others": {"metallb.io/address-pool": POOLS[2], "lbd.io/share": LONG, "lbd.io/names": LONG},
}


def begin(node: LbdNode) -> None:
    """Makes the pools and the Services, starts the daemon, and waits until it has dealt with each Service."""
    pools = [
        {"name": name, "protocol": "layer2", "addresses": [f"192.168.2.{128 + 8 * number}/29"]}
        for number, name in enumerate(POOLS)
    ]
    node.control.apply(objects.pools(yaml.safe_dump({"address-pools": pools})))
    for name, wishes in ANNOTATIONS.items():
        node.control.apply(objects.service(name, annotations=wishes), objects.endpoints(name, [node.name]))
    node.write_settings(**UNPROBED)
    node.start()
    for name in ANNOTATIONS:
        eventually(f"an Event about {name}", lambda: node.control.events("default", name))


@pytest.fixture(scope="module")
def managed(request: pytest.FixtureRequest, folder: Path) -> Iterator[tuple[LbdNode, ServiceManager]]:
    """A daemon that logs to standard error, and its service manager."""
    own = folder_of(request, folder)
    with nodes_alone(own, "gooseberry") as (node,), ServiceManager(node.process, own) as manager:
        begin(node)
        yield node, manager


@pytest.fixture
def node(managed: tuple[LbdNode, ServiceManager]) -> LbdNode:
    """That daemon."""
    return managed[0]


def plain(output: bytes, longest: int = 2_100) -> str:
    """The output as text. It must have no control character, no forged line and no line above `longest` bytes."""
    text = output.decode()
    assert re.findall("[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e]", text)[:5] == []
    assert re.findall(r"(?m)^\s*forged", text)[:5] == []
    assert max(map(len, output.split(b"\n"))) <= longest
    return text


def run(node: LbdNode, *argv: str) -> bytes:
    """What a command on the node prints, with its line ends as they are."""
    command = node.host.namespace.command(*argv)
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60).stdout


def lbd(node: LbdNode, *words: str) -> bytes:
    """What a command of lbd prints."""
    return run(node, str(lbd_binary()), "--config", str(node.config), *words)


def get(node: LbdNode, path: str) -> bytes:
    """What the node's web server has at `path`."""
    return run(node, "curl", "-sS", "--noproxy", "*", f"http://{node.host.address}:7472{path}")


def test_the_log(node: LbdNode) -> None:
    text = plain(node.process.log.read_bytes())
    assert f'"no {SHOWN}"' in text and 'yythe end"' in text


def test_the_journal(single: LbdNode, tmp_path: Path) -> None:
    log, path = single.process.log, tmp_path / "journal"
    log.touch()
    # The daemon gets a /run of its own, in which journald's socket is this test's.
    place = "/run/systemd/journal"
    script = f'mount -t tmpfs run /run && mkdir -p {place} && ln -s {path} {place}/socket && exec "$@"'
    stream = f"JOURNAL_STREAM={log.stat().st_dev}:{log.stat().st_ino}"
    single.process.argv = ["unshare", "--mount", "env", stream, "sh", "-c", script, "sh", *single.process.argv]
    entries: list[bytes] = []

    def receive(journal: socket.socket) -> None:
        while entry := journal.recv(1 << 20):
            entries.append(entry)

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        journal.bind(str(path))
        with in_background(lambda: receive(journal), lambda: journal.shutdown(socket.SHUT_RDWR)):
            begin(single)
            # A full queue drops an entry, so the Service is made when the daemon has little to say.
            single.control.apply(objects.service("last", annotations={"metallb.io/address-pool": LONG}))
            last = eventually("its entry", lambda: [each for each in entries if b"=default/last\n" in each], 30)
    for entry in entries:
        assert re.fullmatch(r"([A-Z_]+=.*\n)+", plain(entry))
    assert SHOWN in plain(last[0]) and 'yythe end"' in plain(last[0])


def test_the_status_line(managed: tuple[LbdNode, ServiceManager]) -> None:
    manager = managed[1]
    # systemd ignores a longer message, and the lab cuts it.
    line = manager.wait_for_status("1 node alive$")
    assert f"pool {SHOWN}" in plain(line.encode(), 4_000)


def test_events(node: LbdNode) -> None:
    for event in node.control.events("default"):
        assert "\n" not in plain(event["message"].encode(), 1_024)
    message = node.control.events("default", "long")[0]["message"]
    assert SHOWN in message and 'yythe end"' in message


def test_metrics(node: LbdNode) -> None:
    text = plain(get(node, "/metrics"), 400)
    done = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True)
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    assert len(set(re.findall(r"(?m)^metallb_allocator_addresses_total(\{.*\}) ", text))) == len(POOLS)


def test_the_page(node: LbdNode) -> None:
    text = plain(get(node, "/"), 50_000)
    assert f"<b>{SHOWN}</b>" in text and "yythe end" in text


def varlink(node: LbdNode) -> bytes:
    """The parameters of the reply to GetStatus, as they are sent."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(30)
        connection.connect(f"{node.settings['runtime']}/io.lbd")
        connection.sendall(b'{"method":"io.lbd.GetStatus"}\0')
        with connection.makefile("rb") as reply:
            return b"".join(iter(lambda: reply.read(1).strip(b"\0"), b"")).removeprefix(b'{"parameters":')[:-1]


@pytest.mark.parametrize("outlet", ["varlink", "command", "web"])
def test_json_has_the_same_names_and_short_messages(node: LbdNode, outlet: str) -> None:
    output = {"varlink": varlink(node), "command": lbd(node, "status", "--json"), "web": get(node, "/status.json")}
    status = json.loads(plain(output[outlet], 50_000))
    assert tuple(pool["name"] for pool in status["pools"]) == POOLS
    problems = {service["name"]: service.get("problem") for service in status["services"]}
    assert f'"no {ODD}"' in problems["odd"]
    assert len(problems["long"]) <= 2_048 and 'yythe end"' in problems["long"]


@pytest.mark.parametrize("words", ["status", "status --history", "status --history --json", "doctor", "doctor --json"])
def test_commands_that_ask_the_daemon(node: LbdNode, words: str) -> None:
    text = plain(lbd(node, *words.split()), 2_200)
    assert (json.dumps(ODD, ensure_ascii=False)[1:20] if "--json" in words else SHOWN) in text
    assert "yythe" in text


@pytest.mark.parametrize("words", ["check", "enroll --kubeconfig", "status --config"])
def test_commands_that_name_a_file(tmp_path: Path, words: str) -> None:
    done = subprocess.run([lbd_binary(), *words.split(), tmp_path / ODD], capture_output=True, timeout=60)
    assert done.returncode != 0 and SHOWN in plain(done.stdout + done.stderr)


def test_check_keeps_one_line_for_each_mistake(tmp_path: Path) -> None:
    pool = {"name": LONG, "protocol": "layer2", "addresses": ["192.168.2.128/29", "192.168.2.128/28", ODD]}
    (tmp_path / ODD).write_text(yaml.safe_dump({"address-pools": [pool, pool | {"addresses": [LONG]}]}))
    done = subprocess.run([lbd_binary(), "check", tmp_path / ODD], capture_output=True, timeout=60)
    lines = plain(done.stderr).splitlines()
    assert len(lines) > 1 and all(line.startswith(f"{tmp_path / SHOWN}:") for line in lines)
