"""Store the key as sent, the caller's platform and a minimum replay window."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("idempotency", "0009_only_due_events_are_looked_at")]
    operations = [
        *(
            migrations.AddField(
                model_name=model_name,
                name=name,
                field=models.CharField(blank=True, db_default="", default="", max_length=length),
            )
            for model_name in ("idempotencyrecord", "arrival")
            for name, length in (("sent_key", 255), ("platform", 600))
        ),
        migrations.AddField(
            model_name="idempotencyrecord", name="min_window", field=models.DurationField(null=True)
        ),
    ]
