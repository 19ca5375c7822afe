"""Add the dates and daily sums that Totals reads, and let a payout include an earlier one."""

from __future__ import annotations

from django.db import migrations, models

STAND = """
CREATE OR REPLACE FUNCTION balance_transactions_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        -- Its payout is known days later.
        IF ({is_open}) AND to_jsonb(NEW) - 'payout' = to_jsonb(OLD) - 'payout' THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'balance_transactions_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'balance_transactions_stand';
END $$;
"""
UNASSIGNED = "OLD.payout = ''"
NAMES_ITSELF = "OLD.kind = 'payout' AND OLD.payout = OLD.source"
SOURCES = ["payments", "captures", "refunds", "balance"]


class Migration(migrations.Migration):
    dependencies = [("orders", "0109_buyer_and_mismatch_indexes")]
    operations = [
        migrations.AddField("order", "captured_at", models.DateTimeField(null=True)),
        migrations.AddField("externalmovement", "made_at", models.DateTimeField(null=True)),
        migrations.CreateModel(
            name="DailyRollup",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        "orders.merchant", models.PROTECT, related_name="+", db_index=False
                    ),
                ),
                ("time_zone", models.CharField(max_length=64)),
                (
                    "source",
                    models.CharField(
                        max_length=10, choices=[(name, name.title()) for name in SOURCES]
                    ),
                ),
                ("day", models.DateField()),
                ("ends_at", models.DateTimeField()),
                ("currency", models.CharField(max_length=3)),
                ("handler", models.CharField(max_length=40)),
                ("kind", models.CharField(max_length=10)),
                ("count", models.BigIntegerField()),
                ("amount", models.BigIntegerField()),
                ("fee", models.BigIntegerField()),
                ("last_at", models.DateTimeField()),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=(
                            "merchant",
                            "time_zone",
                            "source",
                            "day",
                            "currency",
                            "handler",
                            "kind",
                        ),
                        name="one_rollup_per_day_and_kind",
                    )
                ]
            },
        ),
        migrations.RunSQL(
            STAND.format(is_open=f"{UNASSIGNED} OR {NAMES_ITSELF}"),
            STAND.format(is_open=UNASSIGNED),
        ),
    ]
