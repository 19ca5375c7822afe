"""Files that only their owner may read, replaced in one step."""

from __future__ import annotations

import os
import secrets
from pathlib import Path


def write_private(path: Path, text: str) -> None:
    """Replace a file's content atomically.

    If root writes into another user's folder, that user can still read the file.
    """
    temp_path = path.with_name(f".{path.name}.{secrets.token_hex(4)}")
    descriptor = os.open(temp_path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(text)
        if os.geteuid() == 0:
            folder = path.parent.stat()
            os.chown(temp_path, folder.st_uid, folder.st_gid)
        temp_path.rename(path)
    finally:
        temp_path.unlink(missing_ok=True)
