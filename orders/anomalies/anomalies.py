"""Detect anomalies by querying the current state of the database.

Kinds that only reconciliation can detect are read from its stored findings.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from functools import partial
from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, F, OuterRef, Q, QuerySet, Subquery

from orders.anomalies import anomaly_kinds
from orders.anomalies.anomaly_kinds import (
    CHARGE_WITHOUT_ORDER,
    INDETERMINATE,
    KINDS,
    LIKELY_DUPLICATE,
    LOOKBACK,
    MAX_RELATED,
    ORPHAN_CHARGE,
    OVERCAPTURED,
    OVERLAPPING_REFUND,
    PROVIDER_DIFFERS,
    REFUND_NEEDS_FUNDS,
    TWO_CHARGES,
    TWO_ORDERS,
    TWO_PAYMENTS,
    Anomaly,
    Page,
)
from orders.anomalies.duplicate_anomalies import likely_duplicates
from orders.anomalies.duplicate_payouts import likely_duplicate_payouts
from orders.anomalies.findings import (
    checked_until,
    reconciliation_finder,
    without_closed,
    without_intended,
)
from orders.anomalies.likely_duplicates import HOLDS_FUNDS, IN_CURRENT_STORE, paid_orders_for
from orders.anomalies.matching_orders import DAY, NUMBERED_BY_MERCHANT
from orders.anomalies.operation_anomalies import (
    charges_without_orders,
    stuck_indeterminate,
    stuck_submitting,
    two_charges,
    waiting_too_long,
)
from orders.anomalies.overspent_mandates import overspent_mandates
from orders.anomalies.spending_anomalies import (
    failing_card_writes,
    late_payouts,
    late_spending,
    late_writes,
    orphan_payouts,
    unapproved_card_spending,
)
from orders.anomalies.store_anomalies import negative_stock, stores_not_syncing, unsynced_orders
from orders.anomalies.unconfirmed_events import unconfirmed_events
from orders.base.inline import Inline
from orders.core.messages.wording import provider_name
from orders.core.mode_filters import IS_COUNTED
from orders.core.pending import amounts_unfunded, unfunded_refunds
from orders.core.purchase_status.warnings import top_up_warning
from orders.currencies import format_amount
from orders.models import ExternalMovement, Finding, Operation, Order, OrphanCharge
from orders.models.compiled import rows_of, time_parameter
from orders.search.merchant_scope import IsAnyOf, Merchants, is_among, owned_by


def anomalies(
    merchant_id: str | None = None,
    *,
    now: datetime,
    kinds: tuple[str, ...] = KINDS,
    before: tuple[datetime, str] | None = None,
    limit: int = 100,
    rescan: bool = False,
) -> list[Anomaly]:
    """Return anomalies of one merchant or all, newest first, from the cursor `before` (time, id).

    Each kind is read from a selective index. Likely duplicates and double payments come from the
    stored findings, plus a check of the orders since the latest scan. Closed findings are omitted.

    The periodic scan passes `rescan`, which checks all orders of the last seven days and includes
    closed findings.
    """
    results: list[Anomaly] = []
    while True:
        page = Page(merchant_id=merchant_id, now=now, before=before, limit=limit, rescan=rescan)
        found = [anomaly for kind in kinds for anomaly in FINDERS[kind](page)]
        rows = sorted(found, key=lambda anomaly: (anomaly.at, anomaly.id), reverse=True)[:limit]
        results += without_intended(rows if rescan else without_closed(rows))
        if len(rows) < limit or len(results) >= limit:
            return results[:limit]
        before = (rows[-1].at, rows[-1].id)


def _two_orders(page: Page) -> list[Anomaly]:
    earlier = Order.objects.filter(
        IS_COUNTED,
        merchant=OuterRef("merchant"),
        idempotency_key=OuterRef("idempotency_key"),
        generation__lt=OuterRef("generation"),
        created_at__gt=OuterRef("created_at") - DAY,
    )
    rows = Order.objects.filter(IS_COUNTED, Exists(earlier), generation__gt=Inline(0))
    return [
        _order_anomaly(
            order,
            TWO_ORDERS,
            "The same idempotency key created a second order within 24 hours.",
            others=Order.objects.filter(
                merchant_id=order.merchant_id,
                idempotency_key=order.idempotency_key,
                generation__lt=order.generation,
                created_at__gt=order.created_at - DAY,
            ),
        )
        for order in page.of(rows, kind=TWO_ORDERS, time="created_at")
    ]


def _two_payments(page: Page) -> list[Anomaly]:
    since = page.now - LOOKBACK
    if checked := checked_until(page, TWO_PAYMENTS):
        merchants = [page.merchant_id] if page.merchant_id else None
        ids = rows_of(_known_or_new_payments, merchants, since=since, checked=checked)
        if not ids:
            return []
        rows = Order.objects.filter(is_among("pk", [pk for (pk,) in ids]))
    else:
        rows = _repeated_payments(since)
    return [_payments_for(order) for order in page.of(rows, kind=TWO_PAYMENTS, time="created_at")]


def _known_or_new_payments(merchants: Merchants) -> QuerySet[Order, Any]:
    own = owned_by(merchants)
    known = Finding.present().filter(own, kind=Inline(TWO_PAYMENTS)).values("subject")
    newer = Order.objects.filter(own, created_at__gt=time_parameter("checked")).values("pk")
    rows = _repeated_payments(time_parameter("since"))
    is_candidate = IsAnyOf(F("pk"), ArraySubquery(known.union(newer, all=True)))
    return rows.filter(is_candidate).order_by().values_list("pk")


def _repeated_payments(since: datetime) -> QuerySet[Order]:
    earlier = Order.objects.filter(
        HOLDS_FUNDS,
        NUMBERED_BY_MERCHANT | IN_CURRENT_STORE,
        merchant=OuterRef("merchant"),
        merchant_order_id=OuterRef("merchant_order_id"),
        merchant_order_id__isnull=False,  # lets PostgreSQL use the partial index
        created_at__lt=OuterRef("created_at"),
    )
    rows = Order.objects.filter(
        HOLDS_FUNDS,
        NUMBERED_BY_MERCHANT,
        merchant_order_id__isnull=False,
        created_at__gt=since,
    )
    # A subquery per row: a join would read every order that has a merchant order id.
    return rows.alias(before_id=Subquery(earlier.values("pk")[:1])).exclude(before_id=None)


def _payments_for(order: Order) -> Anomaly:
    earlier_payments = paid_orders_for(order.merchant_id, str(order.merchant_order_id)).filter(
        created_at__lt=order.created_at
    )
    payments = " and ".join(
        f"{paid.payment_reference} ({format_amount(paid.amount_total, paid.currency)})"
        for paid in [*earlier_payments[:MAX_RELATED], order]
    )
    detail = f"The provider took {payments} for one order of the shop, {order.merchant_order_id}."
    return _order_anomaly(order, TWO_PAYMENTS, detail, others=earlier_payments)


def _order_anomaly(
    order: Order, kind: str, detail: str, *, others: QuerySet[Order] | None = None
) -> Anomaly:
    before = [] if others is None else list(others.order_by("created_at", "id")[:MAX_RELATED])
    return Anomaly(
        id=f"{kind}:{order.id}",
        kind=kind,
        merchant_id=order.merchant_id,
        key=order.idempotency_key,
        at=order.created_at,
        detail=detail,
        order_ids=[*(other.id for other in before), order.id],
        checkout_ids=[*(other.checkout_id for other in before), order.checkout_id],
    )


# An external refund no longer overlaps once all of Sarvex's refunds have failed, or were cancelled
# or reversed.
_SARVEX_REFUNDS = Operation.objects.filter(order=OuterRef("order"), type=Operation.Type.REFUND)
_EFFECTIVE_REFUNDS = _SARVEX_REFUNDS.filter(reversed_at=None).exclude(
    status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED], contradicted_by=""
)
_STILL_OVERLAPS = (
    Exists(_EFFECTIVE_REFUNDS)
    | ~Exists(_SARVEX_REFUNDS)
    | ~Q(currency=F("order__currency"))
    | Q(amount__lte=0)
    | Q(order__amount_captured__lt=F("order__amount_refunded") + F("order__amount_disputed"))
)


def _overlapping_refunds(page: Page) -> list[Anomaly]:
    movements = ExternalMovement.objects.filter(status__in=ExternalMovement.COUNTED)
    rows = movements.filter(_STILL_OVERLAPS, overlaps=True, operation=None).select_related("order")
    return [
        Anomaly(
            id=f"{OVERLAPPING_REFUND}:{movement.pk:020d}",
            kind=OVERLAPPING_REFUND,
            merchant_id=movement.merchant_id,
            key=movement.order.idempotency_key,
            at=movement.created_at,
            detail=_overlap(movement),
            order_ids=[movement.order_id],
            checkout_ids=[movement.order.checkout_id],
        )
        for movement in page.of(rows, kind=OVERLAPPING_REFUND, time="created_at")
    ]


def _overlap(movement: ExternalMovement) -> str:
    description = (
        f"{format_amount(movement.amount, movement.currency)} was returned at the provider as"
        f" {movement.reference}"
    )
    if not movement.counts_in(movement.order.currency):
        return f"{description}, which does not fit the order's amounts."
    return f"{description} and may overlap a refund made in Sarvex."


def _captured_more(page: Page) -> list[Anomaly]:
    rows = Order.objects.filter(amount_captured__gt=F("amount_total") + F("amount_refunded"))
    return [
        _order_anomaly(
            order,
            OVERCAPTURED,
            f"The provider captured {format_amount(order.amount_captured, order.currency)} for an"
            f" order of {format_amount(order.amount_total, order.currency)}. Refund the excess,"
            " unless the buyer agreed to it.",
        )
        for order in page.of(rows, kind=OVERCAPTURED, time="created_at")
    ]


def _provider_differs(page: Page) -> list[Anomaly]:
    rows = Order.objects.exclude(provider_differs=Inline(""))
    return [
        _order_anomaly(
            order,
            PROVIDER_DIFFERS,
            f"{provider_name(order.payment_handler)}'s record differs from the order:"
            f" {order.provider_differs}. The order is {order.payment_status.replace('_', ' ')},"
            f" with {format_amount(order.amount_captured, order.currency)} captured."
            f"{' Do not ship it.' if order.capture_failed else ''}",
        )
        for order in page.of(rows, kind=PROVIDER_DIFFERS, time="created_at")
    ]


def _refunds_needing_funds(page: Page) -> list[Anomaly]:
    internal, external = (refunds.values("order_id") for refunds in unfunded_refunds())
    # Read first: as a subquery, PostgreSQL may walk all orders by time to find none.
    rows = Order.objects.filter(pk__in=[row["order_id"] for row in internal.union(external)])
    orders = page.of(rows, kind=REFUND_NEEDS_FUNDS, time="created_at")
    amounts = amounts_unfunded([order.id for order in orders])
    return [
        _order_anomaly(
            order,
            REFUND_NEEDS_FUNDS,
            top_up_warning(
                provider_name(order.payment_handler),
                format_amount(amounts[order.id], order.currency),
            ),
        )
        for order in orders
    ]


def _orphan_charges(page: Page) -> list[Anomaly]:
    return [
        Anomaly(
            id=f"{ORPHAN_CHARGE}:{charge.pk:020d}",
            kind=ORPHAN_CHARGE,
            merchant_id=charge.merchant_id,
            at=charge.found_at,
            detail=(
                f"The provider has {format_amount(charge.amount, charge.currency)} as"
                f" {charge.reference}, and the database has lost the purchase. Create its order,"
                " or refund it at the provider and release the checkout."
            ),
            checkout_ids=[charge.checkout_session_id] if charge.checkout_session_id else [],
        )
        for charge in page.of(OrphanCharge.held(), kind=ORPHAN_CHARGE, time="found_at")
    ]


FINDERS: dict[str, Callable[[Page], list[Anomaly]]] = {
    TWO_ORDERS: _two_orders,
    TWO_CHARGES: two_charges,
    CHARGE_WITHOUT_ORDER: charges_without_orders,
    ORPHAN_CHARGE: _orphan_charges,
    TWO_PAYMENTS: _two_payments,
    LIKELY_DUPLICATE: likely_duplicates,
    OVERLAPPING_REFUND: _overlapping_refunds,
    PROVIDER_DIFFERS: _provider_differs,
    OVERCAPTURED: _captured_more,
    INDETERMINATE: stuck_indeterminate,
    anomaly_kinds.STUCK_SUBMITTING: stuck_submitting,
    anomaly_kinds.WAITING_TOO_LONG: waiting_too_long,
    REFUND_NEEDS_FUNDS: _refunds_needing_funds,
    anomaly_kinds.EVENT_NOT_CONFIRMED: unconfirmed_events,
    anomaly_kinds.MANDATE_OVER_LIMIT: overspent_mandates,
    anomaly_kinds.UNAPPROVED_CARD_SPENDING: unapproved_card_spending,
    anomaly_kinds.LATE_SPENDING: late_spending,
    anomaly_kinds.LATE_PAYOUT: late_payouts,
    anomaly_kinds.LIKELY_DUPLICATE_PAYOUT: likely_duplicate_payouts,
    anomaly_kinds.ORPHAN_PAYOUT: orphan_payouts,
    anomaly_kinds.CARD_WRITE_FAILING: failing_card_writes,
    anomaly_kinds.LATE_WRITE: late_writes,
    **{kind: partial(unsynced_orders, kind=kind) for kind in anomaly_kinds.UNSYNCED},
    anomaly_kinds.STORE_NOT_SYNCING: stores_not_syncing,
    anomaly_kinds.NEGATIVE_STOCK: negative_stock,
    **{kind: reconciliation_finder(kind) for kind in anomaly_kinds.RECONCILIATION_KINDS},
}
