"""The purchase page in each state, in both UIs."""

from __future__ import annotations

import re

import pytest

from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.ui.conftest import Reader, in_back_office, in_both_uis
from tests.support.database.restores import (
    bought,
    lose_checkout,
    lose_purchase,
)
from tests.support.shops.shop import Shop, addressed, new_key
from tests.support.shops.users import member_of

HEADLINE = re.compile(r'<p class="headline">([^<]*)</p>(?:\s*<p>([^<]*)</p>)?')
CHARGE_VERDICT = re.compile(r'<p class="answer (\w*)">([^<]*)</p>(?:\s*<p>([^<]*)</p>)?')
BUYER = {"email": "zoe@example.com", "name": "Zoe O'Hara"}

# A restore suspends all merchants and reconciles each with its provider.
pytestmark = pytest.mark.usefixtures("alone")


def headline(page: str) -> tuple[str, str]:
    """Return a page's headline and advice."""
    [match] = HEADLINE.findall(page)
    return match


def primary(page: str) -> list[str]:
    """Return the labels of a page's primary buttons."""
    return re.findall(r'class="button primary"[^>]*>([^<]*)', page)


def charge_verdict(page: str) -> tuple[str, str, str]:
    """Return the tone, summary and detail of the page's double charge check."""
    [match] = CHARGE_VERDICT.findall(page)
    return match


