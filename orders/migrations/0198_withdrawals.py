"""Store a buyer's withdrawal from the contract."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0197_shared_orders")]

    operations = [migrations.AddField("orderrequest", "withdrawal", models.JSONField(null=True))]
