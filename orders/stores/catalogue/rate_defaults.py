"""The settings that a new tax rate gets unless the merchant chooses others."""

from __future__ import annotations

import re

from babel.core import get_global

from orders.base.geography import europe
from orders.base.geography.countries import countries, country_code, state_code
from orders.models import Merchant


def rate_defaults(merchant: Merchant, country: str) -> dict[str, bool]:
    """Follow the merchant's other rates or, for the first, the custom where its currency is used.

    European VAT is due on delivery charges too, wherever the shop is.
    """
    rates, is_vat = list(merchant.tax_rates.all()), merchant.currency.upper() in europe.CURRENCIES
    defaults = {
        name: all(getattr(rate, name) for rate in rates) if rates else is_vat
        for name in ("included_in_prices", "applies_to_shipping")
    }
    defaults["applies_to_shipping"] |= country in europe.COUNTRIES
    return defaults


def own_country(merchant: Merchant) -> str:
    """Return the country that the shop's VAT number, address or time zone suggests, or ""."""
    vat = re.match("([A-Z]{2})[0-9A-Z]{0,2}[0-9]{7}", merchant.tax_number.replace(" ", ""))
    prefix = vat and country_code(vat[1])
    last = re.split("[,\n]", merchant.seller_address.strip())[-1].strip()
    is_state = len(last) < 4 or state_code("US", last)  # TO is also Turin, and Georgia a state
    suggested = (
        prefix if prefix in europe.COUNTRIES else None,  # not the label in "VAT 123456789"
        None if is_state else country_code(last),
        get_global("zone_territories").get(merchant.time_zone),
    )
    return next((code for code in suggested if code and code in countries()), "")
