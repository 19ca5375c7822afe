"""Charging approved orders through the API."""

from __future__ import annotations

import json
from collections import Counter
from functools import partial

import pytest

from orders.handlers.paypal import custom_ids
from orders.merchants.credentials import save_credentials
from orders.models import Operation
from orders.models.operation_ids import new_operation_id
from orders.models.orders import key_digest
from tests.orders.handlers.paypal.calls import (
    UNIT,
    approved_order,
    charge_request,
    handler_of,
    look_up_for,
)
from tests.support.database.restores import lose_purchase
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow


def pay(shop, token, **changes):
    return shop.complete(shop.checkout(**changes), new_key(), token)


def problem(response):
    return response.status, response.json().get("code")


class TestOrderCheck:
    @pytest.mark.extended("units0-34.99", "units1-35.01", "units4-different account")
    @pytest.mark.parametrize(
        ("units", "message"),
        [
            ([{"amount": {"currency_code": "USD", "value": "34.99"}}], "34.99"),
            ([{"amount": {"currency_code": "USD", "value": "35.01"}}], "35.01"),
            ([{"amount": {"currency_code": "EUR", "value": "35.00"}}], "checkout's total"),
            ([UNIT, {**UNIT, "reference_id": "second"}], "one purchase unit"),
            ([{**UNIT, "payee": {"merchant_id": "STRANGER23456"}}], "different account"),
            ([{**UNIT, "payee": {"email_address": "stranger@example.com"}}], "different account"),
        ],
    )
    def test_rejects_an_order_that_differs_from_the_checkout(self, shop, paypal, units, message):
        response = pay(shop, approved_order(paypal, *units))

        assert problem(response) == (400, "payment_method_unusable")
        assert message in response.json()["errors"]["payment.token"][0]
        assert paypal.requests(kind="charge") == paypal.requests(method="PATCH") == []

    def test_accepts_an_order_only_after_approval(self, shop, paypal):
        token, checkout = (
            paypal.act("create_order", purchase_units=[UNIT])["payment"],
            shop.checkout(),
        )

        early = shop.complete(checkout, new_key(), token)
        assert problem(early) == (400, "payment_method_unusable")
        assert paypal.requests(kind="charge") == []

        paypal.act("approve", payment=token)
        assert shop.complete(checkout, new_key(), token).status == 200

    @pytest.mark.parametrize("token", ["../../v1/customer/disputes", "pm_card_visa", "A" * 37])
    def test_sends_nothing_for_a_malformed_token(self, shop, paypal, token):
        assert problem(pay(shop, token)) == (400, "payment_method_unknown")
        assert paypal.requests() == []

    def test_accepts_a_card_order_after_3d_secure(self, shop, paypal):
        token = shop.token()
        paypal.act("approve", payment=token, source="card_3ds")

        assert pay(shop, token).status == 200

    def test_ignores_the_label_of_an_order_paid_to_another_account(self, shop, paypal):
        checkout, key = shop.checkout(), new_key()
        metadata = {
            "sarvex_operation": new_operation_id(),
            "sarvex_merchant": shop.id,
            "sarvex_checkout": checkout,
            "sarvex_request": key_digest(merchant=shop.id, key=key, generation=0),
        }
        label = custom_ids.encode(custom_ids.CHARGE, metadata)
        unit = {**UNIT, "custom_id": label, "payee": {"merchant_id": "STRANGER23456"}}
        token = approved_order(paypal, unit)
        paypal.act("capture_outside", payment=token)
        shop.deliver_events()

        assert problem(shop.complete(checkout, key, token)) == (400, "payment_method_unusable")
        assert shop.orders() == []
        assert not handler_of(shop).read_payment(token).may_have_money

    def test_does_not_accept_a_named_order_with_a_second_payee(self, shop, paypal):
        other = {**UNIT, "reference_id": "other", "payee": {"merchant_id": "STRANGER23456"}}
        token = approved_order(paypal, UNIT, other)
        paypal.act("capture_outside", payment=token)

        request = look_up_for(charge_request(shop.token()), reference=token)

        assert handler_of(shop).look_up_charge(request).code == "other_payment"

    def test_rejects_another_accounts_order(self, shop):
        rival = open_shop("rival", handlers=("paypal",))

        assert problem(pay(shop, rival.token())) == (400, "payment_method_unknown")

    def test_keeps_the_merchants_invoice_id_across_a_decline(self, shop, paypal):
        unit = {**UNIT, "reference_id": "cart-7", "invoice_id": "INV-7", "custom_id": "theirs"}
        token, checkout = approved_order(paypal, unit), shop.checkout()
        paypal.act("approve", payment=token, behaviour="decline")
        assert problem(shop.complete(checkout, new_key(), token)) == (402, "payment_declined")

        paypal.act("approve", payment=token)
        assert shop.complete(checkout, new_key(), token).status == 200

        [event] = paypal.events()
        assert json.loads(event.body)["resource"]["invoice_id"] == "INV-7"

    @pytest.mark.parametrize(
        ("intent", "capture", "status"),
        [("AUTHORIZE", "automatic", "captured"), ("CAPTURE", "manual", "authorized")],
    )
    def test_follows_the_checkouts_capture_mode(self, shop, paypal, intent, capture, status):
        response = pay(shop, approved_order(paypal, UNIT, intent=intent), capture=capture)

        assert response.status == 200
        assert [payment.status for payment in paypal.payments()] == [status]

    @pytest.mark.fast
    def test_names_the_intent_if_paypal_refuses_to_change_it(self, shop, paypal):
        paypal.configure(intent_changes=False)

        response = pay(shop, shop.token(), capture="manual")

        assert problem(response) == (400, "payment_method_unusable")
        assert "intent AUTHORIZE" in response.json()["detail"]
        assert paypal.payments() == []

    @pytest.mark.parametrize("path", ["/v1/oauth2/token", "/v2/checkout/orders/*"])
    def test_is_retryable_when_a_preliminary_response_is_lost(self, shop, paypal, path):
        checkout, key, token = shop.checkout(), new_key(), shop.token()
        paypal.fault("drop_after", kind="other", path=path)

        assert shop.complete(checkout, key, token).status == 503
        assert paypal.requests(kind="charge") == []
        assert shop.complete(checkout, key, token).status == 200


