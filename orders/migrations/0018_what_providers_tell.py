"""Relax constraints so that any amount that a provider reports can be stored."""

from __future__ import annotations

from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models
from django.db.models import F, Q

IN_RANGE = "order_amounts_are_in_range"


class Migration(migrations.Migration):
    """Allow overcaptures, and external movements with a zero amount.

    The next migration validates existing rows without blocking writes.
    """

    dependencies = [("orders", "0017_contradictions_end")]

    operations = [
        migrations.RemoveConstraint(model_name="order", name=IN_RANGE),
        AddConstraintNotValid(
            model_name="order",
            constraint=models.CheckConstraint(
                condition=Q(
                    amount_total__gte=1,
                    amount_captured__gte=0,
                    amount_refunded__gte=0,
                    amount_refund_pending__gte=0,
                    amount_refunded_externally__gte=0,
                    amount_disputed__gte=0,
                    amount_refunded_externally__lte=F("amount_refunded"),
                ),
                name=IN_RANGE,
            ),
        ),
        migrations.RemoveConstraint(
            model_name="externalmovement", name="external_movements_move_something"
        ),
    ]
