"""Index open findings by time, to list likely duplicates."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False
    dependencies = [("orders", "0062_intended_repeats")]
    operations = [
        AddIndexConcurrently(
            model_name="finding",
            index=models.Index(
                fields=["kind", "-occurred_at", "-subject"],
                condition=Q(ended_at__isnull=True, closed_at__isnull=True),
                name="open_findings_by_time",
            ),
        ),
    ]
