"""Keep the refunds and the cancellation that a store's staff entered for an order."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0180_permission_labels")]

    operations = [
        migrations.AddField(
            model_name="order", name="store_changes", field=models.JSONField(null=True)
        ),
    ]
