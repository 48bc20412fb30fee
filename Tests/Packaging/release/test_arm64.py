"""The package for the Pi, cross-built: as right as the other, and its program runs."""

from __future__ import annotations

import re
import struct
from pathlib import Path

import pytest

from debian import Package, built_package, debian_root, in_root, run, version
from test_package import check_binary, check_hardening, check_lintian, check_symbols

_LIBRARIES = (
    "libcurl4t64", "libexpat1", "libmicrohttpd12t64", "libmnl0", "libnftnl11", "libssl3t64", "libsystemd0",
    "libyaml-0-2",
)
"""What the package asks for."""


@pytest.fixture(scope="module")
def arm64() -> Package:
    """The package for arm64."""
    return built_package("arm64")


@pytest.fixture(scope="module")
def program(arm64: Package, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Its program."""
    return arm64.unpack(tmp_path_factory.mktemp("arm64")) / "usr/bin/lbd"


def test_lintian_has_nothing_to_say(root: Path, arm64: Package) -> None:
    check_lintian(root, arm64)


def test_the_hardening_reaches_the_program(root: Path, program: Path) -> None:
    check_hardening(root, program)


def test_nothing_of_the_build_is_in_the_program(program: Path) -> None:
    check_binary(program)


def test_it_starts_with_the_libraries_of_debian_12(program: Path) -> None:
    check_symbols(program, "arm64")


def erratum_843419(program: Path) -> list[int]:
    """The addresses of the erratum's commonest sequence: ADRP in the last two words of 4 KiB, an access to memory that
    keeps ADRP's register, and then an access through that register."""
    sections = run("readelf", "--wide", "--sections", program).stdout
    (text,) = re.findall(r" \.text +PROGBITS +(\w+) (\w+) (\w+)", sections)
    start, offset, size = (int(number, 16) for number in text)
    contents = program.read_bytes()

    def is_access(word: int) -> bool:
        """A load or store of a general register, with an unsigned offset."""
        return word & 0x3F000000 == 0x39000000

    def is_sequence(address: int) -> bool:
        first, second, third = struct.unpack_from("<3I", contents, offset + address - start)
        register = first & 31
        return (
            first & 0x9F000000 == 0x90000000 and is_access(second) and second & 31 != register
            and is_access(third) and third >> 5 & 31 == register
        )

    return [each for each in range(start, start + size - 8, 4) if each & 0xFFF >= 0xFF8 and is_sequence(each)]


def test_it_avoids_the_erratum_of_the_cortex_a53(program: Path) -> None:
    assert erratum_843419(program) == []


def test_it_runs(program: Path) -> None:
    """Under emulation."""
    packages = ["qemu-user", *(f"{library}:arm64" for library in _LIBRARIES)]
    root = debian_root("arm64-libraries", "--architectures=amd64,arm64", f"--include={','.join(packages)}")
    (program.parent / "pools.yaml").write_text("address-pools: [{name: a, protocol: layer2, addresses: [10.0.0.0/24]}]")
    emulated = ("qemu-aarch64", "/mnt/lbd")
    assert in_root(root, program.parent, *emulated, "--version") == f"lbd {version()}"
    said = in_root(root, program.parent, *emulated, "check", "/mnt/pools.yaml")
    assert said == "/mnt/pools.yaml: ok: 1 pool, 256 addresses"
