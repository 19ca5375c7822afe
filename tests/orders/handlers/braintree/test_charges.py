"""Charges: nonces, currencies, and lost responses with and without `apiRequestKey`."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.models import Operation
from tests.orders.handlers.braintree.steps import (
    charge_request,
    handler_of,
    look_up_later,
    reconfigure,
    sent_inputs,
)
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


class TestCharge:
    @pytest.mark.parametrize(
        ("currency", "amount", "text"),
        [("usd", 3501, "35.01"), ("jpy", 350, "350"), ("kwd", 3501, "3.501"), ("isk", 3500, "35")],
    )
    def test_uses_the_currencys_account_and_decimals(self, shop, braintree, currency, amount, text):
        item = {"sku": "TEE-M", "name": "Tee", "quantity": 1, "unit_amount": amount}

        order = shop.buy(currency=currency, line_items=[item], shipping_amount=0)

        [sent] = sent_inputs(braintree)
        assert sent["transaction"]["amount"] == text
        assert braintree.payments()[0].currency == currency.upper()
        assert shop.order(order)["amount_captured"] == amount

    def test_sends_nothing_in_a_currency_without_a_merchant_account(self, shop, braintree):
        reconfigure(shop, merchant_accounts="USD=shop_usd")

        response = shop.complete(shop.checkout(currency="eur"), new_key(), shop.token())

        assert response.status == 400
        assert "no Braintree merchant account for EUR" in response.json()["detail"]
        assert braintree.requests(kind="charge") == []

    @pytest.mark.parametrize("wallet", ["google_pay", "apple_pay"])
    def test_takes_a_wallets_nonce(self, shop, wallet):
        payment = {"handler": "braintree", "token": shop.token(method=wallet), "method": wallet}

        assert shop.complete(shop.checkout(), new_key(), payment=payment).status == 200

        method = Operation.objects.get(merchant=shop.id).payment_method
        assert (method["brand"], method["last4"], method["wallet"]) == ("visa", "1881", wallet)

    @pytest.mark.usefixtures("either_account")
    def test_rejects_a_bad_nonce_and_leaves_the_checkout_payable(self, shop, braintree):
        checkout = shop.checkout()
        tokens = ["fake-consumed-nonce", "unknown", "cGF5bWVudG1ldGhvZF9jY19hYmM"]

        statuses = [shop.complete(checkout, new_key(), token).status for token in tokens]

        assert statuses == [400, 400, 400]
        assert [sent["paymentMethodId"] for sent in sent_inputs(braintree)] == tokens[:2]
        assert shop.complete(checkout, new_key(), shop.token()).status == 200

    @pytest.mark.usefixtures("either_account")
    def test_says_why_a_delegated_token_does_not_cover_the_checkout(self, shop):
        checkout = shop.checkout()

        for reason, value in (("amount", 3499), ("currency", "eur")):
            token = shop.token("delegated", **{reason: value})
            response = shop.complete(checkout, new_key(), token)

            assert (response.status, response.json().get("code")) == (
                400,
                "payment_method_unusable",
            )
            assert reason in response.json()["detail"]
        assert shop.complete(checkout, new_key(), shop.token("delegated")).status == 200

    def test_hides_a_fraud_rejection_from_the_agent(self, shop):
        response = shop.complete(shop.checkout(), new_key(), "fake-gateway-rejected-fraud-nonce")

        assert response.status == 402
        assert b"fraud" not in response.content.lower()
        assert shop.operations()[0]["decline_code"] == "fraudulent"

    def test_follows_braintrees_own_retry_of_a_decline(self, shop, braintree):
        order = shop.buy("retried")

        declined, retry = braintree.payments()
        assert declined.status == "declined"
        assert shop.order(order)["payment"]["reference"] == retry.reference

    @pytest.mark.fast
    def test_waits_while_the_transaction_is_authorizing(self, shop, braintree):
        response = shop.complete(shop.checkout(), new_key(), shop.token("pending"))
        assert (response.status, response.json()["waiting_for"]) == (202, "provider")

        braintree.settle()

        assert look_up_later(shop)["status"] == "succeeded"

    def test_reports_a_duplicate_rejection_as_the_original(self, shop, braintree):
        handler, request = handler_of(shop), charge_request("fake-valid-nonce")

        first, second = handler.charge(request), handler.charge(request)

        assert [payment.status for payment in braintree.payments()] == ["captured", "declined"]
        assert (second.result, second.reference) == (Result.SUCCEEDED, first.reference)

    @pytest.mark.fast
    def test_is_not_sent_with_a_key_that_the_account_lacks(self, shop, braintree):
        reconfigure(shop, api_request_key=True)

        outcome = handler_of(shop).charge(charge_request(shop.token()))

        assert (outcome.result, outcome.misconfigured) == (Result.NOT_SENT, True)
        assert braintree.payments() == []

    @pytest.mark.usefixtures("with_keys")
    def test_with_a_key_is_deduplicated(self, shop, braintree):
        handler, token = handler_of(shop), shop.token()

        first, again = (handler.charge(charge_request(token)) for _ in range(2))
        other = handler.charge(charge_request(token, amount=100))

        assert (again.result, again.reference) == (Result.SUCCEEDED, first.reference)
        assert (other.result, other.code) == (Result.UNKNOWN, "key_taken")
        assert (braintree.summary().charges, braintree.summary().replays) == (1, 1)


class TestOptionalData:
    @pytest.mark.fast
    def test_has_the_buyer_address_and_order_number(self, shop, braintree):
        shop.buy(
            buyer={"email": "ada@example.com", "name": "Ada K. Lovelace", "phone": "+44 20 7946"},
            shipping_address={"line1": "1 Mall", "postal_code": "SW1A 1AA", "country": "GB"},
            metadata={"merchant_order_id": "#1001"},
        )

        sent = sent_inputs(braintree)[0]["transaction"]
        name = {"firstName": "Ada K.", "lastName": "Lovelace"}
        address = {"streetAddress": "1 Mall", "postalCode": "SW1A 1AA", "countryCodeAlpha2": "GB"}
        assert sent["processingOverrides"] == {"customerEmail": "ada@example.com"}
        assert sent["shipping"] == {"shippingAddress": name | address}
        assert sent["purchaseOrderNumber"] == "#1001"
        assert "riskData" not in sent

    def test_has_the_company_which_a_recovery_reads_back(self, shop, braintree):
        order_id = shop.buy(
            shipping_address={"company": "Mill", "line1": "1 Mall", "country": "GB"}
        )

        record = handler_of(shop).read_order_record(shop.order(order_id)["payment"]["reference"])

        assert record.shipping["company"] == "Mill"

    def test_does_not_fail_a_vaulted_cards_nonce(self, shop):
        checkout = shop.checkout(buyer={"email": "ada@example.com"})

        assert shop.complete(checkout, new_key(), shop.token("vaulted")).status == 200

    def test_has_customer_details_on_the_buyers_page(self, shop, braintree):
        buyer = {"email": "ada@example.com", "name": "Ada Lovelace", "phone": "+44 20 7946"}
        order = OrderDetails(reference="1001", buyer=buyer)
        request = charge_request(shop.token(), order=order, browser=Browser(origin=""))

        assert handler_of(shop).charge(request).result is Result.SUCCEEDED
        sent = sent_inputs(braintree)[0]["transaction"]["customerDetails"]
        assert sent == {"email": "ada@example.com", "phoneNumber": "+44 20 7946"}

    def test_omits_invalid_values(self, shop, braintree):
        for text, device_data in (("〒100", {"a": 1}), ("1234567890" * 2, "{")):
            request = charge_request(
                shop.token(),
                order=OrderDetails(reference=text, buyer={"email": "ada@bücher.example"}),
                shipping={"line1": "1 Mall", "postal_code": text, "country": "UK"},
                browser=Browser(origin="", ip_address=text, risk={"deviceData": device_data}),
            )

            assert handler_of(shop).charge(request).result is Result.SUCCEEDED
            sent = sent_inputs(braintree)[-1]["transaction"]
            assert sent.pop("shipping") == {"shippingAddress": {"streetAddress": "1 Mall"}}
            assert sent.keys() == {"amount", "merchantAccountId", "orderId"}

    def test_is_not_added_to_an_earlier_releases_request(self, shop, braintree):
        handler_of(shop).charge(charge_request(shop.token(), shipping={"line1": "1 Mall"}))

        assert "shipping" not in sent_inputs(braintree)[0]["transaction"]


@pytest.mark.usefixtures("either_account")
class TestLostResponse:
    def test_is_not_charged_again_while_the_search_lags(self, shop, braintree):
        braintree.configure(search_lags=True)
        checkout, key, token = shop.checkout(), new_key(), shop.token("drop_after")
        assert shop.complete(checkout, key, token).status == 202

        operation = look_up_later(shop, seconds=40 * 86400)
        retry = shop.complete(checkout, key, token)
        other = shop.complete(checkout, new_key(), shop.token())

        assert (operation["status"], retry.status, other.status) == ("indeterminate", 202, 409)
        assert len(braintree.requests(kind="charge")) == 1
        braintree.configure(search_lags=False)
        assert look_up_later(shop)["status"] == "succeeded"
        assert len(shop.orders()) == braintree.summary().charges == 1

    def test_is_recovered_after_a_database_restore(self, shop, braintree, stripe):
        checkout, key, token = shop.checkout(), new_key(), shop.token()
        order = shop.complete(checkout, key, token).json()["order_id"]
        stripe.shift_clock(7200)
        lose_purchase(checkout)

        again = shop.complete(checkout, key, token)

        assert (again.status, again.json().get("order_id")) == (200, order)
        assert braintree.summary().charges == 1


@pytest.mark.usefixtures("with_keys")
def test_an_absent_charge_fails_only_after_the_merchants_search_delay(shop, braintree):
    reconfigure(shop, search_delay_minutes="30")
    handler_of(shop).ask_time()
    braintree.fault("drop_before", kind="charge")
    checkout, key, token = shop.checkout(), new_key(), shop.token()
    shop.complete(checkout, key, token)

    statuses = [look_up_later(shop, seconds=20 * 60)["status"] for _ in range(2)]

    assert statuses == ["indeterminate", "failed"]
    assert shop.complete(checkout, key, token).status == 200
    first, second = sent_inputs(braintree)
    assert first == second
    assert first["apiRequestKey"] == f"{shop.id}:{key}"
