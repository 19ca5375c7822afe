"""Let workers find due events without scanning unnumbered merchant events.

In the old index, a backlog of merchant events came before all other events. The new index has the
same rows, but sorts merchant events last. It is built without blocking writes.
"""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models
from django.db.models import BooleanField, ExpressionWrapper, F, Q


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("idempotency", "0008_events_to_number")]
    operations = [
        AddIndexConcurrently(
            model_name="outboxevent",
            index=models.Index(
                ExpressionWrapper(~Q(topic__startswith="sync."), BooleanField()),
                F("due_at"),
                F("id"),
                name="events_to_claim",
                condition=Q(delivered_at__isnull=True, parked_at__isnull=True),
            ),
        ),
        RemoveIndexConcurrently(model_name="outboxevent", name="events_to_deliver"),
    ]
