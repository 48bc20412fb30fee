"""How the lab measures the outage of an address. A node's kernel replies for its own address; no daemon runs."""

import ctypes
import time

from lab.sniffer import Sniffer
from lab.waiting import HANG_SECONDS, eventually


def test_unanswered_requests_are_an_outage(single):
    address, witness = single.host.address, "192.168.2.1"
    with Sniffer(single.lan.client) as sniffer:
        sniffer.probe(witness)
        began = sniffer.wait_for_answer(address, HANG_SECONDS).time
        single.lan.isolate(single.name)
        cut = time.monotonic()
        eventually("the router has answered 15 requests", lambda: len(sniffer.answers_for(witness, cut)) >= 15)
        assert sniffer.longest_silence(address, began, time.monotonic()) > 1
        single.lan.rejoin(single.name)
        sniffer.wait_for_answer(address, HANG_SECONDS)
        assert sniffer.longest_silence(address, began, time.monotonic()) > 1


def test_a_stalled_client_is_no_outage(single):
    address = single.host.address
    with Sniffer(single.lan.client) as sniffer:
        began = sniffer.wait_for_answer(address, HANG_SECONDS).time
        # PyDLL holds the interpreter lock during the call, which stops the sniffer's thread.
        ctypes.PyDLL(None).sleep(2)
        assert sniffer.longest_silence(address, began, time.monotonic()) < 1
