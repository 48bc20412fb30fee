"""A machine that boots for the first time comes up announcing, with nobody logged in."""

from __future__ import annotations

import contextlib
import json
import re
from typing import Any

import pytest
from lab.lan import NODES
from lab.pools import POOL
from lab.varlink import call
from lab.waiting import eventually
from rig.machine import SUITE
from rig.pi import Pi
from rig.shelf import SPARE, Served, Shelf
from rig.user_data import CONTROL_PLANE, EXAMPLE

ALLOCATED = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c01"
TAKEN = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c03"
"""MESSAGE_IDs: a Service got its address; this node answers for it."""

HAS_VARLINKCTL = SUITE != "bookworm"
"""It came with systemd 255."""

IMAGER = f"""\
#cloud-config
manage_resolv_conf: false

hostname: {SPARE}
manage_etc_hosts: true
packages:
- curl
apt:
  preserve_sources_list: true
  conf: |
    Acquire {{
      Check-Date "false";
    }};
runcmd:
  - [ touch, /root/ssh-enabled ]
"""
"""User-data in the shape of Raspberry Pi Imager's, with a package and a command that work on these machines."""
INSTALLER = "/var/lib/cloud/scripts/per-boot/lbd-install"


def test_the_example_alone_makes_nodes_that_announce(served: Served) -> None:
    """On every node the unit is active and says how things stand; nothing went wrong; a client gets the page."""
    shelf = served.shelf
    assert served.address == "192.168.2.128"
    assert shelf.curl(served.address).startswith("hello from web-")
    for node in shelf.nodes.values():
        machine = node.machine
        assert machine.run("systemctl", "is-active", "lbd").stdout == "active\n"
        assert machine.run("systemctl", "is-enabled", "lbd").stdout == "enabled\n"
        assert machine.run("systemctl", "is-system-running").stdout == "running\n"
        standby = "standby for 2 services announced by other nodes"
        announced = "announcing 2 of 2 services on eth0" if node is served.owner else standby
        line = f"{announced}; pool address-pool-1 1/128 used; 3 nodes alive"
        eventually(f"the status line of {node.name}", lambda node=node, line=line: node.status_line == line)
        page = f"http://{node.host.address}:7472/"
        assert f'Status: "{line}; see {page}"' in machine.run("systemctl", "status", "lbd").stdout
        warnings = [entry["MESSAGE"] for entry in machine.journal("--boot", "--unit=lbd", "--priority=warning")]
        # What the unit says for systemd 254 and newer.
        assert [line for line in warnings if not re.search("Unknown key .*Restart(Steps|Max)", line)] == []
        assert node.restarts == 0
        owners = machine.shell("stat --format='%n %A %U:%G' /etc/lbd /etc/lbd/pools.yaml /etc/lbd/kubeconfig")
        assert owners.splitlines() == [
            "/etc/lbd drwxr-xr-x root:root",
            "/etc/lbd/pools.yaml -rw-r--r-- root:root",
            "/etc/lbd/kubeconfig -rw-r----- root:lbd",
        ]
        assert machine.path("/etc/lbd/pools.yaml").read_text() == POOL


def test_the_journal_tells_each_change_with_its_fields(served: Served) -> None:
    """One line for the address on the node that leads, one for the answering on the owner; journalctl -x explains them."""
    leader = served.shelf.nodes[served.shelf.leader() or ""]
    service = f"{served.namespace}/web"
    allocated = _only(leader.machine.journal("--unit=lbd", f"MESSAGE_ID={ALLOCATED}", f"LBD_SERVICE={service}"))
    assert allocated["LBD_ADDRESS"] == served.address
    taken = _only(served.owner.machine.journal("--unit=lbd", f"MESSAGE_ID={TAKEN}", f"LBD_SERVICE={service}"))
    assert taken["MESSAGE"] == f'announcing {served.address} of "{service}" on eth0'
    assert taken["LBD_ADDRESS"] == served.address
    assert taken["LBD_NODE"] == served.owner.name
    assert taken["LBD_INTERFACE"] == "eth0"
    assert taken["PRIORITY"] == "6"
    assert taken["SYSLOG_IDENTIFIER"] == "lbd"
    assert taken["_SYSTEMD_UNIT"] == "lbd.service"
    for node in served.shelf.nodes.values():
        if node is not served.owner:
            assert node.machine.journal("--unit=lbd", f"MESSAGE_ID={TAKEN}", f"LBD_SERVICE={service}") == []

    explained = served.owner.machine.run("journalctl", "-x", "--no-pager", f"MESSAGE_ID={TAKEN}").stdout
    assert f"Subject: This node announces {served.address}" in explained
    assert f"░░ Node {served.owner.name} is now the owner" in explained
    assert "@LBD_" not in explained


def test_every_message_of_the_daemon_is_in_the_catalogue(shelf: Shelf) -> None:
    """Each MESSAGE_ID that a first boot has written has an explanation on the node."""
    for node in shelf.nodes.values():
        entries = node.machine.journal("SYSLOG_IDENTIFIER=lbd")
        written = {entry["MESSAGE_ID"] for entry in entries if "MESSAGE_ID" in entry}
        assert written, "no line has a MESSAGE_ID"
        for number in sorted(written):
            assert "Subject: " in node.machine.run("journalctl", "--dump-catalog", number).stdout, number


