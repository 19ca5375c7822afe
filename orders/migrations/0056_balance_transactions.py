"""Add immutable balance transactions, as reported by providers."""

from __future__ import annotations

from datetime import timedelta

from django.db import migrations, models
from django.db.models import PROTECT
from django.db.models.functions import Now

TRIGGERS = """
CREATE FUNCTION balance_transactions_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        -- Its payout is known days later.
        IF OLD.payout = '' AND to_jsonb(NEW) - 'payout' = to_jsonb(OLD) - 'payout' THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'balance_transactions_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'balance_transactions_stand';
END $$;

CREATE TRIGGER balance_transactions_stand
    BEFORE UPDATE OR DELETE ON orders_balancetransaction
    FOR EACH ROW EXECUTE FUNCTION balance_transactions_stand();
"""
WITHOUT_TRIGGERS = """
DROP TRIGGER balance_transactions_stand ON orders_balancetransaction;
DROP FUNCTION balance_transactions_stand();
"""


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0060_mails"),
    ]

    operations = [
        migrations.CreateModel(
            name="BalanceReading",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("begins_at", models.DateTimeField()),
                ("read_until", models.DateTimeField()),
                ("step", models.DurationField(default=timedelta(days=1))),
                ("due_at", models.DateTimeField()),
                ("error", models.CharField(blank=True, default="", max_length=500)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=PROTECT,
                        related_name="balance_readings",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler"),
                        name="one_balance_reading_per_merchant_and_provider",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="BalanceTransaction",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("reference", models.CharField(max_length=255)),
                (
                    "kind",
                    models.CharField(
                        choices=[
                            ("charge", "Charge"),
                            ("refund", "Refund"),
                            ("dispute", "Dispute"),
                            ("fee", "Fee"),
                            ("payout", "Payout"),
                            ("other", "Other"),
                        ],
                        max_length=10,
                    ),
                ),
                ("category", models.CharField(max_length=64)),
                ("gross", models.BigIntegerField()),
                ("fee", models.BigIntegerField()),
                ("fee_tax", models.BigIntegerField()),
                ("net", models.BigIntegerField()),
                ("currency", models.CharField(max_length=3)),
                ("source", models.CharField(blank=True, max_length=255)),
                ("payment", models.CharField(blank=True, max_length=255)),
                ("payout", models.CharField(blank=True, default="", max_length=255)),
                ("made_at", models.DateTimeField()),
                ("available_at", models.DateTimeField()),
                ("read_at", models.DateTimeField(db_default=Now())),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=PROTECT,
                        related_name="balance_transactions",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(fields=["merchant", "made_at", "id"], name="balance_by_time"),
                    models.Index(
                        condition=models.Q(("kind", "payout"), ("payout", "")),
                        fields=["merchant", "made_at"],
                        name="payouts_to_read",
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler", "reference"),
                        name="one_row_per_balance_transaction",
                    )
                ],
            },
        ),
        migrations.RunSQL(TRIGGERS, WITHOUT_TRIGGERS),
    ]
