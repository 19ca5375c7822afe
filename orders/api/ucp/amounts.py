"""Line items, totals and discounts in UCP's form, for checkouts and orders."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import count
from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.fees import credited
from orders.models import CheckoutSession
from orders.stores.feeds.short_ids import feed_id
from orders.stores.quotes import Quote, QuotedLine


def stored_fields(checkout: CheckoutSession) -> dict[str, Any]:
    """Return the last UCP request's fields that have no native equivalent. Any can be missing."""
    fields: dict[str, Any] = (checkout.client_data or {}).get("ucp", {})
    return fields


def line_ids(skus: Iterable[str], known: Mapping[str, str]) -> list[str]:
    """Return each line's id: the one known for its SKU, or else the first unused `li_N`."""
    taken = set(known.values())
    unused = (f"li_{number}" for number in count(1) if f"li_{number}" not in taken)
    return [known.get(sku) or next(unused) for sku in skus]


def item_id(sku: str, known: Mapping[str, str]) -> str:
    """Return a feed's short id for the SKU if the platform sent that, or else the SKU."""
    return published if (published := feed_id(sku)) in known else sku


def line_items(
    checkout: CheckoutSession, quote: Quote, added: Sequence[QuotedLine] = ()
) -> list[dict[str, Any]]:
    known = stored_fields(checkout).get("line_ids", {})
    ids = line_ids([item_id(line.sku, known) for line in quote.lines] + [""] * len(added), known)
    is_itemised = bool(_items_discount(quote))
    items = []
    for line_id, line in zip(ids, (*quote.lines, *added), strict=True):
        discount = line.discount if is_itemised else 0
        items.append(
            {
                "id": line_id,
                "item": {
                    "id": item_id(line.sku, known) or line_id,
                    "title": line.title or "Item",
                    "price": line.unit_amount,
                },
                "quantity": line.quantity,
                "totals": [
                    {"type": "subtotal", "amount": line.subtotal},
                    *([{"type": "items_discount", "amount": -discount}] if discount else []),
                    {"type": "total", "amount": line.subtotal - discount},
                ],
            }
        )
    return items


def totals(quote: Quote) -> list[dict[str, Any]]:
    """Return the totals. The entries before `total` add up to it."""
    items_discount = _items_discount(quote)
    amounts = {
        "subtotal": quote.subtotal,
        "items_discount": -items_discount,
        "discount": items_discount + credited(quote.fees) - quote.discount_amount,
        "fulfillment": quote.shipping_option_amount,
        "tax": quote.tax_amount,
        "total": quote.total,
    }
    shown_at_zero = ("subtotal", "total", "fulfillment" if quote.shipping_option else "")
    entries: list[dict[str, Any]] = []
    for kind, amount in amounts.items():
        if amount or kind in shown_at_zero:
            entries.append({"type": kind, "amount": amount})
        if kind == "fulfillment":
            entries += [
                {"type": fee.total_type, "display_text": fee.name, "amount": fee.amount}
                for fee in quote.fees
            ]
    return entries


def applied_discounts(quote: Quote) -> list[dict[str, Any]]:
    """Return the codes that applied, and the rest of the discount as an automatic one."""
    title = _("Code %(code)s")
    applied: list[dict[str, Any]] = [
        {"code": discount.code, "title": title % {"code": discount.code}, "amount": discount.amount}
        for discount in quote.discounts
    ]
    applied += [
        {"title": fee.name, "amount": -fee.amount, "automatic": True}
        for fee in quote.fees
        if fee.amount < 0
    ]
    remainder = quote.discount_amount - sum(discount["amount"] for discount in applied)
    if remainder > 0:
        applied.append({"title": _("Discount"), "amount": remainder, "automatic": True})
    if _items_discount(quote):
        applied[0]["allocations"] = [
            {"path": f"$.line_items[{index}]", "amount": line.discount}
            for index, line in enumerate(quote.lines)
            if line.discount
        ]
    return applied


def _items_discount(quote: Quote) -> int:
    """UCP wants each item discount's share of each line, which is known only for a single code."""
    discount = sum(line.discount for line in quote.lines)
    is_allocated = [code.amount for code in quote.discounts] == [discount]
    return discount if is_allocated and discount <= quote.discount_amount else 0
