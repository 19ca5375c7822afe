"""How the outbox selects the next event to deliver."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import connection, transaction
from django.utils import timezone

from idempotency import delivery
from idempotency.delivery import claim_one, deliver_due
from idempotency.fair_share import FairShare
from idempotency.models import OutboxEvent
from tests.audit.rules import rows_read, sql
from tests.idempotency.rows import a_saved_event, an_event
from tests.support.database.threads import at_once

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def add_a_column() -> None:
    """Alter the outbox table, as a migration might."""
    with connection.cursor() as cursor:
        cursor.execute("ALTER TABLE idempotency_outboxevent ADD COLUMN of_tomorrow integer")


class TestSlowMerchant:
    def test_does_not_starve_other_merchants(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(delivery, "_fair_share", FairShare(slow=0.0))
        long_ago = timezone.now() - timedelta(hours=1)
        for number, merchant in enumerate(("busy", "busy", "busy", "quiet")):
            due_at = long_ago + timedelta(seconds=number)
            a_saved_event(merchant=merchant, due_at=due_at)

        deliver_due(time_limit=timedelta(minutes=1))

        delivered = OutboxEvent.objects.order_by("delivered_at")
        served = list(delivered.values_list("merchant", flat=True))
        assert served == ["busy", "quiet", "busy", "busy"]


class TestDueEvent:
    def test_is_claimed_without_scanning_unnumbered_merchant_events(self) -> None:
        """Otherwise a webhook backlog would delay payments."""
        now = timezone.now()
        backlog = [an_event(topic="sync.order.updated", due_at=now) for _ in range(2000)]
        OutboxEvent.objects.bulk_create(backlog)
        sql("ANALYZE idempotency_outboxevent")
        due = a_saved_event(due_at=now)

        with transaction.atomic():
            before = rows_read("idempotency_outboxevent")
            claimed = claim_one()
            count = rows_read("idempotency_outboxevent") - before

        assert claimed == due
        assert count < 10


class TestPreparedStatements:
    def test_survive_a_migration_that_adds_a_column(self) -> None:
        for _ in range(8):
            a_saved_event(due_at=timezone.now() - timedelta(hours=1))
        assert all(claim_one() for _ in range(7))  # by then the statement is prepared

        at_once(add_a_column)

        assert claim_one() is not None
