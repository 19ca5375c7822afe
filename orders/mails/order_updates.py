"""The text of the emails that tell a buyer about an order, a parcel or a refund."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from orders.base.order_items import RELEASED, ItemQuantity, ItemRefund, Parcel, price_of
from orders.core.fees import shipping_rows
from orders.core.order_units import digital_lines, parcels_of, units_of
from orders.core.owed_units import owed_units
from orders.core.shipments import is_pickup, item_names
from orders.currencies import format_amount
from orders.mails.receipts import receipt
from orders.mails.write import Letter
from orders.models import Mail, Order


def placed(order: Order) -> Letter:
    """Return the confirmation of an order whose payment is only authorised."""
    content = receipt(order)
    return replace(
        content,
        kind=Mail.Kind.ORDER_PLACED,
        subject=f"Your order {order.name} from {order.merchant.name}",
        template="order_placed",
        context={**content.context, "paid": [], "card": ""},
    )


def shipped(order: Order, parcel: Parcel) -> Letter:
    lines, digital = units_of(order), digital_lines(order)
    goods, owed = [line for line in lines if line.index not in digital] or lines, owed_units(order)
    packed = [p["id"] for p in parcels_of(order) if p["line_items"] and "replaces" not in p]
    is_more_due = any(line.to_ship > owed.get(line.index, 0) for line in goods)
    if is_more_due or parcel["id"] not in packed[-1:]:
        description = "Part of your order"
    else:
        description = "The rest of your order" if len(packed) > 1 else "Your order"
    note = ""
    if "replaces" in parcel:
        description, note = "A replacement for your order", " There is nothing more to pay."
    elif not parcel["line_items"]:
        description = "Another box of your order"
    is_posted = parcel["carrier"] or parcel["tracking_number"] or parcel["tracking_url"]
    has_address = (order.shipping_address or {}).get("line1")
    state = "has shipped" if is_posted or has_address else "has been fulfilled"
    if is_pickup(order, parcel):
        state = "has been collected"
    subject = f"{description} {order.name} from {order.merchant.name} {state}"
    return _parcel_email(order, parcel, subject, f"{subject}.{note}")


def new_tracking(order: Order, parcel: Parcel) -> Letter:
    shop = order.merchant.name
    subject = f"New tracking details for your order {order.name} from {shop}"
    summary = f"{shop} has updated the tracking details for a parcel of your order {order.name}."
    return _parcel_email(order, parcel, subject, summary)


def _parcel_email(order: Order, parcel: Parcel, subject: str, summary: str) -> Letter:
    details = {"Carrier": parcel["carrier"], "Tracking number": parcel["tracking_number"]}
    return _letter(
        Mail.Kind.SHIPMENT,
        order,
        subject,
        summary=summary,
        items=item_names(order, parcel["line_items"]),
        paragraphs=[f"{label}: {value}" for label, value in details.items() if value],
        tracking_url=parcel["tracking_url"],
    )


def refunded(order: Order, amount: int, currency: str, items: ItemRefund | None) -> Letter:
    """Return the notice of a refund. The merchant's reason is internal, and is left out."""
    money = format_amount(amount, currency)
    return _letter(
        Mail.Kind.REFUND,
        order,
        f"Refund of {money} for your order {order.name} from {order.merchant.name}",
        summary=f"{order.merchant.name} has refunded {money} for your order {order.name}.",
        items=_refunded_items(order, amount, items) if items else [],
        paragraphs=[
            "It goes back to your original payment method, and can take several days to appear."
        ],
    )


def refund_reversed(order: Order, amount: int, currency: str) -> Letter:
    """Return the notice of a failed refund. Its reason can mention the merchant's balance."""
    money, shop = format_amount(amount, currency), order.merchant.name
    return _letter(
        Mail.Kind.REFUND_REVERSED,
        order,
        f"Refund of {money} failed for your order {order.name} from {shop}",
        summary=f"The refund of {money} for your order {order.name} failed and did not reach you.",
        paragraphs=[f"Contact {shop} unless you have received the money since."],
    )


def items_removed(order: Order, items: ItemRefund) -> Letter:
    units = [
        ItemQuantity(index=line["index"], quantity=line["unshipped"])
        for line in items["lines"]
        if line["unshipped"]
    ]
    covered = min(sum(items.get("covers", {}).values()), price_of(items))
    money = format_amount(covered, order.currency)
    payment = (
        f"Your payment was reduced by {money} for this."
        if items["status"] == RELEASED
        else f"{money} has already been refunded for this. There is no new refund."
    )
    return _letter(
        Mail.Kind.ITEMS_REMOVED,
        order,
        f"A change to your order {order.name} from {order.merchant.name}",
        summary=f"These items of your order {order.name} will not be sent:",
        items=item_names(order, units),
        paragraphs=[payment] if covered else [],
    )


def _refunded_items(order: Order, amount: int, items: ItemRefund) -> list[str]:
    """Show item amounts only if they add up to the refund, as the merchant can refund less."""
    names = item_names(order, items["lines"])
    amounts = [line["amount"] for line in items["lines"]]
    if items["shipping_amount"]:
        split = items.get("shipping_parts", ())
        for name, part in shipping_rows(order.checkout, items["shipping_amount"], split):
            names, amounts = [*names, name], [*amounts, part]
    if sum(amounts) != amount:
        return names
    parts = zip(names, amounts, strict=True)
    return [f"{name}: {format_amount(part, order.currency)}" for name, part in parts]


def _letter(kind: Mail.Kind, order: Order, subject: str, **context: Any) -> Letter:
    return Letter(
        kind=kind,
        subject=subject,
        template="order_update",
        is_test=order.livemode is False,
        context={"buyer": order.buyer.get("name") or "", **context},
    )
