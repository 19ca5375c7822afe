"""Real-time authorisations."""

import json
import time
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest
from django.db import transaction

from orders.cards import authorize
from orders.clock import database_now
from orders.core import locks
from orders.merchants.credentials import save_credentials
from orders.models import Card, Operation
from orders.sandbox.stripe.signatures import signature
from tests.support.database.threads import at_once
from tests.support.spending.cards import IssuedCard, new_card
from tests.support.spending.mandates import change_mandate, purchase

pytestmark = pytest.mark.slow


def reasons(card):
    return [request["reason"] for row in card.authorizations() for request in row["requests"]]


def edited(request, change, signed_with="whsec_test"):
    event = json.loads(request.body)
    event["data"]["object"] |= change
    body = json.dumps(event).encode()
    headers = {"Stripe-Signature": signature(body, signed_with, int(time.time()))}
    return replace(request, body=body, headers=headers)


class TestAuthorize:
    def test_holds_the_amount_without_calling_stripe(self, acme):
        card = new_card(acme, max_per_day=5000)
        authorization = card.swipe(1200, merchant_data={"name": "Rocket Rides"})
        calls = len(card.issuing.requests())

        assert card.approves(authorization)

        assert (card.spent_and_held, len(card.issuing.requests())) == ((0, 1200), calls)
        assert Operation.objects.get(card=card.id, type="card_spend").status == "submitting"
        (listed,) = card.authorizations()
        assert (listed["seller"], listed["amount_held"]) == ("Rocket Rides", 1200)

    @pytest.mark.extended
    def test_shares_the_limit_with_purchases(self, acme):
        card = new_card(acme, max_per_day=5000)
        assert purchase(acme, card.mandate).status == 200

        assert not card.decide(card.swipe(1501))
        assert card.decide(card.swipe(1500))

        acme.deliver_events()
        declined = card.authorizations()[0]
        assert (declined["status"], reasons(card)) == ("declined", ["mandate_limit_exceeded", None])
        assert "15.00 USD is left" in declined["requests"][0]["message"]

    def test_concurrent_requests_stay_within_the_limit(self, acme, monkeypatch):
        monkeypatch.setattr(authorize, "LOCK_TIMEOUT", timedelta(seconds=30))
        card = new_card(acme, max_per_day=3000)
        waiting = [card.swipe(1000) for _ in range(8)]

        decisions = at_once(*(partial(card.approves, authorization) for authorization in waiting))

        assert (sum(decisions), card.spent_and_held) == (3, (0, 3000))
        assert reasons(card).count("mandate_limit_exceeded") == 5

    @pytest.mark.fast
    def test_holds_once_for_duplicates(self, acme, monkeypatch):
        monkeypatch.setattr(authorize, "LOCK_TIMEOUT", timedelta(seconds=30))
        card = new_card(acme, max_per_day=1000)

        assert at_once(*[partial(card.approves, card.swipe(1000))] * 4) == [True] * 4
        assert card.spent_and_held == (0, 1000)

    def test_repeats_a_decline_after_the_hold_is_released(self, acme):
        card = new_card(acme, max_per_day=1000).remove_backstop()
        first, second = card.pay(1000), card.swipe(1000)
        assert not card.approves(second)
        card.issuing.reverse(first)
        acme.deliver_events()

        assert (card.approves(second), card.spent_and_held) == (False, (0, 0))

    @pytest.mark.fast
    def test_declines_a_duplicate_with_another_amount(self, acme):
        card = new_card(acme)
        request = card.issuing.pending_request(card.swipe(100))
        card.send(request)

        larger = edited(request, {"pending_request": {"amount": 900, "currency": "usd"}})

        assert (card.send(larger).json()["approved"], card.spent_and_held) == (False, (0, 100))

    def test_verifies_a_card_without_using_the_mandate(self, acme):
        card = new_card(acme, max_purchases=1)

        card.pay(0)
        card.pay(100)

        acme.deliver_events()
        assert (card.spent_and_held, card.read()["status"]) == ((0, 100), "active")

    def test_counts_an_increment_as_the_same_purchase(self, acme):
        card = new_card(acme, max_purchases=1, max_per_purchase=1500)
        authorization = card.pay(1000)
        card.remove_backstop()

        card.issuing.increment(authorization, 400)
        assert card.decide(authorization)
        card.issuing.increment(authorization, 101)
        assert not card.decide(authorization)

        acme.deliver_events()
        assert card.spent_and_held == (0, 1400)
        assert reasons(card) == [None, None, "mandate_limit_exceeded"]

    @pytest.mark.fast
    def test_counts_a_partial_capture_towards_an_increment(self, acme):
        card = new_card(acme, max_per_purchase=1500)
        authorization = card.pay(1000)
        card.issuing.capture(authorization, 600, close=False)
        acme.deliver_events()
        card.remove_backstop()

        card.issuing.increment(authorization, 501)

        assert not card.decide(authorization)
        assert (card.spent_and_held, reasons(card)[-1]) == ((600, 400), "mandate_limit_exceeded")

    @pytest.mark.extended
    @pytest.mark.parametrize(("currency", "left"), [("jpy", "1 JPY"), ("kwd", "0.001 KWD")])
    def test_counts_in_the_currencys_minor_unit(self, acme, currency, left):
        card = new_card(acme, currency=currency, max_per_day=1000).remove_backstop()

        card.issuing.capture(card.pay(999))
        assert not card.decide(card.swipe(2))

        acme.deliver_events()
        assert card.spent_and_held == (999, 0)
        assert f"{left} is left" in card.authorizations()[1]["requests"][0]["message"]

    def test_uses_the_cards_amount_for_a_foreign_purchase(self, acme):
        card = new_card(acme, max_per_day=1000)
        pending = {"amount": 700, "currency": "usd"}
        foreign = {"pending_request": pending | {"merchant_amount": 9, "merchant_currency": "jpy"}}

        card.send(edited(card.issuing.pending_request(card.swipe(700)), foreign))

        assert card.spent_and_held == (0, 700)


