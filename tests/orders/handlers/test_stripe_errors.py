"""Classification of Stripe errors, and of connections that fail before the request."""

from __future__ import annotations

import json
import socket
import struct

import pytest
from django.conf import settings
from stripe import StripeError

from orders.handlers.base import Result
from orders.handlers.stripe.errors import outcome_of_error
from orders.handlers.stripe.rejections import charge_rejection, modification_rejection
from tests.orders.handlers.calls import HandlerCall
from tests.orders.handlers.error_classes import (
    DECLINED,
    MAY_COMPLETE_LATE,
    MISCONFIGURED,
    NOT_SENT,
    UNKNOWN,
    class_of,
)
from tests.orders.handlers.providers import KINDS
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

UNUSABLE = "payment_method_unusable"


def rejected(stripe_provider, kind, message, code=None, param=None):
    call = HandlerCall(stripe_provider, kind)
    error = {"type": "invalid_request_error", "message": message, "code": code, "param": param}
    body = json.dumps({"error": error})
    stripe_provider.control.fault(
        "error_before", account=stripe_provider.shop.account, status=400, body=body
    )
    return call.send()


def outcome_of(status, error_type, code=None, headers=None, classify=charge_rejection):
    """Classify Stripe's error, or a response without JSON if there is no `error_type`."""
    body = {"error": {"type": error_type, "code": code}} if error_type else None
    error = StripeError(http_status=status, json_body=body, headers=headers)
    return outcome_of_error(error, classify)


@pytest.mark.fast
class TestOutcomeOfError:
    @pytest.mark.parametrize(
        ("status", "error_type", "code", "expected"),
        [
            (402, "card_error", "card_declined", DECLINED),
            (400, "invalid_request_error", "token_already_used", DECLINED),
            (400, "invalid_request_error", "amount_too_small", DECLINED),
            (400, "invalid_request_error", "account_invalid", MISCONFIGURED),
            (401, "invalid_request_error", None, MISCONFIGURED),
            (403, "invalid_request_error", None, MISCONFIGURED),
            (429, "invalid_request_error", "rate_limit", NOT_SENT),
            (400, "idempotency_error", None, UNKNOWN),
            (409, "invalid_request_error", "idempotency_key_in_use", UNKNOWN),
            (402, None, None, UNKNOWN),
            (503, None, None, UNKNOWN),
            (500, None, None, MAY_COMPLETE_LATE),
            (500, "invalid_request_error", None, MAY_COMPLETE_LATE),
            (503, "api_error", None, MAY_COMPLETE_LATE),
        ],
    )
    def test_classifies(self, status, error_type, code, expected):
        assert class_of(outcome_of(status, error_type, code)) == expected

    @pytest.mark.parametrize("headers", [{"Request-Id": "req_1"}, {"Idempotent-Replayed": "true"}])
    def test_recognises_stripes_server_error_by_its_headers(self, headers):
        assert class_of(outcome_of(503, None, headers=headers)) == MAY_COMPLETE_LATE

    @pytest.mark.parametrize(
        ("code", "expected"),
        [("charge_already_refunded", DECLINED), ("account_invalid", MISCONFIGURED)],
    )
    def test_classifies_a_rejected_refund(self, code, expected):
        outcome = outcome_of(400, "invalid_request_error", code, classify=modification_rejection)

        assert class_of(outcome) == expected


class TestRejection:
    @pytest.mark.parametrize("kind", KINDS)
    @pytest.mark.parametrize(
        "error",
        [
            ("Your account cannot currently make live charges.",),
            ("Received unknown parameter: x", "parameter_unknown", "payment_method_data[x]"),
            ("No valid payment method types for this Payment Intent.",),
            ("A new error.", "new_code"),
        ],
    )
    def test_of_the_setup_is_a_misconfiguration(self, stripe_provider, kind, error):
        outcome = rejected(stripe_provider, kind, *error)

        assert (outcome.result, outcome.misconfigured) == (Result.NOT_SENT, True)
        assert error[0] in outcome.message

    @pytest.mark.parametrize(
        ("error", "code"),
        [
            (("The provided PaymentMethod was previously used with a PaymentIntent",), UNUSABLE),
            (("The PaymentMethod provided (link) is not allowed",), UNUSABLE),
            (("The payment_method parameter supplied belongs to the Customer cus_1A.",), UNUSABLE),
            (("The shared payment granted token cannot be used",), UNUSABLE),
            (("Used: spt_1A.", "token_already_used"), UNUSABLE),
            (("No such token", "resource_missing", "card[token]"), "payment_method_unknown"),
            (("Amount must convert to 50 cents.", "amount_too_small"), "amount_not_allowed"),
            (("Amount must be no more than", "amount_too_large"), "amount_not_allowed"),
        ],
    )
    def test_of_the_payment_is_final_and_names_no_ids(self, stripe_provider, error, code):
        outcome = rejected(stripe_provider, "charge", *error)

        assert (outcome.result, outcome.code) == (Result.DECLINED, code)
        assert "_1A" not in repr(outcome)

    def test_of_a_refund_above_the_balance_stays_final(self, stripe_provider):
        message = "Refund amount ($35.00) is greater than unrefunded amount on charge ($5.00)"

        assert (
            rejected(stripe_provider, "refund", message, None, "amount").result is Result.DECLINED
        )


@pytest.mark.fast
class TestServerError:
    @pytest.mark.parametrize("kind", KINDS)
    @pytest.mark.parametrize("status", [500, 503])
    def test_may_complete_late_also_when_replayed(self, stripe_provider, stripe, kind, status):
        call = HandlerCall(stripe_provider, kind)
        stripe.fault("error_before", account=stripe_provider.shop.account, status=status, kept=True)

        first, replay = call.send(), call.send()

        assert (first.may_complete_late, replay.may_complete_late) == (True, True)
        assert replay.code == "key_spent"

    def test_of_a_gateway_is_only_unknown(self, stripe_provider):
        with stripe_provider.failing("proxy_page"):
            outcome = HandlerCall(stripe_provider, "charge").send()

        assert (outcome.result, outcome.may_complete_late) == (Result.UNKNOWN, False)


@pytest.mark.sample("timeout-handshake", "eof-proxy", "reset-handshake", "http_error-proxy")
@pytest.mark.parametrize("stage", ["handshake", "proxy"])
@pytest.mark.parametrize("failure", ["timeout", "eof", "reset", "http_error"])
def test_a_connection_that_fails_before_the_request_is_not_sent(
    stripe_provider, monkeypatch, stage, failure
):
    with socket.create_server(("127.0.0.1", 0)) as server, Threads(1) as threads:
        address = f"127.0.0.1:{server.getsockname()[1]}"
        monkeypatch.setattr(settings, "STRIPE_API_BASE", f"https://{address}")
        monkeypatch.setenv("https_proxy", f"http://{address}")
        monkeypatch.setenv("no_proxy", "none.example" if stage == "proxy" else "127.0.0.1")
        server.settimeout(TEST_TIMEOUT)
        charge = threads.submit(HandlerCall(stripe_provider, "charge").send)
        with server.accept()[0] as peer:
            first_bytes = peer.recv(65536)
            if failure == "timeout":
                charge.result(TEST_TIMEOUT)
            elif failure == "reset":
                peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            elif failure == "http_error":
                peer.sendall(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")

    assert first_bytes.startswith(b"CONNECT" if stage == "proxy" else b"\x16")
    assert charge.result(TEST_TIMEOUT).result is Result.NOT_SENT
