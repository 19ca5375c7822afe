"""Store each logged request's route, so that a cancellation does not count as a completion."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    """The column has a database default, so the previous release can still insert rows."""

    dependencies = [("idempotency", "0003_search")]
    operations = [
        migrations.AddField(
            model_name="arrival",
            name="route",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
    ]
