"""Sarvex repeats the permission that Stripe's 403 names, and nothing else of the message."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

import orjson
import pytest
from structlog.testing import capture_logs

from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import handler_for
from orders.models import Merchant
from tests.orders.management.probes.probing import Reversal, probe

DENIED = (
    "The provided key 'rk_test_***Zq81Xk' does not have the required permissions for this endpoint"
    " on account 'acct_1'."
)


def handler_without(shop, stripe, *permissions):
    shop.set_stripe_key(stripe.restricted_key(shop.account, without=permissions))
    return handler_for("stripe", Merchant.objects.get(id=shop.id))


def denying(path, advice):
    error = {"type": "invalid_request_error", "message": f"{DENIED} {advice}"}
    body = orjson.dumps({"error": error}).decode()
    return Reversal("", path, response=("^.+$", lambda _: body), status=403).applied()


@pytest.mark.parametrize(
    ("advice", "named"),
    [
        (
            "Having the 'rak_accounts_kyc_basic_read' permission would allow this request.",
            " Stripe asks for rak_accounts_kyc_basic_read.",
        ),
        (
            (
                "Enabling \"Basic Business Contact Information Read\" ('accounts_kyc_basic_read')"
                " permissions on this key would allow this request to continue."
            ),
            " Stripe asks for Basic Business Contact Information Read (accounts_kyc_basic_read).",
        ),
        (
            (
                "Enabling Charges and Refunds Read ('charge_read'), Events Read ('event_read')"
                " permissions on this key would allow this request to continue."
            ),
            " Stripe asks for Charges and Refunds Read (charge_read), Events Read (event_read).",
        ),
        ("Having more permissions would allow this request to continue.", ""),
    ],
)
def test_the_key_check_names_the_permission_for_the_account(acme, stripe, advice, named):
    handler = handler_without(acme, stripe)

    with denying("GET /v1/account ", advice):
        problem = handler.check_key().problems[0]

    assert problem == (
        "The key lacks these permissions: Basic Business Contact Information: read"
        f" (for resolving unknown outcomes).{named}"
    )


def test_a_refused_charge_names_the_permission_in_the_current_wording(acme):
    advice = "Enabling Payment Intents Write ('payment_intent_write') permissions on this key"

    with denying("POST /v1/payment_intents ", advice):
        report = probe(acme, "--only=charge")

    assert "Stripe asks for Payment Intents Write (payment_intent_write)." in report.output
    assert "Zq81Xk" not in report.output + report.transcript


def test_an_unreadable_list_names_the_permission(acme, stripe):
    handler, now = handler_without(acme, stripe, "payment_intents:read"), datetime.now(UTC)

    with pytest.raises(ProviderUnreadable, match=r"403\. Stripe asks for rak_payment_intent_read"):
        list(handler.payments_made(now - timedelta(hours=1), now))


def test_the_log_names_the_permission_of_a_failed_read(acme, stripe):
    handler = handler_without(acme, stripe, "account:read", "payment_intents:read")

    with capture_logs() as logs:
        handler.read_account()
        handler.read_payment("pi_1")

    assert {entry["event"]: entry["permissions"] for entry in logs if "permissions" in entry} == {
        "stripe_account_not_read": ["rak_accounts_kyc_basic_read"],
        "stripe_payment_not_read": ["rak_payment_intent_read"],
    }


def test_a_probe_names_the_permission_of_its_own_request(acme, stripe):
    handler_without(acme, stripe, "issuing_cardholders:read")

    report = probe(acme, "--only=card_listed")

    assert "Stripe asks for rak_issuing_cardholder_read." in report.output
