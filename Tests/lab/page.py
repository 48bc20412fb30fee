"""Reads the cards of a node's page."""

from __future__ import annotations

import html
import re


def cards(page: str) -> dict[str, tuple[str, str]]:
    """The state and the HTML of each app's card, by name."""
    found = re.findall(r'<li [^>]*data-state="(\w+)">(.*?<b>(.*?)</b>.*?)</li>', page)
    by_name = {html.unescape(name): (state, card) for state, card, name in found}
    assert len(by_name) == len(found), "each app has one card"
    return by_name


def tiles(page: str) -> dict[str, str]:
    """By name, the link of each tile that is up, and the words on any other, such as "down: Not running"."""
    found = {}
    for name, (state, card) in cards(page).items():
        if "<i " in card:
            words = ": ".join(text for _, text in re.findall(r"<(em|span)>(.*?)</\1>", card))
            found[name] = re.findall(r'href="(.*?)"', card)[0] if state == "up" else words
    return found
