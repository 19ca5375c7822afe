"""Reconciliation after a restore: when a merchant stays closed, and which records are recovered."""

from __future__ import annotations

import json
from collections.abc import Iterator
from datetime import timedelta

import pytest
import requests
from django.utils import timezone

from orders.clock import database_now
from orders.core.restore_pause import close_merchants
from orders.models import Merchant
from orders.models.orders import key_digest
from orders.payments import look_up
from orders.payments.restore import lost_requests
from orders.reconciliation.after_restore import reconcile_merchant
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at, make_intent
from tests.orders.api.late_money import deliver, let_days_pass, post_cancel
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.databases import settable_clock
from tests.support.database.restores import (
    after_restore,
    bought,
    close_all,
    lose_purchase,
    lose_refunds,
)
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import member_of

MALFORMED_LIST = json.dumps({"object": "list", "data": [{"id": "pi_1"}], "has_more": False})

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture(autouse=True)
def reopen_merchants() -> Iterator[None]:
    """Reopen all merchants for later tests."""
    yield
    Merchant.objects.update(restored_since=None, compared_until=None, closed_at=None)


class TestAMerchantStaysClosed:
    def test_while_a_payment_with_a_lost_refund_cannot_be_read(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        payment = acme.order(order_id)["payment"]["reference"]
        acme.order_action(order_id, "refund", {"amount": 1000}, key=key)
        lose_refunds(acme, order_id)
        acme.bought()
        close_all()
        path = f"/v1/payment_intents/{payment}"
        stripe.fault("error_before", account=acme.account, path=path, status=500, times=None)

        error = after_restore()[1]
        stripe.clear_faults()
        let_days_pass(acme, stripe, 3)
        early = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)
        after_restore()
        response = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert acme.id in error
        assert (early.status, response.status) == (503, 200)
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.extended
    def test_without_affecting_others_while_its_providers_list_is_malformed(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        close_all()
        stripe.fault(
            "error_before", account=acme.account, method="GET", status=200, body=MALFORMED_LIST
        )

        error = after_restore()[1]

        assert acme.id in error
        assert rival.id not in error

    @pytest.mark.extended
    def test_until_the_lost_period_is_reconciled_despite_a_wrong_database_clock(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The promoted standby's clock is behind."""
        checkout, _, _ = bought(acme)
        lose_purchase(checkout)
        with settable_clock() as shift_clock:
            since = database_now() - timedelta(hours=1)
            close_merchants(since, actor="system:test", now=timezone.now())
            shift_clock(timedelta(hours=-5))
            list(reconcile_merchant(Merchant.objects.get(id=acme.id), actor="system:test"))

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert stripe.summary(acme.account).charges == 1

    def test_to_cancellations_of_operations_that_may_have_been_sent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"}).json()
        charge_at(stripe, acme, sarvex_operation=accepted["id"], sarvex_merchant=acme.id)
        lost, _, _ = bought(acme)
        lose_purchase(lost)
        close_all()

        cancellation = post_cancel(acme, accepted)
        canceled = acme.call("POST", f"/checkout/{lost}/cancel", {}, key=new_key())

        for response in (cancellation, canceled):
            assert (response.status, response.json()["code"]) == (503, "service_unavailable")


@pytest.mark.extended
class TestOrderFromBeforeTheLostPeriod:
    def test_syncs_payment_changes_from_the_lost_period(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The provider's lists do not show these changes, and it does not resend their events."""
        authorised, disputed = acme.bought(capture="manual"), acme.bought()
        dispute = stripe.dispute(acme.order(disputed)["payment"]["reference"], account=acme.account)
        acme.post_events(stripe)
        path = f"/v1/payment_intents/{acme.order(authorised)['payment']['reference']}/capture"
        requests.post(f"{stripe.base_url}{path}", auth=(acme.account, ""), timeout=TEST_TIMEOUT)
        stripe.move_dispute(dispute["id"], "won")

        tomorrow = database_now() + timedelta(days=1)
        close_merchants(tomorrow, actor="system:test", now=timezone.now())
        list(reconcile_merchant(Merchant.objects.get(id=acme.id), actor="system:test"))

        assert acme.order(authorised)["payment"]["status"] == "captured"
        assert acme.order(disputed)["amount_disputed"] == 0

    @pytest.mark.parametrize("is_being_captured", [False, True])
    def test_does_not_reopen_its_checkout_if_a_void_may_be_lost(
        self, acme: Shop, stripe: SandboxControl, is_being_captured: bool
    ) -> None:
        shop_order = {"merchant_order_id": new_key()}
        order = acme.order(acme.bought(capture="manual", metadata=shop_order))
        path = f"/v1/payment_intents/{order['payment']['reference']}"
        if is_being_captured:
            stripe.fault("drop_before", account=acme.account, path=f"{path}/capture", method="POST")
            assert acme.order_action(order["order_id"], "capture").status == 202
        requests.post(
            f"{stripe.base_url}{path}/cancel", auth=(acme.account, ""), timeout=TEST_TIMEOUT
        )
        close_all()
        for operation in acme.operations(status="indeterminate"):
            look_up.look_up(operation["id"], actor="system:test", now=database_now())
        after_restore()

        response = acme.complete(order["checkout_session_id"], new_key())

        assert acme.order(order["order_id"])["payment"]["status"] == "voided"
        assert (response.status, response.json().get("code")) == (409, "checkout_already_completed")
        assert acme.complete(acme.checkout(metadata=shop_order), new_key()).status == 200


class TestOrderRefundedInTheLostPeriod:
    def test_cannot_ship_before_reconciliation(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, manager = acme.bought(), member_of(acme, "manager")
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, account=acme.account)
        close_all()

        early, page = acme.order_action(order_id, "ship"), manager.see(f"/orders/{order_id}")
        after_restore()

        assert (early.status, early.json()["code"]) == (503, "service_unavailable")
        assert "Do not ship the order yet: it may have been refunded." in page
        assert acme.order_action(order_id, "ship").json()["code"] == "invalid_transition"
        assert "Refunded: 35.00 USD" in member_of(acme, "manager").see(f"/orders/{order_id}")

    @pytest.mark.extended
    def test_cannot_be_confirmed_before_reconciliation(self, stripe: SandboxControl) -> None:
        shop = open_shop("careful", confirm="manual")
        order_id = shop.bought()
        payment = shop.order(order_id)["payment"]["reference"]
        stripe.dashboard_refund(payment, account=shop.account)
        close_all()

        early = shop.order_action(order_id, "confirm")
        after_restore()

        assert early.status == 503
        assert shop.order(order_id)["status"] == "refunded"


class TestRefundedLostPurchase:
    @pytest.mark.sample("False")
    @pytest.mark.parametrize("is_found_first", [True, False])
    def test_is_recovered_as_a_refunded_order(
        self, acme: Shop, stripe: SandboxControl, is_found_first: bool
    ) -> None:
        checkout, key, order = bought(acme)
        stripe.dashboard_refund(order["payment"]["reference"], account=acme.account)
        lose_purchase(checkout)
        if is_found_first:
            reconciled(acme)
            let_days_pass(acme, stripe, 3)

        assert acme.complete(checkout, key).status == 200
        deliver(acme, key)

        current = acme.order(order["order_id"])
        assert (current["status"], current["amount_refunded"]) == ("refunded", 3500)


class TestLostPurchaseRetriedBeforeReconciliation:
    def test_is_no_longer_an_orphan_once_it_has_its_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)
        stripe.fault("error_before", account=acme.account, method="GET", status=500)
        assert acme.complete(checkout, key).json()["error"]["code"] == "key_taken"
        assert reconciled(acme)[1]

        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_gets_an_order_despite_edited_metadata(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        digits = key_digest(merchant=acme.id, key=key, generation=0)
        metadata = {
            "operation": "op_lost",
            "merchant": acme.id,
            "request": digits,
            "order": "f" * 60,
        }
        response = requests.post(
            f"{stripe.base_url}/v1/payment_intents",
            data={
                "amount": 3500,
                "currency": "usd",
                "payment_method": "pm_card_visa",
                "confirm": "true",
                "allowed_payment_method_types[0]": "card",
                "error_on_requires_action": "true",
                **{f"metadata[sarvex_{name}]": value for name, value in metadata.items()},
            },
            headers={"Idempotency-Key": f"{acme.id}:{key}"},
            auth=(acme.account, ""),
            timeout=TEST_TIMEOUT,
        )
        response.raise_for_status()

        retry = acme.complete(checkout, key)

        assert (retry.status, retry.json()["payment"]["reference"]) == (200, response.json()["id"])

    def test_is_unknown_while_the_providers_list_is_malformed(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)
        stripe.fault(
            "error_before", account=acme.account, method="GET", status=200, body=MALFORMED_LIST
        )

        assert acme.complete(checkout, key).status == 202
        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]

    def test_is_found_despite_a_wrong_database_clock(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)
        with settable_clock() as shift_clock:
            shift_clock(timedelta(days=-3))
            response = acme.complete(checkout, key)

        assert (response.status, response.json().get("order_id")) == (200, order["order_id"])

    @pytest.mark.fast
    def test_gets_its_order_however_much_was_sold_since(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)
        monkeypatch.setattr(lost_requests, "MAX_READ", 2)
        for _ in range(3):
            make_intent(stripe, acme, "")
        assert acme.complete(checkout, key).json()["error"]["code"] == "key_taken"

        reconciled(acme)

        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]


class TestALostRefundThatWasFound:
    @pytest.mark.fast
    def test_rejects_its_key_with_a_different_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        acme.order_action(order_id, "refund", {"amount": 1000}, key=key)
        lose_refunds(acme, order_id)
        reconciled(acme)

        other = acme.order_action(order_id, "refund", {"amount": 2000}, key=key)

        assert (other.status, other.json()["code"]) == (409, "idempotency_key_reused")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 200


class TestLostRefundWithAnExpiredProviderKey:
    def test_is_not_reported_as_declined(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, key = acme.bought(), new_key()
        first = acme.order_action(order_id, "refund", {"amount": 3500}, key=key).json()
        lose_refunds(acme, order_id)
        let_days_pass(acme, stripe, 2)

        response = acme.order_action(order_id, "refund", {"amount": 3500}, key=key)

        assert (response.status, response.json().get("reference")) == (200, first["reference"])
        assert stripe.summary(acme.account).refunds == 1
