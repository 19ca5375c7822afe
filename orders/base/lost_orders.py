"""A provider's or a store's record of an order that a database restore has lost."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderRecord:
    """Leave out whatever the record lacks. Sarvex ignores amounts that do not add up."""

    reference: str = ""  # as in `OrderDetails`
    description: str = ""  # as in `ChargeRequest`
    sealed_cart: str = ""  # as in `ChargeRequest`
    # Any of `name`, `phone` and the order's own `email`, to which Sarvex will write.
    buyer: dict[str, Any] = field(default_factory=dict)
    # The card or wallet has an email address of its own, which can be another person's.
    has_payer_email: bool = False
    shipping: dict[str, Any] = field(default_factory=dict)  # an address as the API takes it
    note: str = ""  # the buyer's words to the shop
    # Each has `name`, `quantity` and `unit_amount`, and can have `sku`.
    line_items: list[dict[str, Any]] = field(default_factory=list)
    shipping_amount: int = 0
    tax_amount: int = 0
    discount_amount: int = 0
