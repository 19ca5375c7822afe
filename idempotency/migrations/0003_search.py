"""Index logged requests by request id, and dead-lettered events, without blocking writes."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("idempotency", "0002_answers_stand")]
    operations = [
        AddIndexConcurrently(
            model_name="arrival",
            index=models.Index(fields=["request_id"], name="arrivals_of_a_request"),
        ),
        AddIndexConcurrently(
            model_name="outboxevent",
            index=models.Index(
                fields=["parked_at"],
                name="events_parked",
                condition=models.Q(parked_at__isnull=False),
            ),
        ),
    ]
