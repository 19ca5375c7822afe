"""Add the append-only journal, and the triggers that queue changed orders for it."""

from django.db import migrations, models

TRIGGERS = """
CREATE FUNCTION journal_is_append_only() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'journal_is_append_only: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'journal_is_append_only';
END $$;
CREATE TRIGGER journal_is_append_only BEFORE UPDATE OR DELETE OR TRUNCATE ON orders_journalrow
    FOR EACH STATEMENT EXECUTE FUNCTION journal_is_append_only();

CREATE FUNCTION queue_new_order() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO orders_unbookedorder (order_id, merchant_id) VALUES (NEW.order_id, NEW.merchant_id)
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END $$;
CREATE TRIGGER queue_new_order AFTER INSERT ON orders_order
    FOR EACH ROW WHEN (NEW.amount_captured > 0) EXECUTE FUNCTION queue_new_order();

-- The update changes nothing, but waits for a batch that has the order. The row is then new again.
CREATE FUNCTION queue_changed_order() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO orders_unbookedorder (order_id, merchant_id, changed_at)
    VALUES (NEW.order_id, NEW.merchant_id, greatest(clock_timestamp(), NEW.updated_at))
    ON CONFLICT (order_id) DO UPDATE SET changed_at = NULL WHERE false;
    IF TG_TABLE_NAME = 'orders_order' THEN
        UPDATE orders_unbookedorder SET opening_items = coalesce(OLD.item_refunds, '[]')
        WHERE order_id = NEW.order_id AND is_opening AND opening_items IS NULL;
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER queue_changed_order AFTER UPDATE OF
    amount_captured, amount_refunded, amount_refunded_offline, item_refunds, provider_differs
    ON orders_order FOR EACH ROW EXECUTE FUNCTION queue_changed_order();
"""
WITHOUT_TRIGGERS = """
DROP TRIGGER queue_changed_order ON orders_order;
DROP TRIGGER queue_new_order ON orders_order;
DROP TRIGGER journal_is_append_only ON orders_journalrow;
DROP FUNCTION queue_changed_order(), queue_new_order(), journal_is_append_only();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0213_pickup_addresses")]

    operations = [
        migrations.AlterField(
            model_name="dailyrollup",
            name="source",
            field=models.CharField(
                choices=[
                    ("journal", "Journal"),
                    ("provider", "Balance"),
                    ("payments", "Payments"),
                    ("captures", "Captures"),
                    ("refunds", "Refunds"),
                ],
                max_length=10,
            ),
        ),
        migrations.CreateModel(
            name="UnbookedOrder",
            fields=[
                (
                    "order",
                    models.OneToOneField(
                        db_constraint=False,
                        on_delete=models.PROTECT,
                        primary_key=True,
                        related_name="+",
                        serialize=False,
                        to="orders.order",
                    ),
                ),
                ("changed_at", models.DateTimeField(null=True)),
                ("is_opening", models.BooleanField(db_default=False, default=False)),
                ("opening_items", models.JSONField(null=True)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
        ),
        migrations.CreateModel(
            name="JournalRow",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("entry", models.IntegerField()),
                ("line", models.IntegerField()),
                (
                    "type",
                    models.CharField(
                        choices=[
                            ("capture", "Capture"),
                            ("failed_capture", "Failed Capture"),
                            ("refund", "Refund"),
                            ("bounced_refund", "Bounced Refund"),
                            ("offline_refund", "Offline Refund"),
                            ("dispute", "Dispute"),
                            ("dispute_reversal", "Dispute Reversal"),
                        ],
                        max_length=20,
                    ),
                ),
                ("reference", models.TextField()),
                ("is_correction", models.BooleanField()),
                ("is_unassigned", models.BooleanField()),
                ("occurred_at", models.DateTimeField()),
                ("booked_at", models.DateTimeField()),
                ("booked_on", models.DateField()),
                ("handler", models.CharField(max_length=40)),
                ("livemode", models.BooleanField(null=True)),
                ("currency", models.CharField(max_length=3)),
                ("country", models.TextField()),
                ("tax_name", models.TextField()),
                ("tax_rate", models.TextField()),
                ("has_net", models.BooleanField()),
                ("amount", models.BigIntegerField()),
                ("net", models.BigIntegerField()),
                ("tax", models.BigIntegerField()),
                (
                    "merchant",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
                (
                    "order",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="journal",
                        to="orders.order",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(fields=["merchant", "booked_on", "id"], name="journal_by_date"),
                    models.Index(
                        condition=models.Q(("is_unassigned", True)),
                        fields=["merchant", "booked_on"],
                        name="journal_unassigned",
                    ),
                    models.Index(
                        condition=models.Q(("booked_at__gt", models.F("occurred_at"))),
                        fields=["merchant", "booked_at"],
                        name="journal_booked_later",
                    ),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("order", "entry", "line"), name="one_row_per_booking"
                    )
                ],
            },
        ),
        migrations.RunSQL(TRIGGERS, WITHOUT_TRIGGERS),
    ]
