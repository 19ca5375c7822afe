"""Export the hash chain's digests to a file or an HTTPS endpoint that the operator chooses.

Links are exported in order, at least once. The export stops if the chain no longer matches the
destination's copy, since that copy exists to expose a rewritten chain.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Sequence
from hashlib import sha256
from pathlib import Path
from typing import Protocol

import requests
from django.db.models.functions import Now

from audit.exported_digests import BATCH_SIZE, ExportedDigest, format_line, read_line
from audit.models import Handover, Link

TIMEOUT = 15  # seconds
MAX_LINE_LENGTH = 4096  # bytes; well above the length of any line in the file


class DigestExportError(Exception):
    """The digests could not be exported this time. The message gives the reason."""


class ChainRewritten(DigestExportError):
    """The chain was rewritten: it no longer matches the exported digests."""


class ExportTarget(Protocol):
    """A destination for exported digests."""

    def newest(self) -> ExportedDigest | None:
        """Return the newest link that the destination is known to have."""
        ...

    def write(self, links: Sequence[Link]) -> None:
        """Store the links' digests, or raise `DigestExportError`."""
        ...


def export_digests(destination: str) -> int:
    """Export every link that the destination does not have yet, and return the count.

    Raises:
        DigestExportError: the export failed, and the next run continues it.
        ChainRewritten: the chain was rewritten, and an operator must investigate.
    """
    target = _target(destination)
    count = 0
    while links := _next_batch(target.newest()):
        target.write(links)
        count += len(links)
    return count


def compare_newest(destination: str) -> None:
    """Raise `ChainRewritten` if the newest exported link is not in the chain."""
    _require_in_chain(_target(destination).newest())


def _target(destination: str) -> ExportTarget:
    return Endpoint(destination) if destination.startswith("http") else File(Path(destination))


def _next_batch(newest: ExportedDigest | None) -> list[Link]:
    _require_in_chain(newest)
    after = newest.number if newest else 0
    return list(Link.objects.filter(number__gt=after).order_by("number")[:BATCH_SIZE])


def _require_in_chain(newest: ExportedDigest | None) -> None:
    if newest and not Link.objects.filter(number=newest.number, digest=newest.digest).exists():
        raise ChainRewritten(f"link {newest.number} differs from its exported digest")


class File:
    """A digest file. Its last line records the export's progress.

    The operator must create the file, because a missing one may mean an unmounted volume.
    """

    def __init__(self, path: Path) -> None:
        self.path = path

    def newest(self) -> ExportedDigest | None:
        """Read the last complete line."""
        try:
            with self.path.open("rb") as file:
                size = file.seek(0, os.SEEK_END)
                file.seek(max(0, size - MAX_LINE_LENGTH))
                lines = [*map(read_line, file.read().splitlines())]
        except OSError as error:
            raise DigestExportError(
                f"{self.path}: {error.strerror}; create an empty file"
            ) from error
        complete = [exported for exported in lines if exported is not None]
        if size and not complete:
            raise DigestExportError(f"{self.path} is not a digest file")
        return complete[-1] if complete else None

    def write(self, links: Sequence[Link]) -> None:
        """Append the links and sync the file to disk."""
        try:
            with self.path.open("r+b") as file:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                file.seek(0, os.SEEK_END)
                # Start a new line if an interrupted write left a partial one.
                file.write(b"\n" * self._has_partial_line() + b"".join(map(format_line, links)))
                file.flush()
                os.fsync(file.fileno())
        except OSError as error:
            raise DigestExportError(f"{self.path}: {error.strerror}") from error

    def _has_partial_line(self) -> bool:
        with self.path.open("rb") as file:
            if file.seek(0, os.SEEK_END) == 0:
                return False
            file.seek(-1, os.SEEK_END)
            return file.read(1) != b"\n"


class Endpoint:
    """A URL that receives the digest file's lines by POST, and returns 2xx once they are stored.

    Progress is recorded in the database under a hash of the URL, which may contain a secret.
    """

    def __init__(self, url: str) -> None:
        self.url = url
        self.name = sha256(url.encode()).hexdigest()

    def newest(self) -> ExportedDigest | None:
        """Return the newest link that the endpoint has acknowledged."""
        handover = Handover.objects.filter(destination=self.name).first()
        return ExportedDigest(handover.number, handover.digest) if handover else None

    def write(self, links: Sequence[Link]) -> None:
        """Post the links and record the last one."""
        try:
            response = requests.post(
                self.url,
                data=b"".join(map(format_line, links)),
                headers={"Content-Type": "application/x-ndjson"},
                timeout=TIMEOUT,
                allow_redirects=False,
            )
        except requests.RequestException as error:
            raise DigestExportError(
                f"the endpoint did not respond: {type(error).__name__}"
            ) from error
        if not 200 <= response.status_code < 300:
            raise DigestExportError(f"the endpoint returned {response.status_code}")
        Handover.objects.update_or_create(
            destination=self.name,
            defaults={
                "number": links[-1].number,
                "digest": links[-1].digest,
                "handed_over_at": Now(),
            },
        )
