"""`lbd check` on a repository, and `lbd run` without privileges: what they print, and how they end."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest
from lab.node import lbd_binary

POOL = """\
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: {name: home, namespace: metallb-system}
spec: {addresses: [192.168.2.240-192.168.2.254]}
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: {name: home, namespace: metallb-system}
"""
COMMENTED = "".join(f"# {line}\n" for line in POOL.splitlines())
CONFIG_MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: config}\ndata:\n"


def service(annotations="", spec=""):
    metadata = f"metadata: {{name: dns, annotations: {{{annotations}}}}}"
    return f"apiVersion: v1\nkind: Service\n{metadata}\nspec: {{type: LoadBalancer, {spec}}}\n"


@pytest.fixture
def folder():
    """One that the user nobody can read, with the program beside it."""
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)
        shutil.copy(lbd_binary(), f"{name}/lbd")
        os.mkdir(f"{name}/repo")
        yield Path(name, "repo")


def lbd(folder, *words, files=None, stdin=""):
    """The exit status and the lines of both outputs, as the user nobody."""
    for name, text in (files or {}).items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    (folder.parent / "input").write_text(stdin)
    with open(folder.parent / "input") as given:
        done = subprocess.run(
            ["unshare", "--net", "setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "../lbd", *words],
            cwd=folder, stdin=given, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60,
        )
    return done.returncode, done.stdout.splitlines()


def test_no_neighbour_keeps_the_pools_from_being_checked(folder):
    big = CONFIG_MAP + "".join(f"  key{number}: value\n" for number in range(100_000))
    (folder / "closed").mkdir(0o700)
    (folder / "secret.yaml").touch(0o600)
    (folder / "dangling.yaml").symlink_to("nowhere")
    os.mkfifo(folder / "pipe.yaml")
    with open(folder / "huge.json", "wb") as huge:
        huge.truncate(1 << 30)
    status, lines = lbd(folder, "check", ".", files={"big.yaml": big, "pools.yaml": POOL})
    assert status == 0 and sum(": skipped: " in line for line in lines) == 6, lines
    assert lines[-2:] == ["./pools.yaml: ok: 1 pool, 15 addresses", ".: ok: 1 pool; 1 file checked, 6 skipped"]

    (folder / "more-pools.yaml").touch(0o600)
    status, lines = lbd(folder, "check", ".")
    assert status == 1 and lines[-3].startswith("./more-pools.yaml: error: ") and ": ok: " in lines[-2], lines
    assert lines[-1] == ".: failed: 1 error; 1 file checked, 6 skipped"


def test_the_last_line_is_about_the_whole_folder(folder):
    status, lines = lbd(folder, "check", ".", files={"a/1.yaml": POOL.replace(".254", ".256"), "b/1.yaml": POOL})
    assert (status, lines[-1]) == (1, ".: failed: 1 error; 2 files checked, 0 skipped")


@pytest.mark.parametrize("text", [COMMENTED, "", "---\n", CONFIG_MAP + "  config: |\n    # address-pools: []\n"])
def test_nothing_to_check_is_an_error(folder, text):
    for path in (".", "pool.yaml", "-"):
        status, lines = lbd(folder, "check", path, files={"pool.yaml": text}, stdin=text)
        assert status == 1 and any("error: there are no pools" in line for line in lines), lines
        assert not any(": ok" in line for line in lines)


def test_a_node_needs_no_pools_of_its_own(folder):
    files = {"pools.yaml": COMMENTED, "lbd.yaml": f"pools: {folder}/pools.yaml\n"}
    status, lines = lbd(folder, "check", "--config", "lbd.yaml", files=files)
    assert status == 0 and lines[-1].endswith("pools.yaml: empty: the pools come from the cluster")


@pytest.mark.parametrize(("text", "warning"), [
    (service("metallb.io/loadBalancerIPs: 192.168.2.53"), "192.168.2.53 is in no pool: add it to a pool"),
    (service(spec="loadBalancerIP: 192.168.2.53"), "192.168.2.53 is in no pool"),
    (service("metallb.universe.tf/address-pool: hme"), 'there is no pool "hme"'),
    (service("metallb.io/loadBalancerIP: 192.168.2.240"), "did you mean metallb.io/loadBalancerIPs?"),
    (service("metallb.io/loadBalancerIPs: 192.168.2.240"), None),
    (service("metallb.io/loadBalancerIPs: '${DNS}'"), None),
    (service(spec="loadBalancerIP: 192.168.2.53, loadBalancerClass: tailscale"), None),
])
def test_a_service_that_no_pool_can_serve_is_a_warning(folder, text, warning):
    status, lines = lbd(folder, "check", ".", files={"pools.yaml": POOL, "dns.yaml": text})
    found = [line for line in lines if line.startswith('./dns.yaml:1:1: warning: the Service "dns": ')]
    assert status == 0 and [warning in line for line in found] == ([True] if warning else []), lines
    assert ("1 warning" in lines[-1]) == bool(warning)
    if warning:
        assert warning in lbd(folder, "check", "-", stdin=f"{POOL}---\n{text}")[1][-1]


def test_the_daemon_without_privileges_ends_with_one_error(folder):
    status, lines = lbd(folder, "run", "--config", "lbd.yaml", files={"lbd.yaml": "node: pi\n"})
    assert status == 69 and len(lines) == 1 and "sudo systemctl start lbd" in lines[0], lines


@pytest.mark.parametrize(("name", "is_missing"), [("lbd.yml", True), ("lbd.yaml", False)])
def test_missing_settings_are_called_missing(name, is_missing):
    script = f'mount -t tmpfs none /etc && mkdir /etc/lbd && touch /etc/lbd/{name} && exec "$0" check'
    said = subprocess.check_output(["unshare", "--mount", "sh", "-c", script, lbd_binary()], text=True)
    first = said.splitlines()[0]
    assert first.startswith("/etc/lbd/lbd.yaml: ok: node ") and ("the file is missing" in first) == is_missing
