"""Find revocation entries in log files of any format."""

from __future__ import annotations

import bz2
import gzip
import lzma
import sys
import zlib
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from io import BufferedReader
from pathlib import Path
from typing import Any, cast

from django.conf import settings

from orders.core.revocation_log import ENTRY, FILES, decode
from orders.models import Revocation

STANDARD_INPUT = Path("-")
DECOMPRESSORS: dict[bytes, Callable[[Any], Any]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ": lzma.open,
}
UNSUPPORTED = {
    b"\x28\xb5\x2f\xfd": "decompress it with zstd first",
    b"PK\x03\x04": "unzip it first",
    b"LPKSHHRH": "export it with `journalctl --all` first",
}
MAX_NAMED = 10


class UnreadableLog(Exception):
    """The message names the file and the cause."""


@dataclass
class Logs:
    """`entries` are the authentic ones, by their text. `notes` are lines for the operator."""

    entries: dict[str, Revocation] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    # The file and line of each other entry.
    rejected: dict[str, str] = field(default_factory=dict)


def read_logs(paths: Iterable[Path]) -> Logs:
    """Read this host's own log, and these files and folders. Raises `UnreadableLog`."""
    logs = Logs()
    for path in dict.fromkeys([*sorted(settings.SARVEX_REVOCATION_DIR.glob(FILES)), *paths]):
        _read_path(path, logs)
    ignored = [
        location
        for text, location in logs.rejected.items()
        if not any(entry.startswith(text) for entry in logs.entries)
    ]
    if ignored:
        logs.notes.append(
            f"Warning: {len(ignored)} entries are ignored, because they are cut off, damaged or"
            f" not signed with SECRET_KEY or its fallbacks: {', '.join(ignored[:MAX_NAMED])}"
        )
    return logs


def _read_path(path: Path, logs: Logs) -> None:
    try:
        if path == STANDARD_INPUT:
            _read(cast("BufferedReader", sys.stdin.buffer), "standard input", logs)
        elif path.is_dir():
            for child in sorted(path.iterdir()):
                if child.is_file() or child.is_dir():
                    _read_path(child, logs)
        else:
            with path.open("rb") as file:
                _read(file, str(path), logs)
    except OSError as error:
        raise UnreadableLog(f"The log {path} cannot be read: {error.strerror}.") from error


def _read(file: BufferedReader, name: str, logs: Logs) -> None:
    start, found, number = file.peek(8), set(), 0
    for magic, advice in UNSUPPORTED.items():
        if start.startswith(magic):
            raise UnreadableLog(f"The log {name} is not text: {advice}.")
    opened = (open_(file) for magic, open_ in DECOMPRESSORS.items() if start.startswith(magic))
    try:
        for number, line in enumerate(next(opened, file), start=1):
            # Without its zero bytes, UTF-16 from PowerShell is ASCII.
            for text in map(bytes.decode, ENTRY.findall(line.replace(b"\0", b""))):
                if row := decode(text):
                    logs.entries[text] = row
                    found.add(row)
                else:
                    logs.rejected[text] = f"{name}:{number}"
    except OSError, EOFError, zlib.error, lzma.LZMAError:
        logs.notes.append(f"Warning: {name} is damaged, and was read only up to line {number}")
    last = f", the last of {max(row.created_at for row in found):%F %T} UTC" if found else ""
    logs.notes.append(f"{name}: {len(found)} revocation entries{last}")
