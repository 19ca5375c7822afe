"""Was this buyer charged twice, under whatever key and checkout?"""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.models import Operation, Order
from orders.purchases.verdicts import buyer_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.purchases.orders import order_of
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow

BUYER = {"email": "zoe@example.com"}


class TestABuyer:
    def test_whose_other_purchase_is_of_unknown_outcome_is_not_told_that_there_is_none(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(buyer=BUYER), new_key()))
        alone = buyer_verdict(order)
        other = {"buyer": {"email": "ZOE@example.com"}}
        stripe.fault("drop_before", account=acme.account, method="POST")
        unknown = acme.complete(acme.checkout(**other), new_key()).json()

        verdict = buyer_verdict(order)

        assert alone.verdict == "alone"
        assert verdict.verdict == "not_known"
        assert unknown["id"] in verdict.sentence

    def test_whose_other_purchase_was_made_after_it_was_given_up_is_not_told_so_either(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(buyer=BUYER), new_key()))
        stripe.fault("rate_limited", account=acme.account)
        other = acme.checkout(buyer=BUYER)
        acme.complete(other, new_key())
        Operation.objects.filter(checkout_id=other).update(contradicted_by="pi_stray")

        assert buyer_verdict(order).verdict == "not_known"

    def test_with_the_same_purchase_under_another_key_is_told_of_it(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        first = order_of(acme.complete(acme.checkout(buyer=BUYER), new_key()))
        assert buyer_verdict(first).verdict == "alone"
        second = order_of(
            acme.complete(acme.checkout(buyer={"email": "ZOE@example.com"}), new_key())
        )
        acme.complete(acme.checkout(buyer=BUYER, shipping_amount=0), new_key())
        rival.complete(rival.checkout(buyer=BUYER), new_key())

        for order, other in ((first, second), (second, first)):
            verdict = buyer_verdict(order)
            assert verdict.verdict == "likely_duplicates"
            assert verdict.similar == [other]
            assert "with the same items for 35.00 USD" in verdict.sentence

        assert acme.ask(second.id, "refund").status == 200
        verdict = buyer_verdict(first)
        assert (verdict.verdict, verdict.similar) == ("alone", [second])
        assert "Yes; the second charge was refunded." in verdict.sentence

    def test_whose_second_purchase_was_shipped_and_refunded_has_its_money_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second = (
            order_of(acme.complete(acme.checkout(buyer=BUYER), new_key())) for _ in range(2)
        )
        assert acme.ask(second.id, "ship").status == 200
        assert len(anomalies(acme.id, now=timezone.now())) == 1

        assert acme.ask(second.id, "refund").status == 200

        assert anomalies(acme.id, now=timezone.now()) == []
        assert buyer_verdict(first).verdict == "alone"

    def test_of_another_day_is_no_lookalike(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = (
            order_of(acme.complete(acme.checkout(buyer=BUYER), new_key())) for _ in range(2)
        )
        Order.objects.filter(id=first.id).update(created_at=second.created_at - timedelta(days=1))

        assert buyer_verdict(second).verdict == "alone"

    def test_without_an_address_cannot_be_told(self, acme: Shop, stripe: SandboxControl) -> None:
        order = order_of(acme.complete(acme.checkout(), new_key()))

        assert buyer_verdict(order).verdict == "cannot_tell"
