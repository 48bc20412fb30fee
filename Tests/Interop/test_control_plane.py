"""What other tests rely on in the test bed's control planes."""

from concurrent.futures import ThreadPoolExecutor

import pytest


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