class TestThreeDSecure:
    # PayPal's table: the enrolment status, authentication status and liability shift.
    CONTINUE = ("Y,Y,POSSIBLE", "Y,Y,YES", "Y,A,POSSIBLE", "N,,NO", "U,,NO", "B,,NO")
    STOP = ("Y,N,NO", "Y,R,NO")
    RETRY = ("Y,U,UNKNOWN", "Y,U,NO", "Y,C,UNKNOWN", "Y,,NO", "U,,UNKNOWN", ",,UNKNOWN")
    UNDOCUMENTED = (",,NO", "Y,Y,", "Y,R,POSSIBLE")

    def token(self, shop, row, source="card"):
        enrolment, status, shift = row.split(",")
        statuses = {"enrollment_status": enrolment, "authentication_status": status}
        result = {"liability_shift": shift, "three_d_secure": statuses}
        token = shop.token()
        shop.provider().act("approve", payment=token, source=source, authentication_result=result)
        return token

    def test_follows_paypals_table(self, shop):
        handler = handler_of(shop)
        rows = self.CONTINUE + self.STOP + self.RETRY + self.UNDOCUMENTED

        outcomes = {row: handler.charge(charge_request(self.token(shop, row))) for row in rows}

        assert tuple(row for row in rows if outcomes[row].captured_amount) == self.CONTINUE

    @pytest.mark.parametrize("source", ["card", "google_pay", "apple_pay"])
    def test_a_failure_is_a_decline(self, shop, paypal, source):
        response = pay(shop, self.token(shop, "Y,N,NO", source))

        assert problem(response) == (402, "payment_declined")
        assert response.json()["decline_code"] == "authentication_failed"
        assert paypal.requests(kind="charge") == []


class TestAnotherAppsOrder:
    @pytest.fixture
    def token(self, paypal):
        return paypal.act("create_order", purchase_units=[UNIT], other_app=True)["payment"]

    def test_is_unusable(self, shop, token):
        response = pay(shop, token)

        assert problem(response) == (400, "payment_method_unusable")
        assert "another PayPal app" in response.json()["detail"]

    @pytest.mark.parametrize("kind", ["other", "charge"])
    def test_is_unusable_even_if_it_can_be_read(self, shop, paypal, kind):
        denial = {"status": 403, "code": "PERMISSION_DENIED", "times": 2}
        paypal.fault("error_before", kind=kind, path="/v2/checkout/orders/*", **denial)

        assert problem(pay(shop, shop.token())) == (400, "payment_method_unusable")

    @pytest.mark.fast
    def test_means_changed_credentials_if_an_earlier_attempt_could_read_it(self, shop, token):
        handler, request = handler_of(shop), charge_request(token, prepared=token)

        assert handler.prepare_charge(request).misconfigured
        assert handler.look_up_charge(look_up_for(request, prepared=token)).misconfigured
        assert handler.look_up_charge(look_up_for(request)).code == "absent"


