"""Manual resolutions are checked against the provider's records."""

from __future__ import annotations

import secrets
from typing import Any

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.api.late_money import deliver
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser

EVIDENCE = "The dashboard shows it"


def resolve_path(operation: dict[str, Any]) -> str:
    """Return the path of an operation's manual resolution form."""
    return f"/admin/orders/operation/{operation['id']}/settle/"


def unknown_operation(
    shop: Shop,
    stripe: SandboxControl,
    operation_type: str,
    action: str = "drop_before",
    *,
    capture: str = "automatic",
    **body: Any,
) -> tuple[str, dict[str, Any]]:
    """Create an order and an operation with an unknown outcome. Return the ID and the operation."""
    order_id = shop.bought(capture=capture)
    stripe.fault(action, account=shop.account, method="POST")
    response = shop.order_action(order_id, operation_type, body)
    assert response.status == 202
    operation: dict[str, Any] = response.json()
    return order_id, operation


def fail_look_ups(shop: Shop, stripe: SandboxControl) -> None:
    """Make every provider look-up fail."""
    stripe.fault("error_before", account=shop.account, method="GET", status=500, times=None)


class TestManualResolution:
    @pytest.mark.extended
    def test_rejects_failure_if_the_provider_reports_success(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "refund", "drop_after")
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="failed", reference="", reason=EVIDENCE)
        )

        assert response.status_code == 409
        assert "The provider reports that it succeeded" in response.text
        assert acme.operations(order_id=order_id)[0]["status"] == "indeterminate"
        assert acme.order(order_id)["amount_refund_pending"] == 3500
        rejections = [
            entry
            for entry in acme.mutations(order_id=order_id)
            if entry["actor"] == finance.actor and entry["local_status"] == "refused"
        ]
        assert len(rejections) == 1

    def test_rejects_an_unknown_provider_id(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "refund")
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference="re_1", reason=EVIDENCE)
        )

        assert response.status_code == 422
        assert "Stripe cannot find re_1" in response.text
        assert acme.order(order_id)["amount_refunded"] == 0

    @pytest.mark.extended
    def test_rejects_success_if_the_provider_reports_failure(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "void", capture="manual")
        acme.let_time_pass(120)
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference="", reason=EVIDENCE)
        )

        assert response.status_code == 409
        assert "The provider reports that it failed" in response.text
        assert acme.order(order_id)["status"] == "created"

    @pytest.mark.parametrize("verdict", ["succeeded", "failed"])
    def test_is_rejected_while_pending_at_the_provider(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser, verdict: str
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        operation = acme.order_action(order_id, "refund", {"amount": 1000}).json()
        path = resolve_path(operation)
        page = finance.see(path)

        response = finance.send(
            path, {"intent": "a" * 32, "verdict": verdict, "reference": "", "reason": EVIDENCE}
        )

        assert 'name="verdict"' not in page
        assert f"{operation['reference']} exists at the provider but is not final" in page
        assert response.status_code == 409
        assert acme.order(order_id)["amount_refund_pending"] == 1000

    def test_rejects_success_for_an_unconfirmed_payment(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("error_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        payment_id = make_intent(stripe, acme, operation["id"], confirm=False)
        path = resolve_path(operation)
        verdict = {"verdict": "succeeded", "reference": payment_id, "reason": EVIDENCE}

        response = finance.send(path, {"intent": "a" * 32, **verdict})

        assert response.status_code == 409
        assert acme.orders(checkout_session_id=checkout) == []

    def test_wrong_amount_can_be_failed_only_after_a_full_refund(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        operation = acme.complete(checkout, key, "pm_sandbox_wrong_amount").json()
        path = resolve_path(operation)
        page = finance.see(path)
        assert "Amount there: 36.00 USD" in page
        assert "Refund or void it in full in the Stripe Dashboard" in page
        assert 'name="verdict"' not in page

        def mark_failed() -> int:
            verdict = {"verdict": "failed", "reference": "", "reason": EVIDENCE}
            form = {"intent": secrets.token_hex(16), **verdict}
            status: int = finance.send(path, form).status_code
            return status

        early = mark_failed()
        stripe.dashboard_refund(operation["reference"], account=acme.account)
        late = mark_failed()
        acme.post_events(stripe)
        reconciled(acme)
        deliver(acme, key)

        assert (early, late) == (409, 200)
        assert acme.complete(checkout, new_key()).status == 200
        assert len(acme.orders(checkout_session_id=checkout)) == 1

    def test_rejects_failure_while_the_request_may_still_arrive(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "refund", amount=1000)
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="failed", reference="", reason=EVIDENCE)
        )

        assert response.status_code == 409
        assert "the request may still arrive" in response.text
        assert acme.order(order_id)["amount_refund_pending"] == 1000

    @pytest.mark.extended
    def test_failure_waits_until_the_provider_can_no_longer_be_processing(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        form = finance.form(path, verdict="failed", reference="", reason=EVIDENCE)

        early, other = finance.send(path, form), acme.complete(checkout, new_key())
        acme.let_time_pass(63)
        late = finance.do(path, verdict="failed", reference="", reason=EVIDENCE)

        assert (early.status_code, other.json()["code"]) == (409, "checkout_in_progress")
        assert "was marked as failed" in late

    def test_requires_a_provider_id_and_keeps_the_input(self, acme, stripe, finance):
        order_id, operation = unknown_operation(acme, stripe, "refund")
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        for reference, error in [
            ("", "Give the provider"),
            ("pi_1", "begins with re_"),
            ("1", "begins with re_"),
        ]:
            form = finance.form(path, verdict="succeeded", reference=reference, reason=EVIDENCE)

            response = finance.send(path, form)

            page = response.text
            assert response.status_code == 422
            assert error in page
            assert EVIDENCE in page
            assert form["intent"] in page
            assert acme.operations(order_id=order_id)[0]["status"] == "indeterminate"

    def test_rejects_another_operations_id(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        earlier = acme.bought()
        acme.order_action(earlier, "refund")
        used = acme.operations(order_id=earlier)[0]["reference"]
        _, operation = unknown_operation(acme, stripe, "refund")
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=used, reason=EVIDENCE)
        )

        assert response.status_code == 422
        assert "Another operation was settled with this id" in response.text

    @pytest.mark.extended
    def test_rejects_the_payment_of_another_charge(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        used = acme.order(acme.bought())["payment"]["reference"]
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(acme.checkout(), new_key()).json()
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=used, reason=EVIDENCE)
        )

        assert response.status_code == 422
        assert "Another operation was settled with this id" in response.text

    def test_rejects_a_refund_of_another_payment(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        other = acme.bought()
        refund = stripe.dashboard_refund(
            acme.order(other)["payment"]["reference"], account=acme.account
        )
        _, operation = unknown_operation(acme, stripe, "refund")
        path = resolve_path(operation)

        response = finance.send(
            path, finance.form(path, verdict="succeeded", reference=refund["id"], reason=EVIDENCE)
        )

        assert response.status_code == 422
        assert "belongs to another payment" in response.text

    @pytest.mark.extended
    def test_resubmitted_form_creates_one_order(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        [payment_id] = [
            event["data"]["object"]["id"]
            for event in stripe.events(acme.account)
            if event["type"] == "payment_intent.succeeded"
        ]
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        form = finance.form(path, verdict="succeeded", reference=payment_id, reason=EVIDENCE)

        pages = [finance.send(path, form).text for _ in range(2)]

        assert all("was marked as succeeded" in page for page in pages)
        assert "Nothing was done twice" in pages[1]
        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["payment"]["reference"], order["amount_captured"]) == (payment_id, 3500)
        assert stripe.summary(acme.account).charges == 1

    def test_evidence_is_hidden_from_the_agent(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        acme.let_time_pass(63)
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        reason = f"seen-{secrets.token_hex(4)}"
        finance.send(path, finance.form(path, verdict="failed", reference="", reason=reason))

        response = acme.complete(checkout, key)

        assert response.status == 402
        assert reason not in response.content.decode()
