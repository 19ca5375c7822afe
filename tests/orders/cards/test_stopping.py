"""Freezes reach the provider, and normal spending does not trigger them."""

from datetime import datetime, timedelta

import pytest

from orders.cards import system_writes
from orders.clock import database_now
from orders.models import Card
from tests.support.spending.cards import new_card, run_outbox, run_periodic_sync

pytestmark = pytest.mark.usefixtures("stripe")


def next_sync_in(card):
    return Card.objects.get(id=card.id).next_sync_at - database_now()


def test_a_freeze_that_got_a_500_is_followed_by_another_within_minutes(acme):
    card = new_card(acme)
    card.issuing.fault("error_before", status=500, method="POST")
    assert card.post("freeze").json()["status"] == "indeterminate"

    acme.let_time_pass(120)
    run_outbox(acme)
    run_periodic_sync(acme)

    assert card.statuses == ("frozen", "inactive")


def test_a_freeze_that_fails_for_a_day_is_retried_rarely(acme):
    card = new_card(acme)
    card.issuing.fault("rate_limited", method="POST", times=None)
    card.post("freeze")
    Card.objects.filter(id=card.id).update(failures=100)

    run_periodic_sync(acme)

    assert next_sync_in(card) > timedelta(hours=5)
    card.post("close")
    assert next_sync_in(card) < timedelta(minutes=1)


def test_the_mandates_expiry_freezes_it(acme, monkeypatch):
    expires_at = (database_now() + timedelta(hours=1)).isoformat()
    card = new_card(acme, expires_at=expires_at)
    assert next_sync_in(card) < timedelta(minutes=61)
    monkeypatch.setattr(system_writes, "database_now", lambda: datetime.fromisoformat(expires_at))

    run_periodic_sync(acme)

    assert card.statuses == ("frozen", "inactive")


def test_a_duplicate_request_is_declined_once_it_is_frozen(acme):
    card = new_card(acme)
    authorization = card.swipe(1000)
    assert card.approves(authorization)

    card.post("freeze")

    assert not card.approves(authorization)


def test_a_partial_capture_after_a_partial_reversal_raises_no_alarm(acme):
    card = new_card(acme)
    authorization = card.pay(1000)
    card.issuing.reverse(authorization, 400)
    acme.deliver_events()

    card.issuing.capture(authorization, 300, close=False)
    acme.deliver_events()

    assert (card.spent_and_held, card.read()["status"]) == ((300, 300), "active")
