"""Record when a late charge was fully returned."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0016_refunds_pending_when_asked")]

    operations = [
        migrations.AddField(
            model_name="operation",
            name="contradiction_ended_at",
            field=models.DateTimeField(null=True),
        ),
    ]
