"""The prices on the buyer's pages."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.charged_prices import charged_prices
from orders.accounting.price_rows import PriceRows, price_rows
from orders.api.protocols.option_amounts import option_amount
from orders.currencies import local_amount
from orders.models import CheckoutSession, Order
from orders.stores.quotes import Quote, ShippingRate


def price_context(
    checkout: CheckoutSession,
    pictures: Mapping[str, str] | None = None,
    *,
    order: Order | None = None,
) -> dict[str, Any]:
    """Return the context of `buyer/prices.html`. `pictures` are URLs by SKU."""
    prices = charged_prices(order, with_rates=True) if order else price_rows(checkout)
    lines = [(line, (pictures or {}).get(line.sku)) for line in prices.lines]
    return {"prices": prices, "lines": lines, "total": prices.total.text}


def option_prices(quote: Quote, prices: PriceRows) -> list[tuple[ShippingRate, str]]:
    """Return each shipping option with its price, which includes tax if the items' prices do."""

    def price(rate: ShippingRate) -> str:
        if not rate.amount:
            return _("Free")
        if (amount := option_amount(rate, quote, prices)) is None:
            return _("%(amount)s before tax") % {
                "amount": local_amount(rate.amount, quote.currency)
            }
        return local_amount(amount, quote.currency)

    return [(rate, price(rate)) for rate in quote.shipping_options]
