"""A limit that the merchant lowers or adds in Stripe's Dashboard stays."""

import pytest

from tests.orders.cards.test_backstop import UPDATE, limits, stripe_approves
from tests.support.spending.cards import new_card, run_periodic_sync

pytestmark = pytest.mark.slow


@pytest.fixture
def card(acme):
    return new_card(acme, max_per_day=50_000)


def set_in_dashboard(card, **amounts):
    rows = [{"interval": interval, "amount": amount} for interval, amount in amounts.items()]
    card.issuing.update_card(card.reference, spending_controls={"spending_limits": rows or ""})
    run_periodic_sync(card.shop)


def change_mandate(card, **amounts):
    card.change_limits(**amounts)
    run_periodic_sync(card.shop)
    return limits(card)


@pytest.mark.fast
def test_a_lowered_limit_stays(card):
    set_in_dashboard(card, daily=2000)

    assert stripe_approves(card, 2001, 2000) == [False, True]


@pytest.mark.sample("per_authorization")
@pytest.mark.parametrize("interval", ["per_authorization", "weekly", "all_time"])
def test_an_added_limit_stays(card, interval):
    set_in_dashboard(card, **{interval: 2000})

    assert change_mandate(card, max_per_day=60_000) == {"daily": 60_000, interval: 2000}


def test_outlasts_every_change_of_the_mandate(card):
    set_in_dashboard(card, daily=2000)

    daily = [change_mandate(card, max_per_day=limit)["daily"] for limit in (1000, 2000, 9000, None)]

    assert daily == [1000, 2000, 2000, 2000]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        ({"daily": 3000}, 3000),
        ({"daily": 60_000}, 70_000),
        ({"daily": 99_000}, 70_000),
        ({}, 70_000),
    ],
)
def test_is_raised_or_removed_in_the_dashboard(card, edit, expected):
    set_in_dashboard(card, daily=2000)
    change_mandate(card, max_per_day=60_000)

    set_in_dashboard(card, **edit)

    assert limits(card) == {"daily": min(expected, 60_000)}
    assert change_mandate(card, max_per_day=70_000) == {"daily": expected}


def test_an_unconfirmed_update_is_not_mistaken_for_the_merchants(card):
    card.issuing.fault("drop_after", **UPDATE)
    assert change_mandate(card, max_per_day=1000) == {"daily": 1000}

    assert change_mandate(card, max_per_day=9000) == {"daily": 9000}
