"""What .github/workflows/release.yml calls beside make."""

from __future__ import annotations

from pathlib import Path

from debian import SCRIPTS, run, version

_GH = """#!/bin/sh
printf '%s\\n' "$@" >>"$SAID"
test "$2" != view || exit "$VIEW"
"""
"""In place of gh(1); there is a page of the release if VIEW is 0."""


def test_only_the_tag_of_the_version_is_released() -> None:
    assert run(SCRIPTS / "check-tag", f"v{version()}").stdout == ""
    refused = run(SCRIPTS / "check-tag", f"v{version()}.1", check=False)
    assert refused.returncode == 1 and f"is not v{version()}, the version in debian/changelog" in refused.stdout


def _published(folder: Path, view: int) -> str:
    """What gh is told."""
    (folder / "gh").write_text(_GH)
    (folder / "gh").chmod(0o755)
    said = folder / f"said-{view}"
    environment = {
        "PATH": f"{folder}:/usr/bin:/bin", "SAID": str(said), "VIEW": str(view), "URL": "https://apt.example.org/lbd/",
    }
    run(SCRIPTS / "publish-release", "v1.2", "lbd_1.2_arm64.deb", env=environment)
    return said.read_text()


def test_the_page_of_a_release_says_what_is_new_and_how_to_install(tmp_path: Path) -> None:
    created = _published(tmp_path, view=1)
    assert "release\ncreate\n--verify-tag\n--title\nlbd 1.2\n--notes\n" in created
    assert "\n* " in created and "\n[ " not in created
    assert "curl -fsSL https://apt.example.org/lbd/install | sudo sh" in created and " -- " not in created
    assert created.endswith("v1.2\nlbd_1.2_arm64.deb\n")
    # A second run replaces the packages.
    assert _published(tmp_path, view=0).endswith("release\nupload\n--clobber\nv1.2\nlbd_1.2_arm64.deb\n")
