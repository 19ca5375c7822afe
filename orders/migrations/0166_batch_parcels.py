"""Keep the parcels that a batch's rows describe."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0165_one_tax_rate_per_class")]
    operations = [migrations.AddField("shipmentline", "parcels", models.JSONField(null=True))]
