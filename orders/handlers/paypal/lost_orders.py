"""Read back the order data that `order_data` or the order's creator has written."""

from __future__ import annotations

import re
from typing import Any

from orders.base.lost_orders import OrderRecord
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import INACCESSIBLE_STATUSES
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import field, items, text
from orders.handlers.paypal.money import from_money
from orders.handlers.paypal.order_data import ADDRESS_FIELDS

# As `order_data` names a line whose total the store has rounded. A multipack can look the same.
ROUNDED_LINE = re.compile(r"\d+ × ")


def read_record(client: Client, order_id: str) -> OrderRecord:
    """Return an empty record if PayPal no longer shows the order. Raises `PayPalError`."""
    try:
        order = client.call("orders.get_order", id=order_id).body
    except PayPalError as error:
        if error.status in INACCESSIBLE_STATUSES:
            return OrderRecord()
        raise
    unit = next(iter(items(order, "purchase_units")), None)
    address = {key: text(unit, "shipping", "address", name) for key, name in ADDRESS_FIELDS.items()}
    # For a wallet, these are the account holder's details, whatever the checkout had.
    payer = field(order, "payer") or field(order, "payment_source", "paypal")
    email, is_card = text(payer, "email_address"), bool(field(order, "payment_source", "card"))
    name = f"{text(payer, 'name', 'given_name')} {text(payer, 'name', 'surname')}"
    return OrderRecord(
        reference=text(unit, "invoice_id").removesuffix(f"-{order_id}"),
        buyer={"email": email if is_card else "", "name": name.strip()},
        has_payer_email=bool(email),
        shipping=address | {"name": text(unit, "shipping", "name", "full_name")},
        line_items=[_line(item) for item in items(unit, "items")],
        shipping_amount=_sum(unit, "shipping", "handling", "insurance"),
        tax_amount=_sum(unit, "tax_total"),
        discount_amount=_sum(unit, "discount", "shipping_discount"),
    )


def _line(item: object) -> dict[str, Any]:
    """Omit the SKU if the line may be a rounded one, whose real quantity is in its name."""
    name, quantity, sku = text(item, "name"), int(text(item, "quantity")), text(item, "sku")
    price, _ = from_money(field(item, "unit_amount"))
    line = {"name": name, "quantity": quantity, "unit_amount": price}
    may_be_rounded = quantity == 1 and ROUNDED_LINE.match(name)
    return line | {"sku": sku} if sku and not may_be_rounded else line


def _sum(unit: object, *names: str) -> int:
    parts = (field(unit, "amount", "breakdown", name) for name in names)
    return sum(from_money(part)[0] for part in parts if part)
