"""lbd on nodes whose SD cards are busy: the kernel has dropped the program's idle pages, and reading them is slow."""

from __future__ import annotations

import ctypes
import errno
import os
import shutil
import tempfile
import time
from pathlib import Path

from .lbd import Lbd

_READS_PER_SECOND = 10
_IDLE_SECONDS = 12
"""Meanwhile the pages come back that an idle daemon uses."""
_SYS_PROCESS_MADVISE = 440
_MADV_PAGEOUT = 21
_CGROUPS = Path("/sys/fs/cgroup")


class SlowCard(Lbd):
    """Before each trial, the daemons lose what pages of their program they can, and get ten reads a second."""

    def __init__(self, is_released: bool) -> None:
        """With `is_released`, the last release runs."""
        super().__init__(is_released=is_released)
        self.name += ", slow SD card"
        self._is_version_1 = (_CGROUPS / "blkio").is_dir()
        self._cgroup = _CGROUPS / ("blkio" if self._is_version_1 else "") / f"lbd-slow-card-{os.getpid()}"

    def _begin(self) -> None:
        self._cgroup.mkdir()
        self._open.callback(self._cgroup.rmdir)
        # /tmp may be in memory.
        self._folder = Path(self._open.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        super()._begin()

    def _choose_programs(self) -> None:
        """The kernel drops no page that another process has mapped, so each node gets a copy."""
        super()._choose_programs()
        for node in self.bed.nodes:
            copy = self._folder / node.name / "lbd"
            copy.parent.mkdir()
            shutil.copy(node.process.argv[0], copy)
            with copy.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            node.process.argv[0] = str(copy)

    def mark(self) -> None:
        """Also makes the cards slow."""
        self._limit(None)
        for node in self.bed.nodes:
            (self._cgroup / "cgroup.procs").write_text(str(node.process.pid))
            _drop_pages(node.process.pid, str(self._folder / node.name / "lbd"))
        time.sleep(_IDLE_SECONDS)
        self._limit(_READS_PER_SECOND)
        super().mark()

    def _limit(self, reads: int | None) -> None:
        device = self._folder.stat().st_dev
        block = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve()
        disk = ((block.parent if (block / "partition").exists() else block) / "dev").read_text().strip()
        if self._is_version_1:
            (self._cgroup / "blkio.throttle.read_iops_device").write_text(f"{disk} {reads or 0}")
        else:
            (self._cgroup / "io.max").write_text(f"{disk} riops={reads or 'max'}")


def _drop_pages(pid: int, program: str) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    process = os.pidfd_open(pid)
    try:
        for line in Path(f"/proc/{pid}/maps").read_text().splitlines():
            if not line.endswith(program):
                continue
            start, end = (int(each, 16) for each in line.split()[0].split("-"))
            vector = (ctypes.c_size_t * 2)(start, end - start)
            result = libc.syscall(_SYS_PROCESS_MADVISE, process, vector, ctypes.c_size_t(1), _MADV_PAGEOUT, 0)
            # The kernel refuses a locked range.
            if result < 0 and ctypes.get_errno() != errno.EINVAL:
                raise OSError(ctypes.get_errno(), "process_madvise")
    finally:
        os.close(process)
    with open(program, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
