"""The steps of `make install` and `make demo` around the compiler, where apt has no Debian source.
release/test_readme.py runs the whole commands."""

import shutil

import pytest

from debian import SUITES
from ubuntu import KEYRINGS, newcomer_on_ubuntu

_KEYRING = f"{KEYRINGS}/debian-archive-keyring.gpg"

_HOLD_LOCK = """
perl -MFcntl -e 'open my $file, ">", "/var/lib/dpkg/lock-frontend" or die;
  fcntl $file, F_SETLKW, my $lock = pack "s x30", F_WRLCK or die; open my $sign, ">", "/tmp/locked"; sleep 10' &
timeout 60 sh -c 'until rm /tmp/locked 2>/dev/null; do sleep 0.1; done'
"""
"""Like an unattended upgrade."""

_OLD_SWIFT = """
cat >>/var/lib/dpkg/status <<END
Package: swiftlang
Status: install ok installed
Architecture: all
Version: 5.6.5-2
Maintainer: nobody
Description: too old

END
"""

pytestmark = pytest.mark.timeout(1800)


@pytest.fixture
def ubuntu(suite):
    with newcomer_on_ubuntu(suite) as newcomer:
        yield newcomer


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_debian_13_is_made_and_entered(ubuntu):
    # Debian 12's release key does not sign Debian 13. Its other keys do only until Debian 14 is released.
    ubuntu.run(f"cp {KEYRINGS}/debian-archive-bookworm-stable.gpg {_KEYRING}")
    ubuntu.enter("sudo make packages-deb")
    settings = f"find /etc/apt {KEYRINGS} -type f | sort | xargs sha256sum"
    before = ubuntu.run(settings)
    said = ubuntu.enter('sudo scripts/in-root "$(sudo scripts/debian-root small trixie)" /tmp cat /etc/os-release')
    assert "apt has no Debian source" in said and "VERSION_CODENAME=trixie" in said
    assert ubuntu.run(settings) == before


@pytest.mark.parametrize("has_keys_of_13", [False, True])
def test_a_release_without_a_trusted_signature_is_refused(ubuntu, has_keys_of_13):
    ubuntu.run(f"cp {KEYRINGS}/debian-archive-bullseye-stable.gpg {_KEYRING}")
    if has_keys_of_13:
        ubuntu.run(f"touch {KEYRINGS}/debian-archive-trixie-stable.gpg")
    said = ubuntu.enter("sudo make packages-deb; ! sudo scripts/debian-root small trixie")
    assert f"{'trixie' if has_keys_of_13 else 'bookworm'} InRelease' is not signed" in said
    assert "small-" not in ubuntu.run("ls /var/cache/lbd")


def test_the_user_can_choose_the_mirror(ubuntu):
    said = ubuntu.enter("sudo make packages-deb; ! sudo LBD_MIRROR=file:/srv/empty scripts/debian-root small trixie")
    assert "file:/srv/empty" in said and "apt has no Debian source" not in said


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_the_demo_gets_kubectl(ubuntu):
    assert "Client Version" in ubuntu.enter('"$(sudo scripts/find-kubectl)" version --client')


def test_an_old_swift_in_apt_does_not_count(ubuntu):
    ubuntu.run(_OLD_SWIFT)
    assert "https://www.swift.org/install/linux/" in ubuntu.enter("! sudo scripts/require-swift")


def test_an_installation_waits_for_dpkg_and_restarts_no_other_service(ubuntu, package):
    ubuntu.run(f"{_HOLD_LOCK} make packages-deb")
    shutil.copy(package.path, ubuntu.clone)
    said = ubuntu.run(f"{_HOLD_LOCK} scripts/install-deb {package.path.name}")
    assert "needrestart is suspended" in said and "sudo lbd enroll --dhcp" in said
    assert ubuntu.run("systemctl is-enabled lbd").splitlines()[0] == "enabled"
