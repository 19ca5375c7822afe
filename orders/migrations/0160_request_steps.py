"""Store a return's approval and arrival, and requests for another address."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0159_charges_by_account")]

    operations = [
        migrations.AddField("orderrequest", "approved_at", models.DateTimeField(null=True)),
        migrations.AddField("orderrequest", "received_items", models.JSONField(null=True)),
        migrations.AddField("orderrequest", "shipping_address", models.JSONField(null=True)),
        migrations.AddField("orderrequest", "confirmed_at", models.DateTimeField(null=True)),
        migrations.AlterField(
            "orderrequest",
            "type",
            models.CharField(
                choices=[("cancel", "Cancel"), ("return", "Return"), ("address", "Address")],
                max_length=10,
            ),
        ),
    ]
