"""Start a new hash chain, whose links stay verifiable after their entries are pruned.

The old table loses its model but is kept, because the previous release writes to it until its last
process is replaced.
"""

from __future__ import annotations

from django.db import migrations, models

STAND = """
CREATE FUNCTION links_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'links_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'links_stand';
END $$;

CREATE TRIGGER links_stand BEFORE UPDATE OR DELETE ON audit_link
    FOR EACH ROW EXECUTE FUNCTION links_stand();
CREATE TRIGGER links_are_never_truncated BEFORE TRUNCATE ON audit_link
    FOR EACH STATEMENT EXECUTE FUNCTION links_stand();
"""

NO_LONGER = """
DROP TRIGGER links_are_never_truncated ON audit_link;
DROP TRIGGER links_stand ON audit_link;
DROP FUNCTION links_stand();
"""


class Migration(migrations.Migration):
    dependencies = [("audit", "0005_seals_stand")]
    operations = [
        migrations.SeparateDatabaseAndState(state_operations=[migrations.DeleteModel("Seal")]),
        migrations.CreateModel(
            name="Link",
            fields=[
                ("number", models.PositiveBigIntegerField(primary_key=True, serialize=False)),
                ("first_id", models.BigIntegerField()),
                ("last_id", models.BigIntegerField()),
                ("line_count", models.PositiveIntegerField()),
                ("content", models.CharField(max_length=64)),
                ("previous", models.CharField(max_length=64)),
                ("sealed_at", models.DateTimeField()),
                ("digest", models.CharField(max_length=64)),
                ("key_id", models.CharField(max_length=8)),
                ("signature", models.CharField(max_length=64)),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(fields=("previous",), name="one_link_after_each"),
                    models.CheckConstraint(
                        condition=models.Q(
                            ("first_id__lte", models.F("last_id")), ("line_count__gte", 1)
                        ),
                        name="links_hold_lines",
                    ),
                ],
            },
        ),
        migrations.RunSQL(STAND, NO_LONGER),
    ]
