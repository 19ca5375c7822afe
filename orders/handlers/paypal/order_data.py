"""The optional data of an order, in PayPal's format. A value that does not fit is omitted."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.handlers.amounts import InexactAmount
from orders.handlers.payment_forms import OrderDetails
from orders.handlers.paypal.money import to_money

MAX_TEXT_BYTES = 127
# Sarvex's limits for these fields are lower than PayPal's.
ADDRESS_FIELDS = {
    "line1": "address_line_1",
    "line2": "address_line_2",
    "city": "admin_area_2",
    "state": "admin_area_1",
    "postal_code": "postal_code",
    "country": "country_code",
}


def basket(order: OrderDetails, amount: int, currency: str) -> dict[str, Any]:
    """Return a purchase unit's `items` and `amount`, if the breakdown adds up exactly."""
    parts = {
        "item_total": sum(map(_subtotal, order.line_items)),
        "shipping": order.shipping_amount - order.fee_amount,
        **({"handling": order.fee_amount} if order.fee_amount else {}),
        "tax_total": order.tax_amount,
    }
    if not order.line_items or sum(parts.values()) - order.discount_amount != amount:
        return {}
    parts["discount"] = order.discount_amount
    try:
        breakdown = {name: to_money(part, currency) for name, part in parts.items()}
        return {
            "amount": {**to_money(amount, currency), "breakdown": breakdown},
            "items": [_item(line, currency) for line in order.line_items],
        }
    except InexactAmount:
        return {}


def shipping(address: Mapping[str, str] | None) -> dict[str, Any]:
    """Return a purchase unit's `shipping`."""
    if not address:
        return {}
    fields = {name: address[key] for key, name in ADDRESS_FIELDS.items() if address.get(key)}
    recipient = shorten(address.get("name", ""))
    return {"address": fields, **({"name": {"full_name": recipient}} if recipient else {})}


def buyer(order: OrderDetails) -> dict[str, Any]:
    """Return the fields that `payer` and `payment_source.paypal` share."""
    fields: dict[str, Any] = {}
    if email := order.buyer.get("email"):
        fields["email_address"] = email
    given_name, _, surname = shorten(order.buyer.get("name", "")).rpartition(" ")
    if given_name:
        fields["name"] = {"given_name": given_name, "surname": surname}
    return fields


def invoice_id(order: OrderDetails, paypal_order_id: str) -> str:
    """Make the reference unique. PayPal fails a capture whose `invoice_id` was used before."""
    suffix = f"-{paypal_order_id}"
    return shorten(order.reference, MAX_TEXT_BYTES - len(suffix)) + suffix


def shorten(value: str, max_bytes: int = MAX_TEXT_BYTES) -> str:
    """Return one line of text. PayPal's limits assume one byte per character."""
    return " ".join(value.split()).encode()[:max_bytes].decode(errors="ignore").rstrip()


def _subtotal(line: Mapping[str, Any]) -> int:
    return int(line.get("amount_subtotal", line["quantity"] * line["unit_amount"]))


def _item(line: Mapping[str, Any], currency: str) -> dict[str, Any]:
    sku, quantity, price = shorten(line.get("sku") or ""), line["quantity"], line["unit_amount"]
    name = shorten(line.get("name") or "") or sku or "Item"
    if quantity * price != _subtotal(line):  # the store rounded the line's total
        name, quantity, price = shorten(f"{quantity} × {name}"), 1, _subtotal(line)
    item = {"name": name, "quantity": str(quantity), "unit_amount": to_money(price, currency)}
    return {**item, "sku": sku} if sku else item
