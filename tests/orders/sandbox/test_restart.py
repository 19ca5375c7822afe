"""State that must survive a restart, including journals of the previous release."""

from __future__ import annotations

import shutil
import time
from pathlib import Path

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import (
    StripeAccount,
    error_of,
    new_key,
    running_sandbox,
)

# Written by commit 71603a1: a payment with a refund of 500 and an inquiry, then an authorisation.
RELEASED_JOURNAL = Path(__file__).with_name("released_journal.jsonl")
RELEASED_AT = 1_798_181_800
# Written by commit 2a2f3ab: a payment with a refund of 500, a failed refund and an inquiry; an
# unconfirmed intent; a 3-D Secure challenge.
FIRST_JOURNAL = Path(__file__).with_name("first_journal.jsonl")


@pytest.mark.extended
def test_keeps_methods_challenges_options_and_deferred_requests(tmp_path):
    key, state = new_key(), ("--state", str(tmp_path / "state"))
    with running_sandbox(tmp_path, *state) as url:
        stripe_account, control = StripeAccount(url, key), SandboxControl(url)
        customer, saved = control.saved_card(key)
        used, wallet = control.payment_method(key), control.wallet_token(key)
        shared = control.shared_token(key, max_amount=3500)
        paid, challenged = stripe_account.pay(payment_method=used), stripe_account.challenge()
        review, warning = control.open_review(paid.id), control.early_fraud_warning(paid.id)
        restricted = control.restricted_key(key, without=["payouts:read"])
        control.configure_account(key, insufficient_balance=True)
        control.fault("error_then_complete")
        error_of(500, stripe_account.refund, paid, 500)

    with running_sandbox(tmp_path, *state) as url:
        stripe_account, control = StripeAccount(url, restricted), SandboxControl(url)

        error_of(403, stripe_account.get, "payouts")
        assert (
            "previously used" in error_of(400, stripe_account.pay, payment_method=used)["message"]
        )
        assert stripe_account.pay(payment_method=saved, customer=customer).status == "succeeded"
        assert stripe_account.post("payment_methods", type="card", card={"token": wallet})["card"][
            "wallet"
        ]
        assert stripe_account.pay_with_shared_token(shared)["status"] == "succeeded"
        assert control.authenticate(challenged["id"])["status"] == "succeeded"
        assert stripe_account.get("reviews")["data"] == [review]
        assert stripe_account.get("radar/early_fraud_warnings")["data"] == [warning]
        assert control.complete_deferred(key)[0]["pending_reason"] == "insufficient_funds"


def test_loads_a_journal_of_the_previous_release(tmp_path):
    state = shutil.copy(RELEASED_JOURNAL, tmp_path)
    with running_sandbox(tmp_path, "--state", str(state)) as url:
        SandboxControl(url).shift_clock(RELEASED_AT - time.time())  # or the authorisation expires
        stripe_account = StripeAccount(url, "sk_test_released")
        held, paid = stripe_account.intents()

        assert stripe_account.get("disputes")["data"][0]["is_charge_refundable"]
        assert stripe_account.refund(paid).amount == 3000
        assert stripe_account.post(f"payment_intents/{held.id}/capture")["amount_received"] == 3500
        assert len(stripe_account.get("balance_transactions")["data"]) == 4


def test_loads_and_continues_a_journal_of_the_first_release(tmp_path):
    state = ("--state", str(shutil.copy(FIRST_JOURNAL, tmp_path)))
    with running_sandbox(tmp_path, *state) as url:
        stripe_account, control = StripeAccount(url, "sk_test_released"), SandboxControl(url)
        expand = ["data.payment_method", "data.customer", "data.latest_charge.balance_transaction"]
        challenged, unconfirmed, paid = stripe_account.get("payment_intents", expand=expand)["data"]

        assert paid["client_secret"].startswith(paid["id"])
        assert paid["statement_descriptor_suffix"] == "TEA"
        assert (paid["customer"]["id"], unconfirmed["customer"]) == ("cus_ada", "bob")
        assert paid["payment_method"]["card"]["brand"] == "mastercard"
        assert paid["latest_charge"]["balance_transaction"]["net"] == 3500
        assert stripe_account.get("disputes")["data"][0]["evidence_details"]["due_by"]
        assert control.summary(stripe_account.key).idempotency_keys == 5
        assert control.pay_out(stripe_account.key)[0]["amount"] == 3000

    with running_sandbox(tmp_path, *state) as url:
        stripe_account, control = StripeAccount(url, "sk_test_released"), SandboxControl(url)

        assert control.pay_out(stripe_account.key) == []
        assert control.authenticate(challenged["id"])["status"] == "succeeded"
        assert (
            stripe_account.post(f"payment_intents/{unconfirmed['id']}/confirm")["status"]
            == "succeeded"
        )


@pytest.mark.extended
def test_keeps_a_woocommerce_shop(tmp_path):
    state = ("--state", str(tmp_path / "state"))
    with running_sandbox(tmp_path, *state) as url:
        woo = SandboxControl(url).woocommerce("acme")
        woo.configure(currency="EUR")
        woo.add_coupon("once", "10", usage_limit=1)
        items = [{"product_id": woo.add_product("MUG", "15.00", stock=10), "quantity": 2}]
        order = woo.create_order(line_items=items, coupon_lines=[{"code": "once"}])["id"]
        woo.request("PUT", f"wc/v3/orders/{order}", json={"set_paid": True})
        refund = woo.refund(order, "27.00")["id"]

    with running_sandbox(tmp_path, *state) as url:
        woo = SandboxControl(url).woocommerce("acme")

        [restored] = woo.orders()
        assert (restored["status"], restored["currency"], woo.stock("MUG")) == (
            "refunded",
            "EUR",
            8,
        )
        assert woo.request("GET", "wc/v3/coupons").json()[0]["usage_count"] == 1
        assert woo.create_order()["id"] == refund + 1
