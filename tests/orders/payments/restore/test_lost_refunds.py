"""Refunds that were lost in a restore but exist at the provider."""

from __future__ import annotations

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.orders.admin.test_manual_resolution import fail_look_ups, resolve_path
from tests.orders.api.late_money import deliver, let_days_pass
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import bought, lose_purchase, lose_refunds
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


class TestLostRefundOfTheRemainder:
    def test_can_be_resolved_if_retried_before_the_other_refunds(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, remainder_key = acme.bought(), new_key()
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 200
        assert acme.order_action(order_id, "refund", {}, key=remainder_key).json()["amount"] == 2500
        lose_refunds(acme, order_id)

        response = acme.order_action(order_id, "refund", {}, key=remainder_key)
        assert (response.status, response.json()["error"]["code"]) == (202, "amount_mismatch")
        page = staff_of("finance").do(
            f"/admin/orders/operation/{response.json()['id']}/settle/",
            verdict="failed",
            reference="",
            reason="Stripe has refunded 25.00 under this key, as was asked for before the restore.",
        )

        order, retry = (
            acme.order(order_id),
            acme.order_action(order_id, "refund", {}, key=remainder_key),
        )
        assert "Refund it in full" not in page
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (3500, 0)
        assert (retry.status, "refunded 25.00 USD instead" in retry.json()["detail"]) == (402, True)
        assert stripe.summary(acme.account).refunds == 2


class TestALostRefundOfALostPurchase:
    @pytest.mark.parametrize("headers", [{}, {"Prefer": "respond-async"}])
    def test_is_not_sent_twice_if_retried_right_after_the_purchase(
        self, acme: Shop, stripe: SandboxControl, headers: dict[str, str]
    ) -> None:
        (checkout, key, order), refund = bought(acme), new_key()
        order_id = order["order_id"]
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=refund).status == 200
        lose_refunds(acme, order_id)
        lose_purchase(checkout)
        reconciled(acme)
        let_days_pass(acme, stripe, 3)
        assert acme.complete(checkout, key).json()["order_id"] == order_id

        response = acme.order_action(
            order_id, "refund", {"amount": 1000}, key=refund, headers=headers
        )
        if headers:
            submit_accepted(response.json()["id"])

        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=refund).status == 200
        assert acme.order(order_id)["amount_refunded"] == 1000
        assert stripe.summary(acme.account).refunds == 1


class TestLostRefundInRecovery:
    def test_marked_as_failed_is_counted_once_its_payment_is_read(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 200
        lose_refunds(acme, order_id)
        reconciled(acme)
        assert acme.order(order_id)["amount_refunded"] == 1000
        fail_look_ups(acme, stripe)
        response = acme.order_action(order_id, "refund", {"amount": 1000}, key=key).json()
        acme.let_time_pass(63)

        staff_of("finance").do(
            resolve_path(response), verdict="failed", reference="", reason="No refund at the desk."
        )
        stripe.clear_faults()
        deliver(acme, key)

        order = acme.order(order_id)
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (1000, 0)
        assert stripe.summary(acme.account).refunds == 1


class TestALostRefund:
    @pytest.mark.fast
    def test_is_not_sent_twice_on_retry(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, key = acme.bought(), new_key()
        first = acme.order_action(order_id, "refund", {"amount": 1000}, key=key).json()
        lose_refunds(acme, order_id)

        response = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert (response.status, response.json()["reference"]) == (200, first["reference"])
        assert acme.order(order_id)["amount_refunded"] == 1000
        assert stripe.summary(acme.account).refunds == 1

    def test_found_by_reconciliation_is_recovered_by_its_own_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        acme.order_action(order_id, "refund", {"amount": 1000}, key=key)
        lose_refunds(acme, order_id)
        reconciled(acme)
        let_days_pass(acme, stripe, 3)

        response = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert response.status == 200
        order = acme.order(order_id)
        assert (order["amount_refunded"], order["amount_refunded_externally"]) == (1000, 0)
        assert stripe.summary(acme.account).refunds == 1

    def test_without_request_metadata_is_matched_by_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        payment = acme.order(order_id)["payment"]["reference"]
        response = requests.post(
            f"{stripe.base_url}/v1/refunds",
            data={
                "payment_intent": payment,
                "amount": 1000,
                "metadata[sarvex_operation]": f"op_{'0' * 32}",
            },
            auth=(acme.account, ""),
            timeout=TEST_TIMEOUT,
        )
        response.raise_for_status()
        reconciled(acme)

        assert (
            acme.order_action(order_id, "refund", {"amount": 1000}).json()["code"]
            == "invalid_transition"
        )
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 200
