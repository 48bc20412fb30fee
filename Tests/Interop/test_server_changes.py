"""One node, and an API server that is restored from a backup, takes its time, or wants new credentials."""

from __future__ import annotations

import os
import ssl
import subprocess
import time
from pathlib import Path
from typing import Any

import pytest
import yaml
from lab import objects
from lab.certificates import Authority
from lab.lan import CONTROL_ADDRESS
from lab.lone import Lone
from lab.node import UNPROBED, LbdNode, lbd_binary
from lab.objects import CONFIG
from lab.pools import POOL
from lab.standin import StandIn
from lab.standin.control import StandInControlPlane
from lab.waiting import eventually


def start(node: LbdNode, **kubernetes: Any) -> StandIn:
    """Starts the daemon, with these settings of `kubernetes` besides its own; gives the API server."""
    control = node.control
    assert isinstance(control, StandInControlPlane)
    control.apply(objects.pools(POOL))
    node.settings.update(UNPROBED)
    node.settings["kubernetes"].update(kubernetes)
    node.write_settings()
    node.start()
    return control.standin


@pytest.mark.parametrize("has_caught_up", [False, True])
def test_a_restored_cluster_is_followed_within_a_minute(single: LbdNode, has_caught_up: bool) -> None:
    """Its resourceVersions go back, and perhaps have passed by then what they were."""
    standin = start(single)
    single.control.apply(objects.service("kept"))
    first = single.control.address("kept")
    backup = standin.store.backup()
    single.control.apply(objects.service("lost"))
    single.control.address("lost")
    single.control.api("PATCH", f"{objects.SERVICES}/kept", {"metadata": {"annotations": {"metallb.io/note": "lost"}}})

    def count_up(number: int) -> None:
        for version in range(number):
            single.control.api("PATCH", CONFIG, {"metadata": {"annotations": {"version": str(version)}}})

    count_up(300)
    single.wait_for_renewal()
    single.control.stop()
    standin.store.restore(backup)
    if has_caught_up:
        count_up(600)
    single.control.start()
    restored = time.monotonic()
    single.control.apply(objects.service("new"))
    single.control.address("new", timeout=60)
    assert single.control.ingress("kept") == [first]

    def known() -> list[str]:
        return sorted(service["name"] for service in single.status()["services"])

    eventually("the daemon knows what there is", lambda: known() == ["kept", "new"], 60)
    single.wait_for_renewal(60 - (time.monotonic() - restored))


def test_a_restored_etcd_is_followed_within_a_minute(lone: Lone, tmp_path: Path) -> None:
    """The same with a real API server, whose watches are silent until it has caught up."""
    lone.start()
    lone.service("kept")
    first = lone.control.address("kept")
    lone.control.save(tmp_path / "backup")
    lone.service("lost")
    lone.control.address("lost", timeout=60)
    lone.node.wait_for_renewal()
    lone.control.restore(tmp_path / "backup")
    lone.service("new")
    lone.control.address("new", timeout=60)
    assert lone.control.ingress("kept") == [first]

    def known() -> list[str]:
        return sorted(service["name"] for service in lone.node.status()["services"])

    eventually("the daemon knows what there is", lambda: known() == ["kept", "new"], 60)


def test_a_write_that_takes_twelve_seconds_is_waited_for(single: LbdNode) -> None:
    """As where an admission webhook is gone, which the API server waits 10 s for by default. The watches go on."""
    standin = start(single)
    single.wait_for_line("is now the leader", 20)
    standin.faults.add(fault="admission", method="PATCH", path="/services/[^/]+/status$", times=None, seconds=12)
    mark = single.process.mark()
    begun = time.monotonic()
    single.control.apply(objects.service("web"))
    single.control.address("web", timeout=30)
    assert time.monotonic() - begun > 11
    line = single.wait_for_line("takes longer than 6 s", since=mark)
    assert 'the status of "default/web"' in line
    eventually("the Event", lambda: single.control.events("default", "web"))
    writes = [target for method, target, _ in standin.requests if method == "PATCH" and target.endswith("/status")]
    assert len(writes) <= 1, "it is written once"
    assert not [line for line in single.process.lines(mark) if "is unreachable" in line or "no longer" in line]


