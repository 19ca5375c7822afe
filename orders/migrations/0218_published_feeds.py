"""Store the feeds that platforms fetch."""

from __future__ import annotations

import django.db.models.deletion
import django.db.models.functions.datetime
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0217_product_tags"),
    ]

    operations = [
        migrations.CreateModel(
            name="PublishedFeed",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("platform", models.TextField()),
                ("secret", models.TextField()),
                ("options", models.JSONField(default=dict)),
                (
                    "created_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                (
                    "due_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                ("error", models.TextField(blank=True)),
                ("built_at", models.DateTimeField(null=True)),
                ("digest", models.TextField(blank=True)),
                ("exported", models.IntegerField(default=0)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="feeds",
                        to="orders.merchant",
                    ),
                ),
            ],
        ),
        migrations.CreateModel(
            name="FeedPart",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("content", models.BinaryField()),
                (
                    "feed",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="parts",
                        to="orders.publishedfeed",
                    ),
                ),
            ],
        ),
        migrations.AddConstraint(
            model_name="publishedfeed",
            constraint=models.UniqueConstraint(
                fields=("merchant", "platform"), name="one_feed_per_platform"
            ),
        ),
    ]
