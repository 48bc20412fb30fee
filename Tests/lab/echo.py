"""A pod's process: `echo.py NAME PORT...` replies to all data on these TCP and UDP ports with its name and the
sender's address."""

from __future__ import annotations

import contextlib
import socket
import sys
import threading


def _reply(peer: str) -> bytes:
    return f"{sys.argv[1]} {peer.removeprefix('::ffff:')}".encode()


def _talk(connection: socket.socket, peer: str) -> None:
    with connection, contextlib.suppress(OSError):
        while connection.recv(100):
            connection.sendall(_reply(peer))


def _serve_tcp(listener: socket.socket) -> None:
    while True:
        connection, peer = listener.accept()
        threading.Thread(target=_talk, args=(connection, peer[0])).start()


def _serve_udp(bound: socket.socket) -> None:
    while True:
        _, peer = bound.recvfrom(100)
        bound.sendto(_reply(peer[0]), peer)


if __name__ == "__main__":
    for port in map(int, sys.argv[2:]):
        tcp = socket.create_server(("::", port), family=socket.AF_INET6, backlog=4096, dualstack_ipv6=True)
        udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        udp.bind(("::", port))
        threading.Thread(target=_serve_tcp, args=(tcp,)).start()
        threading.Thread(target=_serve_udp, args=(udp,)).start()
    print("listening", flush=True)
    # Python starts no more threads once the main one has ended.
    threading.Event().wait()
