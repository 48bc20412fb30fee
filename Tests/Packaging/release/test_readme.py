"""README's commands, as a newcomer runs them: as an ordinary user on a bare Debian 12 or 13 with sudo, git and make."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from debian import REPOSITORY, SUITES, debian_root, run, version
from lab.fixtures import running
from lab.kube import KubeControlPlane
from lab.waiting import eventually

_TIMEOUT_SECONDS = 3600
"""For one command; a build takes minutes."""

_USER_PATH = "/usr/local/bin:/usr/bin:/bin"
"""Debian's PATH for users other than root."""

_SUDO_WITH_PATH = 'sudo env PATH="$PATH"'

_ADD_USER = """
useradd --create-home pi
echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi
chown --recursive pi: /srv/lbd
"""

_AT_BOOT = "find /etc/systemd /etc/rc2.d -type l ! -name 'K*' | sort"
"""Shows what starts at boot: links of systemd's, and of init scripts."""

_KEEP_NETWORK = 'cd "$1/etc/apt/apt.conf.d"; test ! -e 99mmdebstrap || cp 99mmdebstrap 99network'
"""The machine is to reach its packages as this one does."""

_ENTER = r"""
mount --types overlay overlay --options "lowerdir=$base,upperdir=$disk/upper,workdir=$disk/work" "$disk/root"
exec systemd-nspawn --quiet --register=no --keep-unit --as-pid2 --console=pipe --capability=all --hostname=localhost \
  --directory="$disk/root" --bind="$disk/lbd:/srv/lbd" --chdir=/srv/lbd "$@"
"""


class Newcomer:
    """Somebody with a clone of this repository on a machine with Debian `suite`, which is kept in the folder `disk`. It
    has the network of this machine."""

    def __init__(self, suite: str, base: Path, disk: Path) -> None:
        self.suite = suite
        self._environment = {"base": str(base), "disk": str(disk)}
        for part in ("upper", "work", "root"):
            (disk / part).mkdir()
        run("git", "clone", "--quiet", REPOSITORY, disk / "lbd")
        self.run(_ADD_USER)

    def enter(self, command: str, *options: str, check: bool = True, path: str = _USER_PATH) -> str:
        """Like `run`, but as the user. Prints how long it took, which is where README's times come from."""
        started = time.monotonic()
        as_user = ["runuser", "--user=pi", "--", "env", f"PATH={path}", "bash", "-euc", command]
        output = self.run(shlex.join(as_user), *options, check=check)
        print(f"{self.suite}: {time.monotonic() - started:.0f} s for {command}")
        return output

    def run(self, command: str, *options: str, check: bool = True) -> str:
        """What a command of the shell prints; `options` are systemd-nspawn's."""
        outcome = subprocess.run(
            [
                # Not longer than this process, however that ends; and with it goes all that runs inside.
                "setpriv", "--pdeathsig=KILL", "--",
                "unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                "sh", "-euc", _ENTER, "sh", *options, "--", "bash", "-euc", command,
            ],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=_TIMEOUT_SECONDS, env=os.environ | self._environment | {
                "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1", "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "1",
            },
        )
        print(outcome.stdout)
        assert not check or outcome.returncode == 0, f"{command}: ended with status {outcome.returncode}"
        return outcome.stdout


@pytest.fixture
def newcomer(suite: str) -> Iterator[Newcomer]:
    """One on Debian `suite`."""
    include = "--include=systemd-sysv,sudo,git,make,ca-certificates"
    base = debian_root("bare", include, f"--customize-hook={_KEEP_NETWORK}", suite=suite)
    # Beside the other systems, since a build does not fit into every /tmp.
    with tempfile.TemporaryDirectory(prefix="newcomer.", dir=base.parent) as disk:
        yield Newcomer(suite, base, Path(disk))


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

    sudo, options, path = "sudo", [], _USER_PATH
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


@pytest.mark.parametrize("suite", ["trixie"], indirect=True)
def test_the_package_for_a_pi_is_built_on_a_pc(newcomer: Newcomer) -> None:
    (command,) = re.findall(r"(?m)^sudo make deb [\w=]+", (REPOSITORY / "docs/install.md").read_text())
    newcomer.enter(command)
    assert newcomer.enter(f"dpkg-deb --field dist/lbd_{version()}_arm64.deb Architecture").splitlines()[0] == "arm64"
