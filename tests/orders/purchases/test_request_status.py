"""Request look-up by any identifier that a customer may have."""

from __future__ import annotations

import pytest

from orders.models import Operation
from orders.purchases.request_status import NOT_FOUND, get_request_status
from orders.sandbox.client import SandboxControl
from tests.orders.purchases.orders import order_of
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestRequestLookUp:
    @pytest.mark.extended
    def test_finds_a_purchase_by_each_of_its_ids(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        order = order_of(acme.complete(acme.checkout(), key))
        operation = Operation.objects.get(order=order)

        for text in (key, order.id, order.checkout_id, order.payment_reference, operation.id):
            verdict = get_request_status(f" {text} ", merchant_id=acme.id)
            assert verdict.headline.startswith(
                f"Charged once: 35.00 USD as {order.payment_reference}"
            )
            assert verdict.order == order
            assert verdict.checkout is not None
            assert verdict.checkout.id == order.checkout_id
            assert verdict.sentences[-2:] == ["Paid: 35.00 USD.", "Ship the order."]
            assert get_request_status(text, merchant_id=rival.id).headline == NOT_FOUND

    def test_reports_an_unpaid_checkout(self, acme: Shop) -> None:
        checkout = acme.checkout()

        verdict = get_request_status(checkout, merchant_id=acme.id)

        assert verdict.headline == "No payment was attempted."
        assert verdict.sentences == ["The checkout of 35.00 USD is open."]

    @pytest.mark.extended
    def test_finds_an_unknown_charge_by_order_number_or_email(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_number, email = new_key("A").upper(), f"{new_key()}@example.com"
        checkout = acme.checkout(
            metadata={"merchant_order_id": order_number}, buyer={"email": f"x{email}"}
        )
        for _ in range(2):  # successful purchases by the same buyer
            acme.complete(acme.checkout(), new_key(), buyer={"email": email})
        acme.complete(checkout, new_key(), "pm_sandbox_drop_after", buyer={"email": email})
        acme.complete(acme.checkout(), new_key(), buyer={"email": email})

        for text in (order_number, order_number.lower(), email, email.upper(), f"x{email}"):
            purchase = get_request_status(text, merchant_id=acme.id)

            assert "35.00 USD may have moved money" in purchase.headline, text
            assert purchase.checkout is not None
            assert purchase.checkout.id == checkout
            assert len(purchase.others) == (3 if text.lower() == email else 0)

    @pytest.mark.fast
    def test_warns_against_shipping_a_disputed_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order = order_of(acme.complete(acme.checkout(), new_key()))
        stripe.dispute(order.payment_reference, account=acme.account)
        acme.post_events(stripe, "charge.dispute.created")

        sentences = get_request_status(order.id, merchant_id=acme.id).sentences

        assert sentences[-1].startswith("Do not ship the order. Respond to the dispute")

    @pytest.mark.parametrize("text", ["never-seen", "a@example.com", "\0", "two words", "x" * 5000])
    def test_no_match_is_not_proof_that_no_money_moved(self, acme: Shop, text: str) -> None:
        purchase = get_request_status(text, merchant_id=acme.id)

        assert purchase.headline == NOT_FOUND
        assert "money may have moved under a different ID" in purchase.sentences[-1]
        is_a_key = text == "never-seen"
        assert is_a_key == any("idempotency key" in sentence for sentence in purchase.sentences)
