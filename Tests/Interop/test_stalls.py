"""System calls that block on a busy machine stay off the event loop, which sends the heartbeats."""

from pathlib import Path

import pytest
from lab.cluster import Cluster
from lab.process import Process

pytestmark = pytest.mark.standin


def test_packet_sockets_are_closed_by_another_thread(cluster: Cluster) -> None:
    """A node that is not the leader closes a packet socket when it no longer announces an address."""
    node = next(node for node in cluster.nodes.values() if node.name != cluster.leader())
    namespace, address = cluster.expose([node.name], externalTrafficPolicy="Local")
    assert cluster.owner(address) is node
    loop = node.process.pid
    inodes = [line.split()[-1] for line in Path(f"/proc/{loop}/net/packet").read_text().splitlines()[1:]]
    argv = ["strace", "--follow-forks", f"--attach={loop}", "--trace=close", "--decode-fds=path"]
    tracer = Process("strace", node.host.namespace, argv, node.folder / "strace.log")
    start = tracer.mark()
    tracer.start()
    try:
        tracer.wait_for_line("attached", since=start)
        cluster.delete_services(f"{namespace}/web")
        line = tracer.wait_for_line(rf"close\(\d+<socket:\[({'|'.join(inodes)})\]", 30, since=start)
    finally:
        tracer.end()
    # strace prefixes a line with the thread's id only while there are several threads.
    assert line.startswith("[pid") and f" {loop}]" not in line, line
