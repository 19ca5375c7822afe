"""Verdicts on how many times an idempotency key or a checkout was charged."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest

from idempotency import request_log as arrivals
from orders.core import request_log
from orders.models import CheckoutSession, Operation, Order
from orders.purchases import verdicts
from orders.purchases.request_status import get_request_status
from orders.purchases.verdicts import checkout_verdict, key_verdict
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import backdate_responses
from tests.orders.purchases.orders import order_of
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


def verdict_of_checkout(checkout_id: str) -> Any:
    return checkout_verdict(CheckoutSession.objects.get(id=checkout_id))


class TestKeyVerdict:
    def test_retries_report_one_charge(self, acme: Shop, web: str, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.at(web).complete_at_once(checkout, [key] * 10)
        acme.complete(checkout, key)
        arrivals.flush_and_wait()
        order = Order.objects.get(checkout_id=checkout)

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "once"
        assert verdict.sentence == (
            f"Charged once: 35.00 USD as {order.payment_reference}, for order {order.id}."
            " 10 more requests arrived: 10 got the same response. None of them moved money."
        )
        requests = verdict.requests.shown
        assert [request.outcome for request in requests].count("fresh") == 1
        assert len(requests) == 11
        assert all(request.actor == "agent:default" and request.request_id for request in requests)
        [charge] = verdict.operations
        assert (charge.reference, charge.amount) == (order.payment_reference, 3500)
        assert stripe.summary(acme.account).charges == 1
        assert charge.order_id == order.id

    def test_counts_the_reuses_of_a_key(self, acme: Shop) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key)
        acme.complete(checkout, key, "pm_card_mastercard")
        acme.complete(acme.checkout(), key)
        acme.complete(checkout, key, token=acme.another_key("agent", "other"))
        arrivals.flush_and_wait()

        verdict = key_verdict(acme.id, key)

        assert [request.outcome for request in verdict.requests.shown] == ["fresh"] + [
            "mismatch"
        ] * 3
        assert "3 reused the key for a different request" in verdict.sentence
        assert verdict.verdict == "once"

    def test_decline_moved_no_money(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_card_chargeDeclined")

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "not_at_all"
        assert verdict.sentence.startswith("No money moved: the provider declined the charge.")
        assert verdict.requests.records[0].answer_status == 402

    def test_unsent_charge_moved_no_money(self, acme: Shop, stripe: SandboxControl) -> None:
        stripe.fault("rate_limited", account=acme.account)
        key = new_key()
        assert acme.complete(acme.checkout(), key).status == 503

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "not_at_all"
        assert "was not sent" in verdict.sentence

    def test_distinguishes_a_resubmission_from_a_replay(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        stripe.fault("rate_limited", account=acme.account)
        checkout, key = acme.checkout(), new_key()
        assert [acme.complete(checkout, key).status for _ in range(3)] == [503, 200, 200]
        arrivals.flush_and_wait()

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "once"
        assert verdict.sentence.endswith(
            "2 more requests arrived: 1 retried an attempt that was never sent, 1 got the"
            " same response. None of the others moved money."
        )

    def test_unknown_outcome_may_have_moved_money(self, acme: Shop, stripe: SandboxControl) -> None:
        stripe.fault("drop_after", account=acme.account, method="POST")
        checkout, key = acme.checkout(), new_key()
        assert acme.complete(checkout, key).status == 202

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "not_known"
        assert "35.00 USD may have moved money" in verdict.sentence
        assert "No money" not in verdict.sentence
        assert verdict_of_checkout(checkout).verdict == "not_known"
        assert get_request_status(key, merchant_id=acme.id).headline == verdict.sentence

    def test_accepted_charge_is_not_sent_yet(self, acme: Shop) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, headers={"Prefer": "respond-async"})

        verdict = key_verdict(acme.id, key)

        assert (verdict.verdict, "not sent yet" in verdict.sentence) == ("under_way", True)

    def test_submitting_charge_may_have_moved_money(self, acme: Shop) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key, headers={"Prefer": "respond-async"})
        [operation] = Operation.objects.filter(idempotency_key=key)
        Operation.objects.filter(id=operation.id).update(
            status="submitting", submitted_at=operation.created_at
        )

        verdict = key_verdict(acme.id, key)

        assert (verdict.verdict, "may have moved money" in verdict.sentence) == ("under_way", True)

    def test_voided_authorisation_moved_no_money(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        order = order_of(acme.complete(acme.checkout(capture="manual"), key))
        assert key_verdict(acme.id, key).sentence.startswith("Authorised once: 35.00 USD")

        assert acme.order_action(order.id, "void").status == 200

        verdict = key_verdict(acme.id, key)
        assert verdict.verdict == "not_at_all"
        assert "authorisation of 35.00 USD" in verdict.sentence
        assert "was released" in verdict.sentence

    @pytest.mark.fast
    def test_captured_authorisation_is_a_charge(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        order = order_of(acme.complete(acme.checkout(capture="manual"), key))
        assert acme.order_action(order.id, "capture").status == 200

        assert key_verdict(acme.id, key).sentence.startswith("Charged once: 35.00 USD as pi_")

    def test_retried_refund_is_reported_once(self, acme: Shop, stripe: SandboxControl) -> None:
        order, key = order_of(acme.complete(acme.checkout(), new_key())), new_key()
        for _ in range(2):
            acme.order_action(order.id, "refund", {"amount": 500}, key=key)
        arrivals.flush_and_wait()

        assert key_verdict(acme.id, key).sentence.startswith("Refunded once: 5.00 USD as re_")
        charged = key_verdict(acme.id, order.idempotency_key)
        assert "of which 5.00 USD was refunded" in charged.sentence

    def test_unused_key_is_unknown(self, acme: Shop, rival: Shop) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key)

        for shop, text in ((acme, "never"), (rival, key)):
            verdict = key_verdict(shop.id, text)
            assert (verdict.verdict, verdict.operations) == ("unknown_key", [])

    def test_is_unknown_while_a_second_charge_is_unresolved(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        order = order_of(acme.complete(acme.checkout(), key))
        stripe.fault("drop_before", account=acme.account, method="POST")
        backdate_responses(timedelta(hours=25), merchant=acme.id)
        assert acme.complete(acme.checkout(), key).status == 202

        verdict = key_verdict(acme.id, key)

        assert verdict.verdict == "not_known"
        assert order.payment_reference in verdict.sentence
        assert "outcome of another attempt is not known yet" in verdict.sentence

    def test_counts_requests_beyond_the_display_limit(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(request_log, "MAX_REQUESTS", 2)
        monkeypatch.setattr(verdicts, "MAX_ROWS", 2)
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key)
        for _ in range(4):
            acme.complete(checkout, key)
        for _ in range(3):
            acme.complete(checkout, key, "pm_card_mastercard")
        arrivals.flush_and_wait()

        verdict = key_verdict(acme.id, key)

        assert "7 more requests arrived: 4 got the same response, 3 reused the key" in (
            verdict.sentence
        )
        assert len(verdict.requests.shown) == 3
        assert verdict.requests.left_out == 5


class TestCheckoutVerdict:
    def test_many_keys_report_one_charge(
        self, acme: Shop, web: str, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, "first-" + new_key(), "pm_card_chargeDeclined")
        keys = [new_key() for _ in range(5)]
        acme.at(web).complete_at_once(checkout, keys)
        arrivals.flush_and_wait()

        verdict = verdict_of_checkout(checkout)

        assert verdict.verdict == "once"
        assert verdict.sentence.startswith("Charged once: 35.00 USD")
        assert set(keys) < set(verdict.requests.keys)
        assert len(verdict.requests.shown) == 6
        declined, charge = verdict.operations
        assert (declined.status, charge.status) == ("failed", "succeeded")
        assert (declined.order_id, charge.order.checkout_id) == (None, checkout)

    def test_reports_two_charges_at_the_provider(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()
        stripe.fault("rate_limited", account=acme.account)
        acme.complete(checkout, new_key())
        late_charge = Operation.objects.filter(checkout_id=checkout)
        late_charge.update(contradicted_by="pi_stray")
        order = order_of(acme.complete(checkout, new_key()))

        verdict = verdict_of_checkout(checkout)

        assert verdict.verdict == "more_than_once"
        assert "pi_stray" in verdict.sentence
        assert order.payment_reference in verdict.sentence

        late_charge.filter(contradicted_by="pi_stray").update(
            contradicted_by=order.payment_reference
        )
        assert verdict_of_checkout(checkout).verdict == "once"
