"""What other tests rely on in the test bed's control planes."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from lab.waiting import eventually


@pytest.mark.parametrize("user", ["admin", "lbd"])
def test_a_kubeconfig_is_never_read_half_written(control, single, user):
    """A program that finds it empty exits, and some later test then waits for that program in vain."""
    for plane in (control, single.control):
        path = plane.kubeconfig_for(user)
        size = path.stat().st_size
        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(lambda: [plane.kubeconfig_for(user) for _ in range(200)])
            while not writer.done():
                assert len(path.read_bytes()) == size
            writer.result()


def test_the_standin_routes_cluster_ips(standin_cluster):
    """Otherwise lbd rightly reports kube-proxy's rules as broken, once a client has come before them."""
    cluster = standin_cluster()
    namespace, _ = cluster.expose()
    address = cluster.control.get(f"/api/v1/namespaces/{namespace}/services/web")["spec"]["clusterIP"]
    for node in cluster.nodes.values():
        page = eventually(f"the page on {node.name}", lambda: cluster.curl(address, node.host), 30)
        assert page.startswith("hello from web-")
