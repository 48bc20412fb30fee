"""Which folders hold the logs of a test."""

from __future__ import annotations

from pathlib import Path

import pytest

_FOLDERS = pytest.StashKey[list[Path]]()


def note(node: pytest.Item | pytest.Collector, folder: Path) -> Path:
    """Notes a folder of a test, or of all tests of a file or a run. Returns it."""
    node.stash.setdefault(_FOLDERS, []).append(folder)
    return folder


def folders(item: pytest.Item) -> list[Path]:
    """The folders that were noted for a test, and its `tmp_path`."""
    found = {folder for node in item.listchain() for folder in node.stash.get(_FOLDERS, [])}
    arguments = getattr(item, "funcargs", {})
    if "tmp_path" in arguments:
        found.add(arguments["tmp_path"])
    return sorted(found)
