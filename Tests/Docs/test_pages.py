"""The Markdown pages: their links resolve, their YAML is valid, and what they quote matches its source. No root."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
import yaml
from Bench import pages
from Bench.failover import summary
from Bench.failover.faults import POWER_CUT
from Bench.failover.recording import Figures
from Bench.failover.trials import Sample
from lab.node import REPOSITORY, lbd_binary

DOCS = REPOSITORY / "docs"
PAGES = [*sorted(REPOSITORY.glob("*.md")), *sorted(DOCS.rglob("*.md"))]
MANUAL = [*DOCS.glob("*.md"), *DOCS.glob("*.[58]")]
DESIGN = DOCS / "design"
"""The pages for those who change lbd."""
_FENCE = re.compile(r"(?ms)^ *```(\w*)\n(.*?)^ *```$")


def _prose(page: Path) -> str:
    return _FENCE.sub("", page.read_text())


def _anchors(page: Path) -> set[str]:
    """The anchors that GitHub makes of the headings."""
    headings = re.findall(r"(?m)^#+ (.*)$", _prose(page))
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def _resolves(page: Path, link: str) -> bool:
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or anchor in _anchors(target))


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(REPOSITORY)))
def test_relative_links_and_anchors_resolve(page: Path) -> None:
    links = re.findall(r"\]\((?!https?:)([^)\s]+)\)", _prose(page))
    assert [link for link in links if not _resolves(page, link)] == []


def test_scripts_refer_to_sections_that_exist() -> None:
    scripts = "".join(file.read_text() for file in (REPOSITORY / "scripts").iterdir() if file.is_file())
    references = re.findall(r'([\w/-]+\.md), "([^"]+)"', scripts)
    assert references
    assert [(page, title) for page, title in references if f"# {title}\n" not in _prose(REPOSITORY / page)] == []


@pytest.mark.parametrize("text", [
    pytest.param(text, id=page.name)
    for page in PAGES for language, text in _FENCE.findall(page.read_text()) if language == "yaml"
])
def test_yaml_blocks_parse_and_lbd_accepts_its_own(text: str, tmp_path: Path) -> None:
    first, *_ = yaml.safe_load_all(text)
    if first.get("kind") in ("Service", "Deployment", "HelmChartConfig") or "scrape_configs" in first:
        return
    if "lbd" in first:
        # An inventory for Ansible.
        first = first["lbd"]["vars"]["lbd_pools"]
        text = yaml.safe_dump(first)
    block, pools = tmp_path / "block.yaml", tmp_path / "pools.yaml"
    block.write_text(text)
    # Named, so that the check does not read this machine's own pools.
    pools.write_text("address-pools: []\n")
    is_pools = "kind" in first or "address-pools" in first
    arguments = [block] if is_pools else ["--config", block, pools]
    done = subprocess.run([lbd_binary(), "check", *arguments], text=True, capture_output=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, "")
    assert not is_pools or "ok: 0 pools" not in done.stdout


def test_the_sources_that_the_architecture_names_exist() -> None:
    sources = REPOSITORY / "Sources"
    layers = [sources / name for name in re.findall(r'in: "(\w+)"', (REPOSITORY / "Package.swift").read_text())]
    folders = {folder.name: folder.parent for parent in (sources, *layers) for folder in parent.iterdir()}
    modules = "|".join(folders)
    text = (DESIGN / "architecture.md").read_text() + (REPOSITORY / "CONTRIBUTING.md").read_text()
    paths = re.findall(rf"(?<![\w/.])(?:{modules})/[A-Za-z][\w/+]*", text)
    assert len(paths) > 50
    places = [folders[path.split("/")[0]] / path for path in paths]
    assert [place for place in places if not place.is_dir() and not place.with_suffix(".swift").exists()] == []


def test_no_page_for_users_links_to_a_design_page() -> None:
    assert [page.name for page in MANUAL if "design/" in page.read_text()] == []


def test_the_architecture_links_every_design_page() -> None:
    text = (DESIGN / "architecture.md").read_text()
    others = {page.name for page in DESIGN.glob("*.md")} - {"architecture.md", "development.md"}
    assert others and [name for name in others if f"({name})" not in text] == []


def test_readme_links_every_page() -> None:
    readme = (REPOSITORY / "README.md").read_text()
    assert [page.name for page in MANUAL if f"(docs/{page.name})" not in readme] == []


def test_the_page_about_the_host_names_every_unit_table_and_path() -> None:
    sources = "".join(file.read_text() for file in (REPOSITORY / "Sources").rglob("*.swift"))
    tables = re.findall(r'(?:KernelTable\(|static let tableName = |static let name = )"(lbd[a-z-]*)"', sources)
    units = [file for file in (REPOSITORY / "systemd").iterdir() if file.suffix in (".service", ".socket")]
    texts = "".join(file.read_text() for file in (*units, REPOSITORY / "systemd/tmpfiles.d/lbd.conf"))
    paths = re.findall(r"(?m)(?:^ListenStream=|^[fz] )(/\S+)", texts)
    assert len(tables) >= 7 and len(units) >= 6 and len(paths) >= 6
    page = (DOCS / "host.md").read_text()
    assert [name for name in (*tables, *(unit.name for unit in units), *paths) if f"`{name}`" not in page] == []


def test_the_page_about_ansible_names_every_variable() -> None:
    role = REPOSITORY / "ansible/roles/lbd"
    listed = re.findall(r"(?m)^\| `(lbd_\w+)` \|", (DOCS / "ansible.md").read_text())
    specified = yaml.safe_load((role / "meta/argument_specs.yml").read_text())["argument_specs"]["main"]["options"]
    assert set(listed) == set(specified) == set(yaml.safe_load((role / "defaults/main.yml").read_text()))


def test_the_ansible_collection_has_the_version_of_the_package() -> None:
    version = yaml.safe_load((REPOSITORY / "ansible/galaxy.yml").read_text())["version"]
    assert (REPOSITORY / "debian/changelog").read_text().startswith(f"lbd ({version}) ")


def test_the_issue_template_asks_for_a_command_that_exists() -> None:
    template = yaml.safe_load((REPOSITORY / ".github/ISSUE_TEMPLATE/report.yml").read_text())
    (command,) = re.findall(r"`sudo lbd ([^`]+)`", str(template["body"]))
    done = subprocess.run([lbd_binary(), *command.split(), "--config", "/none"], capture_output=True, timeout=60)
    assert done.returncode == 78


def test_the_command_that_disables_servicelb_is_the_one_that_lbd_prints() -> None:
    source = (REPOSITORY / "Sources/Core/Model/Report/ServiceLB.swift").read_text()
    path, command = (re.findall(rf'let {name} =\s+"(.*)"', source)[0] for name in ("dropIn", "disableCommand"))
    text = " ".join((DOCS / "install.md").read_text().split())
    assert command.replace(r"\(dropIn)", path) in text
    assert path in text.partition("## Uninstall")[2]


def test_the_reasons_for_a_move_are_those_that_lbd_prints() -> None:
    source = (REPOSITORY / "Sources/Core/Model/Report/Move.swift").read_text()
    printed = re.findall(r'case \.\w+: "(.*)"', source)
    assert re.findall(r"(?m)^\| `([a-z][\w -]+)` \|", (DOCS / "troubleshooting.md").read_text()) == printed


def test_a_new_measurement_replaces_only_its_own_table(tmp_path: Path) -> None:
    samples = [
        Sample(program, POWER_CUT, True, Figures({"Linux": ms, "Android": 2 * ms}, [], 3 * ms, 0, False))
        for program, ms in (("lbd", 10), ("lbd", 110), ("lbd 0.4", 900))
    ]
    pages.renew(tmp_path, {"addresses": summary.of_addresses(samples)}, "bench-failover TRIALS=2", "another machine")
    old, new = ((folder / "bench.md").read_text() for folder in (DOCS, tmp_path))
    generated = re.compile(r"(?s)<!-- begin generated: addresses.*?<!-- end generated")
    assert generated.sub("", new) == generated.sub("", old)
    part = " ".join(generated.findall(new)[0].split())
    assert f"| {POWER_CUT} | 0.11, 0.22, 0.33 | – | – |" in part
    assert "another machine" in part and "make bench-failover TRIALS=2" in part
