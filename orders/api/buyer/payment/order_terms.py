"""The label of the buttons that place an EU order, and the legal links beside them."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _

from orders.api.protocols.shops import shop_of
from orders.base.legal_links import labelled_links
from orders.core.buyers.eu_purchases import is_eu_purchase
from orders.models import CheckoutSession


def terms_context(checkout: CheckoutSession) -> dict[str, Any]:
    """The label is that of Directive 2011/83/EU, Article 8(2), which allows no other words."""
    shop = shop_of(checkout.merchant_id)
    if not is_eu_purchase(checkout, shop.sells_to_eu):
        return {"order_button": ""}
    links = {name: url for name, url in shop.links.items() if name in ("terms", "withdrawal")}
    return {
        "order_button": _("Order with obligation to pay") if checkout.amount_total else "",
        "order_terms": labelled_links(links),
    }
