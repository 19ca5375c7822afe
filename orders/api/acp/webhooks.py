"""ACP order webhooks. The merchant registers the platform's URL and shared secret."""

from __future__ import annotations

import hmac
from datetime import datetime
from typing import Any

from django.conf import settings

from orders.api.acp.orders import render_order
from orders.base.json_documents import time_text
from orders.models import Order, WebhookDelivery, WebhookEndpoint
from orders.models.secrets import decrypt
from orders.webhooks.platform_formats import NotSendable


class OrderWebhooks:
    """The body is an event that holds the order. It is signed with HMAC-SHA256."""

    shared_secret_platform = "ACP"  # noqa: S105 (a label)

    def document(self, order: Order, endpoint: WebhookEndpoint) -> dict[str, Any]:
        if not settings.SARVEX_URL:
            raise NotSendable("The order's link needs SARVEX_URL. Ask the operator to set it.")
        return render_order(order, base_url=settings.SARVEX_URL)

    def envelope(self, document: dict[str, Any], *, is_creation: bool) -> dict[str, Any]:
        return {"type": "order_create" if is_creation else "order_update", "data": document}

    def headers(self, delivery: WebhookDelivery, *, now: datetime) -> dict[str, str]:
        secret, seconds = decrypt(delivery.endpoint.shared_secret_sealed), int(now.timestamp())
        mac = hmac.new(secret.encode(), f"{seconds}.{delivery.body}".encode(), "sha256")
        return {
            "merchant-signature": f"t={seconds},v1={mac.hexdigest()}",
            "request-id": delivery.message_id,
            "timestamp": str(time_text(now)),
        }
