"""Delete merchant events after the API's retention period of 30 days."""

from __future__ import annotations

from django.db import transaction
from django.db.models.functions import Now

from orders.models import MerchantEvent, WebhookAttempt, WebhookDelivery
from orders.models.merchant_events import EVENT_RETENTION

BATCH = 1000  # events per transaction


def prune_events() -> int:
    """Delete expired events with their deliveries and attempts. Return the number of events.

    Uses the database's clock, because the trigger `merchant_events_stand` rejects early deletion.
    """
    old = MerchantEvent.objects.filter(created_at__lt=Now() - EVENT_RETENTION).order_by(
        "created_at"
    )
    deleted = 0
    while ids := list(old.values_list("id", flat=True)[:BATCH]):
        with transaction.atomic(durable=True):
            WebhookAttempt.objects.filter(delivery__event__in=ids).delete()
            WebhookDelivery.objects.filter(event__in=ids).delete()
            MerchantEvent.objects.filter(id__in=ids).delete()
        deleted += len(ids)
    return deleted
