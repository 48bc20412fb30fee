"""A pod's process: `echo.py NAME PORT...` replies to all data on these TCP and UDP ports with its name and the
sender's address. The request `@` gets the sender's port too, and `>` begins a download without an end. An HTTP GET or
POST gets the reply as its page, at `/wait/2` after 2 s. A port like `53/udp` is closed for TCP."""

from __future__ import annotations

import contextlib
import socket
import sys
import threading
import time


def _reply(request: bytes, peer: tuple[str, int]) -> bytes:
    port = f"#{peer[1]}" if request == b"@" else ""
    return f"{sys.argv[1]} {peer[0].removeprefix('::ffff:')}{port}".encode()


def _talk(connection: socket.socket, peer: tuple[str, int]) -> None:
    with connection, contextlib.suppress(OSError):
        while request := connection.recv(4096):
            # The client ends a download by closing the connection.
            while request == b">":
                connection.sendall(b"." * 1000)
                time.sleep(0.1)
            reply = _reply(request, peer)
            if request.startswith((b"GET ", b"POST ")):
                time.sleep(float(request.split()[1].partition(b"/wait/")[2] or 0))
                reply = b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(reply), reply)
            connection.sendall(reply)


def _serve_tcp(listener: socket.socket) -> None:
    while True:
        connection, peer = listener.accept()
        threading.Thread(target=_talk, args=(connection, peer[:2])).start()


def _serve_udp(bound: socket.socket) -> None:
    while True:
        request, peer = bound.recvfrom(100)
        bound.sendto(_reply(request, peer[:2]), peer)


if __name__ == "__main__":
    for word in sys.argv[2:]:
        port = int(word.removesuffix("/udp"))
        if word.isdigit():
            tcp = socket.create_server(("::", port), family=socket.AF_INET6, backlog=4096, dualstack_ipv6=True)
            threading.Thread(target=_serve_tcp, args=(tcp,)).start()
        udp = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        udp.bind(("::", port))
        threading.Thread(target=_serve_udp, args=(udp,)).start()
    print("listening", flush=True)
    # Python starts no more threads once the main one has ended.
    threading.Event().wait()
