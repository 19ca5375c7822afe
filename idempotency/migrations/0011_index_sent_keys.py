"""Index the keys as sent, without blocking writes."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("idempotency", "0010_sent_keys")]
    operations = [
        AddIndexConcurrently(
            model_name=model_name,
            index=models.Index(fields=["sent_key"], condition=~models.Q(sent_key=""), name=name),
        )
        for model_name, name in (
            ("idempotencyrecord", "records_by_sent_key"),
            ("arrival", "arrivals_by_sent_key"),
        )
    ]
