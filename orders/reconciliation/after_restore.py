"""After a restore, block payments until the lost period is reconciled with the providers.

Three columns of a merchant's row mark it as closed, and the last step of its reconciliation clears
them. After a crash the merchant stays closed, and the next run resumes from the saved position.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from uuid import uuid4

from django.conf import settings
from django.db import transaction
from django.db.models import F, Q, QuerySet, Value
from django.db.models.functions import Least, Now
from django.utils import timezone

from audit.record import record
from idempotency.models import OutboxEvent
from idempotency.rows import write
from orders.accounting.shipping_holds import Code
from orders.anomalies.anomaly_kinds import NOT_RECONCILED
from orders.clock import database_now
from orders.core import audit_entries, locks
from orders.core.events import ORDER_INTENT
from orders.core.noted_holds import announce_later
from orders.core.order_serials import skip_lost_numbers
from orders.core.revocation_log import Kind
from orders.handlers import look_up_request
from orders.handlers.base import Outcome, ProviderUnreadable, Result
from orders.handlers.registry import (
    configured_handlers,
    handler_for,
    known_handlers,
    label_of,
    schema_of,
)
from orders.models import (
    ExternalMovement,
    Merchant,
    MerchantEventStream,
    Operation,
    Order,
    Revocation,
    UnreadPeriod,
)
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.payments.outcomes import absences
from orders.payments.settle import settle_locked
from orders.reconciliation.check_journal import check_journal
from orders.reconciliation.check_mandates import check_mandates
from orders.reconciliation.discrepancies import Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_older
from orders.reconciliation.record_reconciliation import record_reconciliation
from orders.reconciliation.restored_mandates import (
    mark_counted,
    review_mandates,
    uncounted_payments,
)
from orders.reconciliation.restored_stores import recheck_stores, search_before_creating

# Progress is saved after each slice of the lost period.
SLICE = timedelta(hours=6)
# Longer than any clock error.
FOREVER = timedelta(days=3650)
UNFINISHED = Q(payment_status=Order.Payment.AUTHORIZED) | Q(
    external_movements__status__in=[
        ExternalMovement.Status.PENDING,
        ExternalMovement.Status.INQUIRY,
        ExternalMovement.Status.OPEN,
    ]
)
POSSIBLY_SUBMITTED = Outcome(
    result=Result.UNKNOWN,
    code="restored",
    message=(
        "After a database restore, it is not known whether this operation was submitted or"
        " cancelled. The outcome is being checked with the provider."
    ),
)
CLOSED_AGAIN = "Another run of after_restore has closed the merchant again."
# More events than one merchant has in a second.
MAX_EVENTS_PER_SECOND = 1_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The result of reconciling one slice."""

    until: datetime
    read: int
    findings: list[Discrepancy]


class ReconciliationIncomplete(Exception):
    """Reconciliation could not finish, so the merchant stays closed."""


def close_merchants(since: datetime, *, actor: str, now: datetime) -> int:
    """Close every merchant until it is reconciled from `since` on. Return how many are closed.

    A merchant that is already closed keeps its progress only up to `since`, because it may have
    been open in the newly lost period. Event and order numbers of that period are never reused.
    """
    begins = since - MAX_CLOCK_SKEW
    with transaction.atomic(durable=True):
        merchants = Merchant.objects.order_by("id").select_for_update(no_key=True)
        ids = list(merchants.values_list("id", flat=True))
        Merchant.objects.filter(id__in=ids).update(
            # LEAST ignores NULL.
            restored_since=Least("restored_since", Value(begins)),
            compared_until=Least("compared_until", Value(begins)),
            closed_at=Now(),
        )
        Revocation.objects.create(
            id=uuid4(), kind=Kind.LOCK_DOWN, details={}, is_pending=True, is_copied=True
        )
        search_before_creating(ids)
        skip_lost_numbers(ids, since=begins, now=now)
        skipped = _skip_event_numbers(ids, lost=now - begins)
        facts = {"since": since.isoformat(), "event_numbers_skipped": skipped}
        record(
            [
                audit_entries.change_entry(
                    "close_after_restore",
                    actor=actor,
                    now=now,
                    facts=facts,
                    merchant_id=merchant_id,
                )
                for merchant_id in ids
            ]
        )
    return closed_merchants().count()


def _skip_event_numbers(merchant_ids: list[str], *, lost: timedelta) -> int:
    """Advance event sequence numbers past any lost ones, and return the size of the gap.

    A merchant resumes after the last number that it received, which may be from the lost period.
    """
    skipped = max(int(lost.total_seconds()), 0) * MAX_EVENTS_PER_SECOND
    streams = [MerchantEventStream(merchant_id=merchant_id) for merchant_id in merchant_ids]
    MerchantEventStream.objects.bulk_create(streams, ignore_conflicts=True)
    MerchantEventStream.objects.update(last_sequence=F("last_sequence") + skipped)
    return skipped


def closed_merchants() -> QuerySet[Merchant]:
    """Return the merchants that are not reconciled yet."""
    return Merchant.objects.exclude(restored_since=None).order_by("id")


