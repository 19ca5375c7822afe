"""Purchases that were lost in a restore but exist at the provider."""

from __future__ import annotations

from typing import Any

import pytest
import requests

from orders.clock import database_now
from orders.models import OrphanCharge
from orders.payments import look_up
from orders.purchases.request_status import get_request_status
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at
from tests.orders.api.late_money import let_days_pass
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import bought, lose_purchase, purchase_of
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def take_key(stripe: SandboxControl, shop: Shop, key: str) -> None:
    """Use a request's provider key for a different request, as another installation could."""
    response = requests.post(
        f"{stripe.base_url}/v1/payment_intents",
        data={"amount": 900, "currency": "usd"},
        headers={"Idempotency-Key": f"{shop.id}:{key}"},
        auth=(shop.account, ""),
        timeout=TEST_TIMEOUT,
    )
    response.raise_for_status()


def request_count(stripe: SandboxControl, shop: Shop) -> int:
    """Count the requests that the provider has received."""
    return len(stripe.requests(account=shop.account))


class TestALostPurchase:
    def test_recovers_its_order_on_retry(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)

        retry = acme.complete(checkout, key)

        assert purchase_of(retry) == (order["order_id"], order["payment"]["reference"])
        assert acme.complete(checkout, key).content == retry.content
        assert stripe.summary(acme.account).charges == 1
        assert reconciled(acme)[1] is False

    def test_that_was_declined_is_declined_again(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        assert acme.complete(checkout, key, "pm_card_visa_chargeDeclined").status == 402
        lose_purchase(checkout)

        assert acme.complete(checkout, key, "pm_card_visa_chargeDeclined").status == 402
        assert acme.complete(checkout, new_key()).status == 200

    def test_holds_its_checkout_from_discovery_until_its_retry(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_purchase(checkout)
        report, needs_review = reconciled(acme)
        let_days_pass(acme, stripe, 3)

        other = acme.complete(checkout, new_key())
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        retry = acme.complete(checkout, key)

        assert needs_review
        assert f"LOOK orphan_charge {order['payment']['reference']}" in report
        assert (other.status, other.json()["code"]) == (409, "checkout_in_progress")
        assert (anomaly["kind"], anomaly["checkout_session_ids"]) == ("orphan_charge", [checkout])
        assert purchase_of(retry) == (order["order_id"], order["payment"]["reference"])
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_without_a_checkout_id_holds_every_matching_checkout(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, other_amount, key = acme.checkout(), acme.checkout(shipping_amount=1), new_key()
        first = acme.complete(checkout, key).json()
        lose_purchase(checkout)
        stripe.reset(acme.account)
        payment = charge_at(
            stripe,
            acme,
            sarvex_operation="op_lost",
            sarvex_merchant=acme.id,
            sarvex_order=first["order_id"],
        )
        reconciled(acme)
        let_days_pass(acme, stripe, 3)

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(other_amount, new_key()).status == 200
        assert purchase_of(acme.complete(checkout, key)) == (first["order_id"], payment)
        assert stripe.summary(acme.account).charges == 2

    def test_rejects_its_key_for_another_checkout(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, _ = bought(acme)
        lose_purchase(checkout)
        reconciled(acme)

        response = acme.complete(acme.checkout(), key)

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert stripe.summary(acme.account).charges == 1

    def test_that_is_still_queued_is_recovered(self, acme: Shop, stripe: SandboxControl) -> None:
        """The restored database has the accepted operation, but no record of its submission."""
        checkout, key = acme.checkout(), new_key()
        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"}).json()
        payment = charge_at(stripe, acme, sarvex_operation=accepted["id"], sarvex_merchant=acme.id)
        report, needs_review = reconciled(acme)

        submit_accepted(accepted["id"])

        assert not needs_review, report
        assert purchase_of(acme.complete(checkout, key))[1] == payment
        assert stripe.summary(acme.account).charges == 1


class TestLostPurchaseWithoutARetry:
    def orphan(self, shop: Shop) -> tuple[str, str, dict[str, Any], str]:
        """Return a lost purchase that reconciliation has found, and the URL of its page."""
        checkout, key, order = bought(shop)
        lose_purchase(checkout)
        reconciled(shop)
        orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
        return checkout, key, order, f"/admin/orders/orphancharge/{orphan.id}/"

    def test_is_found_by_any_of_its_identifiers(self, acme: Shop, stripe: SandboxControl) -> None:
        _, key, order, _ = self.orphan(acme)

        for name in (key, order["order_id"], order["payment"]["reference"]):
            verdict = get_request_status(name, merchant_id=acme.id)
            assert verdict.headline.startswith("Charged once: 35.00"), name

    def test_gets_its_order_from_staff(self, acme: Shop, stripe: SandboxControl) -> None:
        finance = staff_of("finance")
        checkout, key, order, page = self.orphan(acme)
        assert page in finance.see("/admin/anomalies/?kind=orphan_charge")
        assert "Charged without an order: 35.00" in finance.see(f"/admin/purchases/{checkout}/")

        assert "The order was created." in finance.do(f"{page}order/")

        [created] = acme.orders(checkout_session_id=checkout)
        assert created["order_id"] == order["order_id"]
        assert acme.complete(checkout, key).json()["order_id"] == order["order_id"]
        assert stripe.summary(acme.account).charges == 1
        assert "order created" in finance.see(page)

    def test_reopens_its_checkout_once_staff_release_it(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        finance = staff_of("finance")
        checkout, key, order, page = self.orphan(acme)
        early = finance.do(f"{page}release/", reason="It will be sent back.")
        assert "The provider still holds funds for" in early
        stripe.dashboard_refund(order["payment"]["reference"], account=acme.account)

        result_page = finance.do(f"{page}release/", reason="Sent back at the provider.")

        assert "The checkout is released." in result_page
        [entry] = [entry for entry in acme.mutations() if entry["local_status"] == "released"]
        assert (entry["actor"], entry["error_message"]) == (
            finance.actor,
            "Sent back at the provider.",
        )
        let_days_pass(acme, stripe, 3)
        assert acme.complete(checkout, key).json()["code"] == "idempotency_key_reused"
        assert acme.complete(checkout, new_key()).status == 200
        assert "orphan_charge" not in reconciled(acme)[0]


class TestProviderKeyUsedByAnotherInstallation:
    def test_charges_nothing_and_eventually_explains_the_next_step(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        take_key(stripe, acme, key)
        first = acme.complete(checkout, key)
        acme.let_time_pass(61)
        second = acme.complete(checkout, key)
        requests_before = request_count(stripe, acme)
        third = acme.complete(checkout, key)

        assert (first.status, first.json()["error"]["code"]) == (202, "key_taken")
        for response in (second, third):
            assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
            assert "Nothing was charged" in response.json()["detail"]
        assert request_count(stripe, acme) == requests_before
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"

    def test_holds_its_checkout_however_long_it_takes(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        take_key(stripe, acme, key)
        operation = acme.complete(checkout, key).json()
        let_days_pass(acme, stripe, 3)

        look_up.look_up(operation["id"], actor="system:test", now=database_now())

        assert acme.operations(idempotency_key=key)[0]["status"] == "indeterminate"
        assert acme.complete(checkout, key).status == 409
        assert stripe.summary(acme.account).charges == 0
        assert [anomaly["kind"] for anomaly in acme.get("{m}/anomalies").json()["data"]] == [
            "indeterminate_for_long"
        ]

    def test_can_be_resolved_by_staff(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        take_key(stripe, acme, key)
        operation = acme.complete(checkout, key).json()
        acme.let_time_pass(61)
        assert acme.complete(checkout, key).status == 409

        staff_of("finance").do(
            f"/admin/orders/operation/{operation['id']}/settle/",
            verdict="failed",
            reference="",
            reason="Another shop of ours has used the key.",
        )

        assert acme.complete(checkout, key).status == 402
        assert acme.complete(checkout, new_key()).status == 200
