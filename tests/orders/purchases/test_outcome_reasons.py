"""A purchase explains failed refunds, disputes under review and expired authorisations."""

from __future__ import annotations

import pytest

from orders.core.messages.refund_failures import explain
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import payment_of
from tests.orders.ui.states import purchase
from tests.support.shops.shop import Shop
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("reason", "sentence"),
    [
        ("lost_or_stolen_card", "The card was reported lost or stolen."),
        ("settlement_declined", "The buyer's bank declined the refund."),
        ("unknown", "The payment provider gave no reason."),
        ("", "The payment provider gave no reason."),
        ("account_closed", "The payment provider reported: account closed."),
        ("Insufficient balance.", "The payment provider reported: Insufficient balance."),
    ],
)
def test_a_failure_reason_is_a_sentence(reason: str, sentence: str) -> None:
    assert explain(reason) == sentence


@pytest.mark.sample("fraudulent-")
@pytest.mark.parametrize(("reason", "prefix"), [("fraudulent", ""), ("inquiry", "warning_")])
def test_a_dispute_under_review_asks_for_no_response(
    acme: Shop, stripe: SandboxControl, reason: str, prefix: str
) -> None:
    order_id = acme.bought()
    dispute = stripe.dispute(payment_of(acme, order_id), reason=reason)
    acme.post_events(stripe, "charge.dispute.created")
    assert "Respond to the" in purchase(acme, order_id)["status_advice"]

    stripe.move_dispute(dispute["id"], f"{prefix}under_review")
    acme.post_events(stripe, "charge.dispute.updated")

    state = purchase(acme, order_id)
    assert state["status_detail"] == ("inquiry" if prefix else "disputed")
    assert state["status_message"].startswith("Under review")
    assert "Respond" not in member_of(acme, "viewer").see(f"/orders/{order_id}")


@pytest.mark.extended
@pytest.mark.parametrize("found_by", ["event", "capture"])
def test_an_expired_authorisation_is_reported_as_expired(
    acme: Shop, stripe: SandboxControl, found_by: str
) -> None:
    order_id = acme.bought(capture="manual")
    stripe.expire(payment_of(acme, order_id))

    if found_by == "event":
        acme.post_events(stripe, "payment_intent.canceled")
    else:
        acme.order_action(order_id, "capture")

    message = "Authorisation expired: 35.00 USD was not captured in time. No money was taken."
    assert purchase(acme, order_id)["status_message"] == message
    assert message in member_of(acme, "viewer").see(f"/orders/{order_id}")


def test_a_voided_authorisation_does_not_say_that_it_expired(acme: Shop) -> None:
    order_id = acme.bought(capture="manual")

    acme.order_action(order_id, "void")

    assert "authorisation of 35.00 USD was voided" in purchase(acme, order_id)["status_message"]
