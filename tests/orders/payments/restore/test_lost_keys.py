"""Idempotency keys whose requests were lost in a restore."""

from __future__ import annotations

from typing import Any

import pytest

from orders.api.mcp.advice import NEEDS_REVIEW
from orders.models import CheckoutSession, OrphanCharge
from orders.purchases.request_status import get_request_status
from orders.purchases.verdicts import Verdict, checkout_verdict
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at
from tests.orders.api.late_money import let_days_pass
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.protocols.mcp import Mcp
from tests.protocols.ucp import Ucp
from tests.support.database.restores import bought, lose_purchase, lose_refunds
from tests.support.shops.shop import Shop, new_key, open_shop
from tests.support.shops.users import staff_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


def lost(shop: Shop, key: str | None, **changes: Any) -> tuple[str, str, str]:
    """Return a lost purchase's checkout, its payment and the URL of its orphan charge's page."""
    checkout = shop.checkout(**changes)
    payment = shop.complete(checkout, key).json()["payment"]["reference"]
    lose_purchase(checkout)
    reconciled(shop)
    orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
    return checkout, payment, f"/admin/orders/orphancharge/{orphan.id}/"


def verdict_of(checkout_id: str) -> Verdict:
    return checkout_verdict(CheckoutSession.objects.get(id=checkout_id))


def messages_for_key(shop: Shop, key: str) -> str:
    """Return the text that API callers and staff see for a key that has no record."""
    verdict = get_request_status(key, merchant_id=shop.id)
    by_api = shop.get(f"{{m}}/idempotency-keys/{key}")
    assert by_api.status == 404
    return " ".join([by_api.json()["detail"], verdict.headline, *verdict.sentences])


