"""Let a live payout take the reference of a test payout, while writes continue."""

from django.db import migrations, models

NAME = "one_live_payout_per_reference"
COLUMNS = "orders_payout (beneficiary_id, reference)"
HOLDS_REFERENCE = "status IN ('pending', 'indeterminate', 'paid') AND NOT is_late"


def replace_index(condition: str) -> list[str]:
    """One of the two indexes is in force at every moment, and a failed run can be repeated."""
    return [
        f"DROP INDEX CONCURRENTLY IF EXISTS {NAME}_new",
        f"CREATE UNIQUE INDEX CONCURRENTLY {NAME}_new ON {COLUMNS} WHERE {condition}",
        f"DO $$ BEGIN DROP INDEX {NAME}; ALTER INDEX {NAME}_new RENAME TO {NAME}; END $$",
    ]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0132_payout_references")]
    operations = [
        migrations.RunSQL(
            replace_index(f"{HOLDS_REFERENCE} AND NOT is_superseded"),
            replace_index(HOLDS_REFERENCE),
            state_operations=[
                migrations.RemoveConstraint(model_name="payout", name=NAME),
                migrations.AddConstraint(
                    model_name="payout",
                    constraint=models.UniqueConstraint(
                        fields=["beneficiary", "reference"],
                        condition=models.Q(status__in=["pending", "indeterminate", "paid"])
                        & models.Q(is_late=False, is_superseded=False),
                        name=NAME,
                    ),
                ),
            ],
        ),
    ]
