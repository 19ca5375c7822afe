"""Carry the 0.1.0 chain over: sign, for each link, which of its entries matched their old seals.

The result stays valid after the seals' key is retired or some of their entries are pruned.
"""

from __future__ import annotations

import time
from datetime import timedelta

import structlog

from audit.chain import content_between, content_mismatch, digest_of
from audit.legacy import Span, check_seals, covers, last_seal, merge
from audit.models import CarryOver, LegacySeal, Link
from audit.proofs import canonical_json
from audit.signatures import Signature, is_current_key, is_valid_signature, known_key_ids, sign
from audit.snapshot import consistent_snapshot

log = structlog.get_logger(__name__)


def carry_over(
    *, pruned: Link | None, time_limit: timedelta | None = None
) -> tuple[Link, str] | None:
    """Carry over the links after `pruned`. Stop at the first broken one; return it with the reason.

    Without a time limit, also retry seals that could not be checked before, and re-sign results
    with the current key. Call it outside a transaction, so that it can take its own snapshots.
    """
    started = time.monotonic()
    pruned_id = pruned.last_id if pruned else 0
    pending = _pending(pruned_id, retry=time_limit is None)
    carried = carried_spans() if pending else {}
    for done, (link, since) in enumerate(pending, start=1):
        with consistent_snapshot():  # the link and the seals must be compared with the same entries
            check = check_seals(after=since, through=link.last_id, pruned_id=pruned_id)
            mismatch = content_mismatch(link, content_between(since, link.last_id))
        if check.broken:
            seal, reason = check.broken[0]
            return link, f"{seal}: {reason}"
        if mismatch or link.digest != digest_of(link):
            return link, f"{link}: {mismatch or 'it was changed'}"
        verified = [(max(low, since), min(high, link.last_id)) for low, high in check.verified]
        spans = merge([*verified, *carried.get(link.number, [])])
        signature = sign(_statement(link.digest, spans))
        CarryOver.objects.update_or_create(
            number=link.number,
            defaults={"spans": spans, "key_id": signature.key_id, "signature": signature.value},
        )
        log.info("audit_carried_over", link=link.number, remaining=len(pending) - done)
        if time_limit is not None and time.monotonic() - started > time_limit.total_seconds():
            break
    return None


def carried_spans(*, current_key_only: bool = False) -> dict[int, list[Span]]:
    """Return the verified entries by link number. Results without a valid signature are ignored."""
    links = Link.objects.filter(number__in=CarryOver.objects.values("number"))
    digests = dict(links.values_list("number", "digest"))
    carried = {}
    for row in CarryOver.objects.all():
        statement = _statement(digests.get(row.number, ""), row.spans)
        is_valid = is_valid_signature(statement, Signature(row.key_id, row.signature))
        if is_valid and (is_current_key(row.key_id) or not current_key_only):
            carried[row.number] = [(after, through) for after, through in row.spans]
    return carried


def depends_on_fallback_key(*, pruned: Link | None) -> bool:
    """Whether retiring SECRET_KEY_FALLBACKS would leave entries of 0.1.0 unverifiable."""
    if last_seal() is None:
        return False
    pruned_id = pruned.last_id if pruned else 0
    current = carried_spans(current_key_only=True)
    if any(
        number > (pruned.number if pruned else 0) for number in carried_spans().keys() - current
    ):
        return True
    newest = Link.objects.filter(number=max(current, default=0)).first()
    seals = LegacySeal.objects.filter(last_id__gt=max(pruned_id, newest.last_id if newest else 0))
    return seals.filter(key_id__in=known_key_ids()[1:]).exists()


def _pending(since: int, *, retry: bool) -> list[tuple[Link, int]]:
    """Return the links to carry over, each with the id after which its entries begin."""
    last = last_seal()
    if last is None or last.last_id <= since:
        return []
    carried = carried_spans(current_key_only=retry)
    links = Link.objects.filter(last_id__gt=since).order_by("last_id")
    pending = []
    for link in [
        *links.filter(last_id__lt=last.last_id),
        *links.filter(last_id__gte=last.last_id)[:1],
    ]:
        spans = carried.get(link.number)
        if spans is None or (retry and not covers(spans, (since, min(link.last_id, last.last_id)))):
            pending.append((link, since))
        since = link.last_id
    return pending


def _statement(digest: str, spans: list[Span]) -> bytes:
    return canonical_json(["carried over", digest, spans])