class TestKeyWhoseOrderStaffCreated:
    def test_is_not_reported_as_unprocessed(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        checkout, _, page = lost(acme, key)
        staff_of("finance").do(f"{page}order/")
        [order] = acme.orders(checkout_session_id=checkout)

        text = messages_for_key(acme, key)

        assert "has been processed" not in text
        assert f"for order {order['order_id']}" in text

    def test_does_not_report_the_order_as_missing_to_its_agent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        checkout, _, page = lost(acme, key)
        staff_of("finance").do(f"{page}order/")
        [order] = acme.orders(checkout_session_id=checkout)

        response = acme.get(f"{{m}}/orders/{order['order_id']}", role="agent")

        assert (response.status, response.json()["code"]) == (409, "checkout_already_completed")
        assert response.json()["order_id"] == order["order_id"]

    def test_does_not_charge_again_after_the_authorisation_expires(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        checkout, payment, page = lost(acme, key, capture="manual")
        staff_of("finance").do(f"{page}order/")
        stripe.expire(payment)
        acme.post_events(stripe, "payment_intent.canceled")
        let_days_pass(acme, stripe, 3)

        retry = acme.complete(checkout, key)

        assert (retry.status, retry.json().get("code")) == (409, "idempotency_key_reused")
        assert "has been processed" not in messages_for_key(acme, key)
        assert acme.complete(checkout, new_key()).status == 200

    def test_does_not_charge_again_if_the_authorisation_expired_earlier(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        checkout, payment, page = lost(acme, key, capture="manual")
        stripe.expire(payment)
        staff_of("finance").do(f"{page}order/")
        let_days_pass(acme, stripe, 3)

        retry = acme.complete(checkout, key)

        assert (retry.status, retry.json().get("code")) == (409, "idempotency_key_reused")
        assert acme.complete(checkout, new_key()).status == 200

    def test_is_skipped_for_a_request_without_a_key(self, stripe: SandboxControl) -> None:
        keyless_shop = open_shop("easy", idempotency="optional")
        checkout, payment, page = lost(keyless_shop, None, capture="manual")
        staff_of("finance").do(f"{page}order/")
        stripe.expire(payment)
        keyless_shop.post_events(stripe, "payment_intent.canceled")

        retry = keyless_shop.complete(checkout, None)

        assert retry.status == 200
        assert retry.json()["idempotency_key"] == f"sarvex:checkout:{checkout}:2"


class TestAKeyOfALostRefund:
    def test_is_not_reported_as_unprocessed(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, key = acme.bought(), new_key()
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 200
        lose_refunds(acme, order_id)
        reconciled(acme)

        text = messages_for_key(acme, key)

        assert "has been processed" not in text
        assert "10.00 USD was refunded" in text


class TestACheckoutWithALostCharge:
    def test_names_its_existing_order_to_other_keys(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, _, _ = bought(acme)
        lose_purchase(checkout)
        order = acme.complete(checkout, new_key()).json()
        reconciled(acme)

        other = acme.complete(checkout, new_key()).json()

        assert (other["code"], other.get("order_id")) == (
            "checkout_already_completed",
            order["order_id"],
        )

    def test_is_not_reported_as_uncharged_if_the_charge_may_be_its_own(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """Charges of earlier versions do not name their checkout."""
        checkout = acme.checkout()
        payment = charge_at(
            stripe,
            acme,
            sarvex_operation="op_lost",
            sarvex_merchant=acme.id,
            sarvex_order="0" * 24,
        )
        reconciled(acme)
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"

        verdict = verdict_of(checkout)

        assert verdict.verdict == "not_known"
        assert payment in verdict.sentence

    def test_is_not_reported_as_missing_after_staff_release_the_charge(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, payment, page = lost(acme, new_key())
        stripe.dashboard_refund(payment, account=acme.account)
        staff_of("finance").do(f"{page}release/", reason="Sent back at the provider.")

        before = verdict_of(checkout)
        acme.complete(checkout, new_key())
        after = verdict_of(checkout)

        assert (before.verdict, after.verdict) == ("not_at_all", "once")
        for verdict in (before, after):
            assert f"charged as {payment}" in verdict.sentence
            assert "staff released it" in verdict.sentence


class TestGeneratedKeyOfAReleasedCharge:
    def test_is_skipped_even_if_it_was_used_again(self, stripe: SandboxControl) -> None:
        keyless_shop = open_shop("easy", idempotency="optional")
        checkout = keyless_shop.checkout()
        payment = keyless_shop.complete(checkout, None).json()["payment"]["reference"]
        lose_purchase(checkout)
        stripe.fault("rate_limited", account=keyless_shop.account, method="POST")
        assert keyless_shop.complete(checkout, None).status == 503
        reconciled(keyless_shop)
        stripe.dashboard_refund(payment, account=keyless_shop.account)
        orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
        page = f"/admin/orders/orphancharge/{orphan.id}/release/"
        staff_of("finance").do(page, reason="Sent back at the provider.")

        retry = keyless_shop.complete(checkout, None)

        assert (retry.status, retry.json().get("idempotency_key")) == (
            200,
            f"sarvex:checkout:{checkout}:2",
        )


class TestALostKeyOfAProtocol:
    @pytest.mark.parametrize("action", ["order", "release"])
    def test_is_not_reported_as_unprocessed_after_staff_have_acted(self, acme, stripe, action):
        platform, checkout, key = Ucp.of(acme), acme.checkout(), new_key()
        assert "has been processed" in messages_for_key(acme, key)
        assert platform.complete(checkout, key=key).json()["status"] == "completed"
        lose_purchase(checkout)
        reconciled(acme)
        orphan = OrphanCharge.objects.get(checkout_session_id=checkout)
        assert "has been processed" not in messages_for_key(acme, key)
        if action == "release":
            stripe.dashboard_refund(orphan.reference, account=acme.account)
        staff_of("finance").do(
            f"/admin/orders/orphancharge/{orphan.id}/{action}/", reason="Refunded."
        )
        assert not OrphanCharge.objects.get(id=orphan.id).is_held

        text = messages_for_key(acme, key)

        assert "has been processed" not in text
        assert text.count(f"on or before {orphan.made_at:%Y-%m-%d}") == 2

        platform.complete(checkout, key=key)
        retried = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        if action == "order":  # which the retry has got
            assert orphan.planned_order_id in str(retried)
        else:
            assert f"A payment for checkout {checkout} was lost" in retried["detail"]

    def test_is_not_reported_as_lost_after_its_retry(self, acme, stripe):
        platform, checkout, key = Ucp.of(acme), acme.checkout(), new_key()
        platform.complete(checkout, key=key)
        lose_purchase(checkout)
        reconciled(acme)

        assert platform.complete(checkout, key=key).json()["status"] == "completed"
        assert "lost" not in messages_for_key(acme, new_key())


class TestAnMcpRetry:
    def test_waits_under_a_new_key_and_gets_the_order_under_the_first(self, acme, stripe):
        model, checkout = Mcp(acme), acme.checkout()
        order_id = model.complete(checkout, "first")["order_id"]
        lose_purchase(checkout)
        reconciled(acme)

        held = model.complete(checkout, "second")

        assert (held["status"], held["next_step"]) == ("pending", NEEDS_REVIEW)
        assert model.complete(checkout, "first")["order_id"] == order_id
        assert len(stripe.requests(account=acme.account, method="POST")) == 1
