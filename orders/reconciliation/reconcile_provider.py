"""Reconcile a provider's list of payments with Sarvex's records. Never moves money.

Discrepancies are settled or synced as if a webhook had just reported them. Those that remain are
reported for review.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta
from functools import partial

import structlog
from django.db.models import F, QuerySet

from orders.anomalies.anomaly_kinds import MISSING_AT_PROVIDER, NOT_RECONCILED, ORDER_DIFFERED
from orders.handlers.base import ProviderPayment, ProviderUnreadable
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, Order
from orders.payments.outcomes.accounts import account_of
from orders.reconciliation.discrepancies import POSTPONED, Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_payment import (
    MATCHED_FIELDS,
    matches,
    reconcile_older_payment,
    reconcile_payment,
)

log = structlog.get_logger(__name__)

# The tolerance between Sarvex's submission time and the provider's timestamp.
SLACK = timedelta(hours=1)
MAX_QUEUE_TIME = timedelta(days=7)  # of a charge that is still checked
BATCH_SIZE = 500


def reconcile_provider(
    *,
    merchant: Merchant,
    handler: str,
    begin: datetime,
    end: datetime,
    actor: str,
    counts: ReconciliationCounts,
) -> Iterator[Discrepancy]:
    """Yield a period's discrepancies, and sync them where possible. Safe to repeat.

    `counts` is updated as payments are read. The check for charges missing at the provider skips
    the period's last hour and the charges submitted during the run, which later runs cover.

    Raises:
        ProviderUnreadable: the list is incomplete. Discrepancies found so far remain valid.
    """
    charges = _charges_in(merchant, handler, begin=begin, end=end)
    # Only a charge that has succeeded before the list is requested must be in it. No timestamp
    # proves that order: `settled_at` has a web server's clock, and the list has the provider's.
    statuses = dict(charges.values_list("id", "status"))
    references, synced = set[str](), set[str]()
    provider = handler_for(handler, merchant)
    for batch in _batches(provider.payments_made(begin - 2 * SLACK, end)):
        references.update(payment.reference for payment in batch)
        # The others were reconciled with the previous period.
        payments = [payment for payment in batch if (payment.made_at or begin) >= begin]
        counts.read += len(payments)
        counts.ours += sum(payment.is_made_for(merchant.id) for payment in payments)
        for payment in _unmatched(merchant, handler, payments):
            reconcile = partial(reconcile_payment, merchant, handler, payment, actor=actor)
            for discrepancy in try_reconcile(merchant, payment.reference, reconcile):
                if discrepancy.kind == ORDER_DIFFERED:
                    synced.add(payment.reference)
                yield discrepancy
    # Events about older payments can be lost too, and the payment list shows no disputes.
    changed = set(provider.payments_reversed(begin, end))
    changed |= _exclude_ended_authorisations(
        merchant, handler, set(provider.reservations_ended(begin, end))
    )
    yield from reconcile_older(merchant, handler, changed - synced - {""}, actor=actor)
    account_of(provider)  # store the account id now, before the key can be replaced
    succeeded = charges.filter(status=Operation.Status.SUCCEEDED).order_by("submitted_at")
    for charge in succeeded.values_list("id", "reference", "order_id", "created_at", named=True):
        if charge.reference in references or charge.id not in statuses:
            continue  # a charge that was submitted during the run is in a period that has not ended
        # A restore can misdate the submission of a queued charge. No later period has either kind.
        was_queued = charge.created_at < begin - 2 * SLACK
        if was_queued or statuses[charge.id] != Operation.Status.SUCCEEDED:
            yield from reconcile_older(merchant, handler, [charge.reference], actor=actor)
            continue
        yield Discrepancy(
            kind=MISSING_AT_PROVIDER,
            reference=charge.reference,
            operation_id=charge.id,
            order_id=charge.order_id or "",
            detail=(
                "The provider does not list this payment. Check whether the merchant's key"
                " belongs to another account."
            ),
        )


def _batches(payments: Iterable[ProviderPayment]) -> Iterator[list[ProviderPayment]]:
    """Unlike `itertools.batched`, also yield the last payments of a list that breaks off."""
    batch: list[ProviderPayment] = []
    try:
        for payment in payments:
            batch.append(payment)
            if len(batch) == BATCH_SIZE:
                yield batch
                batch = []
    except ProviderUnreadable:
        yield batch
        raise
    yield batch


def _unmatched(
    merchant: Merchant, handler: str, payments: list[ProviderPayment]
) -> Iterator[ProviderPayment]:
    """Leave out the payments that match their orders, and those made outside Sarvex."""
    references = [payment.reference for payment in payments]
    orders = merchant.orders.filter(payment_handler=handler, payment_reference__in=references)
    by_reference = {order.payment_reference: order for order in orders.only(*MATCHED_FIELDS)}
    for payment in payments:
        order = by_reference.get(payment.reference)
        if (not matches(order, payment)) if order else payment.is_made_for(merchant.id):
            yield payment


def _exclude_ended_authorisations(
    merchant: Merchant, handler: str, references: set[str]
) -> set[str]:
    """Exclude payments whose orders already record the end of the authorisation."""
    orders = Order.objects.filter(
        merchant=merchant, payment_handler=handler, payment_reference__in=references
    )
    ended_orders = orders.exclude(payment_status=Order.Payment.AUTHORIZED)
    return references - set(ended_orders.values_list("payment_reference", flat=True))


def reconcile_older(
    merchant: Merchant, handler: str, references: Iterable[str], *, actor: str
) -> Iterator[Discrepancy]:
    """Sync payments that may predate the period, and yield their discrepancies."""
    for reference in references:
        reconcile = partial(reconcile_older_payment, merchant, handler, reference, actor=actor)
        yield from try_reconcile(merchant, reference, reconcile)


def try_reconcile(
    merchant: Merchant, reference: str, compare: Callable[[], Discrepancy | None]
) -> Iterator[Discrepancy]:
    """Reconcile one payment. Report an exception as a discrepancy, so that the run continues."""
    try:
        discrepancy = compare()
    except Exception:
        log.exception("payment_not_compared", merchant=merchant.id, reference=reference)
        discrepancy = Discrepancy(
            kind=NOT_RECONCILED,
            reference=reference,
            detail="The payment could not be reconciled. See the log for details.",
        )
    if discrepancy is None:
        return
    if discrepancy.kind != POSTPONED and not merchant.restored_since:  # `after_restore` reports it
        log.warning(
            "provider_differs",
            merchant=merchant.id,
            kind=discrepancy.kind,
            reference=discrepancy.reference,
            mended=discrepancy.repaired,
        )
    yield discrepancy


def _charges_in(
    merchant: Merchant, handler: str, *, begin: datetime, end: datetime
) -> QuerySet[Operation]:
    """Return the submitted charges whose payments belong in the period's list."""
    return Operation.objects.filter(
        merchant=merchant,
        handler=handler,
        type=Operation.Type.CHARGE,
        retry_count=0,
        # A charge recovered after a restore may have been made on another day.
        root_id=F("id"),
        created_at__gte=begin - MAX_QUEUE_TIME,
        submitted_at__gte=begin - SLACK,
        submitted_at__lt=end - SLACK,
    )
