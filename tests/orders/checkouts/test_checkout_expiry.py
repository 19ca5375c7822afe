"""Expiry stops new payments, but not a charge that was accepted before it."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.models import CheckoutSession
from tests.orders.api.late_money import deliver, make_late_charge, post_cancel
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

ASYNC = {"Prefer": "respond-async"}


@pytest.fixture
def checkout(acme):
    return acme.checkout()


def expire(checkout):
    past = timezone.now() - timedelta(seconds=1)
    CheckoutSession.objects.filter(id=checkout).update(expires_at=past)


def status(shop, checkout):
    return shop.get(f"/checkout/{checkout}").json()["status"]


def assert_paid_once(shop, stripe, checkout):
    assert status(shop, checkout) == "completed"
    assert (stripe.summary(shop.account).charges, len(shop.orders())) == (1, 1)


class TestAChargeAcceptedBeforeExpiry:
    def test_is_still_sent_by_the_worker(self, acme, stripe, checkout):
        key = new_key()
        acme.complete(checkout, key, headers=ASYNC)
        expire(checkout)
        assert status(acme, checkout) == "completing"

        deliver(acme, key)

        assert_paid_once(acme, stripe, checkout)
        assert acme.complete(checkout, key).status == 200

    def test_gets_its_order_after_a_lost_response(self, acme, stripe, checkout):
        pay = partial(acme.complete, checkout, new_key(), "pm_sandbox_drop_after")
        assert pay().status == 202
        expire(checkout)

        assert pay().status == 200
        assert_paid_once(acme, stripe, checkout)

    def test_can_still_be_authenticated(self, acme, stripe, checkout):
        payment = {
            "handler": "stripe",
            "token": "pm_card_threeDSecure2Required",
            "return_url": "http://127.0.0.1:1/done",
        }
        pay = partial(acme.complete, checkout, new_key(), payment=payment)
        operation = pay().json()
        expire(checkout)
        assert pay().json()["next_action"] == operation["next_action"]

        stripe.authenticate(operation["reference"])
        acme.post_events(stripe)

        assert_paid_once(acme, stripe, checkout)

    @pytest.mark.extended
    def test_gets_its_order_if_it_succeeds_after_being_marked_failed(self, acme, stripe):
        checkout, key, _ = make_late_charge(acme, stripe)
        expire(checkout)

        deliver(acme, key)

        assert_paid_once(acme, stripe, checkout)

    def test_leaves_the_checkout_expired_if_cancelled(self, acme, stripe, checkout):
        key = new_key()
        operation = acme.complete(checkout, key, headers=ASYNC).json()
        expire(checkout)

        assert post_cancel(acme, operation).status == 200
        deliver(acme, key)

        assert status(acme, checkout) == "expired"
        assert stripe.summary(acme.account).charges == 0

    @pytest.mark.parametrize(
        ("token", "code"),
        [
            ("pm_card_chargeDeclined", "payment_declined"),
            ("pm_sandbox_rate_limited", "checkout_expired"),
        ],
    )
    def test_allows_no_new_attempt_if_it_fails(self, acme, stripe, checkout, token, code):
        key = new_key()
        acme.complete(checkout, key, token, headers=ASYNC)
        expire(checkout)

        deliver(acme, key)

        assert acme.complete(checkout, key, token).json()["code"] == code
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_expired"
        assert stripe.summary(acme.account).charges == 0
