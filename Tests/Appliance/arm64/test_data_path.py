"""lbd's nftables tables and conntrack entries on arm64, under its systemd unit, beside two nodes of this machine."""

import contextlib
import json
import re

import pytest

from board import MODELS, Board
from lab.flannel import lan_addresses, pod_addresses
from lab.forwards import annotate
from lab.lan import NODES
from lab.miniupnpd import PUBLIC, HomeRouter
from lab.pod_cluster import load_balancer_addresses, pod_cluster, wait_for_pods
from lab.traffic import Flow, ask
from lab.waiting import eventually

OWNER, OTHER, BOARD = NODES
SETTINGS = {"portForwarding": True, "election": {"followPods": False}}
TABLES = {
    *(f"{family} lbd{name}" for family in ("ip", "ip6") for name in ("", "-handover", "-takeover", "-ping", "-watch")),
    "ip lbd-forward",
}


@pytest.fixture
def cluster(tmp_path):
    with pod_cluster(tmp_path, "nftables", has_overlay=False, **SETTINGS) as cluster:
        yield cluster


def _setup_script(cluster):
    """Stands in for flannel and kube-proxy, and logs every new chain: to delete a table, lbd adds an empty one."""
    host = cluster.lan.nodes[BOARD]
    lines = [
        "/usr/lib/systemd/systemd-networkd-wait-online --ipv4 --interface=eth0:routable --interface=mgmt0:routable",
        "systemd-run --property=StandardOutput=file:/run/chains stdbuf -oL nft monitor new chains",
        "echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv6/conf/all/forwarding",
        f"ip address add {lan_addresses(host)[1]}/64 dev eth0 nodad",
        "ip route add default via 192.168.2.1",
    ]
    for peer in (cluster.lan.nodes[name] for name in (OWNER, OTHER)):
        for network, length, address in zip(pod_addresses(peer, 0), (24, 64), lan_addresses(peer)):
            lines.append(f"ip route add {network}/{length} via {address}")
    lines += ["nft --file /srv/kube-proxy.nft", "systemd-run busybox httpd -f -p 10256 -h /srv"]
    return "\n".join(lines) + "\n"


@contextlib.contextmanager
def _board_in_place_of_a_node(cluster, model, package, folder):
    """The board gets the rules that the node's real kube-proxy has written."""
    host = cluster.lan.nodes[BOARD]
    files = {
        "/etc/lbd/lbd.yaml": json.dumps(SETTINGS), "/etc/lbd/pools.yaml": cluster.nodes[BOARD].pools.read_text(),
        "/etc/lbd/kubeconfig": cluster.control.kubeconfig_for("lbd").read_text(),
        "/srv/kube-proxy.nft": cluster.proxy_rules(BOARD), "/srv/healthz": "", "/srv/setup": _setup_script(cluster),
    }
    assert cluster.nodes[BOARD].stop() == 0
    cluster.data_path.kill(BOARD)
    host.namespace.run("nft", "flush", "ruleset")
    host.namespace.sysctl("net.ipv6.conf.all.disable_ipv6", 1)
    with contextlib.closing(Board(model, host, package, files, folder)) as board:
        board.boot()
        try:
            board.run("systemctl stop lbd && sh -e /srv/setup && systemctl start lbd", 180)
            yield board
        finally:
            print(board.run("journalctl --unit=lbd --no-pager --output=short-monotonic"))


def _wait_for_board(cluster, board):
    def is_fit():
        for status in (cluster.nodes[OWNER].status(), json.loads(board.run("lbd status --json"))):
            fit = [each for each in status["members"] if each["alive"] and each.get("kubeProxy") == "healthy"]
            assert len(fit) == len(NODES) and "bypassProblem" not in status, status
        return True

    eventually("the board is a healthy member", is_fit, pause=2)


def _wait_for_owner(cluster, board, name):
    """Asks that node itself: the others name the successor as soon as a handover begins."""
    def is_announcing():
        status = json.loads(board.run("lbd status --json")) if name == BOARD else cluster.nodes[name].status()
        (service,) = status["services"]
        return [address["interfaces"] for address in service["addresses"]] == [["eth0"], ["eth0"]]

    eventually(f"{name} announces both addresses", is_announcing, pause=1)


@pytest.mark.parametrize("model", MODELS)
def test_a_board_loads_each_table_and_takes_connections_over(cluster, model, package, tmp_path):
    client = cluster.lan.client.namespace
    pods = [cluster.add_pod(name, name) for name in (OWNER, OTHER)]
    cluster.nodes[OTHER].exclude()
    addresses = load_balancer_addresses(cluster.add_service("web", pods, OWNER))
    flows = [Flow(client, address) for address in addresses]
    cluster.wait_for_proxies(address for pod in pods for address in pod.addresses)
    with contextlib.ExitStack() as ends:
        router = ends.enter_context(HomeRouter(cluster.lan, tmp_path))
        router.start()
        board = ends.enter_context(_board_in_place_of_a_node(cluster, MODELS[model], package, tmp_path))
        _wait_for_board(cluster, board)
        _wait_for_owner(cluster, board, OWNER)

        # The connections are idle, so only lbd can create their entries on the board.
        connections = [ends.enter_context(flow.connect_to(OTHER)) for flow in flows]
        before = [ask(connection) for connection in connections]
        cluster.nodes[OWNER].exclude()
        _wait_for_owner(cluster, board, BOARD)
        for connection, address in zip(connections, addresses):
            listing = f"conntrack --dump --proto tcp --orig-dst {address} --sport {connection.getsockname()[1]}"
            eventually("the board has the entry", lambda: "ESTABLISHED" in board.run(listing))
            # The announcement follows the entries, which takes a while under emulation.
            neighbour = ("neighbour", "show", address)
            eventually("the client has the board's MAC address", lambda: board.host.mac in client.ip(*neighbour), 5)
            client.run("ping", "-c1", "-w20", address)
        assert [ask(connection, 30) for connection in connections] == before

        annotate(cluster, "web", "80")
        eventually("the router forwards the port", lambda: Flow(router.internet, PUBLIC).ask(True, 1))

        cluster.nodes[OWNER].exclude(False)
        cluster.nodes[BOARD].exclude()
        _wait_for_owner(cluster, board, OWNER)
        assert [ask(connection, 30) for connection in connections] == before
        cluster.nodes[BOARD].exclude(False)
        _wait_for_board(cluster, board)

        # The board's kube-proxy rules still lead to the dead pod.
        cluster.power_off(OWNER)
        _wait_for_owner(cluster, board, BOARD)
        for flow in flows:
            wait_for_pods(flow, pods[1:])
        assert set(re.findall(r"chain (ip6? lbd[\w-]*)", board.run("cat /run/chains"))) == TABLES
