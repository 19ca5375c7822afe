"""Plan the refund or void for accepting a request. Forms and the action share the plan."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace

from orders.accounting.order_units import parcels_of, units_of
from orders.accounting.refund_records import read_unassigned
from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.split_refunds import UNCAPTURED
from orders.accounting.store_swaps import swapped_lines
from orders.base.order_items import price_of
from orders.core.request_results import PaymentAction
from orders.core.rules.address_request_rules import address_obstacle, needs_buyer
from orders.core.rules.item_rules import (
    ItemChoice,
    amount_for_items,
    amounts_left,
    plan_item_refund,
    quantities_of,
    total_of,
)
from orders.core.rules.order_rules import OrderStateError, amount_to_refund, pending_capture_or_void
from orders.core.rules.request_rules import (
    CLOSURE_MESSAGES,
    Closure,
    closure_message,
    closure_of,
    is_full_cancellation,
    order_closure,
    requested_units,
)
from orders.core.rules.withdrawal_rules import delivery_owed, is_full_withdrawal, units_to_send_back
from orders.models import Operation, Order, OrderRequest

Type, Status = OrderRequest.Type, OrderRequest.Status

ANOTHER_REFUND = "Another refund for these items is in progress. Wait for its result."
CAPTURE_REMAINDER = (
    "The payment is only authorised. Capture the items that the buyer keeps, which releases the"
    " others and closes this request."
)
CAPTURE_SHIPPED = "Items have shipped, and the payment is only authorised. Capture it first."
SWAPPED = (
    "Your store has swapped these items for others. Ship the exchange there, which closes a return"
    " request. To refund them instead, undo the swap or use Refund manually there."
)
SHIPPED_SINCE = (
    "Items have shipped since this withdrawal. Approve it first, so that the buyer sends them back."
)
UNCONFIRMED = (
    "The buyer has not confirmed this address. If they confirm it to you directly, correct the"
    " order's address yourself, and then accept."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Options:
    """`restock` defaults to true for a cancellation, and for a withdrawal's unshipped units.

    `refund_shipping` is for a return, as is `received`: the units that arrived, by line.
    `deduct` says whether unassigned money was for the items; None if the merchant has not chosen.
    A withdrawal that leaves the buyer nothing refunds the shipping, unless it `keeps_shipping`.
    A user's form has `chosen` items instead of these defaults, and can have a lower `amount`.
    If it has chosen none, `restock` is for the request's units that were replaced.
    """

    restock: bool | None = None
    refund_shipping: bool = False
    deduct: bool | None = None
    received: Mapping[int, int] | None = None
    keeps_shipping: bool = False
    chosen: ItemChoice | None = None
    amount: int | None = None
    despite_unclear_restock: bool = True  # see `ItemChoice`


@dataclass(frozen=True, slots=True, kw_only=True)
class Acceptance:
    """`action` is refund or void, or "" if nothing is owed for the items.

    Of their price, `uncharged` was never captured, and `doubtful` may be covered by money that
    names no units. Deducting that leaves `if_deducted` to refund instead of `in_full`.
    """

    action: str = ""
    amount: int = 0
    uncharged: int = 0
    doubtful: int = 0
    in_full: int = 0
    if_deducted: int = 0
    deducts_pending: bool = False
    items: ItemChoice | None = None

    @property
    def needs_choice(self) -> bool:
        return self.in_full != self.if_deducted


def plan_acceptance(
    request: OrderRequest, options: Options, *, earlier: Operation | None = None
) -> Acceptance:
    """Return the refund or void for a request. A refund that was not sent keeps its items."""
    order = request.order
    if request.type == Type.ADDRESS or _needs_capture(request):
        return Acceptance()
    if order.payment_status == Order.Payment.AUTHORIZED:
        return Acceptance(action=Operation.Type.VOID, amount=order.amount_total)
    if earlier and "items" in earlier.handler_request:
        return _resend(order, earlier)
    if options.chosen and options.chosen.is_everything:  # the form is empty
        return Acceptance()
    if (items := options.chosen or _items(request, options)) is None:
        return Acceptance()
    items = replace(items, despite_unclear_restock=options.despite_unclear_restock)
    if items.is_everything or order.is_free:
        return _refund(order.amount_refundable, items)
    price = total_of(order, items)
    if options.amount:
        price = amount_for_items(order, items, options.amount) or 0
    if items.extra:
        amount_to_refund(order, price)
    if options.chosen and price >= sum(amounts_left(order)):  # nothing is left to deduct it from
        return _refund(min(price, order.amount_refundable), items)
    return _less_unassigned(request, items, price, deduct=bool(options.deduct))


def _resend(order: Order, earlier: Operation) -> Acceptance:
    """Plan nothing if the items, their price or the deductions have changed since."""
    held = earlier.handler_request["items"]
    unshipped = quantities_of(held["lines"], "unshipped")
    items = replace(ItemChoice.of(held), unshipped=unshipped)
    left = {refund.reference: refund.unassigned for refund in read_unassigned(order)}
    has_deductions = all(left.get(name, 0) >= amount for name, amount in items.covers.items())
    with suppress(OrderStateError):
        if has_deductions and price_of(plan_item_refund(order, items)) >= price_of(held):
            return _refund(min(earlier.amount, order.amount_refundable), items)
    return Acceptance()


def _needs_capture(request: OrderRequest) -> bool:
    """A void would give away the items that the buyer keeps, or has yet to send back.

    An approved withdrawal is accepted when its items have arrived.
    """
    if request.order.payment_status != Order.Payment.AUTHORIZED:
        return False
    if parcels_of(request.order) and not (request.withdrawal and request.approved_at):
        return True
    return not (is_full_withdrawal if request.withdrawal else is_full_cancellation)(request)


def _refund(amount: int, items: ItemChoice) -> Acceptance:
    action = Operation.Type.REFUND if amount else ""
    return Acceptance(action=action, amount=amount, items=replace(items, despite_unassigned=True))


def _less_unassigned(
    request: OrderRequest, items: ItemChoice, price: int, *, deduct: bool
) -> Acceptance:
    """Money that was not captured counts towards unshipped units. The merchant decides the rest."""
    order, remaining = request.order, price
    unassigned = read_unassigned(order)
    uncharged: dict[str, int] = {}
    doubtful: dict[str, int] = {}
    for refund in unassigned:
        amount, is_uncaptured = refund.unassigned, refund.id == UNCAPTURED
        if is_uncaptured and request.type == Type.RETURN and not request.withdrawal:
            amount -= _unshipped_value(order)
        if (amount := min(amount, remaining)) > 0:
            is_certain = is_uncaptured and request.type == Type.CANCEL
            (uncharged if is_certain else doubtful)[refund.reference] = amount
            remaining -= amount
    in_full = min(price - sum(uncharged.values()), order.amount_refundable)
    if_deducted = min(remaining, in_full)
    covers = uncharged | doubtful if deduct or in_full == if_deducted else uncharged
    return replace(
        _refund(if_deducted if deduct else in_full, replace(items, covers=covers)),
        uncharged=sum(uncharged.values()),
        doubtful=sum(doubtful.values()),
        in_full=in_full,
        if_deducted=if_deducted,
        deducts_pending=any(row.is_pending and row.reference in covers for row in unassigned),
    )


def _unshipped_value(order: Order) -> int:
    units = _units_to_ship(order)
    return total_of(order, ItemChoice(quantities=units)) if units else 0


def _units_to_ship(order: Order) -> dict[int, int]:
    return {line.index: line.to_ship for line in units_of(order) if line.to_ship}


def acceptance_obstacle(request: OrderRequest, latest: Operation | None) -> str:
    """Return why a request cannot be accepted, or its `latest` refund or void be tried again."""
    order = request.order
    if closure := closure_of(request):
        return f"The request is closed. {closure_message(closure, request.type, request.order)}"
    if request.status != Status.PENDING:
        if latest is None or PaymentAction.of(latest).status != "failed":
            return f"The request is already {request.status}."
        if obstacle := _retry_obstacle(request, latest):
            return obstacle
    if request.type == Type.ADDRESS:
        obstacle = address_obstacle(order, request.shipping_address)
        return obstacle or (UNCONFIRMED if needs_buyer(request) else "")
    return _payment_obstacle(request) or (SHIPPED_SINCE if _needs_approval(request) else "")


def _needs_approval(request: OrderRequest) -> bool:
    """A client that accepts a cancellation, or a form opened earlier, expects nothing shipped."""
    is_new = request.status == Status.PENDING and not request.approved_at
    cancels = request.withdrawal and request.type == Type.CANCEL
    return bool(is_new and cancels and units_to_send_back(request))


def _payment_obstacle(request: OrderRequest) -> str:
    order = request.order
    if not order.amount_captured and pending_capture_or_void(order):
        return "A capture or void of this payment is in progress. Wait for its result."
    if _needs_capture(request):
        has_goods = units_to_send_back(request) if request.withdrawal else None
        is_return = has_goods or request.type == Type.RETURN
        return CAPTURE_SHIPPED if parcels_of(order) and is_return else CAPTURE_REMAINDER
    if request.line_items and swapped_lines(order) & requested_units(request).keys():
        return SWAPPED
    if order_closure(order, request.type) == Closure.DISPUTED:  # only a withdrawal is still open
        return CLOSURE_MESSAGES[Closure.DISPUTED]
    if order.amount_captured and not (order.amount_refundable and _items(request, Options())):
        return ANOTHER_REFUND
    return ""


def _retry_obstacle(request: OrderRequest, failed: Operation) -> str:
    order = request.order
    if closure := order_closure(order, Type.RETURN if request.withdrawal else request.type):
        return f"The request is already accepted. {CLOSURE_MESSAGES[closure]}"
    if failed.type == Operation.Type.VOID and order.amount_captured:
        # The payment was captured first, so it is refunded instead.
        is_owed = plan_acceptance(request, Options()).action
        return "" if is_owed else "Nothing was charged for the unshipped items."
    if failed.record.answer_status:
        return f"The provider declined the request's {failed.type}. Make a new one on the order."
    if failed.type == Operation.Type.REFUND and (
        amounts_owed([order.id])[order.id] < failed.amount
        or plan_acceptance(request, Options(), earlier=failed).amount != failed.amount
    ):
        return "The order has changed since. If more is owed, make a new refund on the order."
    return ""


def _accepted_units(request: OrderRequest, options: Options) -> dict[int, int]:
    units = requested_units(request)
    if received := quantities_of(request.received_items or ()) or options.received:
        return {i: min(count, received[i]) for i, count in units.items() if i in received}
    return units


def _withdrawn_items(request: OrderRequest, options: Options) -> ItemChoice | None:
    order, units = request.order, _accepted_units(request, options)
    if not units and order.amount_refund_pending:  # its items are owed again if that refund fails
        return None
    shipping = 0
    if options.refund_shipping:
        shipping = amounts_left(order)[-1]
    elif units == requested_units(request) and not options.keeps_shipping:
        shipping = delivery_owed(request)
    restock = not units_to_send_back(request) if options.restock is None else options.restock
    choice = ItemChoice(quantities=units, shipping=shipping, restock=restock, skips_bounced=True)
    if options.restock is None and not restock and units.keys() & _units_to_ship(order):
        choice = replace(choice, restocks_unshipped=True)
    return choice if units or shipping else None


def _items(request: OrderRequest, options: Options) -> ItemChoice | None:
    """Return None if no unit is left. An empty choice would mean the whole order."""
    if request.withdrawal:
        return _withdrawn_items(request, options)
    order, is_return = request.order, request.type == Type.RETURN
    restock = not is_return if options.restock is None else options.restock
    units = _accepted_units(request, options)
    has_shipped = any(line.shipped for line in units_of(order))
    if not (is_return or has_shipped) and units == _units_to_ship(order):
        return ItemChoice(restock=restock) if units or not request.line_items else None
    choice = ItemChoice(
        quantities=units,
        returned=units if is_return else {},
        shipping=amounts_left(order)[-1] if options.refund_shipping and is_return else 0,
        restock=restock,
        skips_bounced=True,
    )
    return choice if units else None
