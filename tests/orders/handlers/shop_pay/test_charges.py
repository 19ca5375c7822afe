"""Paying with a Shop Pay session, through the API."""

from __future__ import annotations

import json
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest

from orders.handlers.base import KEY_TAKEN, OTHER_PAYMENT, ChargeRequest, Result
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.shop_pay import charges
from orders.models.orders import key_digest
from tests.orders.handlers.shop_pay.shops import (
    capture_manually,
    confirm_again,
    edited,
    handler_of,
    look_up_newest,
    pay,
    sent,
    set_credentials,
    with_request,
)
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def charge_request(token, operation="op_first", **metadata):
    return ChargeRequest(
        handler_key="key",
        amount=3500,
        currency="usd",
        token=token,
        capture=True,
        metadata={"sarvex_operation": operation, **metadata},
        begin_within=timedelta(seconds=30),
    )


class TestAPurchase:
    def test_can_be_recognised_from_the_provider_alone(self, shop):
        checkout = shop.checkout(metadata={"merchant_order_id": "A-1"})

        order = shop.complete(checkout, new_key(), shop.token()).json()["order_id"]

        (operation,) = shop.operations()
        payment = handler_of(shop).read_payment(operation["reference"])
        assert (payment.status, payment.captured_amount) == ("captured", 3500)
        assert (payment.operation_id, payment.merchant_id) == (operation["id"], shop.id)
        assert (payment.checkout_id, payment.order_id) == (checkout, order)
        assert payment.request_digits == order[8:]
        assert payment.shop_order_digits

    def test_succeeds_when_its_metadata_cannot_be_saved(self, shop):
        shop.provider().configure(denied_fields=["orderUpdate"])

        assert pay(shop).status == 200

        (operation,) = shop.operations()
        payment = handler_of(shop).read_payment(operation["reference"])
        assert (payment.operation_id, payment.checkout_id) == (operation["id"], "")

    @pytest.mark.sample("eur-1999-19.99-10.00")
    @pytest.mark.parametrize(
        ("currency", "amount", "total", "refund"),
        [("jpy", 3500, "3500.0", "1000"), ("isk", 350000, "3500.0", "10"),
         ("eur", 1999, "19.99", "10.00"), ("kwd", 3510, "3.51", "1.000")],
    )  # fmt: skip
    def test_converts_amounts_exactly(self, shop, currency, amount, total, refund):
        item = {"sku": "A", "name": "A", "quantity": 1, "unit_amount": amount}

        order = shop.buy(currency=currency, line_items=[item], shipping_amount=0)
        assert shop.order_action(order, "refund", {"amount": 1000}).status == 200

        assert sent(shop, "charge")[0]["paymentRequest"]["total"]["amount"] == total
        assert sent(shop, "refund")[0]["input"]["transactions"][0]["amount"] == refund
        assert shop.order(order)["amount_captured"] == amount

    def test_does_not_send_the_browsers_other_fields(self, shop):
        token = with_request(shop.token(), shippingAddress={"address1": "1 Main St"}, totalTax=None)

        assert pay(shop, token).status == 200
        assert (
            not {"shippingAddress", "totalTax"} & sent(shop, "charge")[0]["paymentRequest"].keys()
        )

    def test_is_not_sent_if_its_result_would_be_unreadable(self, shop):
        shop.provider().configure(denied_fields=["shopPayPaymentRequestReceipts"])

        assert pay(shop).json()["code"] == "payment_handler_misconfigured"
        assert sent(shop, "charge") == []

    @pytest.mark.fast
    def test_rejects_another_wallet(self, shop):
        payment = {"handler": "shop_pay", "token": shop.token(), "method": "apple_pay"}

        response = shop.complete(shop.checkout(), new_key(), payment=payment)

        assert response.status == 400
        assert shop.provider().requests() == []


