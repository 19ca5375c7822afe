"""Verify the audit log, trusting only data that a valid signature covers."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime

from django.db.models import Count, Max, Min, Q, QuerySet

from audit import legacy
from audit.carry_over import carried_spans, depends_on_fallback_key
from audit.chain import (
    GRACE,
    content_between,
    content_mismatch,
    database_time,
    is_authentic,
    last_issued_id,
    walk,
)
from audit.models import Link, MutationAttempt, Verification
from audit.prune import pruned_through, signed_digests
from audit.signatures import is_current_key

TAIL = "0.1.0 stopped before sealing them, so a change during the upgrade would not show"
NO_SEAL = "no usable 0.1.0 seal covers them, so a change before their link was made would not show"


@dataclass(frozen=True, slots=True)
class Finding:
    """A problem in the audit log or, without `is_broken`, entries that could not be checked."""

    subject: str
    reason: str
    is_broken: bool = True


@dataclass(slots=True)
class _OldChain:
    """Findings on the 0.1.0 chain, the entries it accounts for, and those it had yet to seal."""

    findings: list[Finding] = field(default_factory=list)
    checked: list[legacy.Span] = field(default_factory=list)
    tail: legacy.Span = (0, 0)


def report(*, late_through: int = 0) -> Iterator[Finding]:
    """Verify the 0.1.0 chain, if there is one, and then the current chain.

    Links up to `late_through` may have been made long after their entries.
    """
    now = database_time()  # read first: a long run must not make the newest entries look overdue
    pruned = pruned_through()
    pruned_id = pruned.last_id if pruned else 0
    old = _check_old_chain(pruned_id)
    yield from old.findings
    sealed_through = 0
    for link, since, reason in walk():
        if reason:
            yield Finding(str(link), reason)
        elif link.number > (pruned.number if pruned else 0):
            content = content_between(since, link.last_id)
            if problem := content_mismatch(link, content):
                yield Finding(str(link), problem)
            elif content and not (
                link.sealed_at - GRACE <= content.oldest <= content.newest <= link.sealed_at + GRACE
            ):
                yield from _late_link(link, old, accepted=link.number <= late_through)
        sealed_through = link.last_id
    yield from _entries_outside_chain(pruned_id, sealed_through, old, now=now)


def count_unsealed() -> int:
    """Return the number of entries that no link or 0.1.0 seal covers yet."""
    seal = legacy.last_seal()
    last = max(_last_linked_id(), seal.last_id if seal else 0)
    return MutationAttempt.objects.filter(id__gt=last).count()


def is_chain_intact() -> bool:
    """Whether the newest link is authentic, and background verification last found no problem.

    Sealing stops if the newest link is not authentic.
    """
    newest = Link.objects.order_by("-number").first()
    is_broken = Verification.objects.exclude(broken="").exists()
    return not is_broken and (newest is None or is_authentic(newest))


def last_verified_at() -> datetime | None:
    """Return when the last complete verification round started."""
    return Verification.objects.values_list("whole_at", flat=True).first()


def unsealed_since() -> datetime | None:
    """Return when the oldest unsealed entry was written."""
    newest = Link.objects.order_by("-number").first()
    entries = MutationAttempt.objects.filter(id__gt=newest.last_id if newest else 0).order_by("id")
    return entries.values_list("recorded_at", flat=True).first()


def chain_needs_fallback_key() -> bool:
    """Whether the current key alone cannot verify the chain and its prunes."""
    newest, pruned = Link.objects.order_by("-number").first(), pruned_through()
    return bool(
        (newest and not (is_current_key(newest.key_id) and is_authentic(newest)))
        or (pruned and pruned.digest not in signed_digests(current_key_only=True))
        or depends_on_fallback_key(pruned=pruned)
    )


def _last_linked_id() -> int:
    return Link.objects.aggregate(last=Max("last_id"))["last"] or 0


def _check_old_chain(pruned_id: int) -> _OldChain:
    last = legacy.last_seal()
    if last is None:
        return _OldChain()
    check = legacy.check_seals(after=pruned_id, pruned_id=pruned_id)
    carried = [span for spans in carried_spans().values() for span in spans]
    verified = legacy.merge([*check.verified, *carried])
    broken = [(seal.first_id - 1, seal.last_id) for seal, _ in check.broken]
    old = _OldChain(checked=legacy.merge([*verified, *broken]))
    for seal, reason in check.broken:
        old.findings.append(Finding(f"{seal}, sealed {seal.sealed_at:%F %T}", reason))
    for reason, spans in check.unchecked.items():
        for after, through in spans:
            if not legacy.covers(verified, (after, through)):
                # Entries that a link covers pass or fail by whether that link was made in time.
                fails = reason == legacy.KEY_MISSING and through > _last_linked_id()
                old.findings.append(Finding(f"entries {after + 1} to {through}", reason, fails))
    if legacy.covers(verified, (last.last_id - 1, last.last_id)):
        old.tail = legacy.unsealed_tail(last)
    return old


def _late_link(link: Link, old: _OldChain, *, accepted: bool) -> Iterator[Finding]:
    entries = MutationAttempt.objects.filter(id__range=(link.first_id, link.last_id))
    entries = entries.exclude(_within(*old.checked))
    on_time = Q(recorded_at__range=(link.sealed_at - GRACE, link.sealed_at + GRACE))
    yield from _summary(entries.filter(~on_time, _within(old.tail)), TAIL, is_broken=False)
    entries = entries.exclude(_within(old.tail))
    late = entries.exclude(on_time)
    before_upgrade = late.filter(recorded_at__range=(legacy.installed_at(), legacy.upgraded_at()))
    yield from _summary(before_upgrade, NO_SEAL, is_broken=False)
    if not accepted and late.exists():
        times = entries.aggregate(oldest=Min("recorded_at"), newest=Max("recorded_at"))
        yield Finding(
            str(link),
            f"its entries are dated {times['oldest']:%F %T} to {times['newest']:%F %T}, too far"
            " from its own time: sealing was delayed, links were deleted, or an"
            " entry's timestamp is wrong",
        )


def _entries_outside_chain(
    pruned_through: int, sealed_through: int, old: _OldChain, *, now: datetime
) -> Iterator[Finding]:
    """Report entries with impossible ids, and entries that are overdue for sealing."""
    entries = MutationAttempt.objects
    unsealed = entries.filter(id__gt=sealed_through)
    overdue = unsealed.exclude(recorded_at__range=(now - GRACE, now + GRACE))
    overdue = overdue.exclude(_within(*old.checked))
    misplaced = {
        "their ids are below the first valid id": entries.filter(id__lte=pruned_through),
        "their ids were never issued": unsealed.filter(id__gt=last_issued_id()),
        f"they have been unsealed for more than {GRACE}": overdue.exclude(_within(old.tail)),
    }
    for reason, rows in misplaced.items():
        yield from _summary(rows, reason)
    yield from _summary(overdue.filter(_within(old.tail)), TAIL, is_broken=False)


def _within(*spans: legacy.Span) -> Q:
    return Q(*(Q(id__gt=after, id__lte=through) for after, through in spans), _connector=Q.OR)


def _summary(
    entries: QuerySet[MutationAttempt], reason: str, *, is_broken: bool = True
) -> Iterator[Finding]:
    totals = entries.aggregate(count=Count("id"), first=Min("id"), last=Max("id"))
    if totals["count"]:
        subject = f"{totals['count']} entries ({totals['first']} to {totals['last']})"
        yield Finding(subject, reason, is_broken)
