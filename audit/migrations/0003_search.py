"""Index audit entries by request id, without blocking writes."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("audit", "0002_append_only")]
    operations = [
        AddIndexConcurrently(
            model_name="mutationattempt",
            index=models.Index(
                fields=["request_id"],
                name="trail_of_a_request",
                condition=~models.Q(request_id=""),
            ),
        ),
    ]
