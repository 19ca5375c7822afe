"""A shipping option's price as the buyer sees it."""

from __future__ import annotations

from orders.accounting.price_rows import PriceRows
from orders.stores.quotes import Quote, ShippingRate


def option_amount(rate: ShippingRate, quote: Quote, prices: PriceRows) -> int | None:
    """Include tax if the items' prices do. Return None if the store has not stated that tax."""
    if not (rate.amount and prices.includes_tax):
        return rate.amount
    if rate.id == quote.shipping_option and rate.amount == quote.shipping_option_amount:
        return prices.shipping_amount
    return rate.amount_with_tax
