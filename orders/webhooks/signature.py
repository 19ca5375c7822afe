"""Sign the webhooks that merchants receive."""

from __future__ import annotations

from datetime import datetime

from standardwebhooks import Webhook

from orders.models import WebhookDelivery


def common_headers() -> dict[str, str]:
    return {"content-type": "application/json", "user-agent": "Sarvex-Webhooks/1.0"}


def signed_headers(delivery: WebhookDelivery, *, now: datetime, traceparent: str) -> dict[str, str]:
    """Return the headers of a webhook: Standard Webhooks 1.0, signed with every valid secret.

    Raises:
        SecretUnreadable
    """
    event = delivery.event
    signatures = [
        Webhook(secret).sign(event.event_id, now, event.body)
        for secret in delivery.endpoint.secrets_at(now)
    ]
    trace = {"traceparent": traceparent} if traceparent else {}
    return {
        **common_headers(),
        "webhook-id": event.event_id,
        "webhook-timestamp": str(int(now.timestamp())),
        "webhook-signature": " ".join(signatures),
        **trace,
    }
