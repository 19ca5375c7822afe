"""Add the setting for one or many payments per merchant order.

Existing merchants keep allowing many, and earlier payments take no hold.
"""

from __future__ import annotations

from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models
from django.db.models import Q


class Migration(migrations.Migration):
    dependencies = [("orders", "0019_what_providers_tell_stands_out")]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="order_payments",
            field=models.CharField(
                choices=[("one", "One"), ("many", "Many")],
                db_default="many",
                default="one",
                max_length=10,
            ),
        ),
        AddConstraintNotValid(
            model_name="merchant",
            constraint=models.CheckConstraint(
                condition=Q(order_payments__in=["one", "many"]),
                name="merchant_order_payments_are_known",
            ),
        ),
        migrations.AddField(
            model_name="checkoutsession",
            name="pays_merchant_order",
            field=models.CharField(max_length=500, null=True),
        ),
    ]
