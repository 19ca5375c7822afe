"""One order of the merchant's own shop is paid for once, whichever checkouts are opened for it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import pytest

from orders.models import Order
from orders.payments.effects.merchant_orders import _is_money_left
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import payment_of
from tests.orders.api.problems import problem
from tests.shop import Reply, Shop, new_key
from tests.threads import at_once

pytestmark = pytest.mark.slow

SHOP_ORDER = {"metadata": {"merchant_order_id": "A-2"}}


def pay(shop: Shop, pm: str = "pm_card_visa", **changes: Any) -> Reply:
    """Open a checkout for the shop's order A-2, and complete it under a key of its own."""
    return shop.complete(shop.checkout(**SHOP_ORDER, **changes), new_key(), pm)


def paid(shop: Shop, pm: str = "pm_card_visa", **changes: Any) -> str:
    """Pay for the shop's order A-2, and return the order that came of it."""
    response = pay(shop, pm, **changes)
    assert response.status == 200, response.content
    order_id: str = response.json()["order_id"]
    return order_id


def anomalies(shop: Shop) -> list[dict[str, Any]]:
    """Return a merchant's anomalies."""
    found: list[dict[str, Any]] = shop.get("{m}/anomalies").json()["data"]
    return found


def refunded(shop: Shop, stripe: SandboxControl) -> None:
    assert shop.ask(paid(shop), "refund").status == 200


def refunded_after_shipping(shop: Shop, stripe: SandboxControl) -> None:
    order_id = paid(shop)
    assert shop.ask(order_id, "ship").status == 200
    assert shop.ask(order_id, "refund").status == 200


def refunded_at_the_provider(shop: Shop, stripe: SandboxControl) -> None:
    stripe.dashboard_refund(payment_of(shop, paid(shop)), account=shop.account)
    shop.hear_all(stripe, "charge.refunded")


def voided(shop: Shop, stripe: SandboxControl) -> None:
    assert shop.ask(paid(shop, capture="manual"), "void").status == 200


def released_by_the_provider(shop: Shop, stripe: SandboxControl) -> None:
    stripe.expire(payment_of(shop, paid(shop, capture="manual")))
    shop.hear_all(stripe, "payment_intent.canceled")


def declined(shop: Shop, stripe: SandboxControl) -> None:
    assert pay(shop, "pm_card_chargeDeclined").status == 402


def not_sent(shop: Shop, stripe: SandboxControl) -> None:
    stripe.fault("rate_limited", account=shop.account)
    assert pay(shop).status == 503


def lost_in_a_dispute(shop: Shop, stripe: SandboxControl) -> None:
    dispute = stripe.dispute(payment_of(shop, paid(shop)), account=shop.account)
    shop.hear_all(stripe)
    stripe.move_dispute(dispute["id"], "lost")
    shop.hear_all(stripe)


def refunded_in_part(shop: Shop, stripe: SandboxControl) -> None:
    assert shop.ask(paid(shop), "refund", {"amount": 3499}).status == 200


def on_its_way_back(shop: Shop, stripe: SandboxControl) -> None:
    assert shop.ask(paid(shop, "pm_card_pendingRefund"), "refund").status == 202


def on_its_way_back_from_the_provider(shop: Shop, stripe: SandboxControl) -> None:
    payment = payment_of(shop, paid(shop, "pm_card_pendingRefund"))
    stripe.dashboard_refund(payment, account=shop.account)
    shop.hear_all(stripe, "refund.created")


def disputed(shop: Shop, stripe: SandboxControl) -> None:
    stripe.dispute(payment_of(shop, paid(shop)), account=shop.account)
    shop.hear_all(stripe)


def reserved(shop: Shop, stripe: SandboxControl) -> None:
    paid(shop, capture="manual")


Before = Callable[[Shop, SandboxControl], None]