def test_any_node_tells_how_things_stand(served: Served) -> None:
    """`lbd status`, as a table and as JSON, and the same by systemd's varlinkctl; for root and the group adm alone."""
    for node in served.shelf.nodes.values():
        eventually("the name", lambda: any("names" in each for each in _varlink(node)["services"]))
        table = node.machine.run("lbd", "status", "--all").stdout
        row = rf"(?m)^{served.namespace}/web +{re.escape(served.address)} +{served.owner.name} "
        assert re.search(row, table), table
        assert re.search(r"(?m)^address-pool-1 +layer2 +1 +126 ", table), table
        status = json.loads(node.machine.run("lbd", "status", "--json").stdout)
        called = _varlink(node)
        # Only what grows by itself differs.
        assert _ageless(called) == _ageless(status)
        assert [member["name"] for member in called["members"] if member["alive"]] == sorted(NODES)
        assert called["problems"] == []
    machine = served.owner.machine
    if HAS_VARLINKCTL:
        assert "io.lbd" in machine.run("varlinkctl", "info", "/run/lbd/io.lbd").stdout
        assert "method GetStatus" in machine.run("varlinkctl", "introspect", "/run/lbd/io.lbd", "io.lbd").stdout
    asks = ("setpriv", "--reuid=nobody", "--clear-groups")
    assert machine.run(*asks, "--regid=adm", "lbd", "status").stdout.startswith("lbd ")
    refused = machine.run(*asks, "--regid=nogroup", "lbd", "status", check=False)
    assert refused.returncode == 69 and "group adm" in refused.stderr


def test_an_image_with_the_package_baked_in(shelf: Shelf, spare: Pi) -> None:
    """A copy of a card on which lbd was installed and ran joins at its own first boot, and fetches nothing."""
    spare.join(shelf.kube)
    spare.install()
    eventually("lbd runs in the image", lambda: spare.is_running)
    spare.machine.shell("cloud-init clean --logs --machine-id; rm /etc/apt/sources.list.d/*; systemctl stop lbd")
    spare.machine.shell("rm -rf /var/lib/lbd/* /etc/lbd/kubeconfig")
    spare.machine.halt("poweroff")
    spare.machine.boot()
    spare.wait_provisioned()
    shelf.wait_settled()
    for node in shelf.nodes.values():
        eventually(f"{node.name} knows of four", lambda node=node: node.status_line.endswith("4 nodes alive"), 15)
    assert spare.machine.journal("--boot", "--unit=lbd", "--priority=err") == []
    assert spare.restarts == 0


def test_the_example_below_imagers_lines_retries_until_lbd_is_installed(shelf: Shelf) -> None:
    """The repository is unavailable for two boots. Imager's commands, which enable SSH, do not wait for it."""
    user_data = IMAGER + shelf.user_data()
    with contextlib.ExitStack() as stack:
        with shelf.repository.unavailable():
            pi = stack.enter_context(shelf.spare(user_data))
            machine = pi.machine
            assert machine.path("/root/ssh-enabled").exists()
            assert "curl is already the newest version" in machine.path("/var/log/cloud-init-output.log").read_text()
            machine.halt("poweroff")
            machine.boot()
            pi.wait_provisioned()
            eventually("a retry has failed", lambda: machine.show("lbd-install", "SubState") == "auto-restart", 120)
            assert machine.show("lbd-install", "StartLimitBurst") == "120"
            assert not pi.is_running
        eventually("the retries have ended", lambda: machine.show("lbd-install", "ActiveState") == "inactive", 180)
        assert pi.is_running
        assert not machine.path(INSTALLER).exists()


@pytest.mark.parametrize("example", [EXAMPLE, CONTROL_PLANE], ids=lambda path: path.name)
def test_cloud_init_finds_no_fault_with_the_examples(shelf: Shelf, example: Any) -> None:
    """As they are shipped; and the first one as the nodes got it."""
    machine = shelf.nodes[NODES[0]].machine
    machine.path("/root/user-data").write_text(example.read_text())
    said = machine.run("cloud-init", "schema", "--config-file", "/root/user-data")
    assert re.search("Valid (schema|cloud-config)", said.stdout + said.stderr)
    said = machine.run("cloud-init", "schema", "--system")
    assert re.search("Valid (schema user-data|cloud-config: system userdata)", said.stdout + said.stderr)


def _varlink(node: Pi) -> Any:
    """What the daemon answers to GetStatus."""
    if not HAS_VARLINKCTL:
        return call(node.machine.path("/run/lbd/io.lbd"), "io.lbd.GetStatus")
    command = ("varlinkctl", "--json=short", "call", "/run/lbd/io.lbd", "io.lbd.GetStatus", "{}")
    return json.loads(node.machine.run(*command).stdout)


def _only(entries: list[dict[str, Any]]) -> dict[str, Any]:
    """The one entry there is."""
    assert len(entries) == 1, entries
    return entries[0]


def _ageless(value: Any) -> Any:
    """A status without what counts seconds and packets."""
    if isinstance(value, dict):
        counts = ("seconds", "secondsago", "gossiptraffic")
        return {key: _ageless(inner) for key, inner in value.items() if not key.lower().endswith(counts)}
    return [_ageless(inner) for inner in value] if isinstance(value, list) else value
