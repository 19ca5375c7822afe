"""Single-use methods, saved cards, wallet tokens and shared payment tokens."""

from __future__ import annotations

import pytest
import requests

from tests.orders.sandbox.server import (
    PREVIEW,
    error_of,
)


class TestSingleUseMethod:
    def test_pays_once_and_replays_under_its_key(self, stripe_account, control):
        method = control.payment_method(stripe_account.key)
        intent = stripe_account.pay(payment_method=method, key="first")

        assert stripe_account.pay(payment_method=method, key="first").id == intent.id
        assert (
            "previously used" in error_of(400, stripe_account.pay, payment_method=method)["message"]
        )
        assert len(stripe_account.intents()) == 1

    def test_is_used_up_by_a_decline(self, stripe_account, control):
        method = control.payment_method(stripe_account.key, "pm_card_chargeDeclined")
        error_of(402, stripe_account.pay, payment_method=method)

        assert (
            "previously used" in error_of(400, stripe_account.pay, payment_method=method)["message"]
        )

    def test_belongs_to_one_account(self, stripe_account, rival, control):
        method = control.payment_method(stripe_account.key)

        assert error_of(400, rival.pay, payment_method=method)["code"] == "resource_missing"

    def test_needs_an_allowed_type(self, stripe_account, control):
        link = control.payment_method(stripe_account.key, type="link")

        error = error_of(400, stripe_account.pay, payment_method=link)
        intent = stripe_account.pay(
            payment_method=link, allowed_payment_method_types=["card", "link"]
        )

        assert error["code"] == "payment_intent_incompatible_payment_method"
        assert stripe_account.charge_of(intent).payment_method_details.type == "link"

    def test_needs_an_activated_type(self, stripe_account, control):
        method = control.payment_method(stripe_account.key, type="klarna")

        error = error_of(
            400, stripe_account.pay, payment_method=method, allowed_payment_method_types=["klarna"]
        )

        assert error["code"] == "payment_method_unactivated"

    def test_has_the_fault_of_its_card(self, stripe_account, control):
        method = control.payment_method(stripe_account.key, "pm_sandbox_error_after")

        error_of(500, stripe_account.pay, payment_method=method)

        assert control.summary(stripe_account.key).charges == 1


class TestSavedCard:
    def test_pays_repeatedly_until_detached(self, stripe_account, control):
        customer = stripe_account.post("customers", name="Ada")["id"]
        method = stripe_account.post("payment_methods", type="card", card={"token": "tok_visa"})[
            "id"
        ]
        stripe_account.post(f"payment_methods/{method}/attach", customer=customer)
        params = {"payment_method": method, "customer": customer, "off_session": True}

        assert [stripe_account.pay(**params).customer for _ in range(2)] == [customer, customer]
        assert stripe_account.get("payment_methods", customer=customer)["data"][0]["id"] == method
        stripe_account.post(f"payment_methods/{method}/detach")
        assert "detached" in error_of(400, stripe_account.pay, **params)["message"]

    def test_needs_its_own_customer(self, stripe_account, control):
        _, method = control.saved_card(stripe_account.key)
        other, _ = control.saved_card(stripe_account.key)

        assert (
            error_of(400, stripe_account.pay, payment_method=method)["code"] == "parameter_missing"
        )
        error = error_of(400, stripe_account.pay, payment_method=method, customer=other)
        assert "does not belong" in error["message"]
        assert stripe_account.intents() == []


class TestWalletToken:
    @pytest.mark.parametrize("wallet", ["google_pay", "apple_pay"])
    def test_becomes_one_payment_method(self, stripe_account, control, wallet):
        params = {
            "type": "card",
            "card": {"token": control.wallet_token(stripe_account.key, wallet)},
        }

        intent = stripe_account.pay(
            payment_method=stripe_account.post("payment_methods", **params)["id"]
        )

        assert stripe_account.charge_of(intent).payment_method_details.card.wallet.type == wallet
        assert (
            error_of(400, stripe_account.post, "payment_methods", **params)["code"]
            == "token_already_used"
        )

    def test_cannot_pay_directly(self, stripe_account, control):
        error = error_of(
            400, stripe_account.pay, payment_method=control.wallet_token(stripe_account.key)
        )

        assert error["code"] == "resource_missing"


class TestSharedToken:
    def test_pays_once(self, stripe_account):
        token = stripe_account.post(
            "test_helpers/shared_payment/granted_tokens",
            payment_method="pm_card_visa",
            usage_limits={"currency": "usd", "max_amount": 3500},
            stripe_version=PREVIEW,
        )["id"]

        assert stripe_account.pay_with_shared_token(token)["status"] == "succeeded"

        assert (
            "deactivated" in error_of(400, stripe_account.pay_with_shared_token, token)["message"]
        )
        used = stripe_account.get(f"shared_payment/granted_tokens/{token}", stripe_version=PREVIEW)
        assert used["deactivated_reason"] == "consumed"
        assert used["usage_details"]["amount_captured"]["value"] == 3500

    def test_needs_a_preview_version(self, stripe_account, control):
        token = control.shared_token(stripe_account.key, max_amount=3500)

        error = error_of(400, stripe_account.pay_with_shared_token, token, stripe_version=None)

        assert error["code"] == "parameter_unknown"
        error_of(404, stripe_account.get, f"shared_payment/granted_tokens/{token}")

    @pytest.mark.parametrize("changes", [{"amount": 3501}, {"currency": "eur"}])
    def test_enforces_its_limits_and_stays_usable(self, stripe_account, control, changes):
        token = control.shared_token(stripe_account.key, max_amount=3500)

        assert (
            "limited"
            in error_of(400, stripe_account.pay_with_shared_token, token, **changes)["message"]
        )
        assert stripe_account.pay_with_shared_token(token)["status"] == "succeeded"

    def test_expires(self, stripe_account, control):
        token = control.shared_token(
            stripe_account.key, max_amount=3500, expires_at=control.shift_clock(0) + 600
        )
        control.shift_clock(600)

        assert "expired" in error_of(400, stripe_account.pay_with_shared_token, token)["message"]

    def test_can_be_revoked(self, stripe_account, control):
        token = control.shared_token(stripe_account.key, max_amount=3500)
        control.revoke_shared_token(token)

        assert "revoked" in error_of(400, stripe_account.pay_with_shared_token, token)["message"]

    def test_has_the_fault_of_its_card(self, stripe_account, control):
        token = control.shared_token(
            stripe_account.key, max_amount=3500, card="pm_sandbox_error_after"
        )

        error_of(500, stripe_account.pay_with_shared_token, token)

        assert control.summary(stripe_account.key).charges == 1


@pytest.mark.parametrize(
    ("route", "body", "message"),
    [
        ("saved_cards", {"account": None}, "account is required"),
        ("saved_cards", {"card": "visa"}, "test card"),
        ("payment_methods", {"type": "cash"}, "not a payment method type"),
        ("wallet_tokens", {"wallet": "leather"}, "google_pay"),
        ("shared_tokens", {}, "max_amount"),
        ("account", {"charges": False}, "unknown parameter: charges"),
        ("account", {"charges_enabled": "no"}, "true or false"),
        ("restricted_keys", {"without": ["refunds"]}, "RESOURCE:write"),
    ],
)
def test_control_routes_explain_bad_input(url, stripe_account, route, body, message):
    response = requests.post(
        f"{url}/_sandbox/{route}", json={"account": stripe_account.key, **body}, timeout=30
    )

    assert response.status_code == 400
    assert message in response.json()["error"]
