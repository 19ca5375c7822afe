"""A restore has lost a checkout and all its records, but the provider has its payment."""

from __future__ import annotations

import pytest

from orders.clock import database_now
from orders.models import CheckoutSession, OrphanCharge
from orders.purchases.request_status import get_request_status
from orders.purchases.verdicts import checkout_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import (
    after_restore,
    bought,
    close_all,
    lose_checkout,
    lose_purchase,
)
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

UNKNOWN_CHECKOUT = f"cs_{'0' * 32}"


class TestALostCheckout:
    def test_is_not_reported_as_missing_before_reconciliation(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        close_all()

        for response in (
            acme.complete(checkout, key),
            acme.get(f"/checkout/{checkout}"),
            acme.get(f"{{m}}/orders/{order['order_id']}"),
            acme.get(f"{{m}}/idempotency-keys/{key}"),
            acme.get(f"{{m}}/orders?idempotency_key={key}"),
            acme.get(f"{{m}}/operations?idempotency_key={key}", role="agent"),
            acme.order_action(order["order_id"], "refund"),
        ):
            assert (response.status, response.json()["code"]) == (503, "service_unavailable")
        assert acme.get(f"/merchants/{rival.id}/orders").status == 404

    def test_is_not_reported_as_open_or_without_an_order_before_reconciliation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = bought(acme)
        lose_purchase(checkout)
        close_all()
        paths = (
            f"/checkout/{checkout}",
            f"{{m}}/orders?checkout_session_id={checkout}",
            f"{{m}}/operations?idempotency_key={key}",
            f"{{m}}/mutations?idempotency_key={key}",
        )

        while_closed = [acme.get(path) for path in paths]
        after_restore()

        assert [response.status for response in while_closed] == [503] * len(paths)
        assert acme.get(paths[0]).json()["status"] == "completed"
        assert [len(acme.get(path).json()["data"]) for path in paths[1:3]] == [1, 1]

    def test_is_not_reported_as_uncharged_before_reconciliation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = bought(acme)
        lose_purchase(checkout)
        close_all()

        for name in (checkout, key):
            verdict = get_request_status(name, merchant_id=acme.id)
            text = " ".join([verdict.headline, *verdict.sentences])
            assert "reconciliation with the provider is still running" in text, name
            assert "can be sent again" not in text
        after_restore()
        assert get_request_status(key, merchant_id=acme.id).headline.startswith("Charged once")

    @pytest.mark.fast
    def test_is_reported_as_paid_once_its_payment_is_found(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        reconciled(acme)

        for response in (
            acme.complete(checkout, key),
            acme.complete(checkout, new_key()),
            acme.complete(acme.checkout(), key),  # the same purchase, restarted
            acme.get(f"/checkout/{checkout}", role="agent"),
            acme.get(f"{{m}}/orders/{order['order_id']}"),
        ):
            assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
            assert order["payment"]["reference"] in response.json()["detail"]
        assert "not be charged again" in acme.get(f"{{m}}/idempotency-keys/{key}").json()["detail"]
        for unknown in (
            acme.complete(UNKNOWN_CHECKOUT, new_key()),
            acme.get(f"/checkout/{UNKNOWN_CHECKOUT}"),
        ):
            assert unknown.status == 404

    def test_is_found_by_its_key_before_the_restore_is_declared(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, order = bought(acme)
        lose_checkout(checkout)
        new_checkout = acme.checkout()

        first = acme.complete(new_checkout, key)
        acme.let_time_pass(61)
        second = acme.complete(new_checkout, key)

        assert (first.status, second.status) == (202, 409)
        assert "has no payment" not in second.json()["detail"]
        details = [anomaly["detail"] for anomaly in acme.get("{m}/anomalies").json()["data"]]
        assert any(order["payment"]["reference"] in detail for detail in details)
        assert stripe.summary(acme.account).charges == 1

    def test_blocks_another_payment_for_its_merchant_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        shop_order = {"metadata": {"merchant_order_id": "Ä-2"}}
        checkout, _, order = bought(acme, **shop_order)
        lose_checkout(checkout)
        reconciled(acme)

        other = acme.complete(acme.checkout(**shop_order), new_key())

        assert (other.status, other.json()["code"]) == (409, "checkout_in_progress")
        assert order["payment"]["reference"] in other.json()["detail"]
        assert acme.complete(acme.checkout(), new_key()).status == 200
        assert stripe.summary(acme.account).charges == 2

    def test_counts_as_a_payment_of_a_merchant_order_that_was_paid_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        shop_order = {"metadata": {"merchant_order_id": "A-2"}}
        checkout, _, order = bought(acme, **shop_order)
        lose_checkout(checkout)
        second_checkout, _, _ = bought(acme, **shop_order)
        reconciled(acme)

        verdict = checkout_verdict(CheckoutSession.objects.get(id=second_checkout))

        assert verdict.verdict == "more_than_once"
        assert order["payment"]["reference"] in verdict.sentence

    def test_is_found_by_any_of_its_identifiers(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, order = bought(acme)
        payment = order["payment"]["reference"]
        lose_checkout(checkout)
        reconciled(acme)

        for name in (checkout, key, order["order_id"], payment):
            verdict = get_request_status(name, merchant_id=acme.id)
            assert verdict.headline.startswith(f"Charged once: 35.00 USD as {payment}"), name
        OrphanCharge.objects.filter(reference=payment).update(released_at=database_now())
        verdict = get_request_status(key, merchant_id=acme.id)
        assert "can be sent again" not in " ".join([verdict.headline, *verdict.sentences])
        assert payment in verdict.headline


class TestPurchaseWithoutAKey:
    def test_can_be_repeated_once_staff_release_the_lost_charge(
        self, stripe: SandboxControl
    ) -> None:
        keyless_shop = open_shop("easy", idempotency="optional")
        checkout = keyless_shop.checkout()
        lost = keyless_shop.complete(checkout, None).json()
        lose_purchase(checkout)
        reconciled(keyless_shop)
        assert keyless_shop.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        stripe.dashboard_refund(lost["payment"]["reference"], account=keyless_shop.account)
        orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
        page = f"/admin/orders/orphancharge/{orphan.id}/release/"
        staff_of("finance").do(page, reason="Sent back at the provider.")

        declined = keyless_shop.complete(checkout, None, "pm_card_chargeDeclined")
        bought = keyless_shop.complete(checkout, None)

        assert (declined.status, bought.status) == (402, 200)
        assert bought.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:3"
        assert keyless_shop.complete(checkout, None).content == bought.content
