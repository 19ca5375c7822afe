"""Add a unique index that allows one paid checkout per merchant order."""

from __future__ import annotations

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations, models
from django.db.models import Q

RULE = "one_paid_checkout_per_merchant_order"


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False

    dependencies = [("orders", "0020_order_payments")]

    operations = [
        ValidateConstraint(model_name="merchant", name="merchant_order_payments_are_known"),
        migrations.SeparateDatabaseAndState(
            state_operations=[
                migrations.AddConstraint(
                    model_name="checkoutsession",
                    constraint=models.UniqueConstraint(
                        condition=Q(pays_merchant_order__isnull=False),
                        fields=("merchant", "pays_merchant_order"),
                        name=RULE,
                    ),
                )
            ],
            database_operations=[
                migrations.RunSQL(
                    f"CREATE UNIQUE INDEX CONCURRENTLY {RULE} ON orders_checkoutsession"
                    " (merchant_id, pays_merchant_order) WHERE pays_merchant_order IS NOT NULL",
                    f"DROP INDEX CONCURRENTLY {RULE}",
                )
            ],
        ),
    ]
