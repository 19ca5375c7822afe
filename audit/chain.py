"""The hash chain that makes the audit log tamper-evident.

Sealing hashes a batch of entries into a link, and signs the link with a key that the database does
not hold. An entry that is changed or deleted afterwards no longer matches its link.

Triggers keep the log append-only for every role but the table's owner. The chain detects changes by
that owner, and edits to a backup. A separate task seals entries shortly after they are written, so
that no transaction waits for another's entries.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256
from typing import Any

import structlog
from django.db import OperationalError, connection, transaction
from django.db.models import Max

from audit import proofs
from audit.models import Link, MutationAttempt
from audit.signatures import Signature, is_valid_signature, known_key_ids, sign

log = structlog.get_logger(__name__)

MAX_ENTRIES = 10_000  # entries per link, so that a mismatch points to a small range
GENESIS = "0" * 64
# Entries are sealed every minute. One that stays unsealed longer than this may have been altered.
GRACE = timedelta(minutes=15)
# The lock blocks every writer of the audit log, so retry later rather than wait for it.
LOCK_TIMEOUT = "200ms"
NOT_AUTHENTIC = (
    "the newest link was changed, or signed with a key that is not configured"
    " (SECRET_KEY, SECRET_KEY_FALLBACKS)"
)
AUDIT_TABLE = MutationAttempt._meta.db_table
FIELDS = [field.attname for field in MutationAttempt._meta.concrete_fields]


@dataclass(frozen=True, slots=True)
class Content:
    """A summary of consecutive entries: their SHA-256, Merkle root, id range and time range."""

    digest: str
    root: str
    entry_count: int
    first_id: int
    last_id: int
    oldest: datetime
    newest: datetime


def seal_audit_log() -> list[Link]:
    """Seal all committed entries that have no link yet. Return the new links, oldest first.

    Of concurrent callers, only one creates each link. The chain is never extended from a link with
    an invalid signature, because the new signature would authenticate everything before it.
    """
    links: list[Link] = []
    horizon = _horizon()
    while horizon is not None:
        link = _seal_next(horizon)
        if link is None:
            break
        # Logged here so that every caller leaves a copy of the digest outside the database.
        log.info("audit_sealed", number=link.number, lines=link.line_count, digest=link.digest)
        links.append(link)
    return links


def seal_order_entries(order_id: str) -> None:
    """Seal the audit log only if the order has unsealed entries, since sealing blocks writers."""
    entries = MutationAttempt.objects.filter(order_id=order_id).exclude(order_id="")
    newest = entries.order_by("-id").first()
    if newest and not Link.objects.filter(last_id__gte=newest.id).exists():
        seal_audit_log()


def content_between(after: int, through: int, *, limit: int | None = None) -> Content | None:
    """Summarise the entries with `after < id <= through`. Return None if there are none."""
    content = sha256()
    leaves: list[bytes] = []
    ids: list[int] = []
    times: list[datetime] = []
    for entry in entries_between(after, through, limit=limit):
        serialized = proofs.serialize_entry(entry)
        content.update(len(serialized).to_bytes(8) + serialized)
        leaves.append(proofs.leaf_of(serialized))
        ids.append(entry["id"])
        times.append(entry["recorded_at"])
    if not ids:
        return None
    return Content(
        digest=content.hexdigest(),
        root=proofs.root_of(leaves),
        entry_count=len(ids),
        first_id=ids[0],
        last_id=ids[-1],
        oldest=min(times),
        newest=max(times),
    )


def entries_between(
    after: int, through: int, *, limit: int | None = None
) -> Iterator[dict[str, Any]]:
    """Yield the field values of the entries with `after < id <= through`."""
    entries = MutationAttempt.objects.filter(id__gt=after, id__lte=through).order_by("id")
    yield from entries.values(*FIELDS)[:limit].iterator(chunk_size=2000)


def content_mismatch(link: Link, content: Content | None) -> str:
    """Describe how the entries differ from those that the link sealed; "" if they match."""
    count = content.entry_count if content else 0
    if count != link.line_count:
        return f"it sealed {link.line_count} entries, but there are {count}"
    if content is None or content.digest != link.content:
        return "an entry was changed after it was sealed"
    return ""


def digest_of(link: Link) -> str:
    """Return the SHA-256 of a link's fields, including the previous link's digest."""
    return proofs.digest_of(vars(link))


def is_authentic(link: Link) -> bool:
    """Whether the link is unchanged and signed with a configured key."""
    return link.digest == digest_of(link) and is_valid_signature(
        link.digest, Signature(link.key_id, link.signature)
    )


def walk(*, after: Link | None = None, limit: int | None = None) -> Iterator[tuple[Link, int, str]]:
    """Yield each link, the id after which its entries begin, and why it is invalid, or "".

    The walk starts after the link `after`, which must already be verified. A link that was signed
    with a retired key is authenticated by a later link's signature.
    """
    verifiable = Link.objects.filter(key_id__in=known_key_ids()).aggregate(newest=Max("number"))
    previous, number, last_id = GENESIS, 0, 0
    if after:
        previous, number, last_id = after.digest, after.number, after.last_id
    links = Link.objects.filter(number__gt=number).order_by("number")[:limit]
    for link in links.iterator():
        number += 1
        reason = ""
        if link.number != number or link.previous != previous or link.first_id <= last_id:
            reason = "it does not follow the previous link: a link is missing or changed"
        elif link.number > (verifiable["newest"] or 0):
            reason = (
                "its signing key is not configured: add the previous SECRET_KEY to"
                " SECRET_KEY_FALLBACKS"
            )
        elif not is_authentic(link) and (
            link.key_id in known_key_ids() or link.digest != digest_of(link)
        ):
            reason = "it was changed, or not signed by this installation"
        yield link, last_id, reason
        previous, number, last_id = link.digest, link.number, link.last_id


def try_lock_chain() -> bool:
    """Try to take the lock for sealing and pruning. It is held until the transaction ends."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT pg_try_advisory_xact_lock(hashtext('sarvex audit seal'))")
        return bool(cursor.fetchone()[0])


