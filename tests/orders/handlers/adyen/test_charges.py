"""Charges at Adyen: tokens, amounts, errors, and unknown outcomes."""

from __future__ import annotations

import json
from base64 import b64decode
from datetime import timedelta

import pytest

from orders.handlers.base import ChargeRequest
from orders.models import ProviderEvent
from orders.payments import look_up as reconcile
from orders.reconciliation.possible_verdicts import impossible_verdicts
from tests.orders.handlers.adyen.support import (
    PAST_THE_WEBHOOK_DELAY,
    deliver,
    handler_of,
    last_operation,
    look_up,
    lose_webhooks,
    post,
    signed_item,
    unknown_charge,
    webhook,
)
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def sent_charges(shop):
    return [json.loads(request["body"]) for request in shop.provider().requests(kind="charge")]


def cancels(shop):
    return shop.provider().requests(path="/v72/cancels")


def pay(shop, token, method="card", **checkout):
    payment = {"handler": "adyen", "token": token, "method": method}
    return shop.complete(shop.checkout(**checkout), new_key(), payment=payment)


class TestTokens:
    @pytest.mark.parametrize("method", ["google_pay", "apple_pay"])
    def test_a_wallet_pays_and_is_named(self, shop, method):
        assert pay(shop, shop.token(method=method), method).status == 200

        card = {"type": "card", "brand": "visa", "last4": "1111", "wallet": method}
        assert last_operation(shop).payment_method == card

    def test_apples_whole_token_is_reduced_to_its_payment_data(self, shop):
        data = json.loads(shop.token(method="apple_pay"))
        token = json.dumps({"paymentData": data, "paymentMethod": {"network": "Visa"}})

        assert pay(shop, token, "apple_pay").status == 200
        [body] = sent_charges(shop)
        assert json.loads(b64decode(body["paymentMethod"]["applePayToken"])) == data

    def test_a_stored_card_is_charged_only_for_the_checkouts_customer(self, shop):
        card = shop.provider().act("store_card", shopper="ada")["token"]
        claiming = json.dumps({"storedPaymentMethodId": card, "shopperReference": "ada"})
        shop.provider().configure(skips_cvc=True)

        assert pay(shop, claiming).status == 400
        assert pay(shop, claiming, provider_customers={"adyen": "eve"}).status == 400
        assert pay(shop, card, provider_customers={"adyen": "ada"}).status == 200
        assert [body["shopperReference"] for body in sent_charges(shop)] == ["eve", "ada"]

    def test_only_allowed_fields_of_a_components_state_are_sent(self, shop):
        card = json.loads(shop.token())
        state = {"paymentMethod": {**card, "recurringDetailReference": "X"}, "amount": 1}

        assert pay(shop, json.dumps(state)).status == 200
        assert sent_charges(shop)[0]["paymentMethod"] == card

    def test_raw_cards_and_other_text_are_never_sent(self, shop):
        for token in (
            "4111111111111111",
            '{"encryptedCardNumber": "4111 1111 1111 1111"}',
            '{"encryptedCardNumber": "test_4111111111111111", "cvc": "737"}',
            '{"type": "ideal"}',
            "not/an/id",
        ):
            assert pay(shop, token, provider_customers={"adyen": "ada"}).status == 400, token

        assert sent_charges(shop) == []


@pytest.mark.sample("clp-3500-350000")
@pytest.mark.parametrize(
    ("currency", "amount", "value"),
    [
        ("jpy", 3500, 3500),
        ("kwd", 3501, 3501),
        ("clp", 3500, 350_000),
        ("idr", 350_000, 3500),
        ("isk", 3500, 3500),
        ("ugx", 3500, 35),
    ],
)
def test_amounts_use_adyens_decimals_in_both_directions(shop, currency, amount, value):
    items = [{"sku": "A", "name": "A", "quantity": 1, "unit_amount": amount}]
    unknown_charge(shop, currency=currency, line_items=items, shipping_amount=0)
    shop.deliver_events()

    assert sent_charges(shop)[0]["amount"] == {"currency": currency.upper(), "value": value}
    assert [order["amount_captured"] for order in shop.orders()] == [amount]


def test_the_checkouts_capture_mode_overrides_the_accounts(shop):
    shop.buy(capture="manual")
    shop.provider().configure(manual_capture=True)
    shop.buy()

    assert [payment.status for payment in shop.provider().payments()] == ["authorized", "captured"]


class TestDeclines:
    def test_a_challenge_is_declined_and_reopens_the_checkout(self, shop):
        checkout = shop.checkout()
        response = shop.complete(checkout, new_key(), shop.token("challenge"))

        assert (response.status, response.json()["code"]) == (402, "payment_requires_action")
        assert shop.complete(checkout, new_key(), shop.token()).status == 200

    def test_suspected_fraud_is_hidden_from_the_agent(self, shop):
        response = pay(shop, shop.token("fraud"))

        assert response.status == 402
        assert b"fraud" not in response.content.lower()
        assert last_operation(shop).decline_code == "fraudulent"

    def test_a_lost_decline_arrives_by_webhook(self, shop):
        unknown_charge(shop, behaviour="decline")
        shop.deliver_events()

        operation = last_operation(shop)
        assert (operation.status, operation.decline_code) == ("failed", "insufficient_funds")


