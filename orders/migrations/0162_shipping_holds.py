"""Store the announced shipping holds, the units of failed refunds, and the API's setting."""

from django.db import migrations, models


class Migration(migrations.Migration):
    locks_together = True
    dependencies = [
        ("orders", "0161_pending_requests_by_type"),
    ]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="enforces_all_holds",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="order", name="noted_holds", field=models.JSONField(null=True)
        ),
        migrations.AddField(
            model_name="order", name="units_to_refund", field=models.JSONField(null=True)
        ),
        migrations.AddField(
            model_name="shipmentline", name="holds", field=models.JSONField(null=True)
        ),
    ]