def time_to_wait() -> timedelta:
    """Return how long requests sent before the closing may still take to reach a provider."""
    newest = closed_merchants().order_by("-closed_at").values_list("closed_at", flat=True).first()
    if newest is None:
        return timedelta(0)
    left: timedelta = newest + settings.SARVEX_STALE_AFTER - database_now()
    return max(timedelta(0), left)


def reconcile_merchant(
    merchant: Merchant, *, actor: str, skip: Collection[str] = (), suspend_mandates: bool = False
) -> Iterator[Progress]:
    """Reconcile a closed merchant's payments slice by slice, and let it move money again.

    Every orphan is held before the slice counts as reconciled. The handlers in `skip` are not
    reconciled, which the audit log records. The last `Progress` names the active mandates.

    Raises:
        ReconciliationIncomplete: the provider's list is incomplete, belongs to another account, or
            does not cover the lost period yet.
    """
    handlers = [name for name in _handlers_of(merchant) if name not in skip]
    # Where each provider's lists end; None if they are up to date.
    listed = {name: listed_until(merchant, name) for name in handlers}
    for handler in handlers:
        check_account(merchant, handler)
    waiting = Operation.objects.filter(merchant=merchant, status=Operation.Status.ACCEPTED)
    # Freezing or closing a card is safe to repeat, and must still happen.
    waiting = waiting.exclude(type__in=[Operation.Type.FREEZE, Operation.Type.CLOSE])
    for operation_id in waiting.values_list("id", flat=True):
        _assume_submitted(operation_id, merchant, actor=actor)
    begin = merchant.compared_until
    assert begin is not None, "a closed merchant has a reconciliation cursor"
    now, is_last = database_now(), False
    while not is_last:
        until = begin + SLICE
        is_last = until >= now + MAX_CLOCK_SKEW
        progress = reconcile_slice(merchant, listed, begin, until, is_last=is_last, actor=actor)
        same = Merchant.objects.filter(id=merchant.id, closed_at=merchant.closed_at)
        # A later run may skip nothing, so only a slice of every provider counts as compared.
        if not (same.exists() if skip else same.update(compared_until=until)):
            raise ReconciliationIncomplete(CLOSED_AGAIN)
        yield progress
        begin = until
    last = reconcile_unfinished(merchant, handlers, until=begin, actor=actor)
    last.findings.extend(check_mandates(merchant))
    last.findings.extend(check_journal(merchant))
    last.findings.extend(review_mandates(merchant, suspend=suspend_mandates, actor=actor))
    last.findings.extend(uncounted_payments(merchant))
    yield last
    _queue_skipped_providers(merchant, skip, actor=actor)
    _open(merchant, skipped=sorted(skip), actor=actor)


def _queue_skipped_providers(merchant: Merchant, skip: Collection[str], *, actor: str) -> None:
    """Queue the skipped providers for a worker. Mandates can resume once none is left."""
    assert merchant.restored_since is not None, "only closed merchants are compared"
    assert merchant.closed_at is not None
    for handler in set(_handlers_of(merchant)).intersection(skip):
        UnreadPeriod.objects.get_or_create(
            merchant=merchant,
            handler=handler,
            since=merchant.restored_since,
            closed_at=merchant.closed_at,
        )
    if not UnreadPeriod.objects.filter(merchant=merchant).exists():
        mark_counted(merchant, actor=actor)


def _handlers_of(merchant: Merchant) -> list[str]:
    """Return the handlers through which the merchant may have moved money in the lost period."""
    configured = configured_handlers(merchant.id)
    rows = merchant.provider_credentials.exclude(sealed={}, updated_at__lt=merchant.restored_since)
    stored = set(rows.values_list("handler", flat=True))
    return [
        name
        for name in known_handlers()
        if name in configured
        or schema_of(name) is None  # Sarvex cannot see whether it is configured
        or (name in stored and merchant.operations.filter(handler=name).exists())
    ]


def listed_until(merchant: Merchant, handler: str) -> datetime | None:
    """Return where a lagging list ends. Raises `ReconciliationIncomplete` in the lost period."""
    assert merchant.closed_at is not None, "only closed merchants are compared"
    now, label = database_now(), label_of(handler)
    try:
        listed = handler_for(handler, merchant).listed_until(now)
    except ProviderUnreadable as error:
        raise ReconciliationIncomplete(f"{label}'s lists cannot be read yet: {error}") from error
    if listed >= now:
        return None
    needed = merchant.closed_at + settings.SARVEX_STALE_AFTER + look_up_request.CLOCK_SLACK
    if listed < needed:
        expected = now + (needed - listed) + timedelta(minutes=1)
        raise ReconciliationIncomplete(
            f"{label} has listed payments only up to {_utc(listed)}, and the lost period ends at"
            f" {_utc(needed)}. At its current delay, run after_restore again at {_utc(expected)}."
        )
    return listed


def _utc(moment: datetime) -> str:
    return f"{moment.astimezone(UTC):%F %H:%M} UTC"


