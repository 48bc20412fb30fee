"""Names in a cluster that is partly upgraded."""

import time
from contextlib import ExitStack

from lab import mdns
from lab.avahi import Avahi
from lab.node import lbd_binary
from lab.released import released_binary
from lab.waiting import eventually


def test_a_name_stays_and_follows_its_service(standin_cluster, tmp_path):
    cluster = standin_cluster()
    old = cluster.nodes["raspberry"]

    def wait_for(address):
        expected = {node.host.address: address for node in cluster.nodes.values()}
        eventually(f"{address} from all", lambda: mdns.answers(cluster.lan.client, "web.local") == expected)

    with ExitStack() as ends:
        client = ends.enter_context(Avahi(cluster.lan.client, tmp_path))
        for node in cluster.nodes.values():
            ends.enter_context(Avahi(node.host, tmp_path))
        namespace, address = cluster.expose()
        eventually("the Lease", lambda: "lbd-names" in cluster.leases())
        old.process.argv[0] = str(released_binary())
        assert old.restart() == 0
        wait_for(address)
        wish = {"spec": {"loadBalancerIP": "192.168.2.200"}}
        cluster.control.api("PATCH", f"/api/v1/namespaces/{namespace}/services/web", wish)
        wait_for("192.168.2.200")
        old.process.argv[0] = str(lbd_binary())
        assert old.restart() == 0
        end = time.monotonic() + 3
        while time.monotonic() < end:
            assert address not in mdns.answers(cluster.lan.client, "web.local", 0.1).values()
            assert client.resolve(["web.local"]) == {"web.local": "192.168.2.200"}
        assert not any("notes" in node.status() for node in cluster.nodes.values())
