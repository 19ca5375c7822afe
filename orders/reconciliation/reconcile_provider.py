"""Reconcile a provider's list of payments with Sarvex's records. Never moves money.

Discrepancies are settled or synced as if a webhook had just reported them. Those that remain are
reported for review.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta
from functools import partial

import structlog
from django.db.models import F

from orders.anomalies.anomaly_kinds import MISSING_AT_PROVIDER, NOT_RECONCILED, ORDER_DIFFERED
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, Order
from orders.payments.outcomes.accounts import account_of
from orders.reconciliation.discrepancies import Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_payment import reconcile_older_payment, reconcile_payment

log = structlog.get_logger(__name__)

# The tolerance between Sarvex's submission time and the provider's timestamp.
SLACK = timedelta(hours=1)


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
    the period's last hour, which the next period covers.

    Raises:
        ProviderUnreadable: the list is incomplete. Discrepancies found so far remain valid.
    """
    references, synced = set[str](), set[str]()
    provider = handler_for(handler, merchant)
    for payment in provider.payments_made(begin - 2 * SLACK, end):
        references.add(payment.reference)
        if payment.made_at and payment.made_at < begin:
            continue  # reconciled with the previous period
        counts.read += 1
        counts.ours += payment.is_made_for(merchant.id)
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
    yield from _missing(merchant, handler, references, begin=begin, end=end)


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
    if not merchant.restored_since:  # `after_restore` reports it
        log.warning(
            "provider_differs",
            merchant=merchant.id,
            kind=discrepancy.kind,
            reference=discrepancy.reference,
            mended=discrepancy.repaired,
        )
    yield discrepancy


def _missing(
    merchant: Merchant, handler: str, references: set[str], *, begin: datetime, end: datetime
) -> Iterator[Discrepancy]:
    """Yield the successful charges that are missing from the provider's list."""
    charges = Operation.objects.filter(
        merchant=merchant,
        handler=handler,
        type=Operation.Type.CHARGE,
        status=Operation.Status.SUCCEEDED,
        retry_count=0,
        # A charge recovered after a restore may have been made on another day.
        root_id=F("id"),
        created_at__gte=begin - SLACK,
        submitted_at__lt=end - SLACK,
    )
    for operation in charges.order_by("submitted_at").iterator():
        if operation.reference not in references:
            yield Discrepancy(
                kind=MISSING_AT_PROVIDER,
                reference=operation.reference,
                operation_id=operation.id,
                order_id=operation.order_id or "",
                detail=(
                    "The provider does not list this payment. Check whether the merchant's key"
                    " belongs to another account."
                ),
            )
