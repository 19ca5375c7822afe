"""The fields that the store's own checkout requires. Its cart and its orders API require none."""

from __future__ import annotations

from typing import Any

from orders.base.geography.countries import countries
from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.client import ANALYTICS_API, Client
from orders.stores.woocommerce.pricing import locations

# The checkout validates against this list, and a shop manager cannot read the options behind it.
LOCALES = f"{ANALYTICS_API}data/countries/locales"
# A required company is left out, because a UCP platform could never supply one.
NAMES = {
    "first_name": "name",
    "last_name": "name",
    "phone": "phone",
    "address_2": "line2",
    "city": "city",
    "state": "state",
    "postcode": "postal_code",
}


def required_fields(client: Client, country: str) -> tuple[str, ...]:
    """Return `Quote.required_fields` for the store's code of a country, which may be empty."""
    locales = read_locales(client)
    if not locales:
        return _assumed_fields(client, country)
    required, local = {"email"}, locales.get(country) or {}
    for store_field, name in NAMES.items():
        rule = (locales["default"].get(store_field) or {}) | (local.get(store_field) or {})
        if _is_set(rule.get("required")) and not _is_set(rule.get("hidden")):
            required.add(name)
    return tuple(sorted(required))


def read_locales(client: Client) -> Any:
    """Return the fields' rules by country. If the read fails, return the last known, or None."""
    try:
        return client.setting(LOCALES, {})
    except StoreUnavailable:
        return client.last_setting(LOCALES, {})


def _assumed_fields(client: Client, country: str) -> tuple[str, ...]:
    """Without the store's rules, ask only for what an order and its delivery need."""
    required = ["email", "name"]
    if country in countries() and countries()[country].postal_code_pattern:
        required.append("postal_code")
    if country not in locations.STATE_IS_OPTIONAL and locations.read_states(client, country):
        required.append("state")
    return tuple(required)


def _is_set(flag: object) -> bool:
    """Plugins also write a flag as a number or a word."""
    return str(flag).lower() in ("true", "yes", "1")
