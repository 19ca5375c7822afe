"""The checklist's cards for shipping, tax and the seller's details."""

from __future__ import annotations

from typing import Any

from orders.models import Merchant
from orders.stores.catalogue.tax_warnings import tax_warnings


def selling_context(merchant: Merchant) -> dict[str, Any]:
    """Return the context of `pages/setup_selling.html`. A connected store has its own rates."""
    products, warnings = merchant.products.filter(is_active=True), tax_warnings(merchant)
    options, rates = merchant.shipping_options.count(), merchant.tax_rates.count()
    has_products = products.exists()

    def is_covered(**need: bool) -> bool:
        return bool(merchant.store_id) or (has_products and not products.filter(**need).exists())

    done = {
        "shipping": bool(options) or is_covered(requires_shipping=True),
        "tax": not warnings and (bool(rates) or is_covered(taxable=True)),
        "seller": bool(merchant.seller_address and (merchant.tax_number or not rates)),
    }
    labels = {"shipping": "shipping", "tax": "tax"} if has_products else {}
    labels["seller"] = "seller details"
    return {
        "selling_done": done,
        "selling_left": [(name, label) for name, label in labels.items() if not done[name]],
        "option_count": options,
        "rate_count": rates,
        "tax_warnings": warnings,
    }
