"""The output in docs/when-something-fails.md is what real daemons say when a node loses power."""

import re
import time

from lab.lan import NODES
from lab.node import REPOSITORY
from lab.phone import Ntfy
from lab.pod_cluster import pod_cluster
from lab.waiting import eventually
from test_notifications import notifying

SERVER, WORKER, DEAD = NODES
HTTP = [{"name": "web", "port": 80, "targetPort": 8080}]


def general(text):
    """Without the version, the leader, the times, the padding, and the remark about the clock."""
    text = re.sub(r" \(\w+'s clock is not synchronized\.\)", "", text)
    since = r"since (\w+ \d+, )?\d\d:\d\d( [A-Z]{3,4}\b)?"
    return " ".join(re.sub(rf"^lbd [\d.]+|leader \w+|no leader|{since}", "…", text).split())


def test_the_manual_shows_the_real_output(tmp_path):
    page = (REPOSITORY / "docs/when-something-fails.md").read_text()
    message, status, doctor = re.findall(r"(?ms)^```\w+\n(?:\$ [^\n]*\n)?(.*?)^```$", page)
    with pod_cluster(tmp_path) as cluster, Ntfy(cluster.lan.client, tmp_path) as ntfy:
        role = {"metadata": {"labels": {"node-role.kubernetes.io/control-plane": "true"}}}
        cluster.control.api("PATCH", f"/api/v1/nodes/{SERVER}", role)
        title = {"lbd.io/title": "Pi-hole"}
        cluster.add_service("pihole", [cluster.add_pod("pihole", DEAD)], DEAD, ports=HTTP, annotations=title)
        cluster.add_service("web", [cluster.add_pod(f"web-{node}", node) for node in NODES], WORKER, ports=HTTP)
        with notifying(cluster, ntfy.url, tmp_path):
            # A daemon that has only just started has not seen the node up, and marks the time as not known.
            time.sleep(2)
            cluster.power_off(DEAD)
            (sent,) = eventually("the message", ntfy.published, 90, pause=0.5)
            node = cluster.nodes[SERVER]
            said = [f"{sent['title']}\n{sent['message']}", node.command("status"), node.command("doctor")]
    assert general(said[0]) == general(message)
    assert general(said[1]) == general(status)
    # The other lines depend on the machine.
    assert [part for part in doctor.split("…\n") if general(part) not in general(said[2])] == []
