"""Send one webhook synchronously for a user, ahead of the endpoint's backlog."""

from __future__ import annotations

from django.db import connection
from django.db.models import F
from django.db.models.functions import Now

from orders.models import WebhookDelivery
from orders.webhooks.claims import LEASE
from orders.webhooks.send import send


def send_now(delivery: WebhookDelivery) -> None:
    """Send a pending delivery, unless its endpoint is disabled or a sender has leased it.

    Waits up to 15 seconds for the response, without holding a database connection. A platform's
    delivery is left to the sender, which keeps an order's deliveries in sequence.
    """
    if delivery.endpoint.disabled_at is not None or delivery.endpoint.platform:
        return
    free = WebhookDelivery.objects.filter(id=delivery.id, status=WebhookDelivery.Status.PENDING)
    free = free.exclude(lease_until__gt=Now())
    if free.update(attempts=F("attempts") + 1, lease_until=Now() + LEASE):
        claimed = WebhookDelivery.objects.select_related("endpoint", "event").get(id=delivery.id)
        connection.close()
        send(claimed)
