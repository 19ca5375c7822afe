"""Index the open orders that have an announced shipping hold."""

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False

    dependencies = [
        ("orders", "0162_shipping_holds"),
    ]

    operations = [
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["merchant"],
                condition=models.Q(noted_holds__isnull=False, status__in=["created", "confirmed"]),
                name="orders_with_noted_holds",
            ),
        ),
    ]
