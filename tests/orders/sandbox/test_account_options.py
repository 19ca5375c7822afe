"""Account options and restricted keys."""

from __future__ import annotations

import pytest

from tests.orders.sandbox.server import (
    StripeAccount,
    error_of,
)


def test_disabled_account_cannot_charge(stripe_account, rival, control):
    control.configure_account(stripe_account.key, charges_enabled=False)

    assert stripe_account.get("account")["charges_enabled"] is False
    assert error_of(400, stripe_account.pay)["code"] == "testmode_charges_only"
    assert rival.pay().status == "succeeded"


def test_refund_waits_for_a_top_up(stripe_account, control):
    control.settings(refund_settles_after_ms=0)
    control.configure_account(stripe_account.key, insufficient_balance=True)
    path = f"refunds/{stripe_account.refund(stripe_account.pay(), 1000).id}"

    waiting = stripe_account.get(path)
    control.configure_account(stripe_account.key, insufficient_balance=False)
    done = stripe_account.get(path, expand=["balance_transaction"])

    assert (waiting["status"], waiting["pending_reason"]) == ("pending", "insufficient_funds")
    assert waiting["balance_transaction"] is None
    assert (done["status"], done["balance_transaction"]["amount"]) == ("succeeded", -1000)
    assert "pending_reason" not in done


class TestReleasedAmount:
    @pytest.mark.parametrize(
        ("action", "params", "released"),
        [("capture", {"amount_to_capture": 2000}, 1500), ("cancel", {}, 3500)],
    )
    @pytest.mark.parametrize("legacy", [False, True])
    def test_is_a_refund_only_in_legacy_mode(
        self, stripe_account, control, action, params, released, legacy
    ):
        control.configure_account(stripe_account.key, legacy_partial_capture=legacy)
        intent = stripe_account.hold()

        stripe_account.post(f"payment_intents/{intent.id}/{action}", **params)

        expected = [released] if legacy else []
        assert [refund["amount"] for refund in stripe_account.get("refunds")["data"]] == expected
        assert stripe_account.charge_of(intent).amount_refunded == sum(expected)
        assert ("charge.refunded" in stripe_account.event_types()) is legacy
        assert control.summary(stripe_account.key).refunds == 0

    def test_leaves_the_captured_amount_refundable(self, stripe_account):
        intent = stripe_account.hold()
        stripe_account.post(
            f"payment_intents/{intent.id}/capture",
            amount_to_capture=1000,
            stripe_version="2024-06-20",
        )

        transactions = stripe_account.get("balance_transactions")["data"]
        assert [(entry["reporting_category"], entry["amount"]) for entry in transactions] == [
            ("partial_capture_reversal", -2500),
            ("charge", 3500),
        ]
        assert not stripe_account.charge_of(intent).refunded
        assert stripe_account.refund(intent).amount == 1000
        assert stripe_account.charge_of(intent).refunded


class TestRestrictedKey:
    def test_opens_the_same_account(self, url, stripe_account, control):
        restricted = StripeAccount(url, control.restricted_key(stripe_account.key))

        assert restricted.pay(key="once").id == stripe_account.pay(key="once").id

    def test_is_checked_before_the_parameters(self, url, stripe_account, control):
        restricted = StripeAccount(
            url, control.restricted_key(stripe_account.key, without=["refunds:write"])
        )

        message = error_of(403, restricted.post, "refunds")["message"]

        assert "'rak_refund_write'" in message
        assert restricted.key not in message
        assert restricted.get("refunds")["data"] == []
        assert error_of(400, restricted.post, "payment_intents")["code"] == "parameter_missing"

    @pytest.mark.parametrize(
        "resource",
        [
            "account",
            "payment_intents",
            "payment_methods",
            "charges",
            "refunds",
            "disputes",
            "events",
            "balance",
            "payouts",
            "reviews",
        ],
    )
    def test_needs_read_permission(self, url, stripe_account, control, resource):
        restricted = StripeAccount(
            url, control.restricted_key(stripe_account.key, without=[f"{resource}:read"])
        )

        assert stripe_account.get(resource)["object"]
        assert "_read' permission" in error_of(403, restricted.get, resource)["message"]

    def test_needs_permission_for_expanded_objects(self, url, stripe_account, control):
        restricted = StripeAccount(
            url, control.restricted_key(stripe_account.key, without=["charges:read"])
        )

        error_of(403, restricted.pay, expand=["latest_charge"])

        assert stripe_account.intents() == []
