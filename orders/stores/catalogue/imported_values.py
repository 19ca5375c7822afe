"""Tell which of a product's values have changed here since its last import.

`Product.imported_values` always has the stock, which purchases change in SQL. Another field is
added when it is first edited, so a field that it lacks is as the last import left it.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

UNKNOWN = "unknown"  # the imported stock of a product that 0.6.0 has created or sold


def comparable(value: Any) -> Any:
    """Return a field's value as JSON that is equal for equal values."""
    return value.astimezone(UTC).isoformat() if isinstance(value, datetime) else value


def differing(product: Mapping[str, Any], earlier: Mapping[str, Any]) -> set[str]:
    """Return the fields whose `earlier`, comparable value the product no longer has."""
    return {name for name, value in earlier.items() if comparable(product[name]) != value}


def changed_since_import(product: Mapping[str, Any]) -> set[str]:
    """Return the fields that have changed here. `product` is empty if it is not stored."""
    return differing(product, product.get("imported_values", {}))
