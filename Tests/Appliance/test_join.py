"""A node gets its access to the cluster by itself, by its kubelet's credentials, and gets it again when it must."""

from __future__ import annotations

import base64
import re
import subprocess
from collections.abc import Callable
from typing import Any

import pytest
import yaml
from lab.lan import CONTROL_ADDRESS
from lab.waiting import eventually
from rig.pi import KUBELET_CERTIFICATE, Pi
from rig.shelf import Shelf

KUBECONFIG = "/etc/lbd/kubeconfig"
ACCOUNT = "/api/v1/namespaces/lbd-system/serviceaccounts/lbd"
TOKEN = "/api/v1/namespaces/lbd-system/secrets/lbd-token"
REJOINED_SECONDS = 60


@pytest.fixture
def late(shelf: Shelf, spare: Pi) -> Pi:
    """A fourth node that has joined the cluster, and has the package since."""
    spare.join(shelf.kube)
    spare.install()
    _have_joined(shelf)
    return spare


def test_the_package_is_all_that_a_late_node_needs(shelf: Shelf, late: Pi) -> None:
    """It says nothing of a kubeconfig; the file is root's, and the daemon can read it."""
    machine = late.machine
    assert machine.shell(f"stat --format='%A %U:%G' {KUBECONFIG}") == "-rw-r----- root:lbd\n"
    assert machine.path(KUBECONFIG).read_text().startswith("# Fetched by lbd, ")
    assert not [line for line in _told(late) if "kubeconfig" in line]
    assert late.restarts == 0
    # Its daemon alone may ask.
    refused = machine.run("setpriv", "--reuid=nobody", "--clear-groups", "--regid=nogroup", "lbd", "join", check=False)
    assert refused.returncode == 2
    assert machine.shell("stat --format='%A %U' /run/lbd-join") == "srw------- lbd\n"


def test_a_data_directory_in_a_users_home(shelf: Shelf, spare: Pi) -> None:
    """k3s runs with --data-dir, below a directory that only its owner may enter."""
    agent = "/home/somebody/ssd/k3s/agent"
    files = {
        "/etc/systemd/system/k3s-agent.service": "[Service]\nExecStart=/usr/local/bin/k3s \\\n    agent \\\n"
        "\t'--data-dir' \\\n\t'/home/somebody/ssd/k3s' \\\n\n",
        f"{agent}/kubelet.kubeconfig": shelf.kube.kubelet_kubeconfig(f"{agent}/client-kubelet.pem"),
        f"{agent}/client-kubelet.pem": shelf.kube.kubelet_certificate(spare.name),
    }
    for path, text in files.items():
        spare.machine.write(path, text)
    spare.machine.shell("chown nobody: /home/somebody && chmod 700 /home/somebody")
    spare.install()
    eventually("it has a kubeconfig", spare.machine.path(KUBECONFIG).exists, REJOINED_SECONDS)
    _have_joined(shelf)


def _server(config: Any) -> None:
    config["clusters"][0]["cluster"]["server"] = f"https://{CONTROL_ADDRESS}:6444"


def _authority(config: Any) -> None:
    key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", "/dev/null")
    command = ["openssl", "req", "-x509", *key, "-days", "2", "-subj", "/CN=other"]
    made = subprocess.run(command, check=True, capture_output=True, timeout=60)
    config["clusters"][0]["cluster"]["certificate-authority-data"] = base64.b64encode(made.stdout).decode()


@pytest.mark.parametrize("change", [_server, _authority], ids=["a moved server", "a new authority"])
def test_what_the_kubelet_knows_better_is_taken_over(shelf: Shelf, late: Pi, change: Callable[[Any], None]) -> None:
    """The node has the place or the authority that the API server had before."""
    path = late.machine.path(KUBECONFIG)
    good = path.read_text()
    config = yaml.safe_load(good)
    change(config)
    path.write_text(good.splitlines()[0] + "\n" + yaml.safe_dump(config))
    late.systemctl("restart", "lbd")
    eventually("the kubeconfig is the right one again", lambda: path.read_text() == good, REJOINED_SECONDS)
    _have_joined(shelf)


def test_a_new_token_reaches_every_node(shelf: Shelf, late: Pi) -> None:
    """As docs/security.md has it replaced. Meanwhile a kubelet has renewed its certificate."""
    before = late.machine.path(KUBECONFIG).read_text()
    late.machine.path(KUBELET_CERTIFICATE).write_text(shelf.kube.kubelet_certificate(late.name))
    for path in (ACCOUNT, TOKEN):
        shelf.control.delete(path)
    shelf.kube.enrollment = shelf.kube.enroll("--kubeconfig", str(shelf.kube.kubeconfig_for("admin")))
    token = yaml.safe_load(shelf.kube.kubeconfig_for("lbd").read_text())["users"][0]["user"]["token"]
    assert token not in before
    for node in shelf.nodes.values():
        path = node.machine.path(KUBECONFIG)
        eventually(f"{node.name} has it", lambda path=path: token in path.read_text(), REJOINED_SECONDS)
    _have_joined(shelf)


def test_somebody_s_own_kubeconfig_stays(shelf: Shelf, late: Pi) -> None:
    """Also if it does not work; the status says what to do, and that helps."""
    path = late.machine.path(KUBECONFIG)
    own = re.sub("token: .*", "token: wrong", "# Mine.\n" + path.read_text())
    path.write_text(own)
    advice = f"{KUBECONFIG} does not work, and lbd did not create it: delete it, and lbd fetches a new one"
    eventually("the status says so", lambda: advice in late.status_line, REJOINED_SECONDS)
    assert path.read_text() == own
    path.unlink()
    eventually("there is another", path.exists, 10)
    eventually("nothing of it is told any more", lambda: advice not in late.status_line, 30)
    _have_joined(shelf)


def test_without_the_role_the_status_says_what_to_do(shelf: Shelf, spare: Pi) -> None:
    """The cluster does not know lbd yet, or keeps the token to itself. `lbd enroll` is all that the node waits for."""
    admin = ("--kubeconfig", str(shelf.kube.kubeconfig_for("admin")))
    shelf.kube.enroll("--no-join", *admin)
    try:
        spare.join(shelf.kube)
        spare.install()
        advice = f"no kubeconfig at {KUBECONFIG}: run `sudo lbd enroll` on a control plane node"
        eventually("the status says so", lambda: advice in spare.status_line, 20)
    finally:
        shelf.kube.enroll(*admin)
    _have_joined(shelf)


def _told(node: Pi) -> list[str]:
    """Its warnings since the boot."""
    return [str(entry["MESSAGE"]) for entry in node.machine.journal("--boot", "--unit=lbd", "--priority=warning")]


def _have_joined(shelf: Shelf) -> None:
    """Waits until all four nodes know of all four."""
    for node in shelf.nodes.values():
        eventually(f"{node.name} knows of four", lambda node=node: node.status_line.endswith("4 nodes alive"), 75)
