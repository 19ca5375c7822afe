"""Read orders' current shipping holds, including those derived from related tables."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any

from django.db.models import Exists, F, OuterRef, Q, QuerySet, Value, prefetch_related_objects

from orders.accounting.order_account import account_of
from orders.accounting.owed_units import may_be_for_goods
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipments import item_names
from orders.accounting.shipping_holds import (
    MAY_BE_REPAID,
    REQUEST_HOLDS,
    Code,
    Hold,
    shipping_holds,
)
from orders.anomalies.likely_duplicates import unresolved_duplicates
from orders.base.inline import Inline
from orders.core.messages.wording import provider_name
from orders.core.pending import IS_UNKNOWN
from orders.core.purchase_status.warnings import duplicate_warning, fraud_warning
from orders.core.rules.order_rules import WAITING_DISPUTE
from orders.core.rules.request_rules import is_open, order_closure
from orders.currencies import format_amount
from orders.models import (
    ExternalMovement,
    Operation,
    Order,
    OrderRequest,
    ProviderEvent,
    RefundRequest,
    UnreadPeriod,
)
from orders.models.compiled import all_rows, ids_parameter
from orders.search.merchant_scope import IsAnyOf

_WAITING_REFUNDS = RefundRequest.objects.filter(
    status=Inline(RefundRequest.Status.WAITING), holds_shipping=True
)
_WITHDRAWALS = OrderRequest.objects.filter(
    status=Inline(OrderRequest.Status.PENDING), withdrawal__holds_order=True
)


def current_holds(orders: Iterable[Order], *, resending: bool = False) -> dict[str, list[Hold]]:
    """Return each order's holds by its id. Orders that have shipped or ended cost no query."""
    rows = list(orders)
    found, holds = find_holds(rows, resending=resending), {}
    for order in rows:
        if order.status in Order.UNSHIPPED and order.merchant.is_restoring(order.payment_handler):
            found[order.id][Code.RESTORING] = ""
        holds[order.id] = [
            replace(hold, detail=hold.detail or _detail(hold.code, order))
            for hold in shipping_holds(order, found[order.id], resending=resending)
        ]
    failed = [key for key in holds if any(hold.code == Code.REFUND_FAILED for hold in holds[key])]
    for order_id, owed in amounts_owed(failed).items():
        if not owed:
            holds[order_id] = [
                MAY_BE_REPAID if hold.code == Code.REFUND_FAILED else hold
                for hold in holds[order_id]
            ]
    return holds


def holds_of(order: Order, *, resending: bool = False) -> list[Hold]:
    return current_holds([order], resending=resending)[order.id]


def find_holds(orders: Sequence[Order], *, resending: bool = False) -> dict[str, dict[str, str]]:
    """Return each order's hold codes and details from related tables."""
    found: dict[str, dict[str, str]] = defaultdict(dict)
    by_id = {order.id: order for order in orders if resending or order.status in Order.UNSHIPPED}
    if not by_id:
        return found
    prefetch_related_objects(list(by_id.values()), "merchant", "checkout")
    rows = all_rows(_sources_among, ids=list(by_id))
    owed = amounts_owed([order_id for order_id, code in rows if code == Code.REFUND_FAILED])
    for order_id, code in rows:
        order = by_id[order_id]
        if code == Code.REFUND_FAILED and not may_be_for_goods(order, owed[order_id]):
            continue
        if code == Code.BEING_CHECKED and order.is_being_refunded:
            continue
        is_request = code in (Code.CANCELLATION_REQUESTED, Code.ADDRESS_REQUESTED)
        if not (is_request and order_closure(order, OrderRequest.Type.CANCEL)):
            found[order_id][code] = WAITING_DISPUTE if code == Code.DISPUTED else ""
    if waiting := [order_id for order_id, code in rows if code == Code.REFUND_TO_APPROVE]:
        for request in _WAITING_REFUNDS.filter(order__in=waiting):
            money = format_amount(request.amount, request.currency)
            detail = f"A refund of {money} is awaiting approval."
            found[request.order_id][Code.REFUND_TO_APPROVE] = detail
    _name_cancelled_items(found, by_id)
    for order_id, duplicates in unresolved_duplicates(by_id.values()).items():
        found[order_id][Code.LIKELY_DUPLICATE] = duplicate_warning(duplicates)
    return found


