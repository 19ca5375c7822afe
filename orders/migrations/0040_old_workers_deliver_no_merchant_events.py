"""Prevent a merchant event from being marked as delivered before it has a sequence number.

The previous release's workers did that, because these events had no subscribers. During a rolling
upgrade their update now has no effect, and the event is still numbered.
"""

from __future__ import annotations

from django.db import migrations

TRIGGER = """
CREATE FUNCTION only_numbered_events_are_delivered() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM orders_merchantevent WHERE event_id = OLD.event_id) THEN
        RETURN NEW;
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER only_numbered_events_are_delivered
    BEFORE UPDATE ON idempotency_outboxevent FOR EACH ROW
    WHEN (OLD.delivered_at IS NULL AND NEW.delivered_at IS NOT NULL AND OLD.topic LIKE 'sync.%')
    EXECUTE FUNCTION only_numbered_events_are_delivered();
"""
WITHOUT_TRIGGER = """
DROP TRIGGER only_numbered_events_are_delivered ON idempotency_outboxevent;
DROP FUNCTION only_numbered_events_are_delivered();
"""


class Migration(migrations.Migration):
    """One trigger."""

    dependencies = [
        ("orders", "0039_comparison_runs"),
        ("idempotency", "0008_events_to_number"),
    ]
    operations = [migrations.RunSQL(TRIGGER, WITHOUT_TRIGGER)]
