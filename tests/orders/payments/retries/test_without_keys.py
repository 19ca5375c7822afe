"""Completing without an idempotency key: generated keys never block a valid new attempt."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

import pytest

from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import backdate_responses
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop, new_key, open_shop

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def keyless_shop(stripe: SandboxControl) -> Shop:
    """Create a merchant whose idempotency keys are optional."""
    return open_shop("easy", idempotency="optional")


class TestCompletingWithoutAKey:
    def test_after_a_decline_another_card_buys_at_once(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        declined = keyless_shop.complete(checkout, None, DECLINED)

        bought = keyless_shop.complete(checkout, None)

        assert (declined.status, bought.status) == (402, 200)
        assert bought.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:2"
        assert stripe.summary(keyless_shop.account).charges == 1

    def test_after_a_decline_the_same_card_is_tried_again_in_a_minute(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        first = keyless_shop.complete(checkout, None, DECLINED)
        retried = keyless_shop.complete(checkout, None, DECLINED)
        backdate_responses(timedelta(seconds=61), merchant=keyless_shop.id)

        response = keyless_shop.complete(checkout, None, DECLINED)

        assert (retried.replayed, retried.content) == (True, first.content)
        assert (response.status, response.replayed) == (402, False)
        assert len(stripe.requests(account=keyless_shop.account)) == 2

    def test_after_a_lapsed_authorisation_the_same_card_buys_again(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout(capture="manual")
        first = keyless_shop.complete(checkout, None).json()
        stripe.expire(first["payment"]["reference"])
        keyless_shop.post_events(stripe, "payment_intent.canceled")

        second = keyless_shop.complete(checkout, None)
        retried = keyless_shop.complete(checkout, None)

        assert (second.status, second.replayed) == (200, False)
        assert second.json()["order_id"] != first["order_id"]
        assert retried.content == second.content

    @pytest.mark.fast
    def test_after_the_merchants_void_the_same_request_is_a_retry(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout(capture="manual")
        first = keyless_shop.complete(checkout, None)
        keyless_shop.order_action(first.json()["order_id"], "void")

        assert keyless_shop.complete(checkout, None).content == first.content

    def test_after_a_cancellation_the_same_request_does_not_restart_the_charge(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        accepted = keyless_shop.complete(checkout, None, headers={"Prefer": "respond-async"}).json()
        path = f"/merchants/{keyless_shop.id}/operations/{accepted['id']}/cancel"
        assert keyless_shop.call("POST", path, role="merchant").status == 200
        backdate_responses(timedelta(seconds=61), merchant=keyless_shop.id)

        late = keyless_shop.complete(checkout, None)

        assert (late.status, late.json()["status"]) == (200, "cancelled")
        assert stripe.requests(account=keyless_shop.account) == []
        assert keyless_shop.complete(checkout, None, "pm_card_mastercard").status == 200

    def test_concurrent_requests_charge_once(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout, cards = keyless_shop.checkout(), ["pm_card_visa"] * 4 + ["pm_card_mastercard"] * 4
        stripe.fault("delay", account=keyless_shop.account, path="/v1/payment_intents", ms=300)

        responses = at_once(
            *(partial(keyless_shop.complete, checkout, None, card) for card in cards)
        )

        assert stripe.summary(keyless_shop.account).charges == 1
        assert {response.status for response in responses} <= {200, 202}
        bought = {response.content for response in responses if response.status == 200}
        assert len(bought) == 1

    def test_any_request_reports_an_earlier_unknown_outcome(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        unknown = keyless_shop.complete(checkout, None, "pm_sandbox_drop_before")

        other_card = keyless_shop.complete(checkout, None)
        keyless_shop.let_time_pass(61)
        resolved = keyless_shop.complete(checkout, None)

        assert (unknown.status, other_card.status) == (202, 202)
        assert other_card.json()["id"] == unknown.json()["id"]
        assert resolved.status == 200
        assert stripe.summary(keyless_shop.account).charges == 1

    @pytest.mark.fast
    def test_an_unsent_request_waits_for_the_attempt_in_progress(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        stripe.fault("rate_limited", account=keyless_shop.account, method="POST")
        assert keyless_shop.complete(checkout, None).status == 503
        unknown = keyless_shop.complete(checkout, None, "pm_sandbox_drop_before")

        response = keyless_shop.complete(checkout, None)

        assert (unknown.status, response.status) == (202, 202)
        assert response.json()["id"] == unknown.json()["id"]

    def test_a_retry_after_a_lost_response_gets_the_order(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout = keyless_shop.checkout()
        assert keyless_shop.complete(checkout, None, "pm_sandbox_drop_after").status == 202

        retried = keyless_shop.complete(checkout, None, "pm_sandbox_drop_after")
        other_card = keyless_shop.complete(checkout, None)

        assert retried.status == 200
        assert other_card.json()["code"] == "checkout_already_completed"
        assert other_card.json()["order_id"] == retried.json()["order_id"]
        assert stripe.summary(keyless_shop.account).charges == 1

    @pytest.mark.fast
    def test_two_agents_learn_nothing_about_each_other(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        checkout, other = keyless_shop.checkout(), keyless_shop.another_key("agent", "other")
        unknown = keyless_shop.complete(checkout, None, "pm_sandbox_drop_before").json()

        response = keyless_shop.complete(checkout, None, token=other)

        assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
        assert "idempotency_key" not in response.json()["operation"]
        assert unknown["status"] == "indeterminate"

    def test_order_operations_still_need_a_key(
        self, keyless_shop: Shop, stripe: SandboxControl
    ) -> None:
        order_id = keyless_shop.complete(keyless_shop.checkout(capture="manual"), new_key()).json()[
            "order_id"
        ]

        for action in ("capture", "void", "refund"):
            assert (
                keyless_shop.order_action(order_id, action, key=None).json()["code"]
                == "idempotency_key_missing"
            )
