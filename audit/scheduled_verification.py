"""Verify the whole audit log automatically, in daily rounds that advance every minute."""

from __future__ import annotations

import time
from datetime import timedelta

import structlog
from django.conf import settings
from django.db import transaction

from audit.carry_over import carry_over
from audit.chain import content_between, content_mismatch, database_time, walk
from audit.digest_export import ChainRewritten, DigestExportError, compare_newest
from audit.models import Link, Verification
from audit.prune import pruned_through

log = structlog.get_logger(__name__)

ROUND_INTERVAL = timedelta(days=1)  # between the starts of two rounds
MAX_LINKS = 5000  # per batch, because behind a pooler the whole result is loaded into memory


def verify_next_batch(*, time_limit: timedelta) -> None:
    """Compare the next links with their entries. A broken link is rechecked until it passes.

    Of concurrent callers, only one advances the round.
    """
    pruned = pruned_through()
    broken = carry_over(pruned=pruned, time_limit=time_limit)
    if broken and pruned != pruned_through():
        return  # a concurrent prune deleted the entries
    _continue_round(broken[1] if broken else "", time_limit=time_limit)


@transaction.atomic
def _continue_round(legacy_problem: str, *, time_limit: timedelta) -> None:
    Verification.objects.get_or_create(id=1)
    round_ = Verification.objects.select_for_update(skip_locked=True).filter(id=1).first()
    if round_ is None:
        return
    round_.broken = (
        _export_mismatch() or legacy_problem or _verify_next(round_, time_limit=time_limit)
    )
    if round_.broken:
        log.error("trail_broken", reason=round_.broken)
    round_.save()


def _export_mismatch() -> str:
    """Describe how the chain differs from its export; "" if it matches or cannot be compared."""
    try:
        if settings.SARVEX_DIGESTS_TO:
            compare_newest(settings.SARVEX_DIGESTS_TO)
    except ChainRewritten as error:
        return str(error)
    except DigestExportError:
        return ""
    return ""


def _verify_next(round_: Verification, *, time_limit: timedelta) -> str:
    """Advance the round for up to `time_limit`. Return why the next link is broken, or ""."""
    now, started = database_time(), time.monotonic()
    if round_.whole_at == round_.began_at:
        if now < round_.began_at + ROUND_INTERVAL:
            return ""
        round_.began_at, round_.through = now, 0
    last_verified = Link.objects.filter(number=round_.through).first()
    pruned = pruned_through()
    if pruned and pruned.number > round_.through:
        last_verified = pruned
    count = 0
    for link, since, reason in walk(after=last_verified, limit=MAX_LINKS):
        if problem := reason or _link_mismatch(link, since):
            return f"{link}: {problem}"
        round_.through, count = link.number, count + 1
        if count == MAX_LINKS or time.monotonic() - started > time_limit.total_seconds():
            return ""
    round_.whole_at = round_.began_at
    return ""


def _link_mismatch(link: Link, since: int) -> str:
    problem = content_mismatch(link, content_between(since, link.last_id))
    if problem and (pruned := pruned_through()) and link.number <= pruned.number:
        return ""  # a concurrent prune deleted the entries
    return problem
