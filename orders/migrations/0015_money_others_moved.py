"""Record an order's discrepancy with its provider, and allow for excess external refunds.

No table scan blocks writes. Each step is safe to repeat after an interruption.
"""

from __future__ import annotations

from django.contrib.postgres.operations import ValidateConstraint
from django.db import migrations, models
from django.db.models import F, Q

RULE = "payment_status_says_what_the_amounts_say"
COLUMN = models.CharField(blank=True, db_default="", default="", max_length=100)
INDEX = models.Index(
    condition=~Q(provider_differs=""), fields=["merchant"], name="orders_the_provider_has_else"
)

CREATE_INDEX = """
CREATE INDEX CONCURRENTLY orders_the_provider_has_else ON orders_order (merchant_id)
WHERE NOT provider_differs = ''"""


def rule(all_refunded: str) -> str:
    """Return the SQL that replaces the constraint without validating existing rows."""
    return f"""
ALTER TABLE orders_order DROP CONSTRAINT IF EXISTS {RULE}, ADD CONSTRAINT {RULE} CHECK (
    (amount_captured <= 0 AND payment_status = 'authorized')
    OR (amount_captured = 0 AND payment_status = 'voided')
    OR (amount_captured > 0 AND amount_refunded <= 0 AND payment_status = 'captured')
    OR (amount_refunded > 0 AND amount_refunded < amount_captured
        AND payment_status = 'partially_refunded')
    OR (amount_captured > 0 AND {all_refunded} AND payment_status = 'refunded')
) NOT VALID"""


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0014_group_permissions")]
    operations = [
        migrations.RunSQL(
            "ALTER TABLE orders_order"
            " ADD COLUMN IF NOT EXISTS provider_differs varchar(100) DEFAULT '' NOT NULL",
            "ALTER TABLE orders_order DROP COLUMN provider_differs",
            state_operations=[migrations.AddField("order", "provider_differs", COLUMN)],
        ),
        migrations.RunSQL(
            [
                "DROP INDEX CONCURRENTLY IF EXISTS orders_the_provider_has_else",
                CREATE_INDEX,
            ],
            "DROP INDEX CONCURRENTLY IF EXISTS orders_the_provider_has_else",
            state_operations=[migrations.AddIndex("order", INDEX)],
        ),
        migrations.RunSQL(
            rule("amount_refunded >= amount_captured"),
            rule("amount_refunded = amount_captured"),
            state_operations=[
                migrations.RemoveConstraint("order", RULE),
                migrations.AddConstraint(
                    "order",
                    models.CheckConstraint(
                        condition=Q(amount_captured__lte=0, payment_status="authorized")
                        | Q(amount_captured=0, payment_status="voided")
                        | Q(
                            amount_captured__gt=0,
                            amount_refunded__lte=0,
                            payment_status="captured",
                        )
                        | Q(
                            amount_refunded__gt=0,
                            amount_refunded__lt=F("amount_captured"),
                            payment_status="partially_refunded",
                        )
                        | Q(
                            amount_captured__gt=0,
                            amount_refunded__gte=F("amount_captured"),
                            payment_status="refunded",
                        ),
                        name=RULE,
                    ),
                ),
            ],
        ),
        ValidateConstraint("order", RULE),
    ]
