"""Per-process metrics files that cannot crash the process when the disk is full."""

from __future__ import annotations

import os
from pathlib import Path

from prometheus_client import values
from prometheus_client.mmap_dict import MmapedDict

MIN_FILE_SIZE = 1 << 16  # bytes
Count = tuple[float, float]  # the value, and a time that only gauges have


class CountsFile(MmapedDict):
    """A memory-mapped metrics file whose disk space is allocated in advance.

    On a full disk, writing to an unallocated page would kill the process.
    """

    def __init__(self, path: Path) -> None:
        with path.open("ab") as file:
            _allocate(file.fileno(), max(file.tell(), MIN_FILE_SIZE))
        super().__init__(str(path))  # type: ignore[no-untyped-call]

    def _init_value(self, key: str) -> None:
        if self._used + len(key.encode()) + 32 > self._capacity:
            _allocate(self._f.fileno(), 2 * self._capacity)
        super()._init_value(key)  # type: ignore[no-untyped-call]


class OwnCounts:
    """This process's metrics file. Disk errors are ignored, and a later write catches up."""

    def __init__(self, path: str) -> None:
        self._path = Path(path)
        self._file: CountsFile | None = None

    def read_value(self, key: str) -> Count:
        """Return the value left by an earlier process with the same pid, or zero."""
        try:
            count: Count = self._open().read_value(key)
        except OSError:
            return 0.0, 0.0
        return count

    def write_value(self, key: str, value: float, timestamp: float) -> None:
        """Write the running total."""
        try:
            self._open().write_value(key, value, timestamp)
        except OSError:
            return

    def close(self) -> None:
        """Close the file. A forked process opens its own."""
        if self._file:
            self._file.close()

    def _open(self) -> CountsFile:
        self._file = self._file or CountsFile(self._path)
        return self._file


def store_metrics_in(folder: Path) -> None:
    """Store the metrics of this process and its forks in this folder."""
    os.environ["PROMETHEUS_MULTIPROC_DIR"] = str(folder)
    values.MmapedDict = OwnCounts  # type: ignore[assignment, attr-defined]
    values.ValueClass = values.MultiProcessValue()


def _allocate(descriptor: int, size: int) -> None:
    """Allocate `size` bytes on disk. Raises `OSError` if the disk is full."""
    if hasattr(os, "posix_fallocate"):  # not on macOS
        os.posix_fallocate(descriptor, 0, size)
    else:
        os.truncate(descriptor, size)
