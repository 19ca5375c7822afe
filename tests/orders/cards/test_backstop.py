"""The mandate's limits, copied to Stripe's spending controls."""

from datetime import date, datetime, timedelta
from functools import partial

import pytest

from orders.cards import provider_limits
from orders.clock import database_now
from orders.handlers.stripe.issuing import StripeIssuer
from orders.models import Card, CardTransaction
from orders.payments.effects import reservations
from tests.support.spending.cards import new_card, run_outbox, run_periodic_sync

pytestmark = pytest.mark.slow

UPDATE = {"method": "POST", "path": "/v1/issuing/cards/*"}


def limits(card):
    controls = card.issuing.card(card.reference)["spending_controls"]["spending_limits"]
    return {limit["interval"]: limit["amount"] for limit in controls}


def stripe_approves(card, *amounts):
    card.issuing.configure_authorizations(delivery="normal")
    return [card.issuing.authorize(card.reference, amount)["approved"] for amount in amounts]


@pytest.mark.sample("max_per_month")
@pytest.mark.parametrize("limit", ["max_per_day", "max_per_week", "max_per_month"])
def test_stripe_enforces_a_period_limit(acme, limit):
    assert stripe_approves(new_card(acme, **{limit: 5000}), 5000, 1) == [True, False]


@pytest.mark.fast
def test_stripes_default_does_not_limit_an_unlimited_mandate(acme):
    assert stripe_approves(new_card(acme), 60_000) == [True]


@pytest.mark.fast
def test_a_refund_can_be_spent_again(acme):
    card = new_card(acme, max_total=5000, max_per_day=5000, refunds_restore=True)
    (capture,) = card.issuing.capture(card.pay(5000))["transactions"]
    card.issuing.refund(capture["id"], 5000)

    acme.deliver_events()

    card.pay(5000)
    assert stripe_approves(card, 1) == [False]


@pytest.mark.fast
def test_yesterdays_payment_leaves_todays_limit_whenever_it_is_captured(acme, monkeypatch):
    card = new_card(acme, max_per_day=5000)
    monkeypatch.setattr(reservations, "day_of", lambda now, _: now.date() - timedelta(days=1))
    authorization = card.pay(3000)
    run_periodic_sync(acme)

    card.issuing.capture(authorization)

    assert stripe_approves(card, 5000, 1) == [True, False]


@pytest.mark.sample("terms0-02T02:00-expected0")
@pytest.mark.parametrize(
    ("terms", "paid_at", "expected"),
    [
        (  # 18:00 on 1 January in Los Angeles, whose next day starts at 08:00 UTC
            {"max_per_day": 5000, "time_zone": "America/Los_Angeles"},
            "02T02:00",
            [
                ("02T03:00", 5000, "02T07:45"),
                ("02T07:45", 8000, "02T08:00"),
                ("03T00:00", 5000, "03T07:45"),
            ],
        ),
        (  # Sunday ends the mandate's week and starts Stripe's
            {"max_per_week": 5000},
            "01T12:00",
            [
                ("01T13:00", 5000, "01T23:45"),
                ("01T23:45", 8000, "02T00:00"),
                ("08T00:00", 5000, "08T23:45"),
            ],
        ),
        ({"max_per_day": 5000}, "01T12:00", [("01T23:50", 5000, "02T00:00")]),
    ],
)
def test_is_raised_only_while_the_periods_differ(acme, monkeypatch, terms, paid_at, expected):
    def january(time):
        return datetime.fromisoformat(f"2040-01-{time}Z")

    card = new_card(acme, **terms)
    monkeypatch.setattr(reservations, "day_of", lambda *_: date(2040, 1, 1))
    card.issuing.capture(card.pay(3000))
    acme.deliver_events()
    CardTransaction.objects.filter(card=card.id).update(created_at=january(paid_at))

    for now, limit, due_at in expected:
        monkeypatch.setattr(provider_limits, "database_now", partial(january, now))
        provider_limits.sync_limits(card.id, actor="system:tests")

        assert list(limits(card).values()) == [limit]
        assert Card.objects.get(id=card.id).limits_due_at == january(due_at)


def test_follows_raised_lowered_and_removed_limits(acme):
    card = new_card(acme, max_per_purchase=1000, max_per_day=5000, max_total=90_000)
    run_outbox(acme)

    card.change_limits(max_per_purchase=None, max_per_day=8000, max_total=20_000)
    run_outbox(acme)

    assert limits(card) == {"daily": 8000, "all_time": 20_000}
    card.pay(8000)


@pytest.mark.extended
@pytest.mark.parametrize("fault", ["error_before", "drop_after"])
def test_a_failed_update_is_retried_soon_and_the_card_keeps_paying(acme, fault):
    card = new_card(acme, max_total=5000)
    run_outbox(acme)
    card.issuing.fault(fault, **UPDATE)
    card.change_limits(max_total=8000)
    run_outbox(acme)
    assert Card.objects.get(id=card.id).next_sync_at < database_now() + timedelta(minutes=1)
    card.pay(100)

    run_periodic_sync(acme)

    assert limits(card) == {"all_time": 8000}
    assert Card.objects.get(id=card.id).next_sync_at > database_now() + timedelta(hours=1)


def test_an_overtaken_update_is_corrected(acme, monkeypatch):
    card, merge_limits = new_card(acme, max_total=5000), StripeIssuer.merge_limits

    def overtaken(*args):
        monkeypatch.setattr(StripeIssuer, "merge_limits", merge_limits)
        card.change_limits(max_total=8000)
        run_outbox(acme)
        return merge_limits(*args)

    monkeypatch.setattr(StripeIssuer, "merge_limits", overtaken)
    run_periodic_sync(acme)

    assert limits(card) == {"all_time": 8000}


def test_reaches_an_older_card_and_keeps_the_merchants_own_controls(acme, monkeypatch):
    with monkeypatch.context() as older_release:
        older_release.delattr(StripeIssuer, "set_limits")
        card = new_card(acme, max_per_day=5000)
    own = {"amount": 700, "interval": "weekly", "categories": ["bakeries"]}
    controls = {
        "spending_limits": [{"amount": 5000, "interval": "per_authorization"}, own],
        "blocked_merchant_countries": ["FR"],
    }
    card.issuing.update_card(card.reference, spending_controls=controls)

    run_periodic_sync(acme)

    controls = card.issuing.card(card.reference)["spending_controls"]
    assert limits(card) == {"daily": 5000, "weekly": 700}
    assert own in controls["spending_limits"]
    assert controls["blocked_merchant_countries"] == ["FR"]


@pytest.mark.fast
def test_an_issuer_that_cannot_change_limits_keeps_its_first_ones(acme, monkeypatch):
    monkeypatch.delattr(StripeIssuer, "set_limits")
    card = new_card(acme, max_per_day=5000)

    card.change_limits(max_per_day=4000)
    card.issuing.capture(card.pay(1000))
    run_periodic_sync(acme)

    assert (limits(card), card.spent_and_held) == ({"per_authorization": 5000}, (1000, 0))
    assert Card.objects.get(id=card.id).next_sync_at > database_now() + timedelta(hours=1)


def test_an_issuer_with_only_set_limits_follows_the_mandate(acme, monkeypatch):
    monkeypatch.delattr(StripeIssuer, "merge_limits")
    card = new_card(acme, max_per_day=5000)

    card.change_limits(max_per_day=8000)
    run_periodic_sync(acme)

    assert limits(card) == {"daily": 8000}
