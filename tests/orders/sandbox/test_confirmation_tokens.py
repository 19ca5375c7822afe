"""ConfirmationTokens, from Stripe.js's request to the payment intent that uses one."""

from __future__ import annotations

import pytest

from tests.orders.sandbox.server import RETURN_URL, StripeAccount, at_once, error_of, header


def test_only_a_secret_key_reads_the_metadata(stripe_account):
    fields = {"metadata[visit]": "7", "email": "ada@example.com"}
    created = stripe_account.enter("apple_pay", setup_future_usage="off_session", **fields)

    token = stripe_account.get(f"confirmation_tokens/{created['id']}")

    preview = token["payment_method_preview"]
    assert "metadata" not in created
    assert (token["metadata"], token["payment_intent"]) == ({"visit": "7"}, None)
    assert (token["setup_future_usage"], token["use_stripe_sdk"]) == ("off_session", True)
    assert token["expires_at"] - token["created"] == 12 * 3600
    assert preview["billing_details"]["email"] == "ada@example.com"
    assert (preview["card"]["wallet"]["type"], preview["customer"]) == ("apple_pay", None)
    assert "id" not in preview


def test_pays_once_and_a_retry_is_replayed(stripe_account, control):
    token = stripe_account.enter(**{"payment_method_data[metadata][visit]": "7"})["id"]

    intent = stripe_account.confirm(token, key="first", expand=["payment_method"])
    retried = stripe_account.confirm(token, key="first", expand=["payment_method"])
    error = error_of(400, stripe_account.confirm, token, key="second")

    assert (intent.status, intent.payment_method.metadata["visit"]) == ("succeeded", "7")
    assert (retried.id, header(retried, "Idempotent-Replayed")) == (intent.id, "true")
    assert error["param"] == "confirmation_token"
    assert stripe_account.get(f"confirmation_tokens/{token}")["payment_intent"] == intent.id
    assert control.summary(stripe_account.key).payment_intents == 1


def test_pays_one_of_many_concurrent_requests(stripe_account, control):
    token = stripe_account.enter()["id"]

    at_once(*[lambda: stripe_account.confirm(token)] * 5)

    assert control.summary(stripe_account.key).charges == 1


def test_a_decline_uses_it_up(stripe_account):
    token = stripe_account.enter("decline")["id"]

    error_of(402, stripe_account.confirm, token)

    assert error_of(400, stripe_account.confirm, token)["param"] == "confirmation_token"


def test_expires(stripe_account, control):
    token = stripe_account.enter()["id"]
    control.shift_clock(12 * 3600)

    assert "expired" in error_of(400, stripe_account.confirm, token)["message"]


@pytest.mark.parametrize(
    "changes",
    [
        {"payment_method": "pm_card_visa"},
        {"confirm": None},
        {"setup_future_usage": "off_session"},
        {"allowed_payment_method_types": ["link"]},
    ],
)
def test_a_rejected_request_leaves_it_usable(stripe_account, changes):
    token = stripe_account.enter()["id"]

    error_of(400, stripe_account.confirm, token, **changes)

    assert stripe_account.intents() == []
    assert stripe_account.confirm(token).status == "succeeded"


def test_saves_a_card_if_both_sides_say_so(stripe_account):
    token = stripe_account.enter(setup_future_usage="off_session")["id"]
    customer = stripe_account.post("customers")["id"]

    error_of(400, stripe_account.confirm, token, customer=customer)
    intent = stripe_account.confirm(token, customer=customer, setup_future_usage="off_session")

    assert stripe_account.get(f"payment_methods/{intent.payment_method}")["customer"] == customer


@pytest.mark.parametrize(
    ("use_stripe_sdk", "action"), [(None, "use_stripe_sdk"), (False, "redirect_to_url")]
)
def test_a_challenge_redirects_only_on_request(stripe_account, use_stripe_sdk, action):
    token = stripe_account.enter("challenge")["id"]

    intent = stripe_account.confirm(token, return_url=RETURN_URL, use_stripe_sdk=use_stripe_sdk)

    assert intent.next_action.to_dict().keys() == {"type", action}


def test_belongs_to_its_account_and_needs_a_permission(stripe_account, rival, control):
    token = stripe_account.enter()["id"]
    key = control.restricted_key(stripe_account.key, without=["confirmation_tokens:read"])

    error_of(403, StripeAccount(stripe_account.url, key).get, f"confirmation_tokens/{token}")
    error_of(404, rival.get, f"confirmation_tokens/{token}")
    assert error_of(400, rival.confirm, token)["code"] == "resource_missing"


def test_a_fault_can_name_it(stripe_account, control):
    token, other = (stripe_account.enter()["id"] for _ in range(2))
    control.fault("error_after", payment_method=token)

    assert stripe_account.confirm(other).status == "succeeded"
    error_of(500, stripe_account.confirm, token)
