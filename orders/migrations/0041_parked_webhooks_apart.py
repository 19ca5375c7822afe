"""Index pending webhook deliveries separately from dead-lettered ones.

Dead-lettered deliveries are kept for 30 days and sort first, so senders had to scan past them.
"""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    """The index is replaced concurrently, so writes continue."""

    atomic = False
    dependencies = [("orders", "0040_old_workers_deliver_no_merchant_events")]
    operations = [
        AddIndexConcurrently(
            model_name="webhookdelivery",
            index=models.Index(
                fields=["endpoint", "status", "event"],
                condition=~Q(status="delivered"),
                name="undelivered_webhooks",
            ),
        ),
        RemoveIndexConcurrently(model_name="webhookdelivery", name="webhooks_to_send"),
    ]
