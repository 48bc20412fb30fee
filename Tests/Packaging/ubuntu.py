"""A stand-in for Ubuntu 24.04, made of Debian's packages. Ubuntu's apt, mmdebstrap and systemd are between those of
Debian 12 and 13, and its libraries have the names of Debian 13's."""

from __future__ import annotations

import shlex
from contextlib import AbstractContextManager

from debian import REPOSITORY, run
from newcomer import Newcomer, newcomer_on

KEYRINGS = "/usr/share/keyrings"

_LIBRARIES = "libcurl4 libexpat1 libmicrohttpd12 libmnl0 libnftnl11 libyaml-0-2"
"""What the package needs. Debian 13's libraries provide these names too."""

_DISGUISE = f"""
apt-get install --yes --no-install-recommends apt-utils needrestart
apt-get install --yes --no-install-recommends --download-only "$@" {_LIBRARIES}

# Its only source is a repository on its own disk that calls itself Ubuntu.
index=dists/noble/universe/binary-$(dpkg --print-architecture)
mkdir -p /srv/ubuntu/pool "/srv/ubuntu/$index"
cd /srv/ubuntu
mv /var/cache/apt/archives/*.deb pool
apt-ftparchive packages pool >"$index/Packages"
apt-ftparchive release dists/noble -o APT::FTPArchive::Release::Origin=Ubuntu \\
  -o APT::FTPArchive::Release::Label=Ubuntu -o APT::FTPArchive::Release::Codename=noble >Release
mv Release dists/noble
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* /etc/apt/trusted.gpg.d/*
cat >/etc/apt/sources.list.d/ubuntu.sources <<END
Types: deb
URIs: file:/srv/ubuntu
Suites: noble
Components: universe
Trusted: yes
END

cat >/usr/lib/os-release <<END
PRETTY_NAME="Ubuntu 24.04 LTS"
NAME="Ubuntu"
VERSION_ID="24.04"
VERSION_CODENAME=noble
ID=ubuntu
ID_LIKE=debian
UBUNTU_CODENAME=noble
END

# Ubuntu's debian-archive-keyring 2023.4ubuntu1 ends with the keys of Debian 12.
cd {KEYRINGS}
rm debian-archive-keyring.* debian-archive-trixie-*
cat debian-archive-bullseye-*.gpg debian-archive-bookworm-*.gpg >debian-archive-keyring.gpg
"""


def newcomer_on_ubuntu(suite: str, *variables: str) -> AbstractContextManager[Newcomer]:
    """One on the stand-in that is made of Debian `suite`. Its apt has only the packages in DEB_PACKAGES and in these
    `variables` of the Makefile, and so no kubectl and no Swift."""
    names = " ".join(f"$({name})" for name in ("DEB_PACKAGES", *variables))
    make = ("make", "--silent", "--no-print-directory", f"--directory={REPOSITORY}")
    packages = run(*make, f"--eval=list: ; @echo {names}", "list", env={"MAKEFLAGS": ""}).stdout.strip()
    return newcomer_on(suite, f'--customize-hook=chroot "$1" bash -euc {shlex.quote(_DISGUISE)} bash {packages}')
