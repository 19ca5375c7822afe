"""The format of exported digests, one JSON line per link, and their comparison with the chain.

The database's owner can replace the whole audit log and have the replacement sealed, but cannot
change digests that were already exported.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

import orjson
from django.db.models.functions import Now

from audit.chain import GRACE
from audit.models import Link

BATCH_SIZE = 1000  # links per batch


class DigestFileError(Exception):
    """The digest file is unreadable or has no digests."""


@dataclass(frozen=True, slots=True)
class ExportedDigest:
    """The exported digest of one link."""

    number: int
    digest: str


def format_line(link: Link) -> bytes:
    """Return a link's line for the digest file."""
    fields = {"number": link.number, "digest": link.digest, "sealed_at": link.sealed_at}
    return orjson.dumps(fields) + b"\n"


def read_line(line: bytes) -> ExportedDigest | None:
    """Parse a line. Return None if it is malformed, as after an interrupted write."""
    try:
        fields = orjson.loads(line)
        return ExportedDigest(int(fields["number"]), str(fields["digest"]))
    except ValueError, KeyError, TypeError:
        return None


def read_digests(path: Path) -> Iterator[ExportedDigest]:
    """Yield a file's digests in order. Raises `DigestFileError`."""
    is_empty = True
    try:
        with path.open("rb") as file:
            for exported in map(read_line, file):
                if exported is not None:
                    is_empty = False
                    yield exported
    except OSError as error:
        raise DigestFileError(f"{path} cannot be read: {error.strerror}") from error
    if is_empty:
        raise DigestFileError(f"{path} has no digests")


def digest_problems(digests: Iterable[ExportedDigest]) -> Iterator[str]:
    """Yield messages for links that differ from their exported digests or were never exported.

    An export that ends early proves nothing about the later links.
    """
    newest = 0
    batch: list[ExportedDigest] = []
    for exported in digests:
        if exported.number > newest + 1 and newest:
            yield f"links {newest + 1} to {exported.number - 1} are missing from the export"
        newest = max(newest, exported.number)
        batch.append(exported)
        if len(batch) == BATCH_SIZE:
            yield from _mismatches(batch)
            batch.clear()
    yield from _mismatches(batch)
    overdue = Link.objects.filter(number__gt=newest, sealed_at__lt=Now() - GRACE)
    if count := overdue.count():
        yield f"{count} links after link {newest} are overdue for export"


def _mismatches(batch: list[ExportedDigest]) -> Iterator[str]:
    numbers = [exported.number for exported in batch]
    links = dict(Link.objects.filter(number__in=numbers).values_list("number", "digest"))
    for exported in batch:
        if links.get(exported.number) != exported.digest:
            yield f"link {exported.number} differs from its exported digest: it was rewritten"
