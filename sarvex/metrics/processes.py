"""Aggregate the metrics files of this host's processes.

Prometheus treats a decrease as a counter reset, and the remaining value as new events. Counts must
therefore outlive their process, so the files of exited processes are merged into one.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from prometheus_client import Metric
from prometheus_client.mmap_dict import MmapedDict
from prometheus_client.multiprocess import MultiProcessCollector

from sarvex.metrics.files import CountsFile


def read() -> list[Metric]:
    """Return the metrics of all processes that share SARVEX_HOME, including exited ones."""
    with _locked_folder() as folder:
        return list(MultiProcessCollector(None, path=str(folder)).collect())


def compact_files() -> None:
    """Merge the files of exited processes, which would otherwise pile up without scrapes."""
    with _locked_folder():
        pass


@contextmanager
def _locked_folder() -> Iterator[Path]:
    """Lock out other readers, which could miss or double-count a file during a merge."""
    folder = Path(os.environ["PROMETHEUS_MULTIPROC_DIR"])
    lock = os.open(folder, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with suppress(OSError):  # on a full disk, read the files unmerged
            _merge_exited_processes(folder)
        yield folder
    finally:
        os.close(lock)


def _merge_exited_processes(folder: Path) -> None:
    exited = [
        path
        for path in folder.glob("*_[0-9]*.db")
        if not _is_alive(int(path.stem.rpartition("_")[2]))
    ]
    for kind in ("counter", "histogram"):  # an exited process's gauges are dropped
        if paths := [path for path in exited if path.name.startswith(kind)]:
            _merge(paths, to=folder / f"{kind}_ended.db")
    for path in exited:
        path.unlink()


def _merge(paths: list[Path], *, to: Path) -> None:
    """Merge files into `to` atomically, so that the counts of charges and orders stay equal."""
    totals: dict[str, float] = {}
    for path in (to, *paths) if to.exists() else paths:
        for series, value, _, _ in MmapedDict.read_all_values_from_file(str(path)):
            totals[series] = totals.get(series, 0.0) + value
    temp_path = to.with_suffix(".new")
    temp_path.unlink(missing_ok=True)
    file = CountsFile(temp_path)
    for series, value in totals.items():
        file.write_value(series, value, 0.0)
    file.close()
    temp_path.replace(to)


def _is_alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True  # another user's process
    return True
