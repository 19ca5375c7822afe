"""Index the events that are delivered before a backlog."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False

    dependencies = [
        ("idempotency", "0012_fail_partial_write"),
    ]

    operations = [
        AddIndexConcurrently(
            model_name="outboxevent",
            index=models.Index(
                fields=["due_at", "id"],
                condition=models.Q(
                    delivered_at__isnull=True, parked_at__isnull=True, payload__has_key="urgent"
                ),
                name="urgent_events_to_claim",
            ),
        ),
    ]
