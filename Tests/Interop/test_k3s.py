"""First contact on k3s and Raspberry Pi OS: the real program and API server, with k3s's files and Node annotations."""

from __future__ import annotations

import json
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import objects
from lab.lone import NODE, Lone
from lab.node import LbdNode, lbd_binary
from lab.pools import POOL
from lab.waiting import eventually

FINALIZER = "service.kubernetes.io/load-balancer-cleanup"
UNIT = "etc/systemd/system/k3s.service"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"


class Server:
    """The files of a k3s server, which only the commands that run here see in /etc."""

    def __init__(self, lone: Lone, root: Path) -> None:
        self.lone = lone
        self.root = root
        self.write(UNIT, "[Service]\nExecStart=/usr/local/bin/k3s \\\n    server \\\n\n")

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def start(self, *options: str) -> None:
        """Annotates the Node as k3s does when it starts."""
        annotations = {"k3s.io/node-args": json.dumps(["server", *options])}
        self.lone.control.api("PATCH", f"/api/v1/nodes/{NODE}", {"metadata": {"annotations": annotations}})

    def lbd(self, words: str) -> subprocess.CompletedProcess[str]:
        """Runs `lbd WORDS` in a shell on the node."""
        mount = f"mount -t overlay overlay -o lowerdir={self.root}/etc:/etc /etc"
        script = f"{mount} && exec {lbd_binary()} {words} --config {self.lone.node.config}"
        argv = ("env", "-u", "KUBECONFIG", f"HOME={self.root}", "unshare", "--mount", "sh", "-c", script)
        return self.lone.node.host.namespace.run(*argv, check=False, timeout=120)

    def enroll(self, words: str = "") -> subprocess.CompletedProcess[str]:
        done = self.lbd(f"enroll --kubeconfig {self.lone.control.kubeconfig_for('admin')} {words}")
        assert done.returncode == 0, done.stderr
        return done

    def doctor(self) -> list[dict[str, str]]:
        """What the doctor finds wrong with ServiceLB."""
        found = json.loads(self.lbd("doctor --json").stdout)["findings"]
        return [each for each in found if each["topic"] == "serviceLB" and each["level"] != "fine"]


@pytest.fixture
def server(lone: Lone, tmp_path: Path) -> Iterator[Server]:
    yield Server(lone, tmp_path)
    lone.control.api("PATCH", f"/api/v1/nodes/{NODE}", {"metadata": {"annotations": {"k3s.io/node-args": None}}})


def test_from_servicelb_to_services_that_can_be_deleted(server: Server, lone: Lone) -> None:
    """In the usual order: enroll, read the warning, run its command, enroll again."""
    control = lone.control

    def finalizers(name: str) -> list[str]:
        return list(control.get(f"{objects.SERVICES}/{name}")["metadata"].get("finalizers", []))

    for name, others, spec in (
        ("traefik", [], {}), ("stuck", [], {}), ("guarded", ["example.org/backup"], {}),
        ("classed", [], {"loadBalancerClass": "example.org/other"}),
    ):
        service = objects.service(name, **spec)
        service["metadata"]["finalizers"] = [FINALIZER, *others]
        control.api("POST", objects.SERVICES, service)
    control.api("DELETE", f"{objects.SERVICES}/stuck")
    server.write("etc/rancher/k3s/config.yaml", "disable: [servicelb]\n")
    server.write("etc/rancher/k3s/config.yaml.d/traefik.yaml", "disable: [traefik]\n")
    server.start("--disable", "traefik")

    warning, advice, command = server.enroll().stderr.split("warning: k3s's ")[1].splitlines()[:3]
    assert "`disable:` in /etc/rancher/k3s/config.yaml.d/traefik.yaml replaces" in warning
    assert "`sudo lbd enroll` again" in advice
    assert server.doctor()[0]["advice"].endswith("\n" + command.strip())
    assert finalizers("traefik") == [FINALIZER]

    functions = 'sudo() { "$@"; }; systemctl() { echo "$@"; }; '
    script = functions + command.replace(" /etc/", f" {server.root}/etc/")
    assert subprocess.check_output(["bash", "-ec", script], text=True, timeout=60) == "restart k3s\n"
    server.start("--disable", "traefik", "--disable", "servicelb")
    [finding] = server.doctor()
    assert f'{FINALIZER} on "default/guarded", "default/stuck", "default/traefik":' in finding["what"]

    renewal = {"renewTime": time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())}
    for name in ("k3s-cloud-controller-manager", "kube-vip-cloud-controller"):
        control.api("POST", LEASES, {"metadata": {"name": name}, "spec": renewal})
    assert "another cloud controller (kube-system/kube-vip-cloud-controller)" in server.enroll().stderr
    assert finalizers("traefik") == [FINALIZER]
    control.delete(f"{LEASES}/kube-vip-cloud-controller")

    said = server.enroll().stderr
    assert 'leftover finalizer from "default/guarded", "default/stuck", "default/traefik":' in said
    assert "ServiceLB is enabled" not in said
    assert control.get(f"{objects.SERVICES}/stuck") is None
    assert [finalizers(name) for name in ("traefik", "guarded", "classed")] == [[], ["example.org/backup"], [FINALIZER]]
    assert server.doctor() == []
    for name in ("guarded", "classed"):
        control.api("PATCH", f"{objects.SERVICES}/{name}", {"metadata": {"finalizers": None}})


