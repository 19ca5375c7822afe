"""An order's timeline and balances, and the summary of work that needs attention."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from idempotency import request_log
from idempotency.models import OutboxEvent
from orders.anomalies.attention import EMPTY, Attention, needs_attention
from orders.core.money import money_position
from orders.models import CheckoutSession, Order
from orders.purchases.timeline import HistoryEntry, purchase_timeline
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import a_saved_event
from tests.orders.models.rows import a_checkout, advance_to, an_operation
from tests.support.shops.shop import Shop, addressed, new_key

pytestmark = pytest.mark.slow


def order_of(shop: Shop, checkout: str) -> Order:
    return Order.objects.get(merchant_id=shop.id, checkout_id=checkout)


def timeline_of(order: Order) -> list[HistoryEntry]:
    """Flush the request log, and return the order's timeline."""
    request_log.flush_and_wait()
    return purchase_timeline(order.checkout)


class TestATimeline:
    @pytest.mark.extended
    def test_is_chronological(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key)
        acme.complete(checkout, key)
        acme.post_events(stripe)
        order = order_of(acme, checkout)

        entries = timeline_of(order)

        assert [entry.at for entry in entries] == sorted(entry.at for entry in entries)
        titles = [entry.title for entry in entries]
        expected = [
            "Checkout created for 35.00 USD",
            "Request: Completing the checkout",
            "Payment of 35.00 USD sent to Stripe",
            "35.00 USD paid",
            "Order confirmed",
            "Request repeated",
        ]
        assert [entry for entry in titles if entry in expected] == expected
        assert "Stripe reported payment_intent.succeeded" in titles
        assert "Event sync.order.created" in titles
        retry = next(entry for entry in entries if entry.title == "Request repeated")
        assert (retry.detail[:12], retry.reference) == ("A retry that", key)
        payment = next(entry for entry in entries if entry.title == "35.00 USD paid")
        assert payment.data["handler_response"]["reference"] == order.payment_reference
        assert payment.request_id

    def test_groups_consecutive_retries_in_one_entry(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        for _ in range(4):
            acme.complete(checkout, key)

        repeats = [
            entry for entry in timeline_of(order_of(acme, checkout)) if "repeated" in entry.title
        ]

        assert [entry.title for entry in repeats] == ["Request repeated 3 times"]
        assert repeats[0].detail.startswith("Each of them: a retry that got the same response")
        assert len(set(repeats[0].data["requests"])) == 3

    @pytest.mark.extended
    def test_explains_a_rejection_without_the_fields_of_the_api(self, acme: Shop) -> None:
        order = Order.objects.get(id=acme.bought())
        tee = {"line_items": [{"index": 0, "quantity": 1}]}
        (parcel,) = acme.order_action(order.id, "ship", {"carrier": "DHL"}).json()["shipments"]
        assert acme.order_action(order.id, "ship", tee | {"replaces": parcel["id"]}).status == 200
        assert "despite_replacement" in acme.order_action(order.id, "refund", tee).json()["detail"]
        acme.order_action(order.id, "refund", {"amount": 500})
        assert (
            "expected_" in acme.order_action(order.id, "refund", {"amount": 500}).json()["detail"]
        )

        details = [each.detail for each in timeline_of(order) if "not possible" in each.title]

        assert details == [
            "The buyer has already been sent a replacement: 1 × Black tee. Nothing was refunded.",
            "This order already has a recent refund of 5.00 USD. Nothing was refunded.",
        ]

    @pytest.mark.extended
    def test_includes_declines_and_later_actions(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(**addressed({}))
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        acme.complete(checkout, new_key())
        order = order_of(acme, checkout)
        acme.order_action(order.id, "refund", {"amount": 500})
        acme.order_action(order.id, "refund", {"amount": 999_999})
        acme.order_action(order.id, "ship", {"carrier": "DHL"})
        stripe.dispute(order.payment_reference)
        acme.post_events(stripe, "charge.dispute.created")

        titles = [entry.title for entry in timeline_of(order)]

        for title in (
            "Payment of 35.00 USD declined",
            "35.00 USD paid",
            "Refund of 5.00 USD sent to Stripe",
            "5.00 USD refunded",
            "Refund not possible",
            "Order shipped",
            "Dispute opened: 35.00 USD withdrawn",
        ):
            assert titles.count(title) == 1, (title, titles)
        kinds = {entry.kind for entry in timeline_of(order)}
        assert kinds == {
            "checkout",
            "request",
            "provider_call",
            "provider_event",
            "transition",
            "event_out",
            "external",
        }

    @pytest.mark.extended
    def test_marks_system_entries_as_technical(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        acme.order_action(order_id, "refund", {"reason": "Too small"})
        acme.post_events(stripe)

        entries = timeline_of(Order.objects.get(id=order_id))

        visible = [(entry.title, entry.detail) for entry in entries if not entry.is_technical]
        assert visible == [
            ("Checkout created for 35.00 USD", ""),
            ("35.00 USD paid", ""),
            ("Order confirmed", ""),
            (
                "35.00 USD refunded",
                "2 × Black tee: 30.00 USD; Shipping: 5.00 USD. Reason: Too small",
            ),
        ]

    def test_excludes_other_orders(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        checkout, other = acme.checkout(), acme.checkout()
        acme.complete(checkout, key)
        acme.complete(other, new_key())
        acme.complete(other, key)  # reused key: rejected, and logged on both checkouts

        entries = timeline_of(order_of(acme, checkout))

        assert len([entry for entry in entries if entry.title == "35.00 USD paid"]) == 1
        assert not [entry for entry in entries if other in (entry.reference, entry.detail)]

    @pytest.mark.extended
    def test_query_count_is_constant(self, acme: Shop, stripe: SandboxControl) -> None:
        counts = []
        for times in (1, 6):
            checkout = acme.checkout()
            acme.complete(checkout, new_key())
            order = order_of(acme, checkout)
            for count in range(times):
                assert acme.order_action(order.id, "refund", {"amount": 100 + count}).status == 200
            request_log.flush_and_wait()
            order = order_of(acme, checkout)
            with CaptureQueriesContext(connection) as captured:
                purchase_timeline(order.checkout)
            counts.append(len(captured))

        assert counts[0] == counts[1] <= 13


class TestMoney:
    @pytest.mark.extended
    def test_separates_refunded_held_and_refundable_amounts(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key())
        order_id = order_of(acme, checkout).id
        acme.order_action(order_id, "refund", {"amount": 500})
        acme.order_action(order_id, "refund", {"amount": 300}, headers={"Prefer": "respond-async"})
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 200}).status == 202

        position = money_position(order_of(acme, checkout))

        assert (position.captured, position.refunded, position.authorised) == (3500, 500, 0)
        assert (position.held_by_open_refunds, position.held_by_unknown_refunds) == (300, 200)
        assert position.refundable == 2500

    def test_is_authorised_until_it_is_captured(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(capture="manual")
        acme.complete(checkout, new_key())
        order = order_of(acme, checkout)
        assert money_position(order).authorised == 3500
        assert money_position(order).refundable == 0

        acme.order_action(order.id, "capture")

        position = money_position(order_of(acme, checkout))
        assert (position.authorised, position.captured, position.refundable) == (0, 3500, 3500)

    def test_external_refunds_are_reported_separately(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key())
        reference = order_of(acme, checkout).payment_reference
        stripe.dashboard_refund(reference, amount=700)
        acme.post_events(stripe, "refund.created", "charge.refunded")

        position = money_position(order_of(acme, checkout))

        assert (position.refunded, position.refunded_externally) == (700, 700)
        assert position.refundable == 2800


class TestAttention:
    CLEAR = Attention(
        indeterminate=EMPTY,
        accepted=EMPTY,
        dead_lettered=EMPTY,
        overdue=EMPTY,
        unreconciled=EMPTY,
        anomalies={},
    )

    def test_is_empty_for_a_healthy_merchant(self, acme: Shop, stripe: SandboxControl) -> None:
        acme.complete(acme.checkout(), new_key())

        attention = needs_attention(acme.id, now=timezone.now())

        assert attention == self.CLEAR

    @pytest.mark.extended
    def test_reports_the_size_and_age_of_each_backlog(self, acme: Shop, rival: Shop) -> None:
        now = timezone.now()
        hour = timedelta(hours=1)
        checkout = a_checkout(merchant_id=acme.id)
        unknown = advance_to(an_operation(checkout=checkout), "indeterminate")
        waiting = an_operation(checkout=a_checkout(merchant_id=acme.id), created_at=now - hour)
        a_saved_event(merchant=acme.id, parked_at=now - 2 * hour)
        a_saved_event(merchant=acme.id, due_at=now - 3 * hour)
        a_saved_event(merchant=acme.id, due_at=now + hour)
        delivered = a_saved_event(merchant=acme.id, due_at=now - 9 * hour)
        OutboxEvent.objects.filter(id=delivered.id).update(delivered_at=now)

        attention = needs_attention(acme.id, now=now)

        assert (attention.indeterminate.count, attention.indeterminate.oldest_at) == (
            1,
            unknown.submitted_at,
        )
        assert (attention.accepted.count, attention.accepted.oldest_at) == (1, waiting.created_at)
        assert (attention.dead_lettered.count, attention.dead_lettered.oldest_at) == (
            1,
            now - 2 * hour,
        )
        assert (attention.overdue.count, attention.overdue.oldest_at) == (1, now - 3 * hour)
        assert needs_attention(rival.id, now=now) == self.CLEAR
        overall = needs_attention(now=now)
        assert overall.indeterminate.count >= 1
        assert overall.dead_lettered.count >= 1

    @pytest.mark.extended
    def test_counts_anomalies_by_kind(self, acme: Shop, stripe: SandboxControl) -> None:
        for _ in range(3):
            acme.complete(acme.checkout(buyer={"email": "zoe@example.com"}), new_key())
        acme.complete(acme.checkout(), new_key())
        unknown = advance_to(
            an_operation(checkout=a_checkout(merchant_id=acme.id)), "indeterminate"
        )
        acme.let_time_pass(3700)

        attention = needs_attention(acme.id, now=timezone.now())

        counts = {kind: len(rows) for kind, rows in attention.anomalies.items()}
        assert counts == {"likely_duplicate": 2, "indeterminate_for_long": 1}
        assert CheckoutSession.objects.filter(id=unknown.checkout_id).exists()