@transaction.atomic(durable=True)
def _assume_submitted(operation_id: str, merchant: Merchant, *, actor: str) -> None:
    """Mark a queued operation for a lookup instead of submitting it.

    It may have been submitted or cancelled at any time in the lost period.
    """
    operation = locks.operation(operation_id)
    if operation.status != Operation.Status.ACCEPTED:
        return
    operation.begin()
    operation.submitted_at = merchant.closed_at
    operation.provider_sent_at = merchant.restored_since
    operation.credentials = handler_for(operation.handler, merchant).credentials
    write([operation])
    settle_locked(operation, POSSIBLY_SUBMITTED, actor=actor, now=database_now())


def reconcile_slice(
    merchant: Merchant,
    listed: dict[str, datetime | None],
    begin: datetime,
    until: datetime,
    *,
    is_last: bool,
    actor: str,
) -> Progress:
    """Reconcile one slice; the last one has no end, since the database's clock may be behind."""
    slice_end = until + FOREVER if is_last else until
    counts = ReconciliationCounts()
    findings: list[Discrepancy] = []
    for handler, list_end in listed.items():
        end = min(slice_end, list_end or slice_end)
        if end <= begin:
            continue
        try:
            findings += record_reconciliation(
                merchant=merchant, handler=handler, begin=begin, end=end, actor=actor,
                counts=counts,
            )  # fmt: skip
        except ProviderUnreadable as error:
            raise ReconciliationIncomplete(str(error)) from error
    if unreconciled := [
        finding.reference for finding in findings if finding.kind == NOT_RECONCILED
    ]:
        raise ReconciliationIncomplete(
            f"These payments could not be reconciled: {', '.join(unreconciled)}."
        )
    return Progress(until=until, read=counts.read, findings=findings)


def reconcile_unfinished(
    merchant: Merchant, handlers: list[str], *, until: datetime, actor: str
) -> Progress:
    """Reconcile older payments that were authorised, being refunded or disputed at the backup.

    Providers list payments by creation time, and do not resend delivered events. An unreadable
    payment does not keep the merchant closed, because no new charge depends on it.
    """
    findings: list[Discrepancy] = []
    read = 0
    for handler in handlers:
        orders = Order.objects.filter(UNFINISHED, merchant=merchant, payment_handler=handler)
        references = set(orders.values_list("payment_reference", flat=True))
        findings += reconcile_older(merchant, handler, references, actor=actor)
        read += len(references)
    return Progress(until=until, read=read, findings=findings)


def check_account(merchant: Merchant, handler: str) -> None:
    """Raise `ReconciliationIncomplete` unless the provider has the merchant's newest payment.

    Otherwise, listing a different account would succeed without verifying any payment.
    """
    orders = Order.objects.filter(merchant=merchant, payment_handler=handler)
    references = orders.order_by("-created_at", "-id").values_list("payment_reference", flat=True)
    reference = references.first()
    provider = handler_for(handler, merchant)
    if reference and not provider.proof.absence:
        # Such a handler reads stored events, which say nothing about the current credentials.
        charges = Operation.objects.filter(merchant=merchant, handler=handler, reference=reference)
        charge = charges.exclude(credentials="").first()
        if problem := charge and absences.account_mismatch_code(charge, provider):
            raise ReconciliationIncomplete(
                f"{label_of(handler)} cannot be reconciled, because"
                f" {absences.INCONCLUSIVE_REASONS[problem]}."
            )
    elif reference and provider.read_payment(reference) is None:
        raise ReconciliationIncomplete(
            f"Could not retrieve {reference} from {label_of(handler)}. Check that the provider is"
            " reachable and that the merchant's key does not belong to another account."
        )


@transaction.atomic(durable=True)
def _open(merchant: Merchant, *, skipped: list[str], actor: str) -> None:
    """Reopen the merchant, hold its unshipped orders, and make the deferred work due now."""
    locked = locks.merchant(merchant.id)
    assert locked is not None, "merchants are never deleted"
    if locked.closed_at != merchant.closed_at:
        raise ReconciliationIncomplete(CLOSED_AGAIN)
    # An event older than three days is dead-lettered at its first failure.
    waits = Q(parked_at=None) | Q(parked_at__gte=locked.closed_at)
    OutboxEvent.objects.filter(
        waits, merchant=merchant.id, topic=ORDER_INTENT, delivered_at=None
    ).update(due_at=Now(), parked_at=None)
    announce_later(locked.orders.all(), Code.RESTORED)
    recheck_stores(locked)
    Merchant.objects.filter(id=locked.id).update(
        lost_since=Least("lost_since", F("restored_since") + MAX_CLOCK_SKEW),
        lost_until=timezone.now(),  # by the clock that dates orders
        restored_since=None,
        compared_until=None,
        closed_at=None,
    )
    now = database_now()
    since = merchant.restored_since and merchant.restored_since.isoformat()
    facts = {"since": since, **({"skipped_handlers": skipped} if skipped else {})}
    entry = audit_entries.change_entry(
        "open_after_restore", actor=actor, now=now, facts=facts, merchant_id=merchant.id
    )
    record([entry])
