"""Captures that arrive after the day of their authorisation, or after a change of limits."""

from datetime import timedelta
from unittest.mock import patch

import pytest
from django.db.models import F

from orders.clock import database_now
from orders.models import CardAuthorization, Reservation
from orders.payments.effects import reservations
from tests.orders.cards.test_backstop import limits
from tests.support.spending.cards import new_card, run_periodic_sync

pytestmark = pytest.mark.slow

DAY = timedelta(days=1)


def paid_yesterday(card, amount):
    with patch.object(reservations, "day_of", lambda now, _: now.date() - DAY):
        return card.pay(amount)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("captured", "today", "is_active"), [(4800, 4500, True), (5500, 100, False)]
)
def test_a_tip_counts_on_the_day_of_the_meal(acme, captured, today, is_active):
    card = new_card(acme, max_per_day=5000)
    meal = paid_yesterday(card, 4000)
    run_periodic_sync(acme)
    card.pay(today)
    card.change_limits(max_per_day=4600)

    card.issuing.capture(meal, amount=captured)
    acme.deliver_events()

    assert (card.read()["status"] == "active") == is_active
    mandate = acme.get(f"{{m}}/mandates/{card.read()['mandate_id']}").json()
    assert (mandate["spent"], mandate["left"]) == (captured, 4600 - today)


@pytest.mark.fast
def test_earlier_holds_do_not_loosen_todays_limit_at_stripe(acme):
    card = new_card(acme, max_per_day=5000)
    paid_yesterday(card, 5000)
    Reservation.objects.filter(operation__card=card.id).update(created_at=F("created_at") - DAY)

    run_periodic_sync(acme)

    assert limits(card) == {"daily": 5000}


def test_capturing_a_released_hold_breaches_a_lowered_limit(acme):
    card = new_card(acme, max_total=50_000)
    hotel = card.pay(50_000)
    card.issuing.expire_authorization(hotel)
    acme.deliver_events()
    CardAuthorization.objects.filter(card=card.id).update(hold_ends_at=database_now())
    run_periodic_sync(acme)
    card.pay(45_000)
    card.change_limits(max_total=40_000)

    card.issuing.capture(hotel, amount=50_000)
    acme.deliver_events()

    assert card.read()["frozen_reason"] == "unapproved_spending"
