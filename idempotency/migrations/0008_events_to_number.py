"""Index each merchant's unnumbered events in order, without blocking writes."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("idempotency", "0007_keys_keep_their_subjects")]
    operations = [
        AddIndexConcurrently(
            model_name="outboxevent",
            index=models.Index(
                fields=["merchant", "id"],
                condition=Q(topic__startswith="sync.", delivered_at__isnull=True),
                name="events_to_number",
            ),
        ),
    ]
