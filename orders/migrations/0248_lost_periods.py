"""Record each lost period, and how far each provider's has been read."""

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0247_retire_rollup_tax")]

    operations = [
        migrations.CreateModel(
            "LostPeriod",
            [
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("since", models.DateTimeField()),
                ("until", models.DateTimeField()),
                ("evidence", models.TextField(blank=True)),
            ],
        ),
        migrations.AddField("unreadperiod", "expected_at", models.DateTimeField(null=True)),
        migrations.AddField("unreadperiod", "read_until", models.DateTimeField(null=True)),
        migrations.AddField(
            "unreadperiod", "obstacle", models.TextField(blank=True, db_default="", default="")
        ),
        migrations.AlterField(
            "unreadperiod",
            "merchant",
            models.ForeignKey(
                db_constraint=False,
                db_index=False,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="unread_periods",
                to="orders.merchant",
            ),
        ),
    ]