def test_a_renewed_client_certificate_is_used(single: LbdNode, tmp_path: Path) -> None:
    """The file is reached by a symbolic link that is switched, as cert-manager's are."""
    control = single.control
    assert isinstance(control, StandInControlPlane)
    authority = Authority(tmp_path / "authority")
    server = authority.issue("server", CONTROL_ADDRESS)
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=str(authority.certificate))
    context.load_cert_chain(server / "tls.crt", server / "tls.key")
    context.verify_mode = ssl.CERT_OPTIONAL
    control.stop()
    control.standin.tls = context
    control.standin.subjects = {"first"}
    control.start()
    current = tmp_path / "current"
    current.symlink_to(authority.issue("first"))
    config = yaml.safe_load(control.standin.kubeconfig())
    config["clusters"][0]["cluster"] = {"server": control.url, "certificate-authority": str(authority.certificate)}
    config["users"][0]["user"] = {
        "client-certificate": "current/tls.crt", "client-key": str(current / "tls.key"),
    }
    kubeconfig = tmp_path / "kubeconfig"
    kubeconfig.write_text(yaml.safe_dump(config))
    start(single, kubeconfig=str(kubeconfig))
    single.control.apply(objects.service("before"))
    single.control.address("before")

    (tmp_path / "next").symlink_to(authority.issue("second"))
    os.replace(tmp_path / "next", current)
    control.standin.subjects = {"second"}
    mark = single.process.mark()
    single.control.apply(objects.service("after"))
    single.control.address("after")
    single.wait_for_renewal()
    assert not [line for line in single.process.lines(mark) if "Unauthorized" in line or "credentials" in line]


@pytest.mark.parametrize("names_authority", [True, False])
def test_the_kubeconfig_s_own_authority_alone_counts(tmp_path: Path, names_authority: bool) -> None:
    """The system trusts the one that has issued the server's certificate. It counts where the kubeconfig names none."""
    trusted, own = Authority(tmp_path / "trusted"), Authority(tmp_path / "own")
    server = trusted.issue("server", "127.0.0.1")
    system = tmp_path / "certs"
    system.mkdir()
    for name in ("ca-certificates.crt", "trusted.pem"):
        (system / name).write_bytes(trusted.certificate.read_bytes())
    subprocess.run(["openssl", "rehash", str(system)], check=True, capture_output=True, timeout=60)
    with StandIn(certificate=(str(server / "tls.crt"), str(server / "tls.key"))) as standin:
        # Else the command waits for a token.
        standin.apply(objects.namespace("lbd-system"))
        standin.apply(objects.account_secret("abc"))
        config = yaml.safe_load(standin.kubeconfig())
        named = {"certificate-authority": str(own.certificate)} if names_authority else {}
        config["clusters"][0]["cluster"] = {"server": standin.url, **named}
        kubeconfig = tmp_path / "kubeconfig"
        kubeconfig.write_text(yaml.safe_dump(config))
        # A view of the files of its own, in which the system's authorities are others.
        command = f"mount --bind {system} /etc/ssl/certs && exec {lbd_binary()} enroll --kubeconfig {kubeconfig}"
        argv = ["unshare", "--mount", "--propagation", "private", "sh", "-c", command]
        done = subprocess.run(argv, text=True, capture_output=True, timeout=60)
        requests = list(standin.requests)
    if names_authority:
        assert done.returncode == 1 and "certificate" in done.stderr.splitlines()[-1], done.stderr
        assert requests == []
    else:
        assert "ServiceAccount lbd-system/lbd: created" in done.stderr, done.stderr
