"""The address of a pickup location, which WooCommerce needs to tax an order as it taxed the cart.

Its API has that address only as one line of text, in the layout of its country. Without the
fields, the order is taxed at the store's own address.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from orders.base.geography.countries import NEEDS_STATE, countries, fold
from orders.stores.base import StoreUnavailable
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import plain_name, plain_text


def with_address(client: Client, meta: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return a shipping line's meta data, with the fields of any pickup address that it has."""
    text = next((entry["value"] for entry in meta if entry["key"] == "pickup_address"), "")
    address = _read_address(client, plain_text(text).split(", ")) if text else None
    return [*meta, {"key": "_pickup_location_address", "value": address}] if address else meta


def parse_address(
    parts: list[str], country: str, states: Mapping[str, str]
) -> dict[str, str] | None:
    """Return the fields, or None if they are unclear. `states` has the store's names by code."""
    pattern = countries()[country].postal_code_pattern if country in countries() else ""
    for index in range(len(parts) - 1, 0, -1) if pattern else ():
        if postcode := re.search(rf"\b(?:{pattern})\b", parts[index], re.IGNORECASE):
            break
    else:
        return None
    before, after = parts[index][: postcode.start()].strip(), parts[index][postcode.end() :].strip()
    street, *remaining = filter(None, [*parts[:index], before, after, *parts[index + 1 :]])
    state = ""
    # A name that follows the postcode is the city, even if a state has the same name.
    if remaining and not (after and index == len(parts) - 1):
        for code, name in states.items():
            ending = rf"(?:^| )(?:{re.escape(code)}|{re.escape(name)})$"
            if match := re.search(ending, remaining[-1], re.IGNORECASE):
                city = remaining[-1][: match.start()]
                if city or len(remaining) > 1:
                    state, remaining = code, [*remaining[:-1], city] if city else remaining[:-1]
                    break
    if not street or not remaining or (country in NEEDS_STATE and not state):
        return None
    return {
        "address_1": ", ".join([street, *remaining[:-1]]),
        "city": remaining[-1],
        "state": state,
        "postcode": postcode[0],
        "country": country,
    }


def _read_address(client: Client, parts: list[str]) -> dict[str, str] | None:
    settings = {entry["id"]: entry["value"] for entry in _read(client, "settings/general") or ()}
    base_country, _, base_state = settings.get("woocommerce_default_country", "").partition(":")
    # The text names a country only if it is not the store's own, such as "United States (US)".
    last = fold(parts[-1].partition("(")[0])
    named = next((code for code, entry in countries().items() if fold(entry.name) == last), "")
    country = named or base_country
    if not country:
        return None
    listed = (_read(client, f"data/countries/{country}") or {}).get("states", ())
    states = {str(state["code"]): plain_name(state["name"]) for state in listed}
    address = parse_address(parts[:-1] if named else parts, country, states)
    base_postcode = fold(settings.get("woocommerce_store_postcode", ""))
    if address and (country, fold(address["postcode"])) == (base_country, base_postcode):
        address["state"] = address["state"] or base_state  # many layouts leave it out
    return address


def _read(client: Client, route: str) -> Any:
    """A route that the store blocks must not keep a paid order from being written."""
    reply = client.request("GET", route, {})
    if reply.is_ok or reply.status in (401, 403, 404):
        return reply.body if reply.is_ok else None
    raise StoreUnavailable(client.describe(reply))