class TestAnOrderOfTheShop:
    def test_that_is_paid_is_not_charged_in_another_checkout(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second, key = paid(acme), acme.checkout(shipping_amount=0, **SHOP_ORDER), new_key()

        response = acme.complete(second, key)

        refusal = problem(response, "merchant_order_already_paid")
        assert (response.status, refusal["order_id"], refusal["retryable"]) == (409, first, False)
        assert stripe.summary(acme.account).charges == 1
        assert acme.get(f"/checkout/{second}").json()["status"] == "open"
        [line] = [one for one in acme.mutations() if one["local_status"] == "refused"]
        assert line["preconditions"] == [{"name": "merchant_order_unpaid", "passed": False}]
        assert acme.complete(acme.checkout(), key).status == 200  # the key is free

    def test_that_two_pay_for_at_once_is_charged_once(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkouts = [acme.checkout(**SHOP_ORDER) for _ in range(4)]

        responses = at_once(*(partial(acme.complete, one, new_key()) for one in checkouts))

        codes = {one.json()["code"] for one in responses if one.status != 200}
        assert sorted(one.status for one in responses) == [200, 409, 409, 409]
        assert codes <= {"merchant_order_already_paid", "checkout_in_progress"}
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.parametrize(
        "before",
        [
            refunded,
            refunded_after_shipping,
            refunded_at_the_provider,
            voided,
            released_by_the_provider,
            declined,
            not_sent,
            lost_in_a_dispute,
        ],
    )
    def test_whose_money_is_back_may_be_paid_for_anew(
        self, acme: Shop, stripe: SandboxControl, before: Before
    ) -> None:
        before(acme, stripe)

        assert pay(acme).status == 200
        assert pay(acme).status == 409
        assert anomalies(acme) == []

    @pytest.mark.fast
    @pytest.mark.parametrize(
        "before",
        [
            reserved,
            refunded_in_part,
            on_its_way_back,
            on_its_way_back_from_the_provider,
            disputed,
        ],
    )
    def test_of_whose_money_some_may_be_left_may_not(
        self, acme: Shop, stripe: SandboxControl, before: Before
    ) -> None:
        before(acme, stripe)

        assert pay(acme).json()["code"] == "merchant_order_already_paid"
        assert stripe.summary(acme.account).charges == 1

    def test_that_may_have_been_paid_waits_until_that_is_known(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("drop_after", account=acme.account, method="POST")
        unknown = pay(acme)

        meanwhile = problem(pay(acme), "checkout_in_progress")
        acme.hear_all(stripe, "payment_intent.succeeded")

        assert unknown.status == 202
        assert meanwhile["retryable"]
        assert meanwhile["operation"]["id"] == unknown.json()["id"]
        assert pay(acme).json()["code"] == "merchant_order_already_paid"
        assert stripe.summary(acme.account).charges == 1

    def test_is_held_again_when_its_refund_fails_later(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = paid(acme)
        assert acme.ask(order_id, "refund").status == 200
        stripe.end_refund(acme.operations(order_id=order_id)[0]["reference"], "failed")
        acme.hear_all(stripe)

        assert pay(acme).json()["order_id"] == order_id

    def test_stands_out_when_a_refund_fails_after_it_was_paid_for_anew(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first = paid(acme)
        assert acme.ask(first, "refund").status == 200
        second = paid(acme)
        stripe.end_refund(acme.operations(order_id=first)[0]["reference"], "failed")

        responses = acme.hear_all(stripe)

        assert {one.status for one in responses} == {200}
        assert [one["order_ids"] for one in anomalies(acme)] == [[first, second]]
        assert acme.ask(first, "refund").status == 200
        assert anomalies(acme) == []
        assert pay(acme).json()["order_id"] == second

    def test_of_another_merchant_or_without_a_name_is_another_one(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        assert {pay(acme).status, pay(rival).status} == {200}
        for metadata in ({}, {}, {"merchant_order_id": ""}, {"merchant_order_id": ""}):
            assert acme.complete(acme.checkout(metadata=metadata), new_key()).status == 200


@pytest.mark.fast
def test_an_authorisation_counts_as_money_left(acme):
    assert _is_money_left(Order.objects.get(id=paid(acme, capture="manual")))
