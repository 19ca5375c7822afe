"""The address that a purchase is sent to, or the place where it is collected. Makes no query."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from django.utils.translation import gettext_noop

from orders.core.messages.wording import address_lines


def destinations(
    pricing: Mapping[str, Any] | None, address: Mapping[str, str] | None
) -> dict[str, list[str]]:
    """Return the lines to show for a checkout's `pricing` and address, by English heading."""
    pickups, has_goods = [], True
    if pricing:
        quote = pricing["quote"]
        has_goods = any(line.get("requires_shipping", True) for line in _rows(quote, "lines"))
        pickups = [
            rate
            for rate in _rows(quote, "shipping_options")
            if rate["id"] == quote["shipping_option"] and rate.get("is_pickup")
        ]
    place = [text for rate in pickups for text in (rate["name"], rate.get("description")) if text]
    is_parcel = has_goods and not pickups
    heading = gettext_noop("Ship to") if is_parcel else gettext_noop("Buyer's address")
    sections = {gettext_noop("Pickup"): place, heading: address_lines(address)}
    return {name: lines for name, lines in sections.items() if lines}


def _rows(quote: Mapping[str, Any], name: str) -> list[dict[str, Any]]:
    """Return a stored quote's list, with the fields that `Quote.dump` stores separately."""
    added = quote.get("reference", {}).get("_added", {}).get(name) or [{}] * len(quote[name])
    return [row | more for row, more in zip(quote[name], added, strict=True)]
