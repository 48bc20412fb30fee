"""An ordinary user on a bare system with sudo, git and make."""

from __future__ import annotations

import contextlib
import os
import shlex
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from debian import REPOSITORY, debian_root, run

_TIMEOUT_SECONDS = 3600
"""For one command; a build takes minutes."""

USER_PATH = "/usr/local/bin:/usr/bin:/bin"
"""Debian's PATH for users other than root."""

_ADD_USER = """
useradd --create-home pi
echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi
chown --recursive pi: /srv/lbd
"""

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
        self.clone = disk / "lbd"
        self._environment = {"base": str(base), "disk": str(disk)}
        for part in ("upper", "work", "root"):
            (disk / part).mkdir()
        run("git", "clone", "--quiet", REPOSITORY, self.clone)
        self.run(_ADD_USER)

    def enter(self, command: str, *options: str, check: bool = True, path: str = USER_PATH) -> str:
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


@contextlib.contextmanager
def newcomer_on(suite: str, *options: str) -> Iterator[Newcomer]:
    """One on Debian `suite`, made with these further options of mmdebstrap."""
    include = "--include=systemd-sysv,sudo,git,make,ca-certificates"
    base = debian_root("bare", include, f"--customize-hook={_KEEP_NETWORK}", *options, suite=suite)
    # Beside the other systems, since a build does not fit into every /tmp.
    with tempfile.TemporaryDirectory(prefix="newcomer.", dir=base.parent) as disk:
        yield Newcomer(suite, base, Path(disk))
