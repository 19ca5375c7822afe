"""The back office's refund form."""

from __future__ import annotations

from functools import partial

import pytest
from django.conf import settings

from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import backdate_responses
from tests.orders.admin.conftest import REFUNDS, order_of, page
from tests.orders.reconciliation.test_provider_facts import capture_more
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop, open_shop
from tests.support.shops.users import SignedInUser, staff_of


class TestARefund:
    @pytest.mark.extended
    def test_can_be_for_everything_and_records_the_user(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        page_text = finance.do(page(order_id, "refund-all"), reason="It arrived broken")

        assert "35.00 USD refunded." in page_text
        assert stripe.summary(acme.account).amount_refunded == 3500
        [refund] = acme.operations(order_id=order_id)[:1]
        assert (refund["type"], refund["status"], refund["amount"]) == ("refund", "succeeded", 3500)
        assert refund["idempotency_key"].startswith("sarvex:staff:")
        assert refund["reason"] == "It arrived broken"
        [entry] = [
            row for row in acme.mutations(order_id=order_id) if row["mutation_type"] == "refund"
        ]
        assert (entry["actor"], entry["local_status"]) == (finance.actor, "succeeded")
        assert finance.username in finance.see(page(order_id))

    def test_can_be_partial(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        finance.do(page(order_id, "refund"), amount="10.50", reason="One of two")

        assert stripe.summary(acme.account).amount_refunded == 1050
        assert "Refund 24.50 USD" in finance.see(page(order_id, "refund-all"))

    def test_finance_can_refund_an_overcapture(
        self, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        shop = open_shop("overcapture")
        order_id = shop.bought(capture="manual")
        capture_more(shop, stripe, order_id)
        shop.post_events(stripe)

        page_text = finance.do(page(order_id, "refund-all"), reason="Too much was taken")

        assert "40.25 USD refunded." in page_text

    def test_is_made_once_when_the_form_is_resubmitted(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = finance.form(page(order_id, "refund"), amount="10.00", reason="Late")

        responses = [finance.send(page(order_id, "refund"), form) for _ in range(3)]

        assert stripe.summary(acme.account).refunds == 1
        assert "Nothing was done twice" not in responses[0].text
        assert all("Nothing was done twice" in response.text for response in responses[1:])
        assert acme.orders()[0]["amount_refunded"] == 1000

    @pytest.mark.extended
    def test_is_not_repeated_after_the_replay_window(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = finance.form(page(order_id, "refund"), amount="10.00", reason="Late")
        finance.send(page(order_id, "refund"), form)
        backdate_responses(settings.SARVEX_REPLAY_WINDOW, merchant=acme.id)

        retry = finance.send(page(order_id, "refund"), form)

        assert "Nothing was done twice" in retry.text
        assert stripe.summary(acme.account).refunds == 1

    def test_is_made_once_by_a_double_click(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = finance.form(page(order_id, "refund"), amount="10.00", reason="Late")
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300)

        responses = at_once(*[partial(finance.send, page(order_id, "refund"), form)] * 2)

        assert [response.status_code for response in responses] == [200, 200]
        assert stripe.summary(acme.account).refunds == 1

    def test_concurrent_forms_refund_once_and_the_second_gets_a_conflict(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = order_of(acme)
        forms = [
            staff_of("finance").opens(page(order_id, "refund"), amount="10.00", reason="Late")
            for _ in range(2)
        ]
        stripe.fault("delay", account=acme.account, path=REFUNDS, ms=300)

        first, second = sorted(
            at_once(*(form.send for form in forms)), key=lambda response: response.status_code
        )

        assert stripe.summary(acme.account).refunds == 1
        assert (first.status_code, second.status_code) == (200, 409)
        assert "Not done." in second.text

    @pytest.mark.extended
    def test_stale_form_shows_the_other_refund_and_keeps_the_input(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, other = order_of(acme), staff_of("finance")
        form = finance.form(page(order_id, "refund"), amount="35.00", reason="Late")
        other.do(page(order_id, "refund"), amount="10.00", reason="Late")

        response = finance.send(page(order_id, "refund"), form)

        assert response.status_code == 409
        assert 'name="seen_refunded" value="1000"' in response.text
        assert 'value="35.00"' in response.text, "the form lost its input"
        assert stripe.summary(acme.account).amount_refunded == 1000

    @pytest.mark.extended
    def test_form_cannot_be_reused_for_another_amount(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = finance.form(page(order_id, "refund"), amount="10.00", reason="Late")
        finance.send(page(order_id, "refund"), form)

        response = finance.send(page(order_id, "refund"), {**form, "amount": "20.00"})

        assert response.status_code == 409
        assert stripe.summary(acme.account).amount_refunded == 1000

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("currency", "amount", "error"),
        [
            ("usd", "1.2345", "at most 2 decimals"),
            ("jpy", "1.5", "no decimals"),
            ("bhd", "1.2345", "at most 3 decimals"),
            ("bhd", "1.234", "a multiple of 0.010 BHD"),
            ("usd", "1,00,0", "in digits"),
            ("usd", "5 EUR", "not in EUR"),
            ("usd", "-1", "in digits"),
            ("usd", "1e3", "in digits"),
            ("usd", "十", "in digits"),
            ("usd", "0", "above zero"),
            ("usd", "", "Enter a quantity or an amount"),
        ],
    )
    def test_rejects_an_amount_that_is_invalid_for_the_currency(
        self, stripe: SandboxControl, finance: SignedInUser, currency: str, amount: str, error: str
    ) -> None:
        shop = open_shop("acme")
        order_id = order_of(shop, currency=currency, shipping_amount=0)

        response = finance.send(
            page(order_id, "refund"),
            finance.form(page(order_id, "refund"), amount=amount, reason="Late"),
        )

        assert response.status_code == 422
        assert error in response.text
        assert stripe.summary(shop.account).refunds == 0

    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("currency", "amount", "minor_units"), [("jpy", "580", 580), ("bhd", "1.23", 1230)]
    )
    def test_converts_the_amount_to_minor_units(
        self,
        stripe: SandboxControl,
        finance: SignedInUser,
        currency: str,
        amount: str,
        minor_units: int,
    ) -> None:
        shop = open_shop("acme")
        order_id = order_of(shop, currency=currency, shipping_amount=0)

        finance.do(page(order_id, "refund"), amount=amount, reason="Late")

        assert stripe.summary(shop.account).amount_refunded == minor_units

    @pytest.mark.extended
    def test_needs_a_reason(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        response = finance.send(
            page(order_id, "refund"), finance.form(page(order_id, "refund"), extra="5")
        )

        assert response.status_code == 422
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_cannot_exceed_the_refundable_amount(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        page_text = finance.do(page(order_id, "refund"), amount="35.01", reason="Late")

        assert "Not done." in page_text
        assert stripe.summary(acme.account).refunds == 0

    @pytest.mark.extended
    def test_unknown_outcome_is_reported_and_holds_the_amount(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        stripe.fault("drop_after", account=acme.account, method="POST", path=REFUNDS)

        page_text = finance.do(page(order_id, "refund"), amount="10.00", reason="Late")

        assert "10.00 USD may have been refunded; it is being checked." in page_text
        assert "10.00 USD refunded." not in page_text
        assert "Refund being checked" in page_text
        assert acme.orders()[0]["amount_refund_pending"] == 1000

    @pytest.mark.extended
    def test_unsent_refund_can_be_retried_with_the_same_form(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = order_of(acme)
        form = finance.form(page(order_id, "refund"), amount="10.00", reason="Late")
        stripe.fault("rate_limited", account=acme.account, method="POST", path=REFUNDS)

        first = finance.send(page(order_id, "refund"), form)
        second = finance.send(page(order_id, "refund"), form)

        assert first.status_code == 503
        assert form["intent"] in first.text
        assert "10.00 USD refunded." in second.text
        assert stripe.summary(acme.account).refunds == 1
        assert (
            len({row["handler_key"] for row in acme.operations() if row["type"] == "refund"}) == 1
        )
