"""The store's rules for addresses that its checkout page enforces and its cart does not.

A setting that cannot be read raises, so that it is never treated as allowing a sale.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from orders.base.countries import fold, state_code
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.products import Product
from orders.stores.woocommerce.values import plain_name

TAX_PAGE_SIZE, MAX_TAX_PAGES = 100, 5  # A shop with a rate per ZIP code has hundreds of pages.
# WooCommerce lists these countries' states, but its checkout does not require one.
STATE_IS_OPTIONAL = ("BG", "CH", "DE", "GR", "HU", "NZ", "RS")
LABELS = {"state": "state", "postcode": "postal code", "city": "city"}


def needs_address(client: Client, products: Collection[Product]) -> bool:
    """Whether delivery, tax or the permission to sell depends on where the buyer is."""
    if any(product.requires_shipping for product in products):
        return True
    general = _settings(client, "general")
    if general["allowed_countries"] != "all":
        return True
    is_taxed = general["calc_taxes"] == "yes" and any(product.is_taxable for product in products)
    return is_taxed and _settings(client, "tax")["tax_based_on"] != "base"


def address_error(client: Client, address: Mapping[str, str], products: Collection[Product]) -> str:
    """Return why the store cannot sell to an address that its cart accepted, or an empty string."""
    general = _settings(client, "general")
    if not _sells_to(general, address["country"]):
        return "It does not sell to this country."
    missing = [name for name in LABELS if not address[name]]
    if "city" in missing and any(product.requires_shipping for product in products):
        missing.remove("city")  # Sarvex asks for a parcel's city, and still gives an estimate.
    if missing and general["calc_taxes"] == "yes":
        for rate in _tax_rates(client):
            in_state = not address["state"] or rate["state"] in ("", address["state"])
            for name in missing:
                if rate["country"] == address["country"] and in_state and rate.get(name):
                    return f"Its tax depends on the {LABELS[name]}."
    return ""


def needs_state(client: Client, country: str) -> bool:
    """Whether the checkout requires a state, on which the shipping zone can depend."""
    return country not in STATE_IS_OPTIONAL and bool(_states(client, country))


def check_access(client: Client) -> None:
    """Raise unless the settings that every quote reads can be read."""
    _sells_to(_settings(client, "general"), "")


def store_state(client: Client, country: str, state: str) -> str | None:
    """Return the store's code for a state that its cart rejected, such as DE-BY or JP13.

    An unknown state is empty where the store needs none, and None elsewhere.
    """
    code = state_code(country, state) or state.upper()
    for entry in _states(client, country):
        name = plain_name(entry["name"])
        is_named = fold(name) == fold(state) or state_code(country, name) == code
        if is_named or entry["code"] == f"{country}-{code}":
            return str(entry["code"])
    return "" if country in STATE_IS_OPTIONAL else None


def _states(client: Client, country: str) -> list[dict[str, Any]]:
    return list(client.get(f"data/countries/{country}", {}).body["states"])


def _settings(client: Client, group: str) -> dict[str, Any]:
    entries = client.get_list(f"settings/{group}", {"_fields": "id,value"})
    return {entry["id"].removeprefix("woocommerce_"): entry.get("value") for entry in entries}


def _sells_to(general: Mapping[str, Any], country: str) -> bool:
    """A list of countries that was never saved is an empty string."""
    if general["allowed_countries"] == "all":
        return True
    if general["allowed_countries"] == "all_except":
        return country not in list(general["all_except_countries"])
    return country in list(general["specific_allowed_countries"])


def _tax_rates(client: Client) -> Iterator[dict[str, Any]]:
    fields = "country,state,postcode,city"
    return client.get_pages("taxes", fields, size=TAX_PAGE_SIZE, max_pages=MAX_TAX_PAGES)
