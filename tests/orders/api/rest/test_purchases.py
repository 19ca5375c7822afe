"""GET /merchants/{m}/purchases/{id}."""

from __future__ import annotations

import pytest

from orders.purchases import purchases
from orders.sandbox.client import SandboxControl
from tests.orders.reconciliation.test_event_timing import hand_off
from tests.support.database.threads import at_once
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestAPurchase:
    def test_is_read_by_its_order_or_its_checkout(self, acme: Shop) -> None:
        order = acme.order(acme.bought())

        by_order, by_checkout = (
            acme.get(f"{{m}}/purchases/{purchase_id}").json()
            for purchase_id in (order["order_id"], order["checkout_session_id"])
        )

        assert by_order == by_checkout
        assert by_order["order"] == order
        assert by_order["status_detail"] == "to_ship"
        assert by_order["status_message"] == "Paid: 35.00 USD."

    @pytest.mark.fast
    def test_shows_the_decline_reason(self, acme: Shop) -> None:
        checkout = acme.checkout()
        acme.complete(checkout, new_key(), "pm_card_chargeDeclinedInsufficientFunds")

        purchase = acme.get(f"{{m}}/purchases/{checkout}").json()

        assert (purchase["order"], purchase["status_detail"]) == (None, "refused")
        assert "insufficient funds" in purchase["status_message"]

    def test_is_not_unpaid_if_its_charge_succeeds_during_the_read(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        checkout, read_states = acme.checkout(), purchases.states_of_checkouts
        stripe.authenticate(hand_off(acme, checkout).json()["reference"])

        def settle_then_read(checkouts):
            at_once(lambda: acme.post_events(stripe))
            return read_states(checkouts)

        monkeypatch.setattr(purchases, "states_of_checkouts", settle_then_read)

        during, after = (acme.get(f"{{m}}/purchases/{checkout}").json() for _ in range(2))

        assert (during["status_detail"], after["status_detail"]) == ("waiting_for_buyer", "to_ship")

    def test_shows_a_dispute(self, acme: Shop, stripe: SandboxControl) -> None:
        order = acme.order(acme.bought())
        stripe.dispute(order["payment"]["reference"], account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        purchase = acme.get(f"{{m}}/purchases/{order['order_id']}").json()

        assert purchase["status_detail"] == "disputed"

    def test_of_another_merchant_is_not_found(self, acme: Shop, rival: Shop) -> None:
        order_id = acme.bought()
        checkout = acme.order(order_id)["checkout_session_id"]

        for purchase_id in (order_id, checkout):
            response = rival.call(
                "GET", f"/merchants/{rival.id}/purchases/{purchase_id}", role="merchant"
            )
            assert response.status == 404

    def test_shows_a_new_attempt_instead_of_its_cancelled_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout(capture="manual")
        first = acme.complete(checkout, new_key()).json()
        stripe.expire(first["payment"]["reference"])
        acme.post_events(stripe, "payment_intent.canceled")
        stripe.fault("drop_after", account=acme.account, path="/v1/payment_intents", method="POST")
        assert acme.complete(checkout, new_key()).status == 202

        for purchase_id in (checkout, first["order_id"]):
            purchase = acme.get(f"{{m}}/purchases/{purchase_id}").json()
            assert purchase["status_detail"] == "being_checked", purchase
