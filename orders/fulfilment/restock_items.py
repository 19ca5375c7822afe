"""Restock units that came back or will not leave. Moves no money."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from django.db.models import Sum

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.accounting.line_items import line_name
from orders.accounting.line_stock import LineStock, first, stock_of
from orders.accounting.order_account import account_of
from orders.accounting.refund_records import read_unassigned
from orders.accounting.shipping_holds import shipping_holds
from orders.base.order_items import Restock
from orders.core import audit_entries, mail_events
from orders.core.api_objects.order_documents import order_document
from orders.core.audit_entries import Origin
from orders.core.responses import success_response
from orders.core.rules.item_rules import ItemChoice, require_lines, total_of
from orders.core.rules.order_rules import InvalidTransition
from orders.core.rules.restore_rules import reject_after_restore
from orders.models import ExternalMovement, Order
from orders.models.orders import is_captured
from orders.payments.effects import balance, refunded_items, stock
from orders.payments.modify import order_of
from orders.payments.retries import keys

NOT_CAPTURED = "The payment is not captured. Voiding it restocks the items."
IN_STORE = "Your store counts the stock of these items. Restock them there."
STILL_PAID = "The buyer has paid for these unshipped items. Refund them, which can restock them."
NEEDS_MANAGER = "Only a manager or finance can take unshipped items off the order."


def restock_items(
    *, claim: Claim, items: Sequence[Mapping[str, Any]], may_close: bool = True, now: datetime
) -> ActionResponse:
    """Restock units of the claim's order; 200 with the order.

    Each item has an `index` and a `quantity`, and after an exchange a `sku`. Shipped units are
    taken first, unless `quantity_returned` is lower. Units that were still to ship are taken off,
    if the caller `may_close` them.

    Raises:
        InvalidTransition: the units are restocked already, or are unshipped and still paid for.
        Invalid, NotFound, KeyReused, ClosedAfterRestore
    """

    def restock(key: ClaimedKey | None) -> keys.Change:
        order, origin = order_of(claim), keys.origin(claim, key, now=now)
        reject_after_restore(order.merchant, order.payment_handler)
        require_lines(order, (item["index"] for item in items))
        if not is_captured(order):
            raise _conflict(order, NOT_CAPTURED)
        known, to_close = len(order.restocks or ()), Counter[int]()
        for item in items:
            to_close[item["index"]] += _record(order, item)
        if +to_close and not may_close:
            raise _conflict(order, NEEDS_MANAGER)
        facts = {"line_items": list(map(dict, items))}
        rows: Rows = [
            audit_entries.of_order(order, "restock", origin=origin, handler_response=facts)
        ]
        stock.move(order, back=(order.restocks or [])[known:])
        rows += _close(order, +to_close, origin) if +to_close else []
        rows += balance.items_changed(order, origin=origin)
        document = order_document(order, holds=shipping_holds(order))
        return keys.Change(rows=rows, response=success_response(document), result_id=order.id)

    return keys.respond_once(claim, restock, now=now)


def replaced_rows(order: Order, units: Mapping[int, int]) -> list[Restock]:
    """Return those of the units that were replaced or refunded, and are not restocked."""
    lines = stock_of(order)
    return [row for i, count in units.items() for row in lines[i].rows(first(lines[i].due, count))]


def restock_replaced(order: Order, units: Mapping[int, int], origin: Origin) -> Rows:
    """Restock the `replaced_rows` of a locked order. Raises `InvalidTransition` for a store's."""
    if not (rows := replaced_rows(order, units)):
        return []
    if is_in_store(order):
        raise _conflict(order, IN_STORE)
    order.restocks = [*(order.restocks or ()), *rows]
    stock.move(order, back=rows)
    facts = {"line_items": rows}
    return [audit_entries.of_order(order, "restock", origin=origin, handler_response=facts)]


def is_in_store(order: Order) -> bool:
    """Whether a connected store counts the order's stock."""
    return order.checkout.pricing_store_id is not None or hasattr(order, "store_order")


def amount_unpaid_for_goods(order: Order) -> int:
    """Return how much of the remaining items' price was refunded by amount or charged back."""
    lost = 0
    if order.amount_disputed:
        disputes = order.external_movements.filter(status=ExternalMovement.Status.LOST)
        lost = disputes.aggregate(total=Sum("amount", default=0))["total"]
    kept = order.amount_captured - order.amount_refunded - order.amount_refunded_offline - lost
    left = sum(account_of(order).left)
    if kept <= 0:
        return left
    refunded = sum(refund.unassigned for refund in read_unassigned(order) if not refund.is_pending)
    return max(refunded, min(refunded + lost, left - kept))


def _record(order: Order, item: Mapping[str, Any]) -> int:
    """Record the units that are not due to ship, and return how many others the item names."""
    line, quantity = stock_of(order)[item["index"]], item["quantity"]
    sku = item.get("sku", line.sku)
    returned = min(item.get("quantity_returned", line.away[sku]), quantity)
    unshipped = quantity - returned
    if returned > line.away[sku] or unshipped > _unshipped(order, line, sku):
        name = item.get("sku") or line_name(order.line_items[item["index"]])
        raise _conflict(order, f"{quantity} of {name} cannot be restocked: fewer are out of stock.")
    if rows := line.rows(Counter({sku: returned}), min(unshipped, line.stranded)):
        if is_in_store(order):
            raise _conflict(order, IN_STORE)
        if returned and line.due[sku] and line.with_buyer()[sku]:
            rows[0]["is_unclear"] = True
        order.restocks = [*(order.restocks or ()), *rows]
    return max(unshipped - line.stranded, 0)


def _unshipped(order: Order, line: LineStock, sku: str) -> int:
    to_ship = line.units.to_ship if order.status in Order.UNSHIPPED else 0
    return line.stranded + to_ship if sku == line.sku else 0


def _close(order: Order, units: Mapping[int, int], origin: Origin) -> Rows:
    """Take unshipped units off the order, and assign to them the refunds that name no items."""
    choice = ItemChoice(quantities=units, unshipped=units, restock=True, skips_bounced=True)
    price, covers = total_of(order, choice), Counter[str]()
    if price > amount_unpaid_for_goods(order):
        raise _conflict(order, STILL_PAID)
    for refund in read_unassigned(order):
        covers[refund.reference] = min(refund.unassigned, price - covers.total())
    refunded_items.without_refund(order, replace(choice, covers=+covers))
    return mail_events.items_removed(order, traceparent=origin.traceparent)


def _conflict(order: Order, violation: str) -> InvalidTransition:
    return InvalidTransition.of(order, "items_are_out_of_stock", violation)
