"""Let a balance transaction receive its fee later."""

from django.db import migrations, models

TRIGGER = """
CREATE OR REPLACE FUNCTION balance_transactions_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        -- Its payout is known days later.
        IF (OLD.payout = '' OR OLD.kind = 'payout' AND OLD.payout = OLD.source)
            AND to_jsonb(NEW) - 'payout' = to_jsonb(OLD) - 'payout' {or_else} THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'balance_transactions_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'balance_transactions_stand';
END $$;
"""
SETS_MODE = "OR OLD.livemode IS NULL AND to_jsonb(NEW) - 'livemode' = to_jsonb(OLD) - 'livemode'"
ADDS_FEE = """
    OR NOT OLD.is_fee_known AND NEW.is_fee_known AND NEW.net = NEW.gross - NEW.fee
        AND to_jsonb(NEW) - ARRAY['fee', 'fee_tax', 'net', 'is_fee_known']
            = to_jsonb(OLD) - ARRAY['fee', 'fee_tax', 'net', 'is_fee_known']
    -- Sarvex calculates these payouts from the fees.
    OR OLD.kind = 'payout' AND OLD.category = 'disbursement' AND NEW.net = NEW.gross
        AND to_jsonb(NEW) - ARRAY['gross', 'net'] = to_jsonb(OLD) - ARRAY['gross', 'net']
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0173_reported_methods")]
    operations = [
        migrations.RunSQL(
            TRIGGER.format(or_else=SETS_MODE + ADDS_FEE), TRIGGER.format(or_else=SETS_MODE)
        ),
        migrations.AddField("balancereading", "fees_due_at", models.DateTimeField(null=True)),
        migrations.AddField("balancereading", "fees_before", models.DateTimeField(null=True)),
        migrations.AddField(
            "balancereading",
            "fee_error",
            models.CharField(max_length=500, blank=True, default="", db_default=""),
        ),
    ]