class TestAPurchase:
    @pytest.mark.extended
    @in_both_uis
    def test_title_has_the_order_number_and_buyer(self, acme: Shop, reader: Reader) -> None:
        checkout = acme.checkout(
            metadata={"merchant_order_id": "W-1047"}, **addressed({"buyer": BUYER})
        )
        order_id = acme.complete(checkout, new_key()).json()["order_id"]

        for purchase_id in (order_id, checkout):
            page = reader.see(purchase_id)
            assert '<h1 class="wrap">W-1047 · Zoe O&#x27;Hara</h1>' in page
            assert "Visa •••• 4242" in page
            assert "<p>Ship the order.</p>" in page
            assert ("Paid: 35.00 USD." in page) == reader.session.actor.startswith("staff:")

    @pytest.mark.extended
    @in_back_office
    def test_decline_shows_the_reason_and_that_no_money_was_taken(
        self, acme: Shop, reader: Reader
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_chargeDeclinedInsufficientFunds")

        page = reader.see(checkout)

        sentence = "the card has insufficient funds. No money was taken."
        assert headline(page)[0] == f"Declined: {sentence}"
        assert f"<p>T{sentence[1:]}</p>" in page
        assert charge_verdict(page)[:2] == ("good", "No. No money was taken.")

    @pytest.mark.sample("pages")
    @in_both_uis
    def test_is_found_by_the_order_id_of_a_declined_attempt(
        self, acme: Shop, reader: Reader
    ) -> None:
        """The audit log links to this ID, although no order was created."""
        key = new_key()
        acme.complete(acme.checkout(), key, "pm_card_chargeDeclined")
        [entry] = acme.mutations(idempotency_key=key)

        assert headline(reader.see(entry["order_id"]))[0].startswith("Declined: the card")
        reader.see("0" * 24, status=404)

    @pytest.mark.extended
    @in_both_uis
    def test_of_unknown_outcome_may_have_been_paid(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_sandbox_drop_after")

        page = reader.see(checkout)

        assert headline(page)[0] == (
            "Being checked: 35.00 USD may have been taken. The buyer is not charged again."
        )
        assert "No money was taken" not in page
        assert charge_verdict(page)[0] == "warn"

    @pytest.mark.extended
    def test_unknown_refund_warns_against_shipping(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, manager = acme.bought(), member_of(acme, "manager")
        before = manager.see(f"/orders/{order_id}")
        stripe.fault("drop_after", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 202

        page = manager.see(f"/orders/{order_id}")

        assert (primary(before), primary(page)) == (["Ship"], ["Check refund"])
        assert "Do not ship the order until the outcome is known." in page

    @pytest.mark.extended
    def test_failed_refund_shows_the_reason_and_advice(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        order_id = acme.bought()
        refund = acme.order_action(order_id, "refund").json()
        stripe.end_refund(refund["reference"], "failed")
        acme.post_events(stripe, "refund.failed")

        page = reader.see(order_id)

        assert headline(page) == (
            "Refund failed: 35.00 USD has not reached the buyer.",
            (
                "The card was reported lost or stolen. Refund it again, or pay the buyer directly"
                " and choose “Paid another way”."
            ),
        )
        assert "<dt>Refunded" not in page

    @pytest.mark.extended
    def test_pending_refund_shows_the_expected_delay(self, acme: Shop, reader: Reader) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        acme.order_action(order_id, "refund")

        page = reader.see(order_id)

        assert headline(page)[0] == ("Refund pending: 35.00 USD. Banks usually take 5 to 10 days.")
        assert "outcome is unknown" not in page

    @pytest.mark.extended
    @in_back_office
    def test_dispute_shows_the_response_deadline(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        order_id = acme.bought(buyer=BUYER)
        stripe.dispute(acme.order(order_id)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        page = reader.see(order_id)

        sentence, advice = headline(page)
        assert sentence.startswith("Disputed since ")
        assert advice.startswith("Do not ship the order. Respond to the dispute in")
        assert "Respond in the Stripe Dashboard by" in page
        assert charge_verdict(page)[0] == "good"
        assert charge_verdict(page)[1].endswith("35.00 USD of it was withdrawn in a dispute.")

    @in_both_uis
    def test_lost_records_show_a_charge_without_an_order(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        checkout, _, _ = bought(acme)
        lost, _, order = bought(acme)
        lose_purchase(checkout)
        lose_checkout(lost)
        reconciled(acme)

        page = reader.see(checkout)
        assert headline(page)[0].startswith("Charged without an order: 35.00 USD")
        is_staff = reader.session.actor.startswith("staff:")
        assert ("Create order or release payment" in page) == is_staff
        for name in (lost, order["order_id"]):
            page = reader.see(name)
            assert "Charged once: 35.00 USD" in headline(page)[0]
            assert "Do not let the buyer pay again" in page

    def test_returns_404_for_another_merchant(self, acme: Shop, rival: Shop) -> None:
        checkout = rival.checkout(buyer=BUYER)
        order_id = rival.complete(checkout, new_key()).json()["order_id"]
        declined_key = new_key()
        rival.complete(rival.checkout(), declined_key, "pm_card_chargeDeclined")
        [entry] = rival.mutations(idempotency_key=declined_key)
        manager = Reader(member_of(acme, "manager"), "/orders/", "")

        for purchase_id in (checkout, order_id, entry["order_id"]):
            manager.see(purchase_id, status=404)
            manager.see(purchase_id, "/customer", status=404)


class TestTheHistory:
    @pytest.mark.extended
    @in_both_uis
    def test_is_newest_first_with_technical_entries_separate(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        order_id = acme.bought()
        acme.order_action(order_id, "refund", {"amount": 500, "reason": "Mug broken"})
        acme.post_events(stripe)

        page = reader.see(order_id)

        summary, technical = page[page.index('id="history"') :].split("Logs (")
        titles = re.findall(r'<p class="strong">([^<]*)</p>', summary)
        assert titles == ["5.00 USD refunded", "35.00 USD paid"]
        assert "Checkout created for 35.00 USD" in technical
        assert "Stripe reported payment_intent.succeeded" in technical
        is_staff = reader.session.actor.startswith("staff:")
        assert ("<dt>response " in page) == is_staff


class TestDoubleChargeCheck:
    @pytest.mark.extended
    @in_both_uis
    def test_links_to_a_likely_duplicate(self, acme: Shop, reader: Reader) -> None:
        order_id, other = (acme.bought(buyer=BUYER) for _ in range(2))

        page = reader.see(order_id)

        tone, sentence, detail = charge_verdict(page)
        assert (tone, sentence[:30]) == ("warn", "Possibly: zoe@example.com also")
        assert detail == "This order: 35.00 USD was charged once."
        assert f'{other}{reader.suffix}" data-open>' in page
        assert "same items and price" in page
        assert "all-clear" not in page

    @pytest.mark.sample("admin")
    @in_both_uis
    def test_reports_two_payments_at_the_provider(
        self, acme: Shop, stripe: SandboxControl, reader: Reader
    ) -> None:
        checkout = acme.checkout(buyer=BUYER)
        stripe.fault("rate_limited", account=acme.account)
        acme.complete(checkout, new_key())
        Operation.objects.filter(checkout=checkout).update(contradicted_by="pi_stray")
        acme.complete(checkout, new_key())

        page = reader.see(checkout)

        assert headline(page)[0].startswith("Charged twice: 35.00 USD")
        assert charge_verdict(page)[0] == "bad"
        assert charge_verdict(page)[1].startswith("Yes. Charged more than once:")
        assert "charged once" not in page

    @pytest.mark.extended
    @in_back_office
    def test_reports_one_charge_after_a_decline(self, acme: Shop, reader: Reader) -> None:
        checkout = acme.checkout(buyer=BUYER)
        acme.complete(checkout, new_key(), "pm_card_chargeDeclined")
        acme.complete(checkout, new_key())

        page = reader.see(checkout)

        assert charge_verdict(page) == ("good", "No. 35.00 USD was charged once.", "")
        assert "all-clear" in page
