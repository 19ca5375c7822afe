"""Detecting and recovering from incorrect manual resolutions."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import pytest
import stripe as sdk
from django.db.models import F

from orders.models import Operation, Order
from orders.sandbox.client import SandboxControl
from tests.orders.admin.test_manual_resolution import (
    EVIDENCE,
    fail_look_ups,
    resolve_path,
    unknown_operation,
)
from tests.orders.api.late_money import deliver
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser


def anomaly_after_sync(shop: Shop, operation: dict[str, Any]) -> dict[str, Any]:
    """Sync the payment two minutes after its resolution, and return the only anomaly."""
    long_ago = F("settled_at") - timedelta(minutes=2)
    Operation.objects.filter(id=operation["id"]).update(settled_at=long_ago)
    deliver(shop, operation["idempotency_key"])
    [anomaly] = shop.get("{m}/anomalies").json()["data"]
    result: dict[str, Any] = anomaly
    return result


class TestIncorrectResolution:
    def test_is_flagged_when_a_provider_event_contradicts_it(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "void", capture="manual")
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        finance.send(path, finance.form(path, verdict="succeeded", reference="", reason=EVIDENCE))
        stripe.clear_faults()
        assert acme.order(order_id)["status"] == "cancelled"
        client = sdk.StripeClient(acme.account, base_addresses={"api": stripe.base_url})
        client.v1.payment_intents.capture(Order.objects.get(id=order_id).payment_reference)

        responses = acme.post_events(stripe, "payment_intent.succeeded")

        assert {response.status for response in responses} == {200}
        [anomaly] = acme.get("{m}/anomalies?kind=provider_differs").json()["data"]
        assert anomaly["order_ids"] == [order_id]
        assert "captured" in anomaly["detail"]
        page = finance.see("/admin/anomalies/?kind=provider_differs")
        assert order_id in page

    @pytest.mark.extended
    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_is_flagged_if_the_payment_is_still_only_authorised(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser, action: str
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, action, capture="manual")
        fail_look_ups(acme, stripe)
        finance.do(resolve_path(operation), verdict="succeeded", reference="", reason=EVIDENCE)
        stripe.clear_faults()

        anomaly = anomaly_after_sync(acme, operation)

        assert (anomaly["kind"], anomaly["order_ids"]) == ("provider_differs", [order_id])
        assert "authorized" in anomaly["detail"]

    def test_is_flagged_if_the_provider_has_no_such_refund(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "refund")
        fail_look_ups(acme, stripe)
        finance.do(resolve_path(operation), verdict="succeeded", reference="re_1", reason=EVIDENCE)
        stripe.clear_faults()

        anomaly = anomaly_after_sync(acme, operation)

        assert (anomaly["kind"], anomaly["order_ids"]) == ("provider_differs", [order_id])
        assert "no refund re_1" in anomaly["detail"]

    @pytest.mark.extended
    def test_failed_charge_gets_its_order_under_an_internal_key(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        acme.let_time_pass(63)
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        finance.send(path, finance.form(path, verdict="failed", reference="", reason=EVIDENCE))
        stripe.clear_faults()
        declined = acme.complete(checkout, key)
        acme.post_events(stripe, "payment_intent.succeeded")

        for _ in range(2):
            deliver(acme, key)

        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 3500)
        assert order["idempotency_key"] == f"sarvex:taken-up:{operation['id']}"
        retry, other = acme.complete(checkout, key), acme.complete(checkout, new_key())
        assert (retry.status, retry.content) == (402, declined.content)
        assert (other.status, other.json()["order_id"]) == (409, order["order_id"])
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_charge_failed_twice_still_gets_its_order(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        for _ in range(2):
            fail_look_ups(acme, stripe)
            deliver(acme, operation["idempotency_key"])
            operation = acme.operations(status="indeterminate")[0]
            acme.let_time_pass(63)
            path = resolve_path(operation)
            form = finance.form(path, verdict="failed", reference="", reason=EVIDENCE)
            assert finance.send(path, form).status_code == 200
            stripe.clear_faults()
            reconciled(acme)

        deliver(acme, operation["idempotency_key"])

        assert len(acme.orders(checkout_session_id=checkout)) == 1
        assert stripe.summary(acme.account).charges == 1

    def test_using_another_charges_payment_leaves_that_charge_to_staff(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkouts = [acme.checkout(), acme.checkout()]
        stripe.fault("drop_after", account=acme.account, method="POST", times=2)
        first, second = (acme.complete(item, new_key()).json() for item in checkouts)
        second_payment = next(
            item["data"]["object"]["id"]
            for item in stripe.events(acme.account)
            if item["data"]["object"]["metadata"]["sarvex_operation"] == second["id"]
        )
        fail_look_ups(acme, stripe)
        finance.do(
            resolve_path(first), verdict="succeeded", reference=second_payment, reason=EVIDENCE
        )
        stripe.clear_faults()
        finance.do(f"/admin/orders/operation/{second['id']}/look-up/")
        unresolved = acme.operations(status="indeterminate")[0]

        path = resolve_path(second)
        early = finance.send(
            path, finance.form(path, verdict="failed", reference="", reason=EVIDENCE)
        )
        stripe.dashboard_refund(second_payment, account=acme.account)
        late = finance.do(path, verdict="failed", reference="", reason=EVIDENCE)

        assert (unresolved["id"], unresolved["error"]["code"]) == (second["id"], "reference_taken")
        assert "Refund or void it in full" in early.text
        assert "was marked as failed" in late
        assert acme.complete(checkouts[1], new_key()).status == 200

    @pytest.mark.extended
    def test_later_dashboard_refund_is_recorded_and_flagged(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id, operation = unknown_operation(acme, stripe, "refund", amount=1000)
        fail_look_ups(acme, stripe)
        path = resolve_path(operation)
        finance.send(
            path, finance.form(path, verdict="succeeded", reference="re_seen", reason=EVIDENCE)
        )
        stripe.clear_faults()
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, account=acme.account)

        responses = acme.post_events(stripe, "charge.refunded")

        order = acme.order(order_id)
        assert {item.status for item in responses} == {200}
        assert (order["amount_refunded"], order["amount_refundable"]) == (4500, 0)
        assert (order["status"], order["payment"]["status"]) == ("refunded", "refunded")
        assert Operation.objects.get(id=operation["id"]).status == "succeeded"
        kinds = [item["kind"] for item in acme.get("{m}/anomalies").json()["data"]]
        assert "overlapping_refund" in kinds


class TestRefundWhoseIdWasAssignedToAnother:
    @pytest.mark.sample("drop_before-1750")
    @pytest.mark.parametrize(("action", "refunded"), [("drop_before", 1750), ("drop_after", 3500)])
    def test_can_be_failed_and_the_refunded_total_stays_correct(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser, action: str, refunded: int
    ) -> None:
        order_id, refund = unknown_operation(acme, stripe, "refund", "drop_after", amount=1750)
        stripe.fault(action, account=acme.account, method="POST")
        other = acme.order_action(order_id, "refund").json()  # the rest is the same amount
        [reference] = [
            event["data"]["object"]["id"]
            for event in stripe.events(acme.account)
            if event["type"] == "refund.created"
            and event["data"]["object"]["metadata"]["sarvex_operation"] == refund["id"]
        ]
        fail_look_ups(acme, stripe)
        finance.do(resolve_path(other), verdict="succeeded", reference=reference, reason=EVIDENCE)
        stripe.clear_faults()
        path = resolve_path(refund)
        finance.do(f"/admin/orders/operation/{refund['id']}/look-up/")
        unresolved = acme.operations(status="indeterminate")[0]

        form = finance.form(path, verdict="succeeded", reference=reference, reason=EVIDENCE)
        rejected = finance.send(path, form)
        page = finance.do(path, verdict="failed", reference="", reason=EVIDENCE)
        deliver(acme, refund["idempotency_key"])

        assert (unresolved["id"], unresolved["error"]["code"]) == (refund["id"], "reference_taken")
        assert "Mark it as failed here" in rejected.text
        assert "was marked as failed" in page
        retry = acme.order_action(
            order_id, "refund", {"amount": 1750}, key=refund["idempotency_key"]
        )
        assert f"{reference} was created for this operation" in retry.json()["detail"]
        order = acme.order(order_id)
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (refunded, 0)


class TestMarkingAsFailed:
    @pytest.mark.extended
    def test_ignores_a_provider_id_left_in_the_form(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        order_id = acme.bought()
        reference = acme.order_action(order_id, "refund", {"amount": 2000}).json()["reference"]
        stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
        key = new_key()
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        operation = acme.order_action(order_id, "refund", {"amount": 1000}, key=key).json()
        fail_look_ups(acme, stripe)
        acme.let_time_pass(63)

        finance.do(resolve_path(operation), verdict="failed", reference=reference, reason=EVIDENCE)
        stripe.clear_faults()
        deliver(acme, key)

        order = acme.order(order_id)
        assert (order["amount_refunded"], order["status"]) == (2000, "confirmed")

    def test_is_blocked_by_an_unprocessed_provider_event(
        self, acme: Shop, stripe: SandboxControl, finance: SignedInUser
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        operation = acme.complete(checkout, key).json()
        fail_look_ups(acme, stripe)
        acme.post_events(stripe, "payment_intent.succeeded")
        acme.let_time_pass(63)
        path = resolve_path(operation)

        form = finance.form(path, verdict="failed", reference="", reason=EVIDENCE)
        rejected = finance.send(path, form)

        assert rejected.status_code == 409
        assert "the provider has sent an event about it" in rejected.text
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
