"""Load the order from a checkout completion response."""

from __future__ import annotations

from typing import Any

from orders.models import Order


def order_of(response: Any) -> Order:
    assert response.status == 200, response.content
    return Order.objects.get(id=response.json()["order_id"])
