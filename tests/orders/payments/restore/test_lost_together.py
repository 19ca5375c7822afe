"""A restore has lost all of a checkout's payment attempts."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from orders.handlers.stripe.handler import StripeHandler
from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import charge_at
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import bought, lose_purchase, purchase_of
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key, open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

DECLINED = "pm_card_visa_chargeDeclined"


class TestCheckoutWithLostAttempts:
    def test_is_not_charged_again_after_its_first_decline_is_repeated(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, declined, paid = acme.checkout(), new_key(), new_key()
        assert acme.complete(checkout, declined, DECLINED).status == 402
        bought = purchase_of(acme.complete(checkout, paid))
        lose_purchase(checkout)

        retry = acme.complete(checkout, declined, DECLINED)
        other = acme.complete(checkout, new_key())

        assert (retry.status, other.status) == (402, 409)
        assert other.json()["code"] == "checkout_in_progress"
        assert purchase_of(acme.complete(checkout, paid)) == bought
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_is_reported_as_in_progress_if_lost_during_a_look_up(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        assert acme.complete(checkout, key, "pm_sandbox_drop_after").status == 202
        look_up = StripeHandler.look_up_charge

        def look_up_and_lose_it(*args: Any) -> Any:
            outcome = look_up(*args)
            lose_purchase(checkout)
            return outcome

        with monkeypatch.context() as failing_over:
            failing_over.setattr(StripeHandler, "look_up_charge", look_up_and_lose_it)
            lost = acme.complete(checkout, key, "pm_sandbox_drop_after")

        assert lost.status == 202
        assert acme.complete(checkout, key, "pm_sandbox_drop_after").status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_recovers_its_order_without_a_key(self, stripe: SandboxControl) -> None:
        shop = open_shop("keyless", idempotency="optional")
        checkout = shop.checkout()
        assert shop.complete(checkout, None, DECLINED).status == 402
        bought = purchase_of(shop.complete(checkout, None))
        lose_purchase(checkout)

        assert purchase_of(shop.complete(checkout, None)) == bought
        assert stripe.summary(shop.account).charges == 1

    def test_recovers_its_order_without_a_key_after_reconciliation(
        self, stripe: SandboxControl
    ) -> None:
        shop = open_shop("keyless", idempotency="optional")
        checkout = shop.checkout()
        assert shop.complete(checkout, None, DECLINED).status == 402
        bought = purchase_of(shop.complete(checkout, None))
        lose_purchase(checkout)
        reconciled(shop)

        assert purchase_of(shop.complete(checkout, None)) == bought
        assert stripe.summary(shop.account).charges == 1


class TestAPaymentWhoseOrderIsMadeOnAnotherDay:
    def test_is_not_reported_as_missing_at_the_provider_on_that_day(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        noon = datetime.now(UTC).replace(hour=12) + timedelta(days=1)
        lost, key, _ = bought(acme)
        lose_purchase(lost)
        assert acme.complete(lost, key).status == 200
        waiting, async_headers = acme.checkout(), {"Prefer": "respond-async"}
        accepted = acme.complete(waiting, new_key(), headers=async_headers).json()
        charge_at(stripe, acme, sarvex_operation=accepted["id"], sarvex_merchant=acme.id)
        reconciled(acme)
        submit_accepted(accepted["id"])
        Operation.objects.filter(checkout=lost).update(created_at=noon, submitted_at=noon)
        Operation.objects.filter(checkout=waiting).update(submitted_at=noon)

        report, needs_review = reconciled(acme, noon.date().isoformat())

        assert not needs_review, report
