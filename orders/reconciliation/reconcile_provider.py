"""Reconcile with a provider: compare a time of its payments with ours, beginning at its list.

What the provider has and we know differently is settled or taken over, as if we had just heard of
it; what cannot be explained is told, for a person. Never sends.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta
from functools import partial

import structlog
from django.db.models import F

from orders.anomalies.anomaly_kinds import NOT_AT_THE_PROVIDER, NOT_COMPARED, ORDER_DIFFERED
from orders.base.keywords import renamed
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, Order
from orders.payments.outcomes.accounts import account_of
from orders.reconciliation.compare_payment import compare_older_payment, compare_payment
from orders.reconciliation.differences import Comparison, Difference

log = structlog.get_logger(__name__)

# By how much the provider may have a payment earlier or later than we have sent it.
SLACK = timedelta(hours=1)


@renamed(so_far="counts")
def reconcile_provider(
    *,
    merchant: Merchant,
    handler: str,
    begin: datetime,
    end: datetime,
    actor: str,
    counts: Comparison,
) -> Iterator[Difference]:
    """Yield what differs between a provider's payments of a time and ours, mending what can be.

    `counts` grows as payments are read. A second comparison finds nothing new, unless something
    happened in between. Charges of ours are looked for in the list up to an hour before its end;
    those after that belong to the comparison that begins there.

    Raises:
        ProviderUnreadable: the list could not be read to its end; what was found stands.
    """
    references, synced = set[str](), set[str]()
    provider = handler_for(handler, merchant)
    for payment in provider.payments_made(begin - 2 * SLACK, end):
        references.add(payment.reference)
        if payment.made_at and payment.made_at < begin:
            continue  # it was compared before
        counts.read += 1
        counts.ours += payment.is_made_for(merchant.id)
        compare = partial(compare_payment, merchant, handler, payment, actor=actor)
        for difference in noted(merchant, payment.reference, compare):
            if difference.kind == ORDER_DIFFERED:
                synced.add(payment.reference)
            yield difference
    # Of older payments too, an event about them may have been lost; and the list shows no disputes.
    changed = set(provider.payments_reversed(begin, end))
    changed |= _not_known_to_have_ended(
        merchant, handler, set(provider.reservations_ended(begin, end))
    )
    yield from compare_older(merchant, handler, changed - synced - {""}, actor=actor)
    account_of(provider)  # while the key is there to ask with: it may be replaced tomorrow
    yield from _missing(merchant, handler, references, begin=begin, end=end)


def _not_known_to_have_ended(merchant: Merchant, handler: str, references: set[str]) -> set[str]:
    """Leave out the payments whose order knows that their money is not reserved any more."""
    orders = Order.objects.filter(
        merchant=merchant, payment_handler=handler, payment_reference__in=references
    )
    ended_orders = orders.exclude(payment_status=Order.Payment.AUTHORIZED)
    return references - set(ended_orders.values_list("payment_reference", flat=True))


def compare_older(
    merchant: Merchant, handler: str, references: Iterable[str], *, actor: str
) -> Iterator[Difference]:
    """Yield what has become of payments that may be of another day, taking it over."""
    for reference in references:
        compare = partial(compare_older_payment, merchant, handler, reference, actor=actor)
        yield from noted(merchant, reference, compare)


def noted(
    merchant: Merchant, reference: str, compare: Callable[[], Difference | None]
) -> Iterator[Difference]:
    """Compare one payment; whatever goes wrong with it, the others are still compared."""
    try:
        difference = compare()
    except Exception:
        log.exception("payment_not_compared", merchant=merchant.id, reference=reference)
        difference = Difference(
            kind=NOT_COMPARED,
            reference=reference,
            detail="The payment could not be reconciled. See the log for details.",
        )
    if difference is not None:
        log.warning(
            "provider_differs",
            merchant=merchant.id,
            kind=difference.kind,
            reference=difference.reference,
            mended=difference.mended,
        )
        yield difference


def _missing(
    merchant: Merchant, handler: str, references: set[str], *, begin: datetime, end: datetime
) -> Iterator[Difference]:
    """Yield the charges that we have for made and that are not in the provider's list."""
    charges = Operation.objects.filter(
        merchant=merchant,
        handler=handler,
        type=Operation.Type.CHARGE,
        status=Operation.Status.SUCCEEDED,
        retry_count=0,
        # What was taken up after the database had lost it may have been made on another day.
        root_id=F("id"),
        created_at__gte=begin - SLACK,
        submitted_at__lt=end - SLACK,
    )
    for operation in charges.order_by("submitted_at").iterator():
        if operation.reference not in references:
            yield Difference(
                kind=NOT_AT_THE_PROVIDER,
                reference=operation.reference,
                operation_id=operation.id,
                order_id=operation.order_id or "",
                detail=(
                    "The provider does not list this payment. Check whether the merchant's key"
                    " belongs to another account."
                ),
            )
