"""Read a merchant's event stream through the API."""

from __future__ import annotations

from typing import Any

from orders.webhooks.publish import publish_events
from tests.support.shops.shop import Shop


def events_of(shop: Shop, topic: str = "") -> list[dict[str, Any]]:
    """Return the `data` of the events whose type starts with `sync.{topic}`, oldest first."""
    while publish_events():
        pass
    events = shop.get("{m}/events?limit=100").json()["data"]
    return [event["data"] for event in events if event["type"].startswith(f"sync.{topic}")]


def status_detail(shop: Shop, order_id: str) -> str:
    return str(shop.get(f"{{m}}/purchases/{order_id}").json()["status_detail"])
