"""Decide what a new price or sale does to a product's stored price and sale."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from orders.models import Product
from orders.stores.catalogue.sales import SALE_FIELDS, current_price, has_sale

NO_SALE: dict[str, Any] = dict.fromkeys(SALE_FIELDS)
# How long after a sale a client may still write back the price that it read during it.
WRITE_BACK_WINDOW = timedelta(days=1)


class InvalidPrice(ValueError):
    def __init__(self, field: str, message: str) -> None:
        super().__init__(message)
        self.field = field


def new_price(product: Product, price: int, now: datetime) -> dict[str, Any]:
    """Return the values with which buyers pay `price`. A lower sale that is still to come stays."""
    is_planned = product.sale_starts_at is not None and product.sale_starts_at > now
    keeps_sale = is_planned and (product.sale_amount or 0) < price
    return {"unit_amount": price} | ({} if keeps_sale else NO_SALE)


def resolve_prices(
    product: Product, changes: Mapping[str, Any], *, now: datetime, is_edited: bool
) -> dict[str, Any]:
    """Return `changes` as model values. Raises `InvalidPrice`.

    In `changes`, `unit_amount` is the price that buyers pay, and `regular_amount` the one outside
    a sale. Unless `is_edited`, a value may only repeat what a client has read.
    """
    values = dict(changes)
    price, regular = values.pop("unit_amount", None), values.pop("regular_amount", None)
    sale = {name: values.pop(name) for name in SALE_FIELDS if name in values}
    if price is not None and not is_edited and _is_written_back(product, changes, now):
        price = None
    if price is not None and regular is not None:
        if regular not in {price, product.unit_amount}:
            raise InvalidPrice("unit_amount", "Change this or regular_amount, but not both.")
        if all(getattr(product, name) == value for name, value in sale.items()):
            sale = {}
    if price is not None and not sale:
        return values | new_price(product, price, now)
    if price is not None or regular is not None:
        values["unit_amount"] = regular if price is None else price
    elif not sale:
        return values
    return values | _checked_sale(
        product, sale, values.get("unit_amount", product.unit_amount), now
    )


def _is_written_back(product: Product, changes: Mapping[str, Any], now: datetime) -> bool:
    price, ends = changes["unit_amount"], product.sale_ends_at
    if "regular_amount" in changes:
        return price in {
            current_price(product, now),
            product.sale_amount,
            changes.get("sale_amount"),
            changes["regular_amount"],  # read before the sale started
        }
    if "sale_amount" in changes:
        return changes["sale_amount"] is not None and price == product.sale_amount
    has_just_ended = ends is not None and ends <= now < ends + WRITE_BACK_WINDOW
    if has_just_ended and price == product.sale_amount and len(changes) > 1:
        raise InvalidPrice(
            "unit_amount",
            "This is the price of a sale that has just ended. Read the product again, or send"
            " unit_amount alone to make it the regular price.",
        )
    return bool(price == current_price(product, now))


def _checked_sale(
    product: Product, changes: dict[str, Any], regular: int, now: datetime
) -> dict[str, Any]:
    stored = {name: getattr(product, name) for name in SALE_FIELDS}
    sale = (stored if has_sale(product, now) else NO_SALE) | changes
    amount, starts, ends = (sale[name] for name in SALE_FIELDS)
    if amount is None:
        is_ending = "sale_amount" in changes and product.sale_amount is not None
        if (starts or ends) and not is_ending:
            raise InvalidPrice("sale_amount", "A sale with dates needs a price.")
        return NO_SALE
    if amount >= regular:
        raise InvalidPrice("sale_amount", "Must be below the regular price.")
    if starts and ends and ends <= starts:
        raise InvalidPrice("sale_ends_at", "The sale must end after it starts.")
    return sale
