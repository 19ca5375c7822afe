"""Index pending provider events by due time."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0023_provider_events_pending")]

    operations = [
        AddIndexConcurrently(
            model_name="providerevent",
            index=models.Index(
                condition=models.Q(("processed_at", None)),
                fields=["due_at"],
                name="provider_events_due",
            ),
        ),
    ]
