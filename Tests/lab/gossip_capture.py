"""Captures what the nodes send each other on the gossip's port, and names the kinds of messages in it."""

from __future__ import annotations

import socket
import struct
import threading
from dataclasses import dataclass

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from .lan import Lan
from .scope import Scope, in_background

_ETH_P_ALL = 3
_PORT = 7946

MEMBERLIST_KINDS = {0: "ping", 1: "indirect-ping", 2: "ack", 3: "suspect", 4: "alive", 5: "dead", 11: "nack"}
"""memberlist's messages in datagrams, by their first byte."""

STREAM_KINDS = {0: "stream-ping", 2: "stream-ack", 6: "stream-state"}
"""memberlist's messages on connections."""

USER_KINDS = {
    1: "beat", 2: "inquiry", 3: "inquiry-finding", 4: "registers", 5: "answer", 6: "wanted", 7: "metadata",
    8: "finding", 9: "doubted", 10: "clients", 11: "clients-wanted", 13: "offer",
}
"""lbd's own messages, which travel in memberlist's user messages."""

HANDOVER_KINDS = {
    1: "handover-list", 2: "handover-next", 3: "handover-page", 4: "handover-redirect", 5: "handover-expire",
    6: "handover-done", 7: "handover-end", 8: "handover-busy", 9: "handover-hold", 10: "handover-check",
    11: "handover-unknown",
}
"""The types of lbd's message 12, which hands open connections over."""

NOTIFICATION_KINDS = {1: "notification-claim", 2: "notification-sending", 3: "notification-sent"}
"""The types of lbd's message 14, by which the nodes agree on who sends a notification."""


def _user_kind(message: bytes) -> str:
    if message[0] == 12:  # The type follows the sender's name and a number.
        return HANDOVER_KINDS[message[7 + message[2]]]
    if message[0] == 14:  # In version 1, the type follows the version.
        return NOTIFICATION_KINDS[message[2]] if message[1] == 1 else "incidents"
    if message[0] == 1 and message[31 + message[18]] & 0x80:  # The top bit of the interval.
        return "steady-beat"
    return USER_KINDS[message[0]]


@dataclass(frozen=True)
class Captured:
    """A UDP datagram or a TCP segment, still encrypted."""

    sender: str
    is_stream: bool
    payload: bytes

    def kinds(self, secret: bytes) -> list[str]:
        """The kinds of its messages. A kind that has no name here raises KeyError, so that none is overlooked."""
        header, sealed = (self.payload[:5], self.payload[5:]) if self.is_stream else (b"", self.payload)
        plain = AESGCM(secret[:32]).decrypt(sealed[1:13], sealed[13:], header)
        if self.is_stream:
            return [STREAM_KINDS[plain[0]]]
        if plain[0] == 12:  # A checksum.
            plain = plain[5:]
        starts = [0]
        if plain[0] == 7:  # Several messages: their count, their lengths, then the messages.
            starts = [2 + 2 * plain[1]]
            for length in struct.unpack_from(f"!{plain[1] - 1}H", plain, 2):
                starts.append(starts[-1] + length)
        return [_user_kind(plain[at + 1:]) if plain[at] == 8 else MEMBERLIST_KINDS[plain[at]] for at in starts]


class GossipCapture(Scope):
    """Listens on the LAN's switch, from `with` to the end of it."""

    def __init__(self, lan: Lan) -> None:
        self._lan = lan
        self._ended = threading.Event()
        self.packets: list[Captured] = []

    def _begin(self) -> None:
        with self._lan.switch.entered():
            opened = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(_ETH_P_ALL))
        self._socket = self._open.enter_context(opened)
        self._socket.settimeout(0.2)
        self._open.enter_context(in_background(self._run, self._ended.set))

    def _run(self) -> None:
        names = {socket.inet_aton(host.address): name for name, host in self._lan.nodes.items()}
        while not self._ended.is_set():
            try:
                frame, (_, _, direction, *_) = self._socket.recvfrom(65_536)
            except (TimeoutError, ConnectionError):
                continue
            is_ipv4 = frame[12:15] == b"\x08\x00\x45"
            if direction == socket.PACKET_OUTGOING or not is_ipv4 or frame[23] not in (6, 17):
                continue
            if _PORT not in struct.unpack_from("!HH", frame, 34):
                continue
            is_stream = frame[23] == 6
            payload = frame[34 + 4 * (frame[46] >> 4):] if is_stream else frame[42:]
            is_whole = not is_stream or len(payload) == 5 + int.from_bytes(payload[1:5], "big")
            if is_whole:
                self.packets.append(Captured(names[frame[26:30]], is_stream, payload))
