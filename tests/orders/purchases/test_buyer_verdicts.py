"""Detecting a buyer's duplicate charges across keys and checkouts."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.anomalies import anomalies
from orders.models import Operation, Order
from orders.purchases.verdicts import buyer_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.purchases.orders import order_of
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

BUYER = {"email": "zoe@example.com"}


class TestBuyerVerdict:
    @pytest.mark.extended
    def test_is_unknown_while_another_purchase_has_an_unknown_outcome(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(buyer=BUYER), new_key()))
        before = buyer_verdict(order)
        other = {"buyer": {"email": "ZOE@example.com"}}
        stripe.fault("drop_before", account=acme.account, method="POST")
        unknown = acme.complete(acme.checkout(**other), new_key()).json()

        verdict = buyer_verdict(order)

        assert before.verdict == "alone"
        assert verdict.verdict == "not_known"
        assert unknown["id"] in verdict.sentence

    def test_is_unknown_if_another_purchase_was_charged_late(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(buyer=BUYER), new_key()))
        stripe.fault("rate_limited", account=acme.account)
        other = acme.checkout(buyer=BUYER)
        acme.complete(other, new_key())
        Operation.objects.filter(checkout_id=other).update(contradicted_by="pi_stray")

        assert buyer_verdict(order).verdict == "not_known"

    @pytest.mark.extended
    def test_reports_the_same_purchase_under_another_key(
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

        assert acme.order_action(second.id, "refund").status == 200
        verdict = buyer_verdict(first)
        assert (verdict.verdict, verdict.similar) == ("alone", [second])
        assert "Yes; the second charge was refunded." in verdict.sentence

    def test_clears_when_a_shipped_duplicate_is_refunded(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first, second = (
            order_of(acme.complete(acme.checkout(buyer=BUYER), new_key())) for _ in range(2)
        )
        assert acme.ship_anyway(second.id).status == 200
        assert len(anomalies(acme.id, now=timezone.now())) == 1

        assert acme.order_action(second.id, "refund").status == 200

        assert anomalies(acme.id, now=timezone.now()) == []
        assert buyer_verdict(first).verdict == "alone"

    def test_ignores_a_purchase_a_day_earlier(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = (
            order_of(acme.complete(acme.checkout(buyer=BUYER), new_key())) for _ in range(2)
        )
        Order.objects.filter(id=first.id).update(created_at=second.created_at - timedelta(days=1))

        assert buyer_verdict(second).verdict == "alone"

    def test_is_inconclusive_without_buyer_details(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(), new_key()))

        assert buyer_verdict(order).verdict == "cannot_tell"
