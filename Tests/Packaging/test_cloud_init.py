"""The cloud-init examples, appended to what Raspberry Pi Imager writes. Appliance/test_first_boot.py boots one."""

from __future__ import annotations

import re

import pytest
import yaml

from debian import REPOSITORY

_EXAMPLES = [REPOSITORY / "cloud-init" / name for name in ("user-data.example", "user-data-control-plane.example")]

_IMAGER = """\
#cloud-config
manage_resolv_conf: false

hostname: gooseberry
manage_etc_hosts: true
packages:
- avahi-daemon
apt:
  preserve_sources_list: true
  conf: |
    Acquire {
      Check-Date "false";
    };
timezone: Europe/London
keyboard:
  model: pc105
  layout: "gb"
user:
  name: pi
users:
- name: pi
enable_ssh: true
ssh_pwauth: true
rpi:
  interfaces:
    i2c: true
runcmd:
  - [ systemctl, enable, --now, ssh ]
"""
"""Every top-level key that Imager 1.8 to 2.0 can write, with its indentation."""


@pytest.mark.parametrize("name", [example.name for example in _EXAMPLES])
def test_appending_an_example_loses_nothing(name: str) -> None:
    """Imager leaves out what is not configured, so any of its keys may be the last one."""
    example = (REPOSITORY / "cloud-init" / name).read_text()
    ours, all_of_imagers = yaml.safe_load(example), yaml.safe_load(_IMAGER)
    assert not ours.keys() & all_of_imagers.keys()
    for head in [_IMAGER, *(_IMAGER[:_IMAGER.index(f"\n{key}:") + 1] for key in all_of_imagers)]:
        assert yaml.safe_load(head + example) == (yaml.safe_load(head) or {}) | ours


def test_both_examples_install_lbd_in_the_same_way() -> None:
    plain, control_plane = (yaml.safe_load(example.read_text())["write_files"] for example in _EXAMPLES)
    assert [file for file in plain if file not in control_plane] == []


@pytest.mark.parametrize("name", [example.name for example in _EXAMPLES])
def test_the_optional_lines_switch_notifications_on(name: str) -> None:
    text = re.sub(r"(?m)^( +)#(?! \S)", r"\1", (REPOSITORY / "cloud-init" / name).read_text())
    files = {file["path"]: file for file in yaml.safe_load(text)["write_files"]}
    secret = files[yaml.safe_load(files["/etc/lbd/lbd.yaml"]["content"])["notifications"]["urlFile"]]
    assert secret["permissions"] == "0640" and secret["content"].startswith("https://")
    assert f"z {secret['path']} 0640 root lbd" in (REPOSITORY / "systemd/tmpfiles.d/lbd.conf").read_text()