def test_the_token_goes_into_files_and_not_into_logs(server: Server, lone: Lone, tmp_path: Path) -> None:
    lone.start()
    piped = server.enroll().stdout
    assert "token: " in piped
    over_ssh = server.enroll("--dhcp")
    assert over_ssh.stdout == "" and "\n1 of 1 nodes have joined\npools: " in over_ssh.stderr
    logged = server.enroll("2>&1").stdout
    assert "\n1 of 1 nodes have joined\n" in logged and "token: " not in logged + over_ssh.stderr
    server.enroll(f"--dhcp >{tmp_path}/kubeconfig")
    assert (tmp_path / "kubeconfig").read_text() == piped
    assert server.enroll("--dhcp --no-join").stdout == piped


def test_a_node_does_not_ask_a_starting_server_for_enroll(single: LbdNode, tmp_path: Path) -> None:
    """Until it has read its roles, a server forbids the kubelet everything."""
    kubelet = tmp_path / "root/etc/kubernetes/kubelet.conf"
    kubelet.parent.mkdir(parents=True)
    kubelet.write_text(single.control.kubeconfig_for("kubelet").read_text())
    script = f"mount -t overlay overlay -o lowerdir={tmp_path}/root/etc:/etc /etc && exec {lbd_binary()} join"

    def answer() -> str:
        ours, theirs = socket.socketpair()
        with ours, theirs, single.host.namespace.entered():
            subprocess.run(["unshare", "--mount", "sh", "-c", script], stdout=theirs, check=False, timeout=60)
            return ours.recv(4096, socket.MSG_DONTWAIT).decode()

    faults = single.control.standin.faults
    faults.add(fault="403", path="/secrets/", times=None)
    assert "lbd enroll" in answer()
    faults.add(fault="403", times=None)
    assert "the API server is not ready" in answer()


def test_enroll_names_a_firewall(server: Server, lone: Lone) -> None:
    rule = ("INPUT", "-p", "udp", "--dport", "7946", "-j", "DROP")
    lone.node.host.namespace.run("iptables", "-A", *rule)
    try:
        assert "warning: the firewall blocks port 7946 (UDP)" in server.enroll().stderr
    finally:
        lone.node.host.namespace.run("iptables", "-D", *rule)


def test_the_admin_kubeconfig_in_a_moved_k0s_directory(server: Server, lone: Lone) -> None:
    unit = f"[Service]\nExecStart=/usr/local/bin/k0s controller --data-dir={server.root}/ssd\n"
    server.write("etc/systemd/system/k0scontroller.service", unit)
    server.write("ssd/pki/admin.conf", lone.control.kubeconfig_for("admin").read_text())
    done = server.lbd("enroll")
    assert done.returncode == 0 and done.stderr.startswith(f"{server.root}/ssd/pki/admin.conf: "), done.stderr


def test_a_bgp_password_on_a_kernel_without_tcp_md5(server: Server, lone: Lone, tmp_path: Path) -> None:
    """A preloaded library answers as such a kernel does."""
    source = """
        #include <errno.h>
        #include <netinet/in.h>
        #include <netinet/tcp.h>
        #include <sys/syscall.h>
        #include <unistd.h>
        int setsockopt(int socket, int level, int name, const void *value, socklen_t length) {
            if (level == IPPROTO_TCP && name == TCP_MD5SIG) return errno = ENOPROTOOPT, -1;
            return syscall(SYS_setsockopt, socket, level, name, value, length);
        }"""
    library = tmp_path / "no-md5.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", library], input=source, text=True, check=True)
    peer = f"peers:\n- {{peer-address: {lone.lan.client.address}, peer-asn: 64501, my-asn: 64500, password: secret}}\n"
    lone.control.apply(objects.pools(peer + POOL))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(library))
        lone.start()
    eventually("the status explains it", lambda: "CONFIG_TCP_MD5SIG" in server.lbd("status").stdout, 60)
    lone.control.apply(objects.pools(POOL))


def test_help_and_check_answer_first_questions(tmp_path: Path) -> None:
    def lbd(*words: str) -> tuple[int, str]:
        done = subprocess.run([lbd_binary(), *words], cwd=tmp_path, text=True, capture_output=True, timeout=60)
        return done.returncode, done.stdout + done.stderr

    status, text = lbd("help", "enroll")
    assert status == 0 and text.startswith("Usage: lbd enroll ") and lbd("enroll", "--help") == (0, text)
    (tmp_path / "lbd.yaml").write_text("#addresses:\n#  probe: true\n")
    (tmp_path / "pools.yaml").write_text(POOL)
    assert lbd("check", "lbd.yaml") == (
        1, "lbd.yaml: error: these are settings, not pools: use lbd check --config lbd.yaml\n"
    )
    assert "these are pools, not settings" in lbd("check", "--config", "pools.yaml")[1]
