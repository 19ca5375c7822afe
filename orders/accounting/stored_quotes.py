"""Read single fields of the quote in a checkout's `pricing`, without loading it. Makes no query."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

# The key in a quote's `reference` under which `Quote.dump` puts the fields that older quotes lack.
ADDED = "_added"
Pricing = Mapping[str, Any] | None


def added_fields(pricing: Pricing) -> Mapping[str, Any]:
    """Return the fields that are stored apart, such as `tax_lines`. Older quotes have none."""
    return pricing["quote"].get("reference", {}).get(ADDED, {}) if pricing else {}


def quote_rows(pricing: Pricing, name: str) -> list[dict[str, Any]]:
    """Return the `lines`, `shipping_options` or `discounts`, with the fields stored apart."""
    rows = pricing["quote"][name] if pricing else []
    added = added_fields(pricing).get(name) or [{}] * len(rows)
    return [row | more for row, more in zip(rows, added, strict=True)]


def shipped_lines(pricing: Pricing) -> list[bool]:
    """Return whether each line must be shipped or collected."""
    return [line.get("requires_shipping", True) for line in quote_rows(pricing, "lines")]


def may_have_goods(pricing: Pricing) -> bool:
    """False only for a quote that has nothing but downloads."""
    return any(shipped_lines(pricing) or [True])
