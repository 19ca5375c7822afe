"""Check audit entries against the chain of seals that version 0.1.0 wrote.

A seal is an HMAC over its entries, so checking it requires its key and all of those entries.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from datetime import datetime

import orjson
from django.db import connection
from django.db.migrations.recorder import MigrationRecorder
from django.db.models import Q

from audit.chain import GENESIS, GRACE
from audit.models import LegacySeal, MutationAttempt
from audit.signatures import Signature, is_valid_signature, known_key_ids

BATCH_SIZE = 5000  # seals per query
# The columns that 0.1.0 hashed, in its order. Do not add new ones.
FIELDS = (
    "id", "mutation_id", "phase", "mutation_type", "merchant_id", "checkout_session_id",
    "order_id", "operation_id", "idempotency_key", "generation", "actor", "attempted_at",
    "completed_at", "local_status", "from_status", "to_status", "preconditions",
    "handler_response", "error_message", "retry_count", "request_id", "traceparent", "recorded_at",
)  # fmt: skip
KEY_MISSING = "the key of their 0.1.0 seal is not in SECRET_KEY or SECRET_KEY_FALLBACKS"
PARTLY_PRUNED = "other entries of their 0.1.0 seal were pruned before it was checked"
PRUNE_UNSEALED = "they are gone, and 0.1.0 did not seal the entry that says it pruned them"

Span = tuple[int, int]  # entry ids above the first number, up to and including the second


@dataclass(slots=True)
class SealCheck:
    """The result for a run of seals. `unchecked` maps each reason to the entries it applies to."""

    verified: list[Span] = field(default_factory=list)
    broken: list[tuple[LegacySeal, str]] = field(default_factory=list)
    unchecked: dict[str, list[Span]] = field(default_factory=dict)


def last_seal() -> LegacySeal | None:
    """Return the end of the old chain, if any. 0.2.0 did not use the table, so it may be gone."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT to_regclass(%s)", [LegacySeal._meta.db_table])
        exists = cursor.fetchone()[0]
    return LegacySeal.objects.order_by("number").last() if exists else None


def check_seals(*, after: int, through: int | None = None, pruned_id: int) -> SealCheck:
    """Check every seal that covers an id above `after`, up to `through` or the end of the chain.

    `pruned_id` is the last entry that a signed prune deleted.
    """
    check = SealCheck()
    last = last_seal()
    if last is None:
        return check
    oldest = MutationAttempt.objects.order_by("id").first()
    sealed_prune = any_prune = 0
    if oldest and oldest.id > after:
        sealed_prune = _last_pruned_seal(Q(id__lte=last.last_id))
        any_prune = max(sealed_prune, _last_pruned_seal(Q(recorded_at__lt=upgraded_at())))
    keys = known_key_ids()
    for previous, seal in _seals(after, through):
        span = (max(previous.last_id, pruned_id), seal.last_id)
        follows = seal.number == previous.number + 1 and seal.previous == previous.digest
        if not follows or seal.first_id <= previous.last_id:
            check.broken.append((seal, "the previous seal is missing or was changed"))
        # 0.1.0 did not sign its prunes, so a prune never excuses entries that still exist.
        elif seal.number <= any_prune and oldest and seal.last_id < oldest.id:
            if seal.number <= sealed_prune:
                _extend(check.verified, span)
            else:
                _extend(check.unchecked.setdefault(PRUNE_UNSEALED, []), span)
        elif seal.first_id <= pruned_id:
            _extend(check.unchecked.setdefault(PARTLY_PRUNED, []), span)
        elif seal.key_id not in keys:
            _extend(check.unchecked.setdefault(KEY_MISSING, []), span)
        elif reason := _mismatch(seal, span):
            check.broken.append((seal, reason))
        else:
            _extend(check.verified, span)
    return check


def unsealed_tail(last: LegacySeal) -> Span:
    """Return the entries that 0.1.0 wrote after its last seal, for at most one grace period.

    A longer tail is not explained by a shutdown: seals may have been deleted.
    """
    entries = MutationAttempt.objects.filter(id__gt=last.last_id).order_by("id")
    first, newest = entries.first(), entries.last()
    if first is None or newest is None:
        return last.last_id, last.last_id
    begin = max(first.recorded_at, last.sealed_at) - GRACE
    end = min(first.recorded_at + GRACE, upgraded_at())
    outside = entries.exclude(recorded_at__range=(begin, end)).first()
    return last.last_id, outside.id - 1 if outside else newest.id


def upgraded_at() -> datetime:
    """Return when links replaced seals. This is unsigned: never let it verify an entry."""
    return _applied_at("0006_signed_links")


def installed_at() -> datetime:
    """Return when the audit log was created. Older entries, such as seeded ones, are backdated."""
    return _applied_at("0001_initial")


def merge(spans: Iterable[Span]) -> list[Span]:
    """Sort spans, and join those that touch or overlap."""
    merged: list[Span] = []
    for span in sorted(spans):
        _extend(merged, span)
    return merged


def covers(spans: Iterable[Span], span: Span) -> bool:
    """Whether the spans together include every id of another."""
    return any(after <= span[0] and span[1] <= through for after, through in merge(spans))


def _applied_at(name: str) -> datetime:
    applied: datetime = (
        MigrationRecorder(connection).migration_qs.filter(app="audit", name=name)[0].applied
    )
    return applied


def _extend(spans: list[Span], span: Span) -> None:
    if spans and spans[-1][0] <= span[0] <= spans[-1][1]:
        spans[-1] = (spans[-1][0], max(spans[-1][1], span[1]))
    else:
        spans.append(span)


def _seals(after: int, through: int | None) -> Iterator[tuple[LegacySeal, LegacySeal]]:
    """Yield (previous, seal) for the seals that overlap a span of ids."""
    seals = LegacySeal.objects.order_by("number")
    first = seals.filter(last_id__gt=after).first()
    if first is None:
        return
    genesis = LegacySeal(number=0, last_id=0, digest=GENESIS)
    previous = seals.filter(number__lt=first.number).last() or genesis
    while batch := list(seals.filter(number__gt=previous.number)[:BATCH_SIZE]):
        for seal in batch:
            if through is not None and previous.last_id >= through:
                return
            yield previous, seal
            previous = seal


def _mismatch(seal: LegacySeal, span: Span) -> str:
    entries = MutationAttempt.objects.filter(id__gt=span[0], id__lte=span[1]).order_by("id")
    rows = list(entries.values_list(*FIELDS)[: seal.line_count + 1])
    if len(rows) != seal.line_count:
        return f"it sealed {seal.line_count} entries, but there are {entries.count()}"
    changed = "an entry was changed after 0.1.0 sealed it"
    try:
        parts = [orjson.dumps(row, option=orjson.OPT_SORT_KEYS | orjson.OPT_UTC_Z) for row in rows]
    except orjson.JSONEncodeError:  # 0.1.0 could not have sealed this value
        return changed
    message = seal.previous.encode() + b"".join(len(part).to_bytes(8) + part for part in parts)
    return "" if is_valid_signature(message, Signature(seal.key_id, seal.digest)) else changed


def _last_pruned_seal(condition: Q) -> int:
    prunes = MutationAttempt.objects.filter(condition, mutation_type="prune_audit", merchant_id="")
    numbers = prunes.values_list("handler_response__through_seal", flat=True)
    return max((number for number in numbers if isinstance(number, int)), default=0)
