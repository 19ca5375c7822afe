"""Test a shop's key, and warn about settings that affect agents' purchases."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.currencies import get_currency, is_currency
from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.client import ADMIN_API, UNKNOWN_ORDER, Client
from orders.stores.woocommerce.pricing import carts, locations
from orders.stores.woocommerce.responses import expected_shape


def check(client: Client) -> list[str]:
    """Return warnings. Raises `StoreUnavailable` unless the key can read and update orders."""
    client.get_list("orders", {"per_page": 1, "_fields": "id"})
    # No order has this id, and the key's permissions are checked first.
    reply = client.request("PUT", "orders/0", {}, {})
    if reply.code != UNKNOWN_ORDER:
        raise StoreUnavailable(f"Sarvex cannot update orders. {client.describe(reply)}")
    warnings = []
    if not client.is_encrypted:
        warnings.append("The URL uses HTTP, so buyers' addresses are sent unencrypted.")
    try:
        with expected_shape():
            warnings += _currency_warnings(carts.open_cart(client).contents["totals"])
    except StoreUnavailable as error:
        warnings.append(f"The store cannot price checkouts, as its cart API failed. {error}")
    try:
        with expected_shape():
            locations.check_access(client)
    except StoreUnavailable as error:
        warnings.append(f"The store cannot price checkouts without its settings. {error}")
    return warnings + _guest_warnings(client) + _visibility_warnings(client)


def _guest_warnings(client: Client) -> list[str]:
    """Only the shop's own checkout enforces this setting."""
    try:
        with expected_shape():
            setting = client.get("settings/account/woocommerce_enable_guest_checkout", {}).body
            if setting["value"] == "yes":
                return []
        finding = "Guest checkout is off in the store."
    except StoreUnavailable:
        finding = "Sarvex could not check whether the store allows guest checkout."
    return [
        f"{finding} While it is connected, agents can buy for people who have no account there."
    ]


def _visibility_warnings(client: Client) -> list[str]:
    """The "Coming soon" page hides the store from visitors, but not its cart API."""
    name = "woocommerce_coming_soon"
    try:
        with expected_shape():
            if client.get(f"{ADMIN_API}options", {"options": name}).body[name] != "yes":
                return []
        finding = 'The store is in "Coming soon" mode.'
    except StoreUnavailable:
        finding = 'Sarvex could not check whether the store is in "Coming soon" mode.'
    return [
        f"{finding} That mode hides it from visitors, but agents can buy while it is connected."
    ]


def _currency_warnings(totals: Mapping[str, Any]) -> list[str]:
    code, decimals = totals["currency_code"].upper(), int(totals["currency_minor_unit"])
    if not is_currency(code.lower()):
        return ["The store cannot price checkouts, as its currency is not in ISO 4217."]
    expected = get_currency(code.lower()).decimals
    if decimals == expected:
        return []
    warning = (
        f"The store rounds to {decimals} decimals, but {code} has {expected}. Change Number of"
        " decimals in WooCommerce's general settings, or totals may differ from the payments."
    )
    return [warning]
