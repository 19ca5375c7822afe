"""What happened? Answered for any id that a customer may have."""

from __future__ import annotations

import pytest

from orders.models import Operation
from orders.purchases.request_status import what_happened
from orders.sandbox.client import SandboxControl
from tests.orders.purchases.orders import order_of
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestWhatHappened:
    def test_is_answered_for_any_id_of_a_purchase(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        order = order_of(acme.complete(acme.checkout(), key))
        operation = Operation.objects.get(order=order)

        for text in (key, order.id, order.checkout_id, order.payment_reference, operation.id):
            verdict = what_happened(f" {text} ", merchant_id=acme.id)
            assert verdict.is_known
            assert verdict.headline.startswith(
                f"Charged once: 35.00 USD as {order.payment_reference}"
            )
            assert verdict.order == order
            assert verdict.operation == operation
            assert verdict.checkout is not None
            assert (verdict.checkout.id, verdict.key) == (order.checkout_id, key)
            assert verdict.sentences[-2:] == ["Paid: 35.00 USD.", "Ship the order."]
            assert not what_happened(text, merchant_id=rival.id).is_known

    def test_is_answered_for_a_checkout_that_nobody_paid(self, acme: Shop) -> None:
        checkout = acme.checkout()

        verdict = what_happened(checkout, merchant_id=acme.id)

        assert verdict.is_known
        assert verdict.headline == "No payment was attempted."
        assert verdict.sentences == ["The checkout of 35.00 USD is open."]

    def test_finds_an_unknown_charge_by_whatever_the_customer_says(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        mine, other = new_key("A").upper(), f"{new_key()}@example.com"
        basket = acme.checkout(metadata={"merchant_order_id": mine}, buyer={"email": f"x{other}"})
        for _ in range(2):  # the same buyer's purchases that are certain
            acme.complete(acme.checkout(), new_key(), buyer={"email": other})
        acme.complete(basket, new_key(), "pm_sandbox_drop_after", buyer={"email": other})
        acme.complete(acme.checkout(), new_key(), buyer={"email": other})

        for text in (mine, mine.lower(), other, other.upper(), f"x{other}"):
            purchase = what_happened(text, merchant_id=acme.id)

            assert "35.00 USD may have moved money" in purchase.headline, text
            assert purchase.checkout is not None
            assert purchase.checkout.id == basket
            assert len(purchase.others) == (3 if text.lower() == other else 0)

    @pytest.mark.fast
    def test_says_not_to_send_disputed_goods(self, acme: Shop, stripe: SandboxControl) -> None:
        order = order_of(acme.complete(acme.checkout(), new_key()))
        stripe.dispute(order.payment_reference, account=acme.account)
        acme.hear_all(stripe, "charge.dispute.created")

        sentences = what_happened(order.id, merchant_id=acme.id).sentences

        assert sentences[-1].startswith("Do not ship the order. Respond to the dispute")

    @pytest.mark.parametrize("text", ["never-seen", "a@example.com", "\0", "two words", "x" * 5000])
    def test_never_takes_a_name_that_nothing_has_for_proof(self, acme: Shop, text: str) -> None:
        purchase = what_happened(text, merchant_id=acme.id)

        assert not purchase.is_known
        assert "money may have moved under a different ID" in purchase.sentences[-1]
        is_a_key = text == "never-seen"
        assert is_a_key == any("idempotency key" in sentence for sentence in purchase.sentences)
