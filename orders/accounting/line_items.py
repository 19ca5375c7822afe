"""The amount and name of a stored line item."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

# Hyphens, dots and apostrophes stay inside a word: "X-Large" is not "Large", nor "Men's" an "S".
_WORD = re.compile(r"[^\s,;:/|()\[\]]+")


def line_subtotal(item: Mapping[str, Any]) -> int:
    """Return the line's amount before discount and tax, in minor units.

    A store whose prices include tax can have a subtotal that its quantity does not divide.
    """
    return int(item.get("amount_subtotal", item["quantity"] * item["unit_amount"]))


def own_taxes(items: Sequence[Mapping[str, Any]]) -> list[int]:
    """Return each line's tax if the merchant's server stated any, and else nothing."""
    is_stated = any("tax_amount" in item for item in items)
    return [item.get("tax_amount", 0) for item in items] if is_stated else []


def line_name(item: Mapping[str, Any]) -> str:
    """Return the line's display name, with its options. A merchant's line may have no name."""
    return with_options(str(item.get("name") or item.get("sku") or "item"), item.get("options"))


def counted(items: Sequence[Mapping[str, Any]]) -> list[str]:
    """Name each line with its quantity."""
    return [f"{item['quantity']} × {line_name(item)}" for item in items]


def shop_sku(item: Mapping[str, Any]) -> str:
    """Return the SKU that the merchant picks by. Several variants can share it."""
    return str(item.get("shop_sku") or item.get("sku") or "")


def with_options(name: str, options: Mapping[str, str] | None) -> str:
    """Return "Tee (Size: Large)", leaving out the options whose values are in the name."""
    if not options:
        return name
    unmatched, missing = _words(name), []
    # Each word of the name matches one option at most, and "Navy Blue" goes before "Blue".
    for label, value in sorted(options.items(), key=lambda option: (-len(option[1]), option)):
        if (words := _words(value)) in unmatched:
            unmatched = unmatched.replace(words, " | ", 1)
        else:
            missing.append(f"{label}: {value}")
    return f"{name} ({', '.join(sorted(missing))})" if missing else name


def _words(text: str) -> str:
    return f" {' '.join(_WORD.findall(text.casefold()))} "


def product_of(lines: Sequence[Mapping[str, Any]], item: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the line that some units are of, or the product that was sent instead.

    Units that are returned after an exchange have their own `name`.
    """
    product: Mapping[str, Any] = item.get("substitute") or lines[item["index"]]
    return item if "name" in item else product
