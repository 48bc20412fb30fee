"""An incremental build misses no change."""

import shutil

from debian import REPOSITORY
from test_build import append, build, checkout, objects  # noqa: F401 (pytest finds the fixture here)


def test_a_change_to_an_embedded_file_reaches_the_program_and_can_be_undone(checkout, root):  # noqa: F811
    """Sources has only a symbolic link to this file."""
    program, before = (build(checkout) / "usr/bin/lbd").read_bytes(), objects(root)
    append(checkout / "kubernetes/lbd.yaml", "# A new line.\n")
    assert (build(checkout) / "usr/bin/lbd").read_bytes() != program
    compiled = {path.parent.name for path, written in objects(root).items() if written != before[path]}
    assert "ClusterSetup.build" in compiled and "Balancer.build" not in compiled
    shutil.copy2(REPOSITORY / "kubernetes/lbd.yaml", checkout / "kubernetes")
    assert (build(checkout) / "usr/bin/lbd").read_bytes() == program


def test_a_change_to_a_c_shim_reaches_the_program(checkout):  # noqa: F811
    program, header = (build(checkout) / "usr/bin/lbd").read_bytes(), checkout / "Sources/C/CLinux/memory.h"
    header.write_text(header.read_text().replace("MADV_POPULATE_READ", "MADV_WILLNEED"))
    assert (build(checkout) / "usr/bin/lbd").read_bytes() != program
