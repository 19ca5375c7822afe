"""The order statuses that plugins add, by their slugs. Only a whole slug is ever matched."""

from __future__ import annotations

from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import plain_name

CORE = ("pending", "processing", "on-hold", "completed", "cancelled", "refunded", "failed")
HIDDEN = ("trash", "checkout-draft", "auto-draft")
# Words such as "sent" and "collected" can also describe a step in the warehouse, or a payment.
SHIPPED = (
    *("shipped", "dispatched", "despatched", "in-transit", "out-for-delivery", "delivered"),
    *("versendet", "versandt", "zugestellt", "geliefert", "verzonden", "bezorgd"),
    *("expedie", "expediee", "livree", "enviado", "entregado", "entregue", "spedito", "consegnato"),
)


def is_unknown(slug: str) -> bool:
    return slug not in (*CORE, *HIDDEN, *SHIPPED)


def list_unknown(client: Client) -> dict[str, str]:
    listed = client.get_list("orders/statuses", {})
    return {item["slug"]: plain_name(item["name"]) for item in listed if is_unknown(item["slug"])}
