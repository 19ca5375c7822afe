"""Add the records that keep a restore from reviving access or a spent budget."""

from __future__ import annotations

import django.db.models.deletion
import django.db.models.functions.datetime
from django.db import migrations, models

SUM = """
CREATE FUNCTION lost_spends_are_summed() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO orders_mandateday AS total (mandate_id, day, held, spent, purchases)
    VALUES (
        NEW.mandate_id, NEW.day, 0, NEW.amount - coalesce(OLD.amount, 0),
        (NEW.amount > 0)::int - coalesce((OLD.amount > 0)::int, 0)
    )
    ON CONFLICT (mandate_id, day) DO UPDATE SET
        spent = total.spent + excluded.spent, purchases = total.purchases + excluded.purchases;
    RETURN NULL;
END $$;
CREATE CONSTRAINT TRIGGER lost_spends_are_summed AFTER INSERT OR UPDATE ON orders_lostspend
    DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION lost_spends_are_summed();
"""
# Earlier releases expect the sums to equal the reservations, and could not lift the new pauses.
UNDO = """
SET CONSTRAINTS ALL IMMEDIATE;
UPDATE orders_mandate SET pauses = pauses - ARRAY['uncounted', 'review', 'earlier']
    WHERE pauses ?| ARRAY['uncounted', 'review', 'earlier'];
UPDATE orders_lostspend SET amount = 0;
DROP FUNCTION lost_spends_are_summed CASCADE;
"""


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0177_deletable_guest_carts"),
    ]

    operations = [
        migrations.CreateModel(
            name="Revocation",
            fields=[
                ("id", models.UUIDField(primary_key=True, serialize=False)),
                ("kind", models.CharField(max_length=40)),
                ("merchant_id", models.CharField(max_length=100)),
                ("details", models.JSONField()),
                (
                    "created_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                ("is_copied", models.BooleanField(default=False)),
                ("is_pending", models.BooleanField(default=False)),
                ("emails", models.JSONField(default=list)),
            ],
            options={
                "indexes": [
                    models.Index(
                        condition=models.Q(
                            ("is_copied", False), ("is_pending", True), _connector="OR"
                        ),
                        fields=["created_at"],
                        name="unfinished_revocations",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="UnreadPeriod",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("since", models.DateTimeField()),
                ("closed_at", models.DateTimeField()),
                (
                    "merchant",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
        ),
        migrations.CreateModel(
            name="LostSpend",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("operation_name", models.CharField(max_length=64)),
                ("reference", models.CharField(max_length=255)),
                ("day", models.DateField()),
                ("amount", models.BigIntegerField()),
                (
                    "mandate",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="+",
                        to="orders.mandate",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("operation_name", "reference"), name="lost_spends_count_once"
                    )
                ],
            },
        ),
        migrations.RunSQL([SUM], [UNDO]),
    ]
