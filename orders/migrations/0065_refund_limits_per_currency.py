"""Store the support refund limit per currency."""

from __future__ import annotations

from django.contrib.postgres.operations import AddConstraintNotValid
from django.db import migrations, models

# Keep the existing limit, in the merchant's own currency. The table is small.
COPY = """
UPDATE orders_merchant
SET support_refund_limits = jsonb_build_object(currency, support_refund_limit)
WHERE support_refund_limit > 0;
"""
COPY_BACK = """
UPDATE orders_merchant
SET support_refund_limit = COALESCE((support_refund_limits ->> currency)::bigint, 0);
"""


class Migration(migrations.Migration):
    """The old column stays, because the previous release may still be running."""

    dependencies = [("orders", "0063_open_findings_by_time")]
    operations = [
        migrations.AddField(
            model_name="merchant",
            name="support_refund_limits",
            field=models.JSONField(blank=True, db_default={}, default=dict),
        ),
        migrations.RunSQL(COPY, COPY_BACK),
        migrations.RemoveConstraint("merchant", "support_refund_limits_are_amounts"),
        migrations.SeparateDatabaseAndState(
            state_operations=[migrations.RemoveField("merchant", "support_refund_limit")]
        ),
        AddConstraintNotValid(
            "merchant",
            models.CheckConstraint(
                condition=models.Q(
                    support_refund_limits__regex=r'^\{("[a-z]{3}": [0-9]{1,15}(, )?)*\}$'
                ),
                name="support_refund_limits_are_amounts",
            ),
        ),
    ]
