"""An order's timeline, money and what needs a person: the whole story, and only of this order."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency import request_log
from idempotency.models import OutboxEvent
from orders.anomalies.attention import needs_attention
from orders.core.money import money_position
from orders.models import CheckoutSession, Order
from orders.purchases.timeline import HistoryEntry, purchase_timeline
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import a_written_event
from tests.orders.models.rows import a_checkout, an_operation, brought_to
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


def order_of(shop: Shop, checkout: str) -> Order:
    """Return the order of a checkout."""
    return Order.objects.get(merchant_id=shop.id, checkout_id=checkout)


def story(order: Order) -> list[HistoryEntry]:
    """Return an order's timeline once every arrival is written."""
    request_log.flush_and_wait()
    return purchase_timeline(order.checkout)


class TestATimeline:
    def test_tells_a_purchase_in_the_order_in_which_it_happened(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key)
        acme.complete(checkout, key)
        acme.hear_all(stripe)
        order = order_of(acme, checkout)

        entries = story(order)

        assert [one.at for one in entries] == sorted(one.at for one in entries)
        titles = [one.title for one in entries]
        expected = [
            "Checkout created for 35.00 USD",
            "Request: Completing the checkout",
            "Payment of 35.00 USD sent to Stripe",
            "35.00 USD paid",
            "Order confirmed",
            "Request repeated",
        ]
        assert [one for one in titles if one in expected] == expected
        assert "Stripe reported payment_intent.succeeded" in titles
        assert "Event sync.order.created" in titles
        again = next(one for one in entries if one.title == "Request repeated")
        assert (again.detail[:12], again.reference) == ("A retry that", key)
        reply = next(one for one in entries if one.title == "35.00 USD paid")
        assert reply.data["handler_response"]["reference"] == order.payment_reference
        assert reply.request_id

    def test_tells_equal_requests_that_came_together_as_one_line(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        for _ in range(4):
            acme.complete(checkout, key)

        repeats = [one for one in story(order_of(acme, checkout)) if "repeated" in one.title]

        assert [one.title for one in repeats] == ["Request repeated 3 times"]
        assert repeats[0].detail.startswith("Each of them: a retry that got the same response")
        assert len(set(repeats[0].data["requests"])) == 3

    def test_tells_what_was_tried_before_and_what_came_after(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        acme.complete(checkout, new_key())
        order = order_of(acme, checkout)
        acme.ask(order.id, "refund", {"amount": 500})
        acme.ask(order.id, "refund", {"amount": 999_999})
        acme.ask(order.id, "ship", {"carrier": "DHL"})
        stripe.dispute(order.payment_reference)
        acme.hear_all(stripe, "charge.dispute.created")

        told = [one.title for one in story(order)]

        for title in (
            "Payment of 35.00 USD declined",
            "35.00 USD paid",
            "Refund of 5.00 USD sent to Stripe",
            "5.00 USD refunded",
            "Refund not possible",
            "Order shipped",
            "Dispute opened: 35.00 USD withdrawn",
        ):
            assert told.count(title) == 1, (title, told)
        kinds = {one.kind for one in story(order)}
        assert kinds == {
            "checkout",
            "request",
            "provider_call",
            "provider_event",
            "transition",
            "event_out",
            "external",
        }

    def test_leaves_to_systems_what_systems_said_to_one_another(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        acme.ask(order_id, "refund", {"reason": "Too small"})
        acme.hear_all(stripe)

        entries = story(Order.objects.get(id=order_id))

        people = [(one.title, one.detail) for one in entries if not one.is_technical]
        assert people == [
            ("Checkout created for 35.00 USD", ""),
            ("35.00 USD paid", ""),
            ("Order confirmed", ""),
            ("35.00 USD refunded", "Reason: Too small"),
        ]

    def test_has_nothing_of_another_order(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        mine, other = acme.checkout(), acme.checkout()
        acme.complete(mine, key)
        acme.complete(other, new_key())
        acme.complete(other, key)  # somebody else's key: refused, and told at both

        entries = story(order_of(acme, mine))

        assert len([one for one in entries if one.title == "35.00 USD paid"]) == 1
        assert not [one for one in entries if other in (one.reference, one.detail)]

    def test_costs_as_many_statements_however_much_happened(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        counts = []
        for times in (1, 6):
            checkout = acme.checkout()
            acme.complete(checkout, new_key())
            order = order_of(acme, checkout)
            for _ in range(times):
                acme.ask(order.id, "refund", {"amount": 100})
            request_log.flush_and_wait()
            order = order_of(acme, checkout)
            with CaptureQueriesContext(connection) as captured:
                purchase_timeline(order.checkout)
            counts.append(len(captured))

        assert counts[0] == counts[1] <= 13


class TestMoney:
    def test_is_where_the_order_says_it_is(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key())
        order_id = order_of(acme, checkout).id
        acme.ask(order_id, "refund", {"amount": 500})
        acme.ask(order_id, "refund", {"amount": 300}, headers={"Prefer": "respond-async"})
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert acme.ask(order_id, "refund", {"amount": 200}).status == 202

        position = money_position(order_of(acme, checkout))

        assert (position.captured, position.refunded, position.authorised) == (3500, 500, 0)
        assert (position.held_by_open_refunds, position.held_by_unknown_refunds) == (300, 200)
        assert position.refundable == 2500

    def test_is_reserved_until_it_is_captured(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(capture="manual")
        acme.complete(checkout, new_key())
        order = order_of(acme, checkout)
        assert money_position(order).authorised == 3500
        assert money_position(order).refundable == 0

        acme.ask(order.id, "capture")

        position = money_position(order_of(acme, checkout))
        assert (position.authorised, position.captured, position.refundable) == (0, 3500, 3500)

    def test_that_others_moved_is_told_apart(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key())
        reference = order_of(acme, checkout).payment_reference
        stripe.dashboard_refund(reference, amount=700)
        acme.hear_all(stripe, "refund.created", "charge.refunded")

        position = money_position(order_of(acme, checkout))

        assert (position.refunded, position.refunded_externally) == (700, 700)
        assert position.refundable == 2800


class TestAttention:
    def test_is_asked_for_by_nothing_at_a_shop_where_all_is_well(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        acme.complete(acme.checkout(), new_key())

        attention = needs_attention(acme.id, now=timezone.now())

        assert attention.is_calm
        assert (attention.indeterminate.count, attention.outbox_lag_seconds) == (0, 0.0)

    def test_counts_what_waits_and_since_when(self, acme: Shop, rival: Shop) -> None:
        now = timezone.now()
        hour = timedelta(hours=1)
        checkout = a_checkout(merchant_id=acme.id)
        lost = brought_to(an_operation(checkout=checkout), "indeterminate")
        waiting = an_operation(checkout=a_checkout(merchant_id=acme.id), created_at=now - hour)
        a_written_event(merchant=acme.id, parked_at=now - 2 * hour)
        a_written_event(merchant=acme.id, due_at=now - 3 * hour)
        a_written_event(merchant=acme.id, due_at=now + hour)
        delivered = a_written_event(merchant=acme.id, due_at=now - 9 * hour)
        OutboxEvent.objects.filter(id=delivered.id).update(delivered_at=now)

        attention = needs_attention(acme.id, now=now)

        assert not attention.is_calm
        assert (attention.indeterminate.count, attention.indeterminate.oldest_at) == (
            1,
            lost.submitted_at,
        )
        assert (attention.accepted.count, attention.accepted.oldest_at) == (1, waiting.created_at)
        assert (attention.parked.count, attention.parked.oldest_at) == (1, now - 2 * hour)
        assert (attention.overdue.count, attention.outbox_lag_seconds) == (1, 3 * 3600.0)
        assert needs_attention(rival.id, now=now).is_calm
        everywhere = needs_attention(now=now)
        assert everywhere.indeterminate.count >= 1
        assert everywhere.parked.count >= 1

    def test_is_asked_for_by_anomalies_of_each_kind(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        for _ in range(3):
            acme.complete(acme.checkout(buyer={"email": "zoe@example.com"}), new_key())
        acme.complete(acme.checkout(), new_key())
        lost = brought_to(an_operation(checkout=a_checkout(merchant_id=acme.id)), "indeterminate")
        acme.let_time_pass(3700)

        attention = needs_attention(acme.id, now=timezone.now())

        assert attention.anomalies == {"likely_duplicate": 2, "indeterminate_for_long": 1}
        assert CheckoutSession.objects.filter(id=lost.checkout_id).exists()
