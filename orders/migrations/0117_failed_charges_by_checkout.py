"""Index failed charges by checkout, for the list's date filters."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0116_date_dispute_withdrawals")]
    operations = [
        AddIndexConcurrently(
            "operation",
            models.Index(
                fields=["checkout"],
                condition=Q(type="charge", status="failed"),
                name="failed_charges_by_checkout",
            ),
        ),
    ]
