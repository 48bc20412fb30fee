"""The apt repository: installed from it is what was signed, and nothing else."""

from __future__ import annotations

from pathlib import Path

import pytest

from booted import Booted
from debian import SCRIPTS, SUITES, Package, run
from signer import Signer

_SOURCE = "deb [signed-by=/mnt/apt/lbd.gpg] file:/mnt/apt stable main\n"


def _apt(system: Booted, *argv: str, check: bool = True) -> str:
    """apt-get in a system that knows of the repository alone."""
    options = ("-o", "Dir::Etc::sourcelist=/mnt/lbd.list", "-o", "Dir::Etc::sourceparts=-")
    return system.run("apt-get", *options, *argv, check=check)


@pytest.mark.parametrize("suite", SUITES, indirect=True)
def test_apt_installs_from_it(booted: Booted, package: Package, signer: Signer, tmp_path: Path) -> None:
    (tmp_path / "lbd.list").write_text(_SOURCE)
    key = signer.make_key()
    signer.make_repository(key, tmp_path / "apt", package)
    _apt(booted, "update", "--error-on=any")
    _apt(booted, "install", "--yes", "lbd")
    assert booted.property("ActiveState") == "active"

    # A higher version in the same place, on a node that was set up when there was a suite for Debian 13 alone.
    (tmp_path / "lbd.list").write_text(_SOURCE.replace("stable", "trixie"))
    newer = package.as_version("99", tmp_path)
    signer.make_repository(key, tmp_path / "apt", newer)
    _apt(booted, "update", "--error-on=any")
    _apt(booted, "upgrade", "--yes")
    assert booted.run("dpkg-query", "--show", "--showformat=${Version}", "lbd") == "99"


def test_apt_refuses_what_was_not_signed(booted: Booted, package: Package, signer: Signer, tmp_path: Path) -> None:
    (tmp_path / "lbd.list").write_text(_SOURCE)
    key = signer.make_key()
    signer.make_repository(key, tmp_path / "apt", package)
    _apt(booted, "update", "--error-on=any")
    release = tmp_path / "apt/dists/stable/InRelease"
    release.write_text(release.read_text().replace("Label: lbd", "Label: LBD"))
    (tmp_path / "apt/dists/stable/Release.gpg").unlink()
    assert "OpenPGP signature verification failed" in _apt(booted, "update", "--error-on=any", check=False)

    # Another package under the name of the signed one.
    signer.make_repository(key, tmp_path / "apt", package)
    _apt(booted, "update", "--error-on=any")
    [deb] = (tmp_path / "apt/pool").rglob("*.deb")
    contents = bytearray(deb.read_bytes())
    contents[-1] ^= 1
    deb.write_bytes(contents)
    assert "Hash Sum mismatch" in _apt(booted, "install", "--yes", "lbd", check=False)


def test_without_a_key_it_makes_one_and_keeps_it(package: Package, signer: Signer, tmp_path: Path) -> None:
    said = signer.make_repository("", tmp_path / "apt")
    [key] = signer.keys()
    assert f"made a key that signs the repository: {key}" in said and signer.environment["GNUPGHOME"] in said
    assert not (tmp_path / "apt").exists()

    # Another key of the same person is none of the repository's.
    signer.make_key()
    assert f"signed with the key {key}" in signer.make_repository("", tmp_path / "apt", package)
    exported = run("gpg", "--show-keys", "--with-colons", tmp_path / "apt/lbd.gpg").stdout
    assert f":{key}:" in exported and exported.count("pub:") == 1


def test_what_cannot_work_is_told_before_a_build(signer: Signer, tmp_path: Path) -> None:
    """That is where no package is named."""
    assert "gpg has no secret key 0123" in signer.make_repository("0123", tmp_path / "apt", check=False)
    assert "is not a URL" in signer.make_repository("", tmp_path / "apt", url="apt.example.org", check=False)
    assert signer.keys() == []
    assert "URL is not set" in signer.make_repository("", tmp_path / "apt")


def test_a_key_is_taken_along(signer: Signer, tmp_path: Path) -> None:
    """As a release does it, from a secret."""
    key = signer.make_key()
    (tmp_path / "key.asc").write_text(signer.gpg("--armor", "--export-secret-keys", key))
    other = Signer(tmp_path / "other")
    for source, status, said in (("key.asc", 0, key), ("/dev/null", 1, "no key on standard input")):
        command = f"{SCRIPTS}/signing-key --import <{tmp_path / source}"
        taken = run("bash", "-euc", command, check=False, env=other.environment)
        assert taken.returncode == status and said in taken.stdout
    assert other.keys() == [key]
    other.close()
