"""Allow one live charge per exclusive token, and index stored events by type."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q

RULE = "one_live_charge_per_exclusive_token"


class Migration(migrations.Migration):
    """Built concurrently, so writes continue."""

    atomic = False
    dependencies = [("orders", "0089_operations_at_any_provider")]
    operations = [
        migrations.RunSQL(
            f"CREATE UNIQUE INDEX CONCURRENTLY {RULE} ON orders_operation (token_digest)"
            " WHERE token_digest <> '' AND status NOT IN ('failed', 'cancelled')",
            f"DROP INDEX CONCURRENTLY {RULE}",
            state_operations=[
                migrations.AddConstraint(
                    model_name="operation",
                    constraint=models.UniqueConstraint(
                        condition=~Q(token_digest="") & ~Q(status__in=["failed", "cancelled"]),
                        fields=("token_digest",),
                        name=RULE,
                    ),
                )
            ],
        ),
        AddIndexConcurrently(
            model_name="providerevent",
            index=models.Index(
                fields=["merchant", "type", "received_at"], name="provider_events_by_type"
            ),
        ),
    ]