class TestAToken:
    def test_that_does_not_match_the_checkout_is_not_sent(self, shop):
        tokens = [shop.token(amount=3499), shop.token(currency="eur"), "pm_card_visa"]

        assert {pay(shop, token).json()["code"] for token in tokens} == {"payment_method_unusable"}
        assert shop.provider().requests() == []

    def test_that_shopify_rejects_is_a_client_error(self, shop):
        tokens = [
            edited(shop.token(), token="unknown"),
            with_request(shop.token(), paymentMethod="unknown"),
            with_request(shop.token(), locale=None),
        ]

        codes = [pay(shop, token).json()["code"] for token in tokens]

        assert codes == ["payment_method_unknown", *["payment_method_unusable"] * 2]

    @pytest.mark.fast
    def test_pays_one_checkout_however_it_is_written(self, shop):
        token = shop.token()
        assert pay(shop, token).status == 200

        response = pay(shop, edited(confirm_again(shop, token), sourceIdentifier="other"))

        assert response.json()["code"] == "payment_method_unusable"
        assert len(sent(shop, "charge")) == 1

    def test_cannot_claim_another_buyers_payment(self, shop):
        source = json.loads(paid := shop.token())["sourceIdentifier"]
        assert pay(shop, paid).status == 200

        response = pay(shop, edited(shop.token(), sourceIdentifier=source))

        assert response.json()["code"] == "payment_method_unusable"
        assert len(shop.orders()) == len(sent(shop, "charge")) == 1

    def test_cannot_widen_the_search(self, shop):
        assert pay(shop, edited(shop.token(), sourceIdentifier='a" OR b\\')).status == 200

        assert sent(shop, "read")[0]["query"] == r'source_identifier:"a\" OR b\\"'

    def test_can_pay_with_another_card_after_a_decline(self, shop):
        checkout, token = shop.checkout(), shop.token("fraud")

        declined = shop.complete(checkout, new_key(), token)
        paid = shop.complete(checkout, new_key(), confirm_again(shop, token))

        assert (declined.status, declined.json()["decline_code"]) == (402, "generic_decline")
        assert shop.operations()[1]["decline_code"] == "fraudulent"
        assert paid.status == 200


class TestAPendingReceipt:
    def test_is_awaited_within_the_request(self, shop, monkeypatch):
        def sleep(seconds):
            if shop.provider().requests(kind="read")[1:]:
                shop.provider().settle()

        monkeypatch.setattr(charges, "time", SimpleNamespace(sleep=sleep))

        assert pay(shop, shop.token("pending")).status == 200
        assert len(sent(shop, "read")) == 3

    @pytest.mark.sample("pending-provider")
    @pytest.mark.parametrize(
        ("behaviour", "waiting_for"),
        [
            ("pending", "provider"),
            ("pending_transaction", "provider"),
            ("action_required", "buyer"),
        ],
    )
    def test_keeps_its_reference_until_an_event_ends_it(self, shop, behaviour, waiting_for):
        assert pay(shop, shop.token(behaviour)).status == 202
        (pending,) = shop.operations()

        shop.catch_up()

        (paid,) = shop.operations()
        assert (pending["waiting_for"], paid["status"]) == (waiting_for, "succeeded")
        assert pending["reference"] == paid["reference"] == shop.provider().payments()[0].reference

    @pytest.mark.fast
    def test_is_declined_if_its_orders_transaction_fails(self, shop):
        assert pay(shop, shop.token("pending_transaction")).status == 202
        shop.provider().configure(transaction_status="FAILURE")

        shop.catch_up()

        assert shop.operations()[0]["status"] == "failed"

    def test_stays_open_after_the_buyers_deadline_because_it_cannot_be_cancelled(self, shop):
        pay(shop, shop.token("action_required"))

        assert look_up_newest(shop)["status"] == "indeterminate"


class TestALostResponse:
    def test_is_resolved_by_the_source_identifier(self, shop):
        assert pay(shop, shop.token("drop_after")).status in (200, 202)

        assert look_up_newest(shop)["status"] == "succeeded"
        assert len(sent(shop, "charge")) == 1

    def test_stays_unknown_while_the_search_is_late(self, shop):
        shop.provider().configure(search_lags=True)
        pay(shop, shop.token("drop_after"))

        unknown = look_up_newest(shop)
        shop.provider().settle()

        assert (unknown["status"], unknown["error"]["code"]) == (
            "indeterminate",
            "absence_not_proof",
        )
        assert look_up_newest(shop)["status"] == "succeeded"

    def test_is_not_declined_by_an_earlier_attempt(self, shop):
        checkout, token = shop.checkout(), shop.token("decline")
        assert shop.complete(checkout, new_key(), token).status == 402
        shop.provider().configure(search_lags=True)
        shop.provider().fault("drop_after", kind="charge")

        shop.complete(checkout, new_key(), confirm_again(shop, token))

        assert look_up_newest(shop)["status"] == "indeterminate"
        assert shop.provider().summary().charges == 1

    @pytest.mark.fast
    def test_is_not_paid_by_the_session_that_the_agent_named(self, shop):
        other = shop.token()
        shop.provider().fault("drop_before", kind="charge")
        pay(shop, edited(shop.token(), sourceIdentifier=json.loads(other)["sourceIdentifier"]))

        assert handler_of(shop).charge(charge_request(other)).result is Result.SUCCEEDED

        assert look_up_newest(shop)["status"] == "indeterminate"

    def test_with_a_false_source_identifier_is_resolved_by_an_event(self, shop):
        shop.provider().fault("drop_after", kind="charge")
        pay(shop, edited(shop.token(), sourceIdentifier="false"))
        assert look_up_newest(shop)["status"] == "indeterminate"

        shop.deliver_events()

        assert shop.operations()[0]["status"] == "succeeded"


