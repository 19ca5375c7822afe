"""What is told of money is what is known: no row, no order and no answer prove nothing."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
import stripe as sdk

from idempotency import request_log
from orders.clock import database_now
from orders.models import CheckoutSession, Merchant, Operation, Order
from orders.purchases import request_status
from orders.purchases.purchase_facts import states_of_orders
from orders.purchases.request_status import what_happened
from orders.purchases.verdicts import buyer_verdict, checkout_verdict, key_verdict
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import let_answers_age
from tests.orders.admin.test_settling_by_hand import FINDING, lost, mute, settle_page
from tests.orders.api.late_money import deliver
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.people import staff_of
from tests.restores import lose_purchase
from tests.shop import Shop, new_key, open_shop

pytestmark = pytest.mark.slow

UNKNOWN = "pm_sandbox_drop_before"


def verdict_of(checkout_id: str) -> Any:
    """Return the verdict about a checkout."""
    return checkout_verdict(CheckoutSession.objects.get(id=checkout_id))


def settle(operation: dict[str, Any], verdict: str) -> None:
    """Settle an operation by a person's word."""
    page = settle_page(operation)
    staff_of("finance").do(page, verdict=verdict, reference="", reason=FINDING)


class TestAVerdict:
    def test_about_a_lost_purchase_counts_the_charge_that_may_have_been_made_besides(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        payment = acme.complete(checkout, new_key()).json()["payment"]["reference"]
        lose_purchase(checkout)
        assert acme.complete(checkout, new_key(), UNKNOWN).status == 202
        reconciled(acme)

        verdict = verdict_of(checkout)

        assert verdict.verdict == "not_known"
        assert payment in verdict.sentence
        assert "may have moved money" in verdict.sentence

    def test_about_a_key_counts_all_that_it_has_come_to_mean(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        other, key = acme.bought(), new_key()
        acme.complete(acme.checkout(), key)
        let_answers_age(timedelta(hours=25), merchant=acme.id)
        stripe.fault("drop_before", account=acme.account, method="POST")
        assert acme.ask(other, "refund", {"amount": 500}, key=key).status == 202

        assert key_verdict(acme.id, key).verdict == "not_known"

    def test_about_an_order_of_the_shop_counts_the_payment_that_has_no_order_yet(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("parts", order_payments="many")
        first, second = (
            shop.checkout(metadata={"merchant_order_id": "A-2"}, tax_amount=tax) for tax in (0, 1)
        )
        shop.complete(first, new_key())
        assert verdict_of(first).verdict == "once"
        shop.complete(second, new_key(), UNKNOWN)

        verdict = verdict_of(first)

        assert verdict.verdict == "not_known"
        assert second in verdict.sentence

    def test_about_a_buyer_knows_whom_the_payment_named(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        buyer = {"email": "zoe@example.com"}
        response = acme.complete(acme.checkout(), new_key(), buyer=buyer)
        unknown = acme.complete(acme.checkout(), new_key(), UNKNOWN, buyer=buyer).json()

        verdict = buyer_verdict(Order.objects.get(id=response.json()["order_id"]))

        assert verdict.verdict == "not_known"
        assert unknown["id"] in verdict.sentence

    def test_about_a_buyer_does_not_say_that_money_is_back_whose_refund_has_failed(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        buyer = {"email": "zoe@example.com"}
        first, second = acme.bought(buyer=buyer), acme.bought(buyer=buyer)
        refund = acme.ask(first, "refund").json()["reference"]
        assert buyer_verdict(Order.objects.get(id=second)).verdict == "alone"
        stripe.end_refund(refund, "failed")
        acme.hear_all(stripe)

        assert buyer_verdict(Order.objects.get(id=second)).verdict == "likely_duplicates"

    def test_about_released_money_that_the_provider_has_taken_does_not_say_that_none_was(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, operation = lost(acme, stripe, "void", capture="manual")
        mute(acme, stripe)
        settle(operation, "succeeded")
        stripe.clear_faults()
        payment = acme.order(order_id)["payment"]["reference"]
        client = sdk.StripeClient(acme.account, base_addresses={"api": stripe.base_url})
        client.v1.payment_intents.capture(payment)
        acme.hear_all(stripe, "payment_intent.succeeded")

        order = Order.objects.get(id=order_id)
        verdict = what_happened(order_id, merchant_id=acme.id)

        assert order.status == "cancelled"
        assert verdict.verdict == "once"
        for sentence in (verdict.headline, *verdict.sentences):
            assert "othing was taken" not in sentence
            assert "o money was taken" not in sentence
        assert "35.00 USD captured" in verdict.sentences[-2]
        assert states_of_orders([order])[order.id].tone == "bad"

    def test_about_a_key_whose_order_was_made_under_another_names_that_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        mute(acme, stripe)
        settle(operation, "failed")
        stripe.clear_faults()
        acme.hear_all(stripe, "payment_intent.succeeded")
        deliver(acme, key)
        [order] = acme.orders(checkout_session_id=checkout)

        verdict = what_happened(key, merchant_id=acme.id)

        assert f"for order {order['order_id']}" in verdict.headline
        assert verdict.order is not None
        known = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        assert known["order_id"] == order["order_id"]


class TestAKeyThatChargedNothing:
    def test_does_not_speak_for_the_other_keys_of_its_purchase(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, key, "pm_card_chargeDeclined")
        assert what_happened(key, merchant_id=acme.id).verdict == "not_at_all"
        acme.complete(checkout, new_key(), UNKNOWN)

        verdict = what_happened(key, merchant_id=acme.id)

        assert verdict.verdict == "not_known"
        assert "may have moved money" in verdict.headline
        assert "the provider declined the charge" in verdict.sentences[0]


class TestAKeyThatChargedOnce:
    def test_does_not_hide_what_another_key_has_charged_for_its_purchase(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        lost = acme.complete(checkout, new_key()).json()["payment"]["reference"]
        lose_purchase(checkout)
        known = acme.complete(checkout, key).json()["payment"]["reference"]
        reconciled(acme)

        for name in (key, known):
            verdict = what_happened(name, merchant_id=acme.id)

            assert verdict.verdict == "more_than_once"
            assert lost in verdict.headline


class TestABuyerOfManyThings:
    def test_is_told_that_not_all_of_them_were_looked_at(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(request_status, "MOST", 2)
        buyer = {"email": f"{new_key()}@example.com"}
        for _ in range(2):
            acme.checkout(buyer=buyer)
        assert (
            request_status.NOT_ALL
            not in what_happened(buyer["email"], merchant_id=acme.id).sentences
        )

        acme.checkout(buyer=buyer)

        assert (
            request_status.NOT_ALL in what_happened(buyer["email"], merchant_id=acme.id).sentences
        )


class TestAKeyThatWasRefused:
    def test_leads_to_the_purchase_that_it_was_refused_for(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        acme.complete(checkout, new_key(), UNKNOWN)
        assert acme.complete(checkout, key).status == 409
        request_log.flush_and_wait()

        verdict = what_happened(key, merchant_id=acme.id)

        assert "may have moved money" in verdict.headline
        assert verdict.checkout is not None
        assert verdict.checkout.id == checkout


class TestACheckout:
    def test_shows_the_charge_that_was_made_whatever_the_servers_clocks_say(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        declined = acme.complete(checkout, new_key(), "pm_card_chargeDeclined").json()
        order = acme.complete(checkout, new_key()).json()
        ahead = Operation.objects.get(id=declined["operation"]["id"])
        Operation.objects.filter(id=ahead.id).update(
            created_at=ahead.created_at + timedelta(minutes=1)
        )

        seen = acme.get(f"/checkout/{checkout}", role="agent").json()

        assert (seen["status"], seen["order_id"]) == ("completed", order["order_id"])


class TestAVerdictAfterARestore:
    def test_about_a_buyer_counts_the_purchase_that_was_lost(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        buyer = {"email": "zoe@example.com"}
        order = Order.objects.get(id=acme.bought(buyer=buyer))
        other = acme.checkout(buyer=buyer)
        payment = acme.complete(other, new_key()).json()["payment"]["reference"]
        acme.bought(buyer={"email": "yan@example.com"})
        lose_purchase(other)
        reconciled(acme)

        verdict = buyer_verdict(order)

        assert verdict.verdict == "not_known"
        assert payment in verdict.sentence

    def test_does_not_say_that_nothing_moved_until_the_lost_time_is_compared(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(buyer={"email": "zoe@example.com"}), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")
        assert acme.ask(order_id, "refund", key=key).status == 503
        closed = Merchant.objects.filter(id=acme.id)

        for since, verdict in ((None, "not_at_all"), (database_now(), "not_known")):
            closed.update(restored_since=since, compared_until=since, closed_at=since)
            assert what_happened(key, merchant_id=acme.id).verdict == verdict
            about_buyer = buyer_verdict(Order.objects.get(id=order_id)).verdict
            assert about_buyer == ("not_known" if since else "alone")
