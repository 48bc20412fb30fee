"""MetalLB on three nodes with a real API server, and the same Services as lbd has."""

from __future__ import annotations

from lab.lan import Host
from lab.neighbours import address6
from lab.process import Process

from .. import objects
from ..bed import Bed
from .kubernetes import POOL6, KubernetesContender
from .speakers import NAME, REJOIN_SECONDS, Speakers


class MetalLB(KubernetesContender):
    """No kubelet restarts a speaker: that is part of a fault's repair, as it is for the others."""

    name = NAME
    settle_seconds = REJOIN_SECONDS

    def _begin(self) -> None:
        self.bed = self._open.enter_context(Bed())
        self.lan = self.bed.lan
        for host in self.lan.nodes.values():
            self._open.enter_context(address6(host))
        self.speakers = self._open.enter_context(
            Speakers(self.bed.control, self.lan, self.bed.folder, [objects.POOL, POOL6])
        )
        self._serve()

    @property
    def processes(self) -> dict[str, Process]:
        """The speakers."""
        return {name: speaker.process for name, speaker in self.speakers.nodes.items()}

    def start(self, host: Host) -> None:
        """Starts the speaker."""
        self.speakers.nodes[host.name].start()

    def stop(self, host: Host) -> None:
        """SIGTERM: it leaves the memberlist."""
        self.speakers.nodes[host.name].stop()

    def is_settled(self, owner: Host) -> bool:
        """Whether the speakers know each other."""
        return self.speakers.is_whole()