class TestAUsedKey:
    def test_is_unknown_until_the_search_finds_the_payment(self, shop):
        shop.provider().configure(search_lags=True)
        handler, request = handler_of(shop), charge_request(shop.token())
        first, again = handler.charge(request), handler.charge(request)

        shop.provider().settle()
        found = handler.look_up_charge(
            LookUpRequest(
                operation_id="op_first",
                reference="",
                amount=3500,
                currency="usd",
                token=request.token,
            )
        )

        assert (again.result, again.code, again.reference) == (Result.UNKNOWN, KEY_TAKEN, "")
        assert (found.result, found) == (Result.SUCCEEDED, first)
        assert shop.provider().summary().charges == 1

    @pytest.mark.fast
    def test_holds_the_checkout(self, shop):
        checkout = shop.checkout()
        shop.provider().fault("in_use", kind="charge")

        assert shop.complete(checkout, new_key(), shop.token()).status == 202

        assert look_up_newest(shop)["status"] == "indeterminate"
        assert shop.complete(checkout, new_key(), shop.token()).status == 409

    @pytest.mark.fast
    def test_of_an_operation_lost_in_a_restore_recovers_its_payment(self, shop):
        checkout, key, token = shop.checkout(), new_key(), shop.token()
        digits = key_digest(merchant=shop.id, key=key, generation=0)
        lost = charge_request(token, f"op_{'1' * 32}", sarvex_request=digits)
        paid = handler_of(shop).charge(replace(lost, handler_key=f"{shop.id}:{key}"))

        response = shop.complete(checkout, key, token)

        assert response.status == 200
        assert shop.orders()[0]["payment"]["reference"] == paid.reference
        assert shop.provider().summary().charges == 1

    def test_does_not_adopt_another_operations_receipt(self, shop):
        handler = handler_of(shop)
        paid = handler.charge(charge_request(shop.token()))

        found = handler.look_up_charge(
            LookUpRequest(
                operation_id="op_second", reference=paid.reference, amount=3500, currency="usd"
            )
        )

        assert (found.result, found.code, found.reference) == (Result.UNKNOWN, OTHER_PAYMENT, "")


class TestAnOrderWithoutItsName:
    def test_is_accepted_if_the_submission_returned_its_receipt_unpaid(self, shop):
        shop.provider().configure(keeps_order_names=False)
        assert pay(shop, shop.token("action_required")).status == 202
        shop.provider().settle()

        assert look_up_newest(shop)["status"] == "succeeded"

    def test_otherwise_names_its_receipt_for_staff(self, shop):
        shop.provider().configure(keeps_order_names=False)

        response = pay(shop)

        (payment,) = shop.provider().payments()
        assert response.status == 202
        for operation in (response.json(), look_up_newest(shop)):
            assert payment.reference in operation["error"]["message"]


class TestTheCaptureMode:
    def test_must_match_the_checkout(self, shop):
        manual = pay(shop, capture="manual")
        capture_manually(shop)
        automatic = pay(shop)

        assert (manual.status, automatic.status) == (400, 400)
        assert "checkouts with automatic capture" in manual.json()["detail"]
        assert "checkouts with manual capture" in automatic.json()["detail"]
        assert shop.provider().requests() == []

    def test_wrongly_set_to_automatic_waits_for_the_capture(self, shop):
        shop.provider().configure(capture_mode="manual")

        assert pay(shop).status == 202
        assert shop.operations()[0]["waiting_for"] == "provider"
        shop.provider().act(
            "capture_outside", payment=shop.operations()[0]["reference"], amount=3500
        )
        shop.deliver_events()

        assert shop.orders()[0]["amount_captured"] == 3500

    def test_wrongly_set_to_manual_reports_the_capture(self, shop):
        set_credentials(shop, capture_mode="manual")

        order = pay(shop, capture="manual").json()["order_id"]

        assert shop.order(order)["amount_captured"] == 3500
