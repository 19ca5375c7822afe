"""Count an ended budget's spending towards its successor, and record why a budget is paused."""

from __future__ import annotations

from django.db import migrations, models

FUNCTION = """
CREATE OR REPLACE FUNCTION
    mandate_is_within(mandate text, since date[], amounts bigint[], count bigint)
RETURNS boolean LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    FOR i IN 1 .. cardinality(since) LOOP
        IF amounts[i] < (
            SELECT coalesce(sum(held + spent), 0) FROM orders_mandateday
            WHERE {mandates} AND day >= since[i]
        ) THEN
            RETURN false;
        END IF;
    END LOOP;
    IF count IS NULL THEN
        RETURN true;
    END IF;
    RETURN count >= (
        SELECT coalesce(sum(purchases), 0) FROM orders_mandateday WHERE mandate_id = mandate
    );
END $$;
"""
# The total limit's period starts on 0001-01-01, and excludes predecessors.
WITH_PREDECESSORS = """mandate_id = ANY(mandate || ARRAY(
                SELECT jsonb_array_elements_text(predecessors) FROM orders_mandate
                WHERE id = mandate AND since[i] > '0001-01-01'
            ))"""


class Migration(migrations.Migration):
    locks_together = True
    dependencies = [("orders", "0153_guarded_sums")]
    operations = [
        migrations.AddField(
            "mandate", "predecessors", models.JSONField(default=list, db_default=[])
        ),
        migrations.AddField("mandate", "pauses", models.JSONField(default=list, db_default=[])),
        migrations.AddField("consent", "disputes", models.JSONField(default=list, db_default=[])),
        migrations.AddField(
            "consent",
            "replaces",
            models.CharField(max_length=40, blank=True, default="", db_default=""),
        ),
        migrations.AlterField(
            model_name="mail",
            name="kind",
            field=models.CharField(
                choices=[
                    ("receipt", "Receipt"),
                    ("refund_requested", "Refund Requested"),
                    ("refund_decided", "Refund Decided"),
                    ("webhook_disabled", "Webhook Disabled"),
                    ("dispute", "Dispute"),
                    ("refund_failed", "Refund Failed"),
                    ("security", "Security"),
                    ("invitation", "Invitation"),
                    ("password_reset", "Password Reset"),
                    ("approval_requested", "Approval Requested"),
                    ("card_frozen", "Card Frozen"),
                    ("sign_in_code", "Sign In Code"),
                    ("budget_granted", "Budget Granted"),
                    ("budget_purchase", "Budget Purchase"),
                    ("order_placed", "Order Placed"),
                    ("shipment", "Shipment"),
                    ("refund", "Refund"),
                    ("new_order", "New Order"),
                    ("order_request", "Order Request"),
                    ("request_decided", "Request Decided"),
                    ("held_payment", "Held Payment"),
                    ("missing_credentials", "Missing Credentials"),
                    ("budget_paused", "Budget Paused"),
                ],
                max_length=20,
            ),
        ),
        migrations.RunSQL(
            [FUNCTION.format(mandates=WITH_PREDECESSORS)],
            [FUNCTION.format(mandates="mandate_id = mandate")],
        ),
    ]
