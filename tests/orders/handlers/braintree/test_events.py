"""Webhooks, checked against the SDK's own samples and verifier."""

from __future__ import annotations

import base64
import warnings
from urllib.parse import parse_qsl, urlencode

import pytest

from orders.handlers.base import ForgedEvent, Result
from orders.handlers.braintree.events import read_event
from orders.models import ProviderEvent
from orders.sandbox.provider_client import SignedEvent
from tests.orders.handlers.braintree.steps import amounts_of, payment_of
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
    from braintree import BraintreeGateway, Configuration, Environment, WebhookNotification
    from braintree.util.crypto import Crypto

KEYS = {"merchant_id": "acme", "public_key": "pub", "private_key": "priv"}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
KINDS = [kind for name, kind in vars(WebhookNotification.Kind).items() if name[0] != "_"]
# Only the SDK's local webhook functions are used, but its host is loopback in any case.
LOOPBACK = Environment("test", "127.0.0.1", "9", "", False, None, "127.0.0.1", "9")


def gateway(keys):
    return BraintreeGateway(Configuration(LOOPBACK, **{name: keys[name] for name in KEYS}))


def sample(kind, keys=KEYS, subject="abc123"):
    return urlencode(gateway(keys).webhook_testing.sample_notification(kind, subject)).encode()


def signed(payload, signature=None):
    signature = signature or f"pub|{Crypto.sha1_hmac_hash('priv', payload)}"
    return urlencode({"bt_signature": signature, "bt_payload": payload}).encode()


class TestSdkSamples:
    @pytest.mark.fast
    def test_every_kind_is_read_without_card_or_buyer_data(self):
        events = [read_event(sample(kind), KEYS) for kind in KINDS]

        assert [event.type for event in events] == KINDS
        with_payment = {event.type: event.payment for event in events if event.payment}
        disputes = [kind for kind in KINDS if kind.startswith("dispute_")]
        settlements = ["transaction_settled", "transaction_settlement_declined"]
        assert with_payment == dict.fromkeys(disputes + settlements, "abc123")
        assert not any(text in repr(events) for text in ("1234560000001234", "Schulman", "@"))

    @pytest.mark.fast
    @pytest.mark.parametrize(
        ("kind", "result"),
        [
            ("transaction_settled", Result.SUCCEEDED),
            ("transaction_settlement_declined", Result.DECLINED),
        ],
    )
    def test_a_settlement_has_its_outcome(self, kind, result):
        outcome = read_event(sample(kind), KEYS).outcome

        assert (outcome.result, outcome.amount, outcome.currency) == (result, 10000, "usd")

    def test_a_failed_refund_is_applied_although_it_names_no_payment(self, shop, braintree):
        order = shop.buy()
        braintree.settle()
        shop.order_action(order, "refund", {"amount": 500})
        refund = shop.operations()[0]["reference"]
        braintree.end_refund(refund, succeeded=False)
        assert amounts_of(shop, order) == (3500, 500)

        body = sample("refund_failed", braintree.credentials(), refund)
        event = SignedEvent("", "refund_failed", body, FORM)
        braintree.fault("error_before", kind="read")
        assert [shop.deliver(event).status for _ in range(2)] == [503, 200]

        assert amounts_of(shop, order) == (3500, 0)

    def test_unrelated_and_check_events_leave_nothing_pending(self, shop, braintree):
        keys = braintree.credentials()
        kinds = ["check", "dispute_opened", "refund_failed", "transaction_settled", "disbursement"]

        for kind in kinds:
            assert shop.deliver(SignedEvent("", kind, sample(kind, keys), FORM)).status == 200

        processed = ProviderEvent.objects.filter(merchant=shop.id).exclude(processed_at=None)
        assert processed.count() == len(kinds)


EMPTY_NOTIFICATION = b"PG5vdGlmaWNhdGlvbi8+\n"  # <notification/>, which verifies but has no kind
DIGEST = "88192072e72334c8daa6dd7736d87e9f51dd204b"


@pytest.mark.parametrize(
    ("body", "reason"),
    [
        (signed(EMPTY_NOTIFICATION, f"pub|{DIGEST}"), "unreadable"),
        (signed(EMPTY_NOTIFICATION.strip(), f"old|00&pub|{DIGEST}"), "unreadable"),
        (signed(EMPTY_NOTIFICATION, f"other|{DIGEST}"), "wrong_signature"),
        (signed(b"A" + EMPTY_NOTIFICATION, f"pub|{DIGEST}"), "wrong_signature"),
        (signed(EMPTY_NOTIFICATION, "pub|é|"), "wrong_signature"),
        (signed(base64.b64encode(b"<not-xml"), "pub|00"), "wrong_signature"),
        (signed(base64.b64encode(b"<not-xml")), "unreadable"),
        (signed(b"A"), "unreadable"),
        (b"", "no_signature"),
        (b'{"bt_signature": 1}', "no_signature"),
        (b"\xff", "unreadable"),
        (b"a=1&" * 50, "unreadable"),
    ],
)
def test_rejects_a_bad_body(body, reason):
    with pytest.raises(ForgedEvent) as error:
        read_event(body, KEYS)

    assert error.value.reason == reason


def test_the_simulators_events_pass_the_sdk_and_update_the_order(shop, braintree):
    braintree.configure(settlement_webhooks=True)
    shop.complete(shop.checkout(), new_key(), shop.token("drop_after"))
    shop.catch_up()
    [order] = [order["order_id"] for order in shop.orders()]
    payment = payment_of(shop, order)
    shop.order_action(order, "refund", {"amount": 500})
    refund = shop.operations()[0]["reference"]
    braintree.end_refund(refund, succeeded=False)
    shop.deliver_events()
    assert amounts_of(shop, order) == (3500, 0)
    braintree.end_dispute(braintree.dispute(payment), won=False)
    shop.deliver_events()

    assert shop.order(order)["amount_disputed"] == 3500
    forms = [dict(parse_qsl(event.body.decode())) for event in braintree.events()]
    parse = gateway(braintree.credentials()).webhook_notification.parse
    settled, _, failed, _, lost = (parse(f["bt_signature"], f["bt_payload"]) for f in forms)
    assert (settled.transaction.id, failed.transaction.id) == (payment, refund)
    assert (lost.kind, lost.dispute.transaction.id) == ("dispute_lost", payment)
