"""What a person settles by hand, and what the provider says of it."""

from __future__ import annotations

import secrets
from typing import Any

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.api.late_money import deliver
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.people import Person
from tests.shop import Shop, new_key

FINDING = "The dashboard shows it"


def settle_page(operation: dict[str, Any]) -> str:
    """Return the address at which an operation is settled."""
    return f"/admin/orders/operation/{operation['id']}/settle/"


def lost(
    shop: Shop,
    stripe: SandboxControl,
    verb: str,
    action: str = "drop_before",
    *,
    capture: str = "automatic",
    **body: Any,
) -> tuple[str, dict[str, Any]]:
    """Let the outcome of a verb of an order be unknown, and return both."""
    order_id = shop.bought(capture=capture)
    stripe.fault(action, account=shop.account, method="POST")
    response = shop.ask(order_id, verb, body)
    assert response.status == 202
    operation: dict[str, Any] = response.json()
    return order_id, operation


def mute(shop: Shop, stripe: SandboxControl) -> None:
    """Let the provider answer no question."""
    stripe.fault("error_before", account=shop.account, method="GET", status=500, times=None)


class TestAVerdict:
    def test_that_the_provider_contradicts_is_refused_with_what_it_says(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id, operation = lost(acme, stripe, "refund", "drop_after")
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="failed", reference="", reason=FINDING)
        )

        assert response.status_code == 409
        assert "The provider reports that it succeeded" in response.text
        assert acme.operations(order_id=order_id)[0]["status"] == "indeterminate"
        assert acme.order(order_id)["amount_refund_pending"] == 3500
        refused = [
            one
            for one in acme.mutations(order_id=order_id)
            if one["actor"] == finance.actor and one["local_status"] == "refused"
        ]
        assert len(refused) == 1

    def test_with_an_id_that_the_provider_does_not_know_is_refused(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id, operation = lost(acme, stripe, "refund")
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference="re_1", reason=FINDING)
        )

        assert response.status_code == 422
        assert "Stripe cannot find re_1" in response.text
        assert acme.order(order_id)["amount_refunded"] == 0

    def test_for_what_the_provider_proves_undone_is_refused(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id, operation = lost(acme, stripe, "void", capture="manual")
        acme.let_time_pass(120)
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference="", reason=FINDING)
        )

        assert response.status_code == 409
        assert "The provider reports that it failed" in response.text
        assert acme.order(order_id)["status"] == "created"

    @pytest.mark.parametrize("verdict", ["succeeded", "failed"])
    def test_about_what_has_not_ended_at_the_provider_is_refused(
        self, acme: Shop, stripe: SandboxControl, finance: Person, verdict: str
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        operation = acme.ask(order_id, "refund", {"amount": 1000}).json()
        path = settle_page(operation)
        page = finance.see(path)

        response = finance.send(
            path, {"intent": "a" * 32, "verdict": verdict, "reference": "", "reason": FINDING}
        )

        assert 'name="verdict"' not in page
        assert f"{operation['reference']} exists at the provider but is not final" in page
        assert response.status_code == 409
        assert acme.order(order_id)["amount_refund_pending"] == 1000

    def test_about_a_charge_whose_card_was_never_tried_is_refused(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("error_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        made = make_intent(stripe, acme, operation["id"], confirm=False)
        path = settle_page(operation)
        verdict = {"verdict": "succeeded", "reference": made, "reason": FINDING}

        response = finance.send(path, {"intent": "a" * 32, **verdict})

        assert response.status_code == 409
        assert acme.orders(checkout_session_id=checkout) == []

    def test_about_another_amount_ends_once_all_of_it_is_back(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        operation = acme.complete(checkout, key, "pm_sandbox_wrong_amount").json()
        path = settle_page(operation)
        page = finance.see(path)
        assert "Amount there: 36.00 USD" in page
        assert "Refund or void it in full in the Stripe Dashboard" in page
        assert 'name="verdict"' not in page

        def not_moved() -> int:
            verdict = {"verdict": "failed", "reference": "", "reason": FINDING}
            form = {"intent": secrets.token_hex(16), **verdict}
            status: int = finance.send(path, form).status_code
            return status

        early = not_moved()
        stripe.dashboard_refund(operation["reference"], account=acme.account)
        late = not_moved()
        acme.hear_all(stripe)
        reconciled(acme)
        deliver(acme, key)

        assert (early, late) == (409, 200)
        assert acme.complete(checkout, new_key()).status == 200
        assert len(acme.orders(checkout_session_id=checkout)) == 1

    def test_that_nothing_moved_is_refused_while_it_may_still_arrive(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        order_id, operation = lost(acme, stripe, "refund", amount=1000)
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="failed", reference="", reason=FINDING)
        )

        assert response.status_code == 409
        assert "the request may still arrive" in response.text
        assert acme.order(order_id)["amount_refund_pending"] == 1000

    def test_that_nothing_moved_waits_for_a_provider_that_may_be_at_work_on_it(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        mute(acme, stripe)
        path = settle_page(operation)
        form = finance.form(path, verdict="failed", reference="", reason=FINDING)

        early, other = finance.send(path, form), acme.complete(checkout, new_key())
        acme.let_time_pass(63)
        late = finance.do(path, verdict="failed", reference="", reason=FINDING)

        assert (early.status_code, other.json()["code"]) == (409, "checkout_in_progress")
        assert "was marked as failed" in late

    def test_needs_the_providers_id_and_keeps_what_was_written(self, acme, stripe, finance):
        order_id, operation = lost(acme, stripe, "refund")
        mute(acme, stripe)
        path = settle_page(operation)
        for reference, said in [
            ("", "Give the provider"),
            ("pi_1", "begins with re_"),
            ("1", "begins with re_"),
        ]:
            form = finance.form(path, verdict="succeeded", reference=reference, reason=FINDING)

            response = finance.send(path, form)

            page = response.text
            assert response.status_code == 422
            assert said in page
            assert FINDING in page
            assert form["intent"] in page
            assert acme.operations(order_id=order_id)[0]["status"] == "indeterminate"

    def test_does_not_take_another_operations_id(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        earlier = acme.bought()
        acme.ask(earlier, "refund")
        used = acme.operations(order_id=earlier)[0]["reference"]
        _, operation = lost(acme, stripe, "refund")
        mute(acme, stripe)
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=used, reason=FINDING)
        )

        assert response.status_code == 422
        assert "Another operation was settled with this id" in response.text

    def test_does_not_take_the_payment_of_another_charge(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        used = acme.order(acme.bought())["payment"]["reference"]
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(acme.checkout(), new_key()).json()
        mute(acme, stripe)
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=used, reason=FINDING)
        )

        assert response.status_code == 422
        assert "Another operation was settled with this id" in response.text

    def test_does_not_take_a_refund_of_another_payment(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        other = acme.bought()
        made = stripe.dashboard_refund(
            acme.order(other)["payment"]["reference"], account=acme.account
        )
        _, operation = lost(acme, stripe, "refund")
        path = settle_page(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=made["id"], reason=FINDING)
        )

        assert response.status_code == 422
        assert "belongs to another payment" in response.text

    def test_of_a_charge_makes_its_order_once_however_often_it_is_sent(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        [made] = [
            one["data"]["object"]["id"]
            for one in stripe.events(acme.account)
            if one["type"] == "payment_intent.succeeded"
        ]
        mute(acme, stripe)
        path = settle_page(operation)
        form = finance.form(path, verdict="succeeded", reference=made, reason=FINDING)

        pages = [finance.send(path, form).text for _ in range(2)]

        assert all("was marked as succeeded" in page for page in pages)
        assert "Nothing was done twice" in pages[1]
        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["payment"]["reference"], order["amount_captured"]) == (made, 3500)
        assert stripe.summary(acme.account).charges == 1

    def test_is_not_told_to_the_agent_with_its_evidence(
        self, acme: Shop, stripe: SandboxControl, finance: Person
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        acme.let_time_pass(63)
        mute(acme, stripe)
        path = settle_page(operation)
        reason = f"seen-{secrets.token_hex(4)}"
        finance.send(path, finance.form(path, verdict="failed", reference="", reason=reason))

        response = acme.complete(checkout, key)

        assert response.status == 402
        assert reason not in response.content.decode()
