"""Store a digest of a copy's shipping details, and the parcel that its store announced."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0183_shipped_statuses")]

    operations = [
        migrations.AddField(
            model_name="storeorder",
            name="shipping_digest",
            field=models.CharField(blank=True, db_default="", default="", max_length=8),
        ),
        migrations.AddField(
            model_name="storeorder",
            name="announced_parcel",
            field=models.CharField(blank=True, db_default="", default="", max_length=100),
        ),
    ]
