"""Orders, as answers name them."""

from __future__ import annotations

from typing import Any

from orders.models import Order


def order_of(told: Any) -> Order:
    """Return the order that an answer speaks of."""
    assert told.status == 200, told.content
    return Order.objects.get(id=told.json()["order_id"])