def _name_cancelled_items(found: dict[str, dict[str, str]], orders: dict[str, Order]) -> None:
    """Name the items of each withdrawal or cancellation, and drop its hold if they are settled."""
    code = Code.CANCELLATION_REQUESTED
    if not (held := [order_id for order_id in found if code in found[order_id]]):
        return
    pending = OrderRequest.objects.filter(status=Inline(OrderRequest.Status.PENDING))
    requests = _WITHDRAWALS | pending.filter(type=OrderRequest.Type.CANCEL)
    for order_id in held:
        del found[order_id][code]
    for request in requests.filter(order__in=held).order_by("id"):
        order = request.order = orders[request.order_id]
        items = ", ".join(item_names(order, request.line_items))
        if not items:
            found[order.id].setdefault(code, "The buyer has asked to cancel this order.")
        elif is_open(request):
            verb = "withdrawn from the contract for" if request.withdrawal else "asked to cancel"
            found[order.id][code] = f"The buyer has {verb} {items}."


def hold_sources(orders: QuerySet[Order]) -> QuerySet[Any, Any]:
    """Return an order id and a code for each row of another table that may hold one of `orders`."""
    refunds = Operation.objects.filter(type=Inline(Operation.Type.REFUND))
    has_failed = Q(reversed_at__isnull=False) | Q(status=Inline(Operation.Status.FAILED))
    movements = ExternalMovement.objects
    whole_requests = OrderRequest.objects.filter(received_items__isnull=True)
    sources: list[tuple[Code, QuerySet[Any]]] = [
        (Code.BEING_CHECKED, refunds.filter(IS_UNKNOWN)),
        (Code.REFUND_FAILED, refunds.filter(has_failed)),
        (Code.REFUND_FAILED, movements.filter(status=Inline(ExternalMovement.Status.FAILED))),
        (Code.INQUIRY, movements.filter(status=Inline(ExternalMovement.Status.INQUIRY))),
        (Code.RECOVERED, Operation.objects.filter(orphan_charges__needs_check=Inline(True))),
        (Code.REFUND_TO_APPROVE, _WAITING_REFUNDS),
        (Code.CANCELLATION_REQUESTED, _WITHDRAWALS),
        *(
            (code, whole_requests.filter(type=kind, status=Inline(status)))
            for (kind, status), code in REQUEST_HOLDS.items()
        ),
    ]
    # Verified events about an undecided or lost dispute that have yet to be applied.
    reports = ProviderEvent.objects.filter(
        merchant=OuterRef("merchant"),
        handler=OuterRef("payment_handler"),
        payment=OuterRef("payment_reference"),
        processed_at=None,
        # Braintree reports every new dispute as at least an inquiry.
        pending__reversal_status__in=("inquiry", "open", "lost"),
    ).exclude(payment="")
    disputed = orders.filter(Exists(reports)).values_list("pk", Value(Code.DISPUTED.value))
    unread = UnreadPeriod.objects.filter(
        merchant=OuterRef("merchant"), handler=OuterRef("payment_handler")
    )
    restored = orders.filter(
        Q(merchant__lost_since__isnull=False) | Exists(unread),
        merchant__lost_until__gte=F("created_at"),
        status__in=[*map(Inline, Order.UNSHIPPED)],
    )
    return disputed.union(
        restored.values_list("pk", Value(Code.RESTORED.value)),
        *(
            rows.filter(order__in=orders).values_list("order", Value(code.value))
            for code, rows in sources
        ),
    )


def _sources_among() -> QuerySet[Any, Any]:
    return hold_sources(Order.objects.filter(IsAnyOf(F("pk"), ids_parameter("ids"))))


def describe_amount(order: Order) -> str:
    """Describe the order's unassigned amount."""
    account = account_of(order)
    source = "that came off the payment" if account.uncaptured else "of refunds"
    money = format_amount(account.amount_unassigned, order.currency)
    return f"No items were chosen for {money} {source}."


def _detail(code: Code, order: Order) -> str:
    if code == Code.FRAUD_WARNING:
        return fraud_warning(order.fraud_warning, provider_name(order.payment_handler))
    if code == Code.CAPTURE_FAILED:
        return (
            f"Do not ship: {provider_name(order.payment_handler)} failed the capture after"
            " reporting it as successful, so the order is not paid."
        )
    if code == Code.DISPUTED:
        money = format_amount(order.amount_disputed, order.currency)
        return f"The buyer's bank disputes this payment and has withdrawn {money}."
    if code == Code.AMOUNT_UNASSIGNED:
        return describe_amount(order)
    if code == Code.DIFFERS_AT_PROVIDER:
        return f"The provider's record differs from the order: {order.provider_differs}."
    return ""
