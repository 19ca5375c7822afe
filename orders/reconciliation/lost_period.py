"""Read the period that a restore has lost from one provider.

Progress is saved after each slice, so an interrupted run resumes where it stopped.
"""

from __future__ import annotations

from collections.abc import Iterator
from copy import copy
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from django.conf import settings
from django.db import transaction
from django.db.models import Exists, Q, QuerySet

from idempotency.rows import write
from orders.anomalies.anomaly_kinds import NOT_RECONCILED
from orders.clock import database_now
from orders.core import locks
from orders.handlers import look_up_request
from orders.handlers.base import Outcome, ProviderUnreadable, Result
from orders.handlers.registry import handler_for, label_of
from orders.models import ExternalMovement, Merchant, Operation, Order, UnreadPeriod
from orders.payments.outcomes import absences
from orders.payments.settle import settle_locked
from orders.reconciliation.discrepancies import Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_older
from orders.reconciliation.record_reconciliation import record_reconciliation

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


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The result of reconciling one slice."""

    until: datetime
    read: int
    findings: list[Discrepancy]


class ReconciliationIncomplete(Exception):
    """The period cannot be read yet. `expected_at` is set if only time has to pass."""

    def __init__(self, message: str, *, expected_at: datetime | None = None) -> None:
        super().__init__(message)
        self.expected_at = expected_at


def read_period(period: UnreadPeriod, *, actor: str) -> Iterator[Progress]:
    """Reconcile the period slice by slice. Every orphan is held before its slice counts as read.

    Raises:
        ReconciliationIncomplete: the provider's list is incomplete, belongs to another account, or
            does not cover the lost period yet.
    """
    merchant = as_closed(period)
    list_end = _listed_until(merchant, period)
    _check_account(merchant, period.handler)
    is_paused = Exists(UnreadPeriod.objects.filter(id=period.id))  # unless another run has read it
    operations = merchant.operations.filter(is_paused, handler=period.handler)
    assume_submitted(merchant, operations, actor=actor)
    begin, now = period.read_until or period.since, database_now()
    while (until := begin + SLICE) < min(now, list_end or now):
        yield _read_slice(merchant, period.handler, begin, until, actor=actor)
        UnreadPeriod.objects.filter(id=period.id).update(read_until=until)
        begin = until
    # The last slice has no end, since the database's clock may be behind.
    last = _read_slice(merchant, period.handler, begin, list_end or until + FOREVER, actor=actor)
    # Providers list payments by creation time, and do not resend delivered events. An unreadable
    # older payment does not keep the provider paused, because no new charge depends on it.
    orders = merchant.orders.filter(UNFINISHED, payment_handler=period.handler)
    references = set(orders.values_list("payment_reference", flat=True))
    older = reconcile_older(merchant, period.handler, references, actor=actor)
    yield Progress(until=now, read=last.read + len(references), findings=[*last.findings, *older])


def as_closed(period: UnreadPeriod) -> Merchant:
    """Return the merchant as it was while closed, for which lost payouts are found too."""
    merchant = copy(period.merchant)
    merchant.restored_since, merchant.closed_at = period.since, period.closed_at
    return merchant


def assume_submitted(merchant: Merchant, operations: QuerySet[Operation], *, actor: str) -> None:
    """Keep the queued ones from being sent. Freezing or closing a card must still happen."""
    queued = operations.filter(status=Operation.Status.ACCEPTED)
    queued = queued.exclude(type__in=[Operation.Type.FREEZE, Operation.Type.CLOSE])
    for operation_id in queued.values_list("id", flat=True):
        _assume_submitted(operation_id, merchant, actor=actor)


def _listed_until(merchant: Merchant, period: UnreadPeriod) -> datetime | None:
    """Return where a lagging list ends. Raises `ReconciliationIncomplete` in the lost period."""
    now, label = database_now(), label_of(period.handler)
    try:
        listed = handler_for(period.handler, merchant).listed_until(now)
    except ProviderUnreadable as error:
        raise ReconciliationIncomplete(f"{label}'s lists cannot be read yet: {error}") from error
    if listed >= now:
        return None
    needed = period.closed_at + settings.SARVEX_STALE_AFTER + look_up_request.CLOCK_SLACK
    if listed < needed:
        raise ReconciliationIncomplete(
            f"{label} has listed payments only up to {_utc(listed)}, and the lost period ends at"
            f" {_utc(needed)}.",
            expected_at=now + (needed - listed) + timedelta(minutes=1),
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


def _read_slice(
    merchant: Merchant, handler: str, begin: datetime, end: datetime, *, actor: str
) -> Progress:
    counts = ReconciliationCounts()
    try:
        findings = list(
            record_reconciliation(
                merchant=merchant, handler=handler, begin=begin, end=end, actor=actor, counts=counts
            )
        )
    except ProviderUnreadable as error:
        raise ReconciliationIncomplete(str(error)) from error
    if failed := [finding.reference for finding in findings if finding.kind == NOT_RECONCILED]:
        raise ReconciliationIncomplete(
            f"These payments could not be reconciled: {', '.join(failed)}."
        )
    return Progress(until=end, read=counts.read, findings=findings)


def _check_account(merchant: Merchant, handler: str) -> None:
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
