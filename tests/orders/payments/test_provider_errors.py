"""After a 500 the provider may still complete the request, so an absence proves nothing yet."""

from __future__ import annotations

from functools import partial

import pytest

from orders.clock import database_now
from orders.payments import look_up as reconcile
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

HOUR = 3600


def look_up(shop):
    reconcile.look_up(shop.operations()[0]["id"], actor="system:tests", now=database_now())
    return shop.operations()[0]


@pytest.fixture
def charge(acme, stripe):
    checkout = acme.checkout()
    retry = partial(acme.complete, checkout, new_key())
    stripe.fault("error_then_complete", account=acme.account, method="POST")
    assert retry().status == 202
    return retry, lambda: acme.complete(checkout, new_key())


class TestStoredError:
    def test_holds_a_charge_that_completes_hours_later(self, acme, stripe, charge):
        retry, with_new_key = charge
        acme.let_time_pass(120)
        assert retry().json()["error"]["code"] == "provider_error"
        assert with_new_key().json()["code"] == "checkout_in_progress"

        stripe.shift_clock(23 * HOUR)
        stripe.complete_deferred(acme.account)

        assert retry().status == 200
        assert stripe.summary(acme.account).charges == 1
        assert len(stripe.requests(account=acme.account, method="POST")) == 1

    def test_releases_a_charge_after_the_key_window(self, acme, charge):
        _, with_new_key = charge
        acme.let_time_pass(23 * HOUR)
        assert look_up(acme)["status"] == "indeterminate"

        acme.let_time_pass(HOUR + 60)

        assert look_up(acme)["error"]["code"] == "not_sent"
        assert with_new_key().status == 200

    def test_is_not_released_by_the_providers_clock_alone(self, acme, stripe, charge):
        acme.let_time_pass(120)
        stripe.shift_clock(25 * HOUR)

        assert look_up(acme)["status"] == "indeterminate"

    def test_holds_a_refund(self, acme, stripe):
        order_id = acme.bought()
        retry = partial(acme.order_action, order_id, "refund", {"amount": 2000}, key=new_key())
        stripe.fault("error_then_complete", account=acme.account, method="POST")
        retry()
        acme.let_time_pass(HOUR)

        assert retry().status == 202
        assert acme.order(order_id)["amount_refund_pending"] == 2000
        stripe.complete_deferred(acme.account)
        assert retry().json()["order"]["amount_refunded"] == 2000
        assert stripe.summary(acme.account).amount_refunded == 2000

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_holds_a_capture_or_void(self, acme, stripe, action):
        retry = partial(acme.order_action, acme.bought(capture="manual"), action, key=new_key())
        stripe.fault("error_then_complete", account=acme.account, method="POST")
        retry()
        acme.let_time_pass(HOUR)

        assert retry().status == 202
        stripe.complete_deferred(acme.account)
        assert retry().status == 200

    def test_holds_when_only_a_replay_shows_the_error(self, acme, stripe):
        checkout = acme.checkout()
        retry = partial(acme.complete, checkout, new_key())
        stripe.fault("error_then_complete", account=acme.account, method="POST")
        with pytest.MonkeyPatch.context() as crash:
            crash.setattr("orders.payments.submit.settle", lambda *_, **__: 1 / 0)
            retry()

        for _ in range(2):
            acme.let_time_pass(120)
            assert retry().status == 202

        assert acme.complete(checkout, new_key()).status == 409
        stripe.complete_deferred(acme.account)
        assert retry().status == 200
