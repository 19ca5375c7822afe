"""Open, rotate and read the development stack's log files."""

from __future__ import annotations

import os
import shutil
from pathlib import Path

from audit.masking import mask

LIMIT = 10 * 1024 * 1024  # bytes; a larger log is rotated to NAME.log.1


def open_log(log: Path) -> int:
    """Open a log for appending. Unlike a pipe, a file never blocks its writer."""
    log.parent.mkdir(parents=True, exist_ok=True)
    trim(log)
    return os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)


def trim(log: Path) -> None:
    """Rotate a large log. A process that has it open can keep appending."""
    if log.exists() and log.stat().st_size > LIMIT:
        shutil.copyfile(log, log.with_name(f"{log.name}.1"))
        os.truncate(log, 0)


def last_lines(log: Path, *, since: int = 0, count: int = 15) -> list[str]:
    """Return the last lines after the offset. They are masked, as third-party logs are not."""
    try:
        with log.open("rb") as file:
            size = file.seek(0, os.SEEK_END)
            # 500 bytes a line is generous; a trimmed log starts again at zero.
            file.seek(max(since if since <= size else 0, size - count * 500))
            text = file.read().decode("utf-8", "replace")
            return [mask(line) for line in text.splitlines()[-count:]]
    except OSError:
        return []
