"""Store the address at which a pickup is collected and taxed."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0212_offline_refund_items")]

    operations = [migrations.AddField("shippingoption", "address", models.JSONField(null=True))]
