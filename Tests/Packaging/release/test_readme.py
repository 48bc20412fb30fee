"""README's commands, as a newcomer runs them: as an ordinary user on a bare system with sudo, git and make."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from debian import REPOSITORY, SUITES, version
from lab.fixtures import running
from lab.kube import KubeControlPlane
from lab.waiting import eventually
from newcomer import USER_PATH, Newcomer, newcomer_on
from ubuntu import newcomer_on_ubuntu

_SUDO_WITH_PATH = 'sudo env PATH="$PATH"'

_AT_BOOT = "find /etc/systemd /etc/rc2.d -type l ! -name 'K*' | sort"
"""Shows what starts at boot: links of systemd's, and of init scripts."""


@pytest.fixture
def newcomer(suite: str) -> Iterator[Newcomer]:
    """One on Debian `suite`."""
    with newcomer_on(suite) as made:
        yield made


def _readme_commands() -> list[str]:
    """The make and sudo commands in README's code blocks, without their comments."""
    blocks = re.findall(r"^```\n(.*?)^```$", (REPOSITORY / "README.md").read_text(), re.MULTILINE | re.DOTALL)
    return re.findall(r"^((?:sudo|make) [^#\n]*?) *(?:#.*)?$", "".join(blocks), re.MULTILINE)


def _enroll(newcomer: Newcomer, command: str, tmp_path: Path) -> None:
    """Against a real API server, with the admin's kubeconfig where k3s keeps it."""
    with running(lambda namespace: KubeControlPlane(namespace, tmp_path / "control", is_enrolled=False)) as control:
        control.kubectl("create", "deployment", "web", "--image=nginx")
        eventually("the controller manager runs", lambda: control.kubectl("get", "replicasets", "--output=name"))
        output = newcomer.enter(
            command, f"--network-namespace-path=/run/netns/{control.namespace.name}",
            f"--bind-ro={control.kubeconfig_for('admin')}:/etc/rancher/k3s/k3s.yaml",
        )
        assert "kubectl expose" in output and "token:" not in output
        assert "dhcp" in control.kubectl("get", "configmaps,ipaddresspools", "-n", "metallb-system", "-o", "yaml")


def _toolchain() -> Path:
    swift = shutil.which("swift")
    assert swift, "no swift on the PATH: get the toolchain for Debian 12 from https://www.swift.org/install/linux/"
    return Path(swift).resolve().parents[1]


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_the_commands_work_in_their_order(newcomer: Newcomer, tmp_path: Path) -> None:
    demo, install, enroll, check_quick, check = _readme_commands()

    for command in (demo, install, check):
        refusal = newcomer.enter(command.removeprefix("sudo "), check=False)
        assert refusal.startswith(f"This needs root. Run: {command}\n")

    assert "The demo succeeded" in newcomer.enter(demo)

    assert enroll in newcomer.enter(install)
    assert newcomer.run("systemctl is-enabled lbd").splitlines()[0] == "enabled"
    _enroll(newcomer, enroll, tmp_path)

    sudo, options, path = "sudo", [], USER_PATH
    if newcomer.suite == "bookworm":
        # Debian 12 has no Swift. The command says where to get it; this machine's toolchain stands for that download.
        advice = newcomer.enter(check_quick, check=False)
        assert "https://www.swift.org/install/linux/" in advice and _SUDO_WITH_PATH in advice
        sudo, options, path = _SUDO_WITH_PATH, [f"--bind-ro={_toolchain()}:/opt/swift"], f"{path}:/opt/swift/bin"
    assert " passed" in newcomer.enter(check_quick.replace("sudo", sudo), *options, path=path)
    # Once the packages are installed, it needs no root.
    newcomer.enter(check_quick.removeprefix("sudo "), *options, path=path)

    # The release check has just run the whole check. What is new on a bare system is the packages that it installs:
    # they exist, and none of their services starts.
    before = newcomer.run(_AT_BOOT)
    newcomer.enter(check.replace("sudo", sudo).replace("check", "packages-check lint"), *options, path=path)
    assert newcomer.run(_AT_BOOT) == before


def test_the_demo_and_the_installation_work_on_ubuntu(tmp_path: Path) -> None:
    demo, install, enroll, check_quick, _ = _readme_commands()
    with newcomer_on_ubuntu("trixie", "DEMO_PACKAGES") as newcomer:
        assert "The demo succeeded" in newcomer.enter(demo)
        assert enroll in newcomer.enter(install)
        assert newcomer.run("systemctl is-enabled lbd").splitlines()[0] == "enabled"
        _enroll(newcomer, enroll, tmp_path)
        assert "https://www.swift.org/install/linux/" in newcomer.enter(check_quick, check=False)


@pytest.mark.parametrize("suite", ["trixie"], indirect=True)
def test_the_package_for_a_pi_is_built_on_a_pc(newcomer: Newcomer) -> None:
    (command,) = re.findall(r"(?m)^sudo make deb [\w=]+", (REPOSITORY / "docs/install.md").read_text())
    newcomer.enter(command)
    assert newcomer.enter(f"dpkg-deb --field dist/lbd_{version()}_arm64.deb Architecture").splitlines()[0] == "arm64"