class TestFailClosed:
    @pytest.mark.parametrize(
        "change",
        [
            pytest.param(
                {"pending_request": {"amount": 100, "currency": "eur"}}, marks=pytest.mark.fast
            ),
            {"pending_request": {"amount": -100, "currency": "usd"}},
            {"pending_request": {"amount": "100", "currency": "usd"}},
            {"pending_request": None},
            {"request_history": None},
            {"card": {"id": "ic_unknown"}},
        ],
    )
    def test_declines_an_unusable_request(self, acme, change):
        card = new_card(acme)

        response = card.send(edited(card.issuing.pending_request(card.swipe(100)), change))

        assert (response.status, response.json()) == (200, {"approved": False})
        assert card.spent_and_held == (0, 0)

    @pytest.mark.fast
    def test_declines_an_expired_card_before_it_is_synced(self, acme):
        card = new_card(acme)
        Card.objects.filter(id=card.id).update(exp_year=database_now().year - 1)

        assert not card.approves(card.swipe(100))
        assert reasons(card) == ["card_not_active"]

    @pytest.mark.parametrize("amount", [0, 100])
    def test_declines_once_the_mandate_is_suspended(self, acme, amount):
        card = new_card(acme)
        change_mandate(acme, card.mandate, "suspend")

        assert not card.approves(card.swipe(amount))
        assert reasons(card) == ["mandate_suspended"]

    @pytest.mark.parametrize(
        ("amount", "reason"), [(100, "service_unavailable"), (101, "mandate_limit_exceeded")]
    )
    def test_declines_while_the_mandate_is_locked(self, acme, monkeypatch, amount, reason):
        card = new_card(acme, max_per_day=1000).remove_backstop()
        card.pay(900)
        authorization = card.swipe(amount)
        monkeypatch.setattr(authorize, "LOCK_TIMEOUT", timedelta(milliseconds=50))

        with transaction.atomic():
            locks.mandate(merchant_id=acme.id, mandate_id=card.mandate)
            assert at_once(partial(card.approves, authorization)) == [False]

        assert (reasons(card), card.spent_and_held) == ([None, reason], (0, 900))

    def test_declines_after_an_unexpected_error(self, acme, monkeypatch):
        card = new_card(acme)
        monkeypatch.setattr(authorize, "accept", lambda *args, **kwargs: 1 / 0)

        assert not card.approves(card.swipe(100))

    def test_declines_another_merchants_card(self, acme, rival):
        card = new_card(acme)
        request = card.issuing.pending_request(card.swipe(100))

        assert IssuedCard(rival, card.id, card.mandate).send(request).json() == {"approved": False}


class TestSignature:
    def test_is_checked_before_anything_is_stored(self, acme):
        card = new_card(acme)
        request = edited(card.issuing.pending_request(card.swipe(100)), {}, "whsec_wrong")

        assert (card.send(request).status, card.authorizations()) == (400, [])

    def test_uses_the_endpoints_own_secret_once_it_is_set(self, acme):
        card = new_card(acme)
        request = card.issuing.pending_request(card.swipe(100))
        secrets = {"webhook_secret": "whsec_test", "authorization_secret": "whsec_own"}
        values = {"secret_key": acme.account, **secrets}
        save_credentials(merchant_id=acme.id, handler="stripe", values=values)

        assert card.send(request).status == 400
        assert card.send(edited(request, {}, "whsec_own")).json() == {"approved": True}
