"""Keep the request fields that a checkout's responses must repeat."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0117_failed_charges_by_checkout")]
    operations = [
        migrations.AddField(
            model_name="checkoutsession", name="client_data", field=models.JSONField(null=True)
        ),
    ]
