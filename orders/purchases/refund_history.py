"""Describe a refund's items."""

from __future__ import annotations

from typing import Any

from audit.models import MutationAttempt
from orders.accounting.fees import shipping_rows
from orders.accounting.line_items import line_name
from orders.accounting.line_stock import restocks_of
from orders.accounting.shipments import item_names
from orders.base.order_items import money_off
from orders.core.purchase_status.progress import count_items
from orders.core.rules.item_rules import ItemChoice, amount_names
from orders.currencies import format_amount
from orders.models import CheckoutSession, Operation, Order


def refunded_items(operation: Operation, checkout: CheckoutSession, *, is_done: bool) -> str:
    """Return the refund's items and, once it is done, its restock; "" for any other operation."""
    items = operation.handler_request.get("items")
    if operation.type != Operation.Type.REFUND or not items or operation.order is None:
        return ""
    parts = item_names(operation.order, items["lines"])
    with_units = {line["index"] for line in items["lines"]}
    kept = {index: n for index, n in money_off(items).items() if index not in with_units}
    parts += amount_names(operation.order, kept)
    split = items.get("shipping_parts", ())
    for name, amount in shipping_rows(checkout, items["shipping_amount"], split, in_sentence=True):
        parts.append(f"{format_amount(amount, operation.currency)} of {name}")
    text = f"For {', '.join(parts)}." if parts else ""
    entries = (entry for entry in operation.order.item_refunds or () if entry["id"] == items["id"])
    rows = restocks_of(operation.order, next(entries, items))
    units = sum(row["quantity"] for row in rows)
    if not units or not is_done:
        return text
    # Sarvex counts stock only in its own catalogue.
    is_counted = checkout.pricing and not checkout.pricing_store_id
    outcome = "restocked" if is_counted else "marked for restock"
    return f"{text} {count_items(units)} {outcome}."


def describe_removal(entry: MutationAttempt, order: Order) -> str:
    """Describe an assignment, a restock or the removal of free items; "" for any other entry."""
    if entry.mutation_type == "restock":
        names = (_restocked_name(order, item) for item in entry.handler_response["line_items"])
        return f"{', '.join(names)} restocked"
    if entry.mutation_type not in ("assign_amount", "remove_items"):
        return ""
    items = ItemChoice.load(entry.handler_response)
    if not items.covers:
        return f"{items.describe(order)} taken off"
    money = format_amount(sum(items.covers.values()), order.currency)
    return f"{money} assigned to {items.describe(order)}"


def _restocked_name(order: Order, item: dict[str, Any]) -> str:
    line, sku = order.line_items[item["index"]], item.get("sku")
    return f"{item['quantity']} × {sku if sku and sku != line.get('sku') else line_name(line)}"
