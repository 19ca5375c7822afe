"""A shipping option's price as the buyer sees it."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.price_rows import PriceRows
from orders.stores.quotes import Quote, ShippingRate


def option_amount(rate: ShippingRate, quote: Quote, prices: PriceRows) -> int | None:
    """Include tax if the items' prices do. Return None if the store has not stated that tax."""
    if not (rate.amount and prices.includes_tax):
        return rate.amount
    # Where the store offers no choice, the protocols show its shipping as the only option.
    is_chosen = rate.id == quote.shipping_option or not quote.shipping_options
    if is_chosen and rate.amount == quote.shipping_option_amount:
        return prices.shipping_amount
    return rate.amount_with_tax


def option_total(rate: ShippingRate, quote: Quote, prices: PriceRows) -> dict[str, Any]:
    """Return the option's `total` for ACP and UCP, with a label in the active language."""
    label = _("Pickup") if rate.is_pickup else _("Shipping")
    if (amount := option_amount(rate, quote, prices)) is None:
        label, amount = _("Price before tax"), rate.amount
    return {"type": "total", "display_text": label, "amount": amount}
