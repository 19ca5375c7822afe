"""A guarded statement commits all of its rows or none."""

from __future__ import annotations

import pytest
from django.db import OperationalError, connection
from django.db.models.expressions import RawSQL

from idempotency.guarded import Guard, NeedsLocks, without_queries, write_guarded
from idempotency.models import OutboxEvent
from idempotency.rows import track_changes, write
from idempotency.statements import fetch_row
from orders.models import CheckoutSession
from tests.idempotency.test_rows import event

pytestmark = pytest.mark.slow


def versioned_checkout(shop):
    rows = CheckoutSession.objects.annotate(xmin=RawSQL("xmin::text", []))
    checkout = rows.get(id=shop.checkout())
    return track_changes(checkout, checkout.xmin)


@pytest.mark.fast
def test_rolls_back_when_one_update_finds_no_row(acme):
    guarded, other, new = versioned_checkout(acme), versioned_checkout(acme), event(acme)
    CheckoutSession.objects.filter(id=other.id).update(status="canceled")
    guarded.begin()
    other.begin()

    with pytest.raises(NeedsLocks):
        write_guarded([new, guarded, other], Guard(locked=[guarded]))

    assert CheckoutSession.objects.get(id=guarded.id).status == "open"
    assert not OutboxEvent.objects.filter(event_id=new.event_id).exists()


def test_needs_the_version_of_every_row(acme):
    checkout = track_changes(CheckoutSession.objects.get(id=acme.checkout()))

    with pytest.raises(NeedsLocks):
        write_guarded([event(acme)], Guard(locked=[checkout]))


@pytest.mark.parametrize(
    "use",
    [
        lambda: CheckoutSession.objects.exists(),
        lambda: CheckoutSession.objects.select_for_update().first(),
        lambda: write([]),
        lambda: fetch_row("SELECT 1", []),
    ],
)
def test_a_decision_that_uses_the_database_needs_locks(database, use):
    with pytest.raises(NeedsLocks), without_queries():
        use()


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("deadlock_detected", NeedsLocks),
        ("serialization_failure", NeedsLocks),
        ("query_canceled", OperationalError),
    ],
)
def test_only_deadlocks_and_serialization_errors_are_lost_races(acme, code, expected):
    checkout = versioned_checkout(acme)
    with connection.cursor() as cursor:
        cursor.execute(
            "CREATE FUNCTION fail_test() RETURNS trigger LANGUAGE plpgsql"
            f" AS $$ BEGIN RAISE {code}; END $$"
        )
        cursor.execute(
            "CREATE TRIGGER fail_test BEFORE INSERT ON idempotency_outboxevent FOR EACH ROW"
            " WHEN (NEW.topic = 'failing') EXECUTE FUNCTION fail_test()"
        )
        try:
            with pytest.raises(expected):
                write_guarded([event(acme, topic="failing")], Guard(locked=[checkout]))
        finally:
            cursor.execute("DROP FUNCTION fail_test() CASCADE")