class TestOneOrder:
    def test_pays_one_of_many_checkouts_of_two_merchants(self, shop, paypal):
        sister, token = open_shop("sister", handlers=("paypal",)), shop.token()
        save_credentials(merchant_id=sister.id, handler="paypal", values=paypal.credentials())
        calls = [
            partial(seller.complete, seller.checkout(), new_key(), token)
            for seller in (shop, sister) * 3
        ]

        responses = at_once(*calls)

        assert Counter(map(problem, responses)) == {
            (200, None): 1,
            (400, "payment_method_unusable"): 5,
        }
        assert len(shop.orders() + sister.orders()) == 1
        assert len(paypal.requests(kind="charge")) == 1

    def test_pays_nothing_after_a_capture_outside_sarvex(self, shop, paypal):
        token = shop.token()
        paypal.act("capture_outside", payment=token)

        response = pay(shop, token)

        assert problem(response) == (400, "payment_method_unusable")
        assert "already been used" in response.json()["detail"]
        assert shop.orders() == []

    def test_pays_no_second_checkout_after_a_restore(self, shop, paypal):
        checkout, token = shop.checkout(), shop.token()
        shop.complete(checkout, new_key(), token)
        lose_purchase(checkout)

        assert problem(pay(shop, token)) == (400, "payment_method_unusable")

    @pytest.mark.parametrize("same_token", [True, False])
    def test_recovers_a_purchase_lost_in_a_restore(self, shop, paypal, same_token):
        checkout, key, token = shop.checkout(), new_key(), shop.token()
        first = shop.complete(checkout, key, token).json()
        lose_purchase(checkout)
        if not same_token:
            paypal.settle()  # only the report leads to the first order

        again = shop.complete(checkout, key, token if same_token else shop.token())

        assert (again.status, again.json()["order_id"]) == (200, first["order_id"])
        assert again.json()["payment"]["reference"] == token
        assert paypal.summary().charges == 1


class TestCreatedResponse:
    @pytest.mark.parametrize(
        ("capture", "code"), [("automatic", "insufficient_funds"), ("manual", "generic_decline")]
    )
    def test_can_be_a_decline(self, shop, capture, code):
        response = pay(shop, shop.token("decline_in_response"), capture=capture)

        assert (response.status, response.json()["decline_code"]) == (402, code)
        assert shop.orders() == []

    @pytest.mark.sample("pending_then_decline-402-manual")
    @pytest.mark.parametrize("capture", ["automatic", "manual"])
    @pytest.mark.parametrize(
        ("behaviour", "status"), [("pending", 200), ("pending_then_decline", 402)]
    )
    def test_can_be_pending(self, shop, paypal, capture, behaviour, status):
        checkout, key, token = shop.checkout(capture=capture), new_key(), shop.token(behaviour)
        assert shop.complete(checkout, key, token).status == 202
        shop.let_time_pass(86400)
        assert shop.complete(checkout, key, token).status == 202
        assert Operation.objects.get(merchant=shop.id).waiting_for == "provider"
        assert shop.orders() == []

        shop.catch_up()
        shop.let_time_pass(86400)  # a denied authorisation has no event

        assert shop.complete(checkout, key, token).status == status
        assert len(paypal.requests(kind="charge")) == 1


@pytest.mark.parametrize("method", ["google_pay", "apple_pay"])
def test_charges_a_wallet_order(shop, method):
    payment = {"handler": "paypal", "token": shop.token(method=method), "method": method}

    assert shop.complete(shop.checkout(), new_key(), payment=payment).status == 200

    operation = Operation.objects.get(merchant=shop.id)
    card = {"type": "card", "brand": "visa", "last4": "1111", "wallet": method}
    assert operation.payment_method == card


class TestCurrencies:
    @pytest.mark.sample("huf-1000-10")
    @pytest.mark.parametrize(
        ("currency", "refund", "value"),
        [("jpy", 1001, "1001"), ("huf", 1000, "10"), ("eur", 5, "0.05")],
    )
    def test_uses_paypals_decimals(self, shop, paypal, currency, refund, value):
        order_id = shop.buy(currency=currency)

        assert shop.order_action(order_id, "refund", {"amount": refund}).status == 200

        [request] = paypal.requests(kind="refund")
        assert json.loads(request["body"])["amount"]["value"] == value
        assert shop.order(order_id)["amount_refunded"] == refund

    @pytest.mark.parametrize(
        "changes", [{"currency": "kwd"}, {"currency": "huf", "shipping_amount": 550}]
    )
    def test_rejects_unsupported_currencies_and_amounts(self, shop, paypal, changes):
        assert problem(pay(shop, shop.token(), **changes)) == (400, "invalid_request")
        assert paypal.requests() == []
