"""The real Ansible with the repository's collection, and nodes on which lbd has never been."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml
from lab.lan import NODES
from lab.node import REPOSITORY

from .shelf import REAL_TIME, Shelf

SERVER = NODES[1]
"""The control plane node. It is neither the first nor the last of the inventory."""


class BareShelf(Shelf):
    """Three nodes of a cluster, without lbd."""

    def start(self) -> BareShelf:
        """Switches them on."""
        self.bring_up()
        for node in self.nodes.values():
            node.insert_card(f"#cloud-config\nhostname: {node.name}\n")
            node.join(self.kube)
            node.machine.write("/etc/systemd/system/lbd.service.d/real-time.conf", REAL_TIME)
        self.nodes[SERVER].machine.write("/etc/rancher/k3s/k3s.yaml", self.kube.kubeconfig_for("admin").read_text())
        self._each(lambda node: node.machine.boot())
        self._each(lambda node: node.wait_provisioned())
        return self


@dataclass(frozen=True)
class Run:
    """What ansible-playbook has printed."""

    output: str

    def hosts_with(self, count: str) -> set[str]:
        """The hosts for which that count of the recap, such as `changed`, is not 0."""
        return set(re.findall(rf"(?m)^(\w+) +: ok=.* {count}=[1-9]", self.output))


class Ansible:
    """A control node, whose home is `folder`."""

    def __init__(self, shelf: Shelf, folder: Path) -> None:
        self.folder = folder
        self._environment = {
            "PATH": os.environ["PATH"], "HOME": str(folder), "LC_ALL": "C.UTF-8",
            "ANSIBLE_PIPELINING": "1", "ANSIBLE_SSH_TRANSFER_METHOD": "piped",
            # Without the collections of Debian's package `ansible`.
            "ANSIBLE_COLLECTIONS_SCAN_SYS_PATH": "0",
        }
        self._hosts: dict[str, dict[str, str]] = {}
        for name, node in shelf.nodes.items():
            # The machines have no SSH server. ssh's last argument is the command.
            ssh = folder / f"ssh-{name}"
            ssh.write_text(f'#!/bin/bash\nexec {shlex.join(node.machine.command("sh", "-c"))} "${{@: -1}}"\n')
            ssh.chmod(0o755)
            self._hosts[name] = {
                "ansible_ssh_executable": str(ssh), "ansible_user": "root",
                "ansible_python_interpreter": "/usr/bin/python3",
            }
        self._install_collection()

    def play(self, playbook: str, variables: dict[str, Any], *options: str, fails: bool = False) -> Run:
        """Runs a playbook on the group `lbd` with these variables; an error unless it ends as expected."""
        inventory = {"lbd": {"hosts": self._hosts, "vars": variables}}
        (self.folder / "inventory.yml").write_text(yaml.safe_dump(inventory, sort_keys=False))
        done = self._run("ansible-playbook", "-i", "inventory.yml", playbook, *options, check=False)
        _, mark, rest = done.stdout.partition("\nfatal: ")
        assert done.returncode == (2 if fails else 0), (mark + rest)[:3000] or done.stdout[-3000:]
        return Run(done.stdout)

    def write_playbook(self, **keywords: Any) -> str:
        """An owner's own playbook with the role: its path."""
        play = {"hosts": "lbd", "become": True, "roles": ["lbd.cluster.lbd"], **keywords}
        (self.folder / "site.yml").write_text(yaml.safe_dump([play]))
        return "site.yml"

    def _install_collection(self) -> None:
        """From a new git repository, which also has what is not committed yet."""
        shutil.copytree(REPOSITORY / "ansible", self.folder / "clone/ansible")
        git = ("git", "-C", "clone", "-c", "user.name=test", "-c", "user.email=test@example.org")
        for arguments in (("init",), ("add", "."), ("commit", "--message=test")):
            self._run(*git, *arguments)
        self._run("ansible-galaxy", "collection", "install", f"git+file://{self.folder}/clone")

    def _run(self, *argv: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            argv, cwd=self.folder, env=self._environment, text=True, timeout=600,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        )
        with (self.folder / "ansible.log").open("a") as log:
            log.write(f"$ {shlex.join(argv)}\n{done.stdout}")
        assert not check or done.returncode == 0, done.stdout
        return done
