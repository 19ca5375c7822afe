"""Completing without a key, where the merchant allows it: keys of ours never trap their caller."""

from __future__ import annotations

from datetime import timedelta
from functools import partial

import pytest

from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import let_answers_age
from tests.shop import Shop, new_key, open_shop
from tests.threads import at_once

pytestmark = pytest.mark.slow

DECLINED = "pm_card_chargeDeclined"


@pytest.fixture
def easy(stripe: SandboxControl) -> Shop:
    """Open a merchant that asks for no key."""
    return open_shop("easy", idempotency="optional")


class TestCompletingWithoutAKey:
    def test_after_a_decline_another_card_buys_at_once(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        declined = easy.complete(checkout, None, DECLINED)

        bought = easy.complete(checkout, None)

        assert (declined.status, bought.status) == (402, 200)
        assert bought.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:2"
        assert stripe.summary(easy.account).charges == 1

    def test_after_a_decline_the_same_card_is_tried_again_in_a_minute(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        first = easy.complete(checkout, None, DECLINED)
        retried = easy.complete(checkout, None, DECLINED)
        let_answers_age(timedelta(seconds=61), merchant=easy.id)

        again = easy.complete(checkout, None, DECLINED)

        assert (retried.replayed, retried.content) == (True, first.content)
        assert (again.status, again.replayed) == (402, False)
        assert len(stripe.requests(account=easy.account)) == 2

    def test_after_a_lapsed_authorisation_the_same_card_buys_again(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout(capture="manual")
        first = easy.complete(checkout, None).json()
        stripe.expire(first["payment"]["reference"])
        easy.hear_all(stripe, "payment_intent.canceled")

        second = easy.complete(checkout, None)
        retried = easy.complete(checkout, None)

        assert (second.status, second.replayed) == (200, False)
        assert second.json()["order_id"] != first["order_id"]
        assert retried.content == second.content

    @pytest.mark.fast
    def test_after_the_merchants_void_the_same_request_is_a_retry(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout(capture="manual")
        first = easy.complete(checkout, None)
        easy.ask(first.json()["order_id"], "void")

        assert easy.complete(checkout, None).content == first.content

    def test_after_the_merchant_took_it_back_the_same_request_does_not_bring_it_back(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        accepted = easy.complete(checkout, None, headers={"Prefer": "respond-async"}).json()
        path = f"/merchants/{easy.id}/operations/{accepted['id']}/cancel"
        assert easy.call("POST", path, role="merchant").status == 200
        let_answers_age(timedelta(seconds=61), merchant=easy.id)

        late = easy.complete(checkout, None)

        assert (late.status, late.json()["status"]) == (200, "cancelled")
        assert stripe.requests(account=easy.account) == []
        assert easy.complete(checkout, None, "pm_card_mastercard").status == 200

    def test_at_once_charges_once(self, easy: Shop, stripe: SandboxControl) -> None:
        checkout, cards = easy.checkout(), ["pm_card_visa"] * 4 + ["pm_card_mastercard"] * 4
        stripe.fault("delay", account=easy.account, path="/v1/payment_intents", ms=300)

        replies = at_once(*(partial(easy.complete, checkout, None, card) for card in cards))

        assert stripe.summary(easy.account).charges == 1
        assert {reply.status for reply in replies} <= {200, 202}
        bought = {reply.content for reply in replies if reply.status == 200}
        assert len(bought) == 1

    def test_whose_last_try_is_unknown_is_told_so_whatever_it_asks_now(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        unknown = easy.complete(checkout, None, "pm_sandbox_drop_before")

        other_card = easy.complete(checkout, None)
        easy.let_time_pass(61)
        known = easy.complete(checkout, None)

        assert (unknown.status, other_card.status) == (202, 202)
        assert other_card.json()["id"] == unknown.json()["id"]
        assert known.status == 200
        assert stripe.summary(easy.account).charges == 1

    @pytest.mark.fast
    def test_that_was_not_sent_before_waits_for_the_try_that_is_under_way(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        stripe.fault("rate_limited", account=easy.account, method="POST")
        assert easy.complete(checkout, None).status == 503
        unknown = easy.complete(checkout, None, "pm_sandbox_drop_before")

        again = easy.complete(checkout, None)

        assert (unknown.status, again.status) == (202, 202)
        assert again.json()["id"] == unknown.json()["id"]

    def test_retried_after_a_lost_answer_gets_the_order(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout = easy.checkout()
        assert easy.complete(checkout, None, "pm_sandbox_drop_after").status == 202

        retried = easy.complete(checkout, None, "pm_sandbox_drop_after")
        other_card = easy.complete(checkout, None)

        assert retried.status == 200
        assert other_card.json()["code"] == "checkout_already_completed"
        assert other_card.json()["order_id"] == retried.json()["order_id"]
        assert stripe.summary(easy.account).charges == 1

    @pytest.mark.fast
    def test_by_two_agents_tells_neither_of_the_other(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        checkout, other = easy.checkout(), easy.another_key("agent", "other")
        unknown = easy.complete(checkout, None, "pm_sandbox_drop_before").json()

        response = easy.complete(checkout, None, token=other)

        assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
        assert "idempotency_key" not in response.json()["operation"]
        assert unknown["status"] == "indeterminate"

    def test_is_not_for_what_moves_the_money_of_an_order(
        self, easy: Shop, stripe: SandboxControl
    ) -> None:
        order_id = easy.complete(easy.checkout(capture="manual"), new_key()).json()["order_id"]

        for verb in ("capture", "void", "refund"):
            assert easy.ask(order_id, verb, key=None).json()["code"] == "idempotency_key_missing"
