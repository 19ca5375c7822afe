"""Allow one record for each key and subject, across all generations of the key.

The index is built concurrently. Rows that predate `bound_to` have null there, so they cannot
violate it, even if a key was used twice for one subject.
"""

from __future__ import annotations

from django.db import migrations, models

TABLE, RULE = "idempotency_idempotencyrecord", "one_record_per_key_and_subject"
FORWARD = [
    f"DROP INDEX CONCURRENTLY IF EXISTS {RULE}",  # an interrupted run leaves it invalid
    f"CREATE UNIQUE INDEX CONCURRENTLY {RULE} ON {TABLE} (merchant, key, bound_to)",
    f"ALTER TABLE {TABLE} ADD CONSTRAINT {RULE} UNIQUE USING INDEX {RULE}",
]
BACKWARD = f"ALTER TABLE {TABLE} DROP CONSTRAINT {RULE}"


class Migration(migrations.Migration):
    """One constraint."""

    atomic = False
    dependencies = [("idempotency", "0005_subjects_of_keys")]
    operations = [
        migrations.SeparateDatabaseAndState(
            database_operations=[migrations.RunSQL(FORWARD, BACKWARD)],
            state_operations=[
                migrations.AddConstraint(
                    model_name="idempotencyrecord",
                    constraint=models.UniqueConstraint(
                        fields=["merchant", "key", "bound_to"], name=RULE
                    ),
                )
            ],
        )
    ]
