"""Add immutable merchant events with gapless sequence numbers."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models import PROTECT, Q
from django.db.models.functions import Now

TRIGGERS = """
CREATE FUNCTION merchant_events_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'DELETE' AND OLD.created_at < now() - interval '30 days' THEN
        RETURN OLD;
    END IF;
    RAISE EXCEPTION 'merchant_events_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'merchant_events_stand';
END $$;

CREATE TRIGGER merchant_events_stand
    BEFORE UPDATE OR DELETE ON orders_merchantevent
    FOR EACH ROW EXECUTE FUNCTION merchant_events_stand();

-- A TRUNCATE passes row triggers by.
CREATE TRIGGER merchant_events_are_never_truncated
    BEFORE TRUNCATE ON orders_merchantevent
    FOR EACH STATEMENT EXECUTE FUNCTION merchant_events_stand();

-- Events that are inserted go on where their merchant's stream ends, and count it up.
CREATE FUNCTION merchant_events_have_no_gap() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    streams integer;
    continued integer;
BEGIN
    SELECT count(DISTINCT merchant_id) INTO streams FROM added WHERE sequence IS NOT NULL;
    UPDATE orders_merchanteventstream AS stream SET last_sequence = batch.last
    FROM (
        SELECT merchant_id, min(sequence) AS first, max(sequence) AS last, count(*) AS events
        FROM added WHERE sequence IS NOT NULL GROUP BY merchant_id
    ) AS batch
    WHERE stream.merchant_id = batch.merchant_id
        AND batch.first = stream.last_sequence + 1
        AND batch.events = batch.last - stream.last_sequence;
    GET DIAGNOSTICS continued = ROW_COUNT;
    IF continued <> streams THEN
        RAISE EXCEPTION 'merchant_events_have_no_gap: the next number was left out or taken'
            USING ERRCODE = 'integrity_constraint_violation',
                CONSTRAINT = 'merchant_events_have_no_gap';
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER merchant_events_have_no_gap
    AFTER INSERT ON orders_merchantevent REFERENCING NEW TABLE AS added
    FOR EACH STATEMENT EXECUTE FUNCTION merchant_events_have_no_gap();
"""
WITHOUT_TRIGGERS = """
DROP TRIGGER merchant_events_have_no_gap ON orders_merchantevent;
DROP FUNCTION merchant_events_have_no_gap();
DROP TRIGGER merchant_events_are_never_truncated ON orders_merchantevent;
DROP TRIGGER merchant_events_stand ON orders_merchantevent;
DROP FUNCTION merchant_events_stand();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0034_no_doubled_indexes")]
    operations = [
        migrations.CreateModel(
            name="MerchantEventStream",
            fields=[
                (
                    "merchant",
                    models.OneToOneField(
                        "orders.merchant",
                        PROTECT,
                        primary_key=True,
                        related_name="event_stream",
                        serialize=False,
                    ),
                ),
                ("last_sequence", models.PositiveBigIntegerField(default=0)),
            ],
        ),
        migrations.CreateModel(
            name="MerchantEvent",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("sequence", models.PositiveBigIntegerField(null=True)),
                ("event_id", models.CharField(max_length=40)),
                ("type", models.CharField(max_length=64)),
                ("body", models.TextField()),
                ("traceparent", models.CharField(blank=True, default="", max_length=128)),
                ("created_at", models.DateTimeField(db_default=Now())),
                (
                    "merchant",
                    models.ForeignKey(
                        "orders.merchant", PROTECT, related_name="merchant_events", db_index=False
                    ),
                ),
            ],
            options={
                "verbose_name": "merchant event",
                "indexes": [
                    models.Index(fields=["merchant", "sequence"], name="merchant_events_in_order"),
                    models.Index(fields=["created_at"], name="merchant_events_by_time"),
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=["event_id"], name="one_merchant_event_per_event"
                    ),
                    models.CheckConstraint(
                        condition=Q(sequence__isnull=False) | Q(type="webhook.test"),
                        name="only_test_events_have_no_sequence",
                    ),
                ],
            },
        ),
        migrations.RunSQL(TRIGGERS, WITHOUT_TRIGGERS),
    ]
