"""Add settings to `.env` files without changing the lines that they have."""

from __future__ import annotations

import os
import re
import stat
from pathlib import Path

from django.core.management.base import CommandError

from sarvex.config.env_file import parse


def read_settings(path: Path) -> dict[str, str]:
    """Return the file's settings that have a value, or none if it does not exist."""
    assignments = parse(_content(path))
    return {name: assignment.value for name, assignment in assignments.items() if assignment.value}


def add_settings(path: Path, values: dict[str, str], *, comment: str) -> None:
    """Append the values and flush them to disk. A new file is private to this user."""
    if not values:
        return
    before = _content(path)
    if b"\0" in before:
        raise CommandError(f"{path} is not UTF-8 text. Save it as UTF-8.")
    lines = [f"# {comment}", *(f"{name}={_quoted(value)}" for name, value in values.items())]
    text = ("\n" if before else "") + "\n".join(lines) + "\n"
    descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    with os.fdopen(descriptor, "ab", buffering=0) as file:
        mode = stat.S_IMODE(os.fstat(descriptor).st_mode)
        if mode & 0o007:
            os.fchmod(descriptor, 0o600)
        try:
            content = text.encode()
            while content:
                content = content[file.write(content) :]
            os.fsync(descriptor)
        except OSError:
            # The next run would keep half of a key.
            if before:
                file.truncate(len(before))
            else:
                path.unlink()
            raise


def _content(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return b""


def _quoted(value: str) -> str:
    """Quote for Sarvex, a shell and systemd alike. Only a URL can contain a quote."""
    if re.fullmatch(r"[\w@%:/.,=-]+", value):
        return value
    return "'" + value.replace("'", "%27") + "'"
