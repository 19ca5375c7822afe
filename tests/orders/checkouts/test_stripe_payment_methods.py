"""Each payment method, and each kind of Stripe rejection, through the API."""

from __future__ import annotations

import json

import pytest
from django.conf import settings

from orders.models import Operation
from tests.orders.api.problems import problem
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

SINGLE_USE = ["card", "shared", "apple_pay", "google_pay", "link"]


def new_payment(shop, stripe, kind):
    """Return a `payment` and the checkout fields that it needs."""
    method, fields = kind, {}
    if kind == "saved":
        customer, token = stripe.saved_card(shop.account)
        method, fields = "card", {"provider_customers": {"stripe": customer}}
    elif kind == "shared":
        method, token = "card", stripe.shared_token(shop.account, max_amount=3500)
    elif kind in ("card", "link"):
        token = stripe.payment_method(shop.account, type=kind)
    else:
        token = stripe.wallet_token(shop.account, kind)
    if kind == "google_pay":
        card = {"name": "Zoë Martin", **{f"field_{number}": None for number in range(30)}}
        token = json.dumps({"id": token, "card": card}, indent=2, ensure_ascii=False) + "\n"
    return {"handler": "stripe", "token": token, "method": method}, fields


class TestPaymentMethod:
    @pytest.mark.extended("False-card", "False-link", "True-google_pay", "True-link", "True-shared")
    @pytest.mark.parametrize("kind", [*SINGLE_USE, "saved"])
    @pytest.mark.parametrize("is_response_lost", [False, True])
    def test_buys_once(self, acme, stripe, kind, is_response_lost):
        payment, fields = new_payment(acme, stripe, kind)
        checkout, key = acme.checkout(**fields), new_key()
        if is_response_lost:
            stripe.fault("drop_after", account=acme.account, path="/v1/payment_intents")

        first = acme.complete(checkout, key, payment=payment)
        retry = acme.complete(checkout, key, payment=payment)

        assert (first.status, retry.status) == (202 if is_response_lost else 200, 200), first
        assert (len(acme.orders()), stripe.summary(acme.account).charges) == (1, 1)

    @pytest.mark.sample("shared")
    @pytest.mark.parametrize("kind", SINGLE_USE)
    def test_that_was_used_is_unusable(self, acme, stripe, kind):
        payment, _ = new_payment(acme, stripe, kind)
        assert acme.complete(acme.checkout(), new_key(), payment=payment).status == 200
        checkout, key = acme.checkout(), new_key()

        problem(acme.complete(checkout, key, payment=payment), "payment_method_unusable")

        assert acme.complete(checkout, key, payment=payment).replayed
        assert acme.complete(checkout, new_key()).status == 200

    def test_that_cannot_pay_this_checkout_is_unusable(self, acme, stripe):
        owner, card = stripe.saved_card(acme.account)
        _, another_customer = new_payment(acme, stripe, "saved")
        for token, fields in (
            (card, {}),
            (card, another_customer),
            (stripe.payment_method(acme.account, type="klarna"), {}),
            (stripe.shared_token(acme.account, max_amount=3499), {}),
            (stripe.shared_token(acme.account, max_amount=3500, currency="eur"), {}),
        ):
            response = acme.complete(acme.checkout(**fields), new_key(), token)

            problem(response, "payment_method_unusable")
            assert owner.encode() not in response.content

    @pytest.mark.parametrize("token", ["pm_missing", "tok_missing", "spt_missing"])
    def test_that_does_not_exist_is_unknown(self, acme, token):
        problem(acme.complete(acme.checkout(), new_key(), token), "payment_method_unknown")


class TestMisconfiguration:
    def cause(self, shop, response):
        problem(response, "payment_handler_misconfigured")
        return Operation.objects.get(merchant=shop.id, misconfigured=True).error_message

    @pytest.mark.fast
    def test_of_an_account_that_cannot_charge_leaves_the_checkout_open(self, acme, stripe):
        checkout, key = acme.checkout(), new_key()
        stripe.configure_account(acme.account, charges_enabled=False)

        assert "cannot currently make" in self.cause(acme, acme.complete(checkout, key))

        stripe.configure_account(acme.account, charges_enabled=True)
        # Stripe replays the stored error under the first key.
        assert b"use a new idempotency key" in acme.complete(checkout, key).content
        assert acme.complete(checkout, new_key()).status == 200

    def test_of_the_preview_version_names_the_setting(self, acme, stripe, monkeypatch):
        monkeypatch.setattr(settings, "STRIPE_PREVIEW_VERSION", "2026-10-28.endive")
        token = stripe.shared_token(acme.account, max_amount=3500)

        response = acme.complete(acme.checkout(), new_key(), token)

        assert "STRIPE_PREVIEW_VERSION" in self.cause(acme, response)

    def test_of_the_customer_names_the_field(self, acme):
        checkout = acme.checkout(provider_customers={"stripe": "cus_missing"})

        assert "provider_customers" in self.cause(acme, acme.complete(checkout, new_key()))


@pytest.mark.extended
def test_the_released_remainder_does_not_refund_the_order(acme, stripe):
    stripe.configure_account(acme.account, legacy_partial_capture=True)
    order = acme.bought(capture="manual")
    assert acme.order_action(order, "capture", {"amount": 1750}).status == 200

    acme.post_events(stripe)

    assert (acme.order(order)["status"], acme.order(order)["amount_refunded"]) == ("confirmed", 0)
    assert acme.order_action(order, "refund").status == 200


def test_a_thin_event_asks_for_snapshot_events(acme):
    event = {"id": "evt_1", "object": "v2.core.event", "type": "v1.payment_intent.succeeded"}

    assert "snapshot events" in problem(acme.post_event(event), "invalid_request")["detail"]


@pytest.mark.sample("eur")
@pytest.mark.parametrize("currency", ["idr", "cop", "inr", "eur"])
def test_a_card_pays_twelve_digits_in_each_currency(acme, currency):
    maximum = 10**12 - 1
    basket = {"currency": currency, "line_items": [{"quantity": 1, "unit_amount": maximum}]}

    order = acme.bought(**basket, shipping_amount=0)
    too_much = acme.call("POST", "/checkout", {**basket, "shipping_amount": 1}, role="merchant")

    assert acme.order_action(order, "refund", {"amount": maximum}).status == 200
    assert "amount_total" in problem(too_much, "invalid_request")["errors"]
