"""Add test and live modes, and a mandate's time zone and approval threshold."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0126_checkout_last_mandates"),
    ]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="is_live",
            field=models.BooleanField(db_default=False, default=False, editable=False),
        ),
        migrations.AddField(
            model_name="providercredential",
            name="is_disabled",
            field=models.BooleanField(db_default=False, default=False),
        ),
        migrations.AddField(
            model_name="operation",
            name="livemode",
            field=models.BooleanField(null=True),
        ),
        migrations.AddField(
            model_name="order",
            name="livemode",
            field=models.BooleanField(null=True),
        ),
        migrations.AddField(
            model_name="mandate",
            name="approval_above",
            field=models.BigIntegerField(null=True),
        ),
        migrations.AddField(
            model_name="mandate",
            name="time_zone",
            field=models.CharField(db_default="UTC", default="UTC", max_length=64),
        ),
    ]