def last_issued_id() -> int:
    """Return the highest entry id that the sequence may have issued."""
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT last_value FROM {AUDIT_TABLE}_id_seq")  # noqa: S608
        newest: int = cursor.fetchone()[0]
        return newest


def _horizon() -> int | None:
    """Return the highest entry id below which no new entry can appear, or None if unknown.

    An entry gets its id on insert, but becomes visible on commit. Once the lock is acquired, all
    earlier writers have committed or rolled back.
    """
    try:
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute(f"SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'")
            cursor.execute("SELECT wait_for_writers_of_the_trail()")
            cursor.execute(
                f"SELECT max(id) FROM {AUDIT_TABLE} WHERE id <= %s",  # noqa: S608
                [last_issued_id()],
            )
            newest: int | None = cursor.fetchone()[0]
            return newest
    except OperationalError:
        return None


@transaction.atomic
def _seal_next(horizon: int) -> Link | None:
    if not try_lock_chain():
        return None
    previous = Link.objects.order_by("-number").first()
    if previous and not is_authentic(previous):
        log.error("trail_not_sealed", link=previous.number, reason=NOT_AUTHENTIC)
        return None
    content = content_between(previous.last_id if previous else 0, horizon, limit=MAX_ENTRIES)
    if content is None:
        return None
    link = Link(
        number=previous.number + 1 if previous else 1,
        first_id=content.first_id,
        last_id=content.last_id,
        line_count=content.entry_count,
        content=content.digest,
        root=content.root,
        previous=previous.digest if previous else GENESIS,
        sealed_at=database_time(),
    )
    link.digest = digest_of(link)
    signature = sign(link.digest)
    link.key_id, link.signature = signature.key_id, signature.value
    link.save(force_insert=True)
    return link


def database_time() -> datetime:
    with connection.cursor() as cursor:
        cursor.execute("SELECT statement_timestamp()")
        now: datetime = cursor.fetchone()[0]
        return now
