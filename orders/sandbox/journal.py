"""An append-only journal, with one line per request, that preserves state across restarts.

Each line is written before the response is sent, without fsync, so it survives a process crash but
not a machine crash. An incomplete last line is discarded, since its request got no response.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any, BinaryIO, Protocol

import orjson

from .provider import ProviderAccount

# A larger journal is compacted into a snapshot at startup.
COMPACTION_THRESHOLD = 16 * 1024 * 1024


class JournalInUse(Exception):
    """Another sandbox writes to this file."""


class JournalUnreadable(Exception):
    """A line before the last is not valid JSON."""


class Restorable(Protocol):
    def restore(self, entry: dict[str, Any]) -> None: ...

    def snapshot(self) -> Iterator[dict[str, Any]]: ...


class Journal:
    """The journal file. Without a path, nothing is written."""

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._file: BinaryIO | None = None

    def open(self, accounts: Restorable) -> None:
        """Replay the file, truncate an incomplete last line, and compact a large file.

        Raises: JournalInUse, JournalUnreadable.
        """
        if self._path is None:
            return
        self._path.parent.mkdir(parents=True, exist_ok=True)
        self._file = self._open_locked(self._path)
        length = self._replay(accounts)
        self._file.truncate(length)
        self._file.seek(length)
        if length > COMPACTION_THRESHOLD:
            self._compact(accounts)

    @staticmethod
    def _open_locked(path: Path) -> BinaryIO:
        file = os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "r+b")
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            file.close()
            raise JournalInUse(f"another sandbox uses {path}") from None
        return file

    def _replay(self, accounts: Restorable) -> int:
        """Return the length in bytes of the complete lines."""
        assert self._file is not None
        length = 0
        for number, line in enumerate(self._file, 1):
            try:
                entry = orjson.loads(line) if line.endswith(b"\n") else None
            except orjson.JSONDecodeError:
                entry = None
            if entry is None:
                if self._file.read(1):
                    raise JournalUnreadable(f"line {number} of {self._path} is not readable")
                break
            accounts.restore(entry)
            length += len(line)
        return length

    def write(self, account: ProviderAccount) -> None:
        """Append one request's changes as a single line."""
        if self._file is not None:
            self._append(account.journal_entry())

    def note(self, entry: dict[str, Any]) -> None:
        """Append a global entry: `clock`, `endpoints` or `reset`."""
        if self._file is not None:
            self._append(entry)

    def _append(self, entry: dict[str, Any]) -> None:
        assert self._file is not None
        self._file.write(
            orjson.dumps(entry, default=bytes.decode, option=orjson.OPT_APPEND_NEWLINE)
        )
        self._file.flush()

    def _compact(self, accounts: Restorable) -> None:
        assert self._path is not None
        new_path = self._path.with_name(self._path.name + ".new")
        new_path.unlink(missing_ok=True)
        old_file, self._file = self._file, self._open_locked(new_path)
        for entry in accounts.snapshot():
            self._append(entry)
        new_path.replace(self._path)
        if old_file is not None:
            old_file.close()

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None