@pytest.mark.parametrize(
    ("fault", "status", "code"),
    [
        ({"status": 500, "code": "transient"}, "failed", "not_sent"),
        ({"status": 503, "code": "703"}, "failed", "not_sent"),
        ({"status": 422, "code": "704"}, "indeterminate", "key_in_use"),
        ({"status": 409, "headers": {"transient-error": "true"}}, "indeterminate", "key_in_use"),
        ({"status": 500}, "indeterminate", "key_spent"),
        ({"status": 422, "body": "[]"}, "indeterminate", "provider_error"),
        ({"status": 200, "body": '{"resultCode": "Authorised"}'}, "indeterminate", "unreadable"),
    ],
)
def test_only_documented_errors_are_final(shop, fault, status, code):
    shop.provider().fault("error_before", kind="charge", **fault)
    pay(shop, shop.token())

    operation = last_operation(shop)
    assert (operation.status, operation.error_code) == (status, code)
    assert operation.may_complete_late == (code == "key_spent")


def test_a_pending_result_waits_for_its_webhook_without_a_cancellation(shop):
    body = json.dumps({"resultCode": "Received", "pspReference": "QFQTPCQ8HXSKGK82"})
    shop.provider().fault("error_before", kind="charge", status=200, body=body)
    assert pay(shop, shop.token()).status == 202
    assert look_up(shop, after=PAST_THE_WEBHOOK_DELAY).waiting_for == "provider"

    post(shop, webhook(signed_item(shop, merchantReference=sent_charges(shop)[0]["reference"])))

    assert (len(shop.orders()), cancels(shop)) == (1, [])


def test_another_requests_stored_response_is_not_a_success(shop):
    handler, token = handler_of(shop), shop.token()
    first, second = (
        ChargeRequest(
            handler_key="key",
            amount=3500,
            currency="usd",
            token=token,
            capture=True,
            metadata={"sarvex_operation": operation},
            begin_within=timedelta(seconds=30),
        )
        for operation in ("op_1", "op_2")
    )

    assert handler.charge(first).result == "succeeded"
    assert handler.charge(second).code == "key_taken"


class TestUnknownCharge:
    @pytest.mark.fast
    def test_a_slow_webhook_makes_the_order_without_a_cancellation(self, shop):
        unknown_charge(shop, capture="manual")
        assert look_up(shop, after=5 * 60).status == "indeterminate"
        shop.deliver_events()

        assert len(shop.orders()) == 1
        assert cancels(shop) == []

    def test_cancelling_by_reference_ends_it_and_the_checkout_can_be_paid(self, shop):
        checkout = unknown_charge(shop, capture="manual")
        assert look_up(shop, after=PAST_THE_WEBHOOK_DELAY).status == "indeterminate"
        assert shop.complete(checkout, new_key(), shop.token()).status == 409

        deliver(shop, "TECHNICAL_CANCEL", "AUTHORISATION")

        assert last_operation(shop).error_code == "payment_canceled"
        assert shop.complete(checkout, new_key(), shop.token()).status == 200
        assert [p.status for p in shop.provider().payments()] == ["canceled", "authorized"]

    def test_an_authorisation_makes_no_order_while_the_cancellation_is_undecided(self, shop):
        unknown_charge(shop, capture="manual")
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)

        deliver(shop, "AUTHORISATION")
        assert last_operation(shop).status == "indeterminate"
        deliver(shop, "TECHNICAL_CANCEL")
        shop.apply_due_events()

        assert (last_operation(shop).status, shop.orders()) == ("failed", [])
        assert not ProviderEvent.objects.filter(merchant=shop.id, processed_at=None).exists()

    @pytest.mark.parametrize(
        "order", [("AUTHORISATION", "TECHNICAL_CANCEL"), ("TECHNICAL_CANCEL", "AUTHORISATION")]
    )
    def test_a_captured_payment_cannot_be_cancelled_and_gets_its_order(self, shop, order):
        unknown_charge(shop)
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)

        deliver(shop, order[0])
        assert last_operation(shop).status == "indeterminate"
        deliver(shop, order[1])

        assert [order["amount_captured"] for order in shop.orders()] == [3500]

    def test_the_cancellation_is_repeated_under_one_key_until_it_arrives(self, shop):
        unknown_charge(shop, capture="manual")
        shop.provider().fault("drop_before", path="/v72/cancels")
        for _ in range(3):
            look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        shop.deliver_events()

        assert len(cancels(shop)) >= 3
        assert len({request["idempotency_key"] for request in cancels(shop)}) == 1
        assert last_operation(shop).status == "failed"

    @pytest.mark.fast
    def test_a_cancellation_that_finds_nothing_leaves_the_charge_to_staff(self, shop):
        unknown_charge(shop, "drop_before")
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        deliver(shop, "TECHNICAL_CANCEL")
        operation = look_up(shop, after=30 * 24 * 3600)

        assert (operation.status, operation.error_code) == ("indeterminate", "absence_not_proof")
        assert len(cancels(shop)) == 1
        assert impossible_verdicts(operation, reconcile.fetch_outcome(operation)) == {}

    def test_a_lost_cancellation_webhook_leaves_the_charge_to_staff(self, shop):
        unknown_charge(shop, capture="manual")
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        deliver(shop, "AUTHORISATION")
        lose_webhooks(shop)
        operation = look_up(shop, after=4 * 24 * 3600)

        assert (operation.status, operation.error_code) == ("indeterminate", "cancel_unconfirmed")

    @pytest.mark.parametrize(
        ("is_captured", "status"), [(False, "indeterminate"), (True, "succeeded")]
    )
    def test_an_ambiguous_cancellation_does_not_fail_the_charge(self, shop, is_captured, status):
        unknown_charge(shop)
        look_up(shop, after=PAST_THE_WEBHOOK_DELAY)
        fields = {"merchantReference": sent_charges(shop)[0]["reference"]}
        if is_captured:
            fields["originalReference"] = shop.provider().payments()[0].reference
            post(shop, webhook(signed_item(shop, eventCode="CAPTURE", **fields)))
        post(shop, webhook(signed_item(shop, eventCode="TECHNICAL_CANCEL", **fields)))
        deliver(shop, "AUTHORISATION")

        assert last_operation(shop).status == status
