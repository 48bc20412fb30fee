"""lbd's advice on a host that is set up like Raspberry Pi OS, or by a playbook."""

import json
import re
import shutil

import pytest

from debian import REPOSITORY, SUITES, run

_VOLATILE_JOURNAL = r"""
printf '[Journal]\nStorage=volatile\n' |
  install -D -m 644 /dev/stdin /usr/lib/systemd/journald.conf.d/40-rpi-volatile-storage.conf
systemctl restart systemd-journald
rm -rf /var/log/journal
systemctl restart lbd
"""

_K3S_NODE = r"""
printf '[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' \
  >/etc/systemd/system/k3s-node.service
systemctl enable k3s-node
"""

pytestmark = pytest.mark.parametrize("suite", SUITES, indirect=True)


def _commands(pattern):
    """The commands in messages and their explanations that match an extended regular expression."""
    found = run("grep", "-rhoE", pattern, REPOSITORY / "Sources", REPOSITORY / "systemd/lbd.catalog").stdout
    return set(found.splitlines())


def test_the_doctor_tells_how_to_keep_the_journal(booted, package, tmp_path):
    def advice():
        findings = json.loads(booted.run("lbd", "doctor", "--json", check=False))["findings"]
        return [each["advice"] for each in findings if each["topic"] == "host" and "journal" in each["what"]]

    shutil.copy(package.path, tmp_path)
    booted.run("dpkg", "--install", f"/mnt/{package.path.name}")
    booted.run("bash", "-euc", _VOLATILE_JOURNAL)
    (cure,) = advice()
    booted.run("bash", "-euc", cure.splitlines()[1].replace("sudo ", ""))
    assert advice() == []
    assert "lbd" in booted.run("journalctl", "--directory=/var/log/journal", "--unit=lbd", "--quiet")


def test_the_commands_in_messages_find_k3s_by_another_name(booted):
    booted.run("bash", "-euc", _K3S_NODE)
    for command in _commands('systemctl status [^`"]*k3s[^`"]*'):
        assert re.search(r"k3s-node.service\n.*\n *Active: inactive", booted.run("sh", "-c", command, check=False))
    booted.run("systemctl", "start", "k3s-node")
    for command in _commands('systemctl restart [^`"]*k3s[^`"]*`'):
        before = booted.property("MainPID", "k3s-node")
        booted.run("sh", "-c", command.rstrip("`"))
        assert booted.property("MainPID", "k3s-node") != before
