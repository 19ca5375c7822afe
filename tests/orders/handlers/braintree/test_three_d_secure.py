"""Which charges need 3-D Secure."""

from __future__ import annotations

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.models import Operation
from tests.orders.handlers.braintree.steps import (
    charge_request,
    handler_of,
    reconfigure,
    sent_inputs,
)
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

ORDER = OrderDetails(reference="1001")
BROWSER = Browser(origin="https://pay.example", risk={"threeDSecure": False})


def charge(shop, token, **changes):
    return handler_of(shop).charge(charge_request(token, order=ORDER, **changes))


class TestSetting:
    def test_is_off_by_default_and_costs_no_request(self, shop, braintree):
        assert shop.complete(shop.checkout(), new_key(), shop.token("unverified")).status == 200
        assert braintree.requests(kind="read") == []
        assert Operation.objects.get(merchant=shop.id).prepared == ""

    @pytest.mark.usefixtures("with_keys")
    def test_does_not_change_a_retry(self, shop, braintree):
        reconfigure(shop, require_three_d_secure=True)
        checkout, key, token = shop.checkout(), new_key(), shop.token()
        braintree.fault("error_before", kind="charge", status=429)
        assert shop.complete(checkout, key, token).status == 503
        reconfigure(shop, require_three_d_secure=False)

        assert shop.complete(checkout, key, token).status == 200
        first, retry = sent_inputs(braintree)
        assert retry == first

    @pytest.mark.parametrize("capture", ["automatic", "manual"])
    def test_declines_an_unverified_card_even_if_called_a_wallet(self, shop, capture):
        reconfigure(shop, require_three_d_secure=True)
        checkout = shop.checkout(capture=capture)

        for method in ("card", "apple_pay"):
            payment = {"handler": "braintree", "token": shop.token("unverified"), "method": method}
            response = shop.complete(checkout, new_key(), payment=payment)
            assert response.status == 402
            assert shop.operations()[0]["decline_code"] == "authentication_required"

        assert shop.complete(checkout, new_key(), shop.token()).status == 200
        paid = Operation.objects.get(merchant=shop.id, status="succeeded")
        assert paid.payment_method["last4"] == "1881"

    def test_exempts_wallets_and_the_customers_saved_cards(self, shop):
        reconfigure(shop, require_three_d_secure=True)
        customers = {"braintree": "customer_1"}

        statuses = [
            shop.complete(shop.checkout(**changes), new_key(), token).status
            for token, changes in (
                (shop.token(method="google_pay"), {}),
                (shop.token("vaulted"), {"provider_customers": customers}),
                (shop.token("vaulted"), {}),
                (shop.token("unverified"), {"provider_customers": customers}),
            )
        ]

        assert statuses == [200, 200, 402, 402]

    @pytest.mark.usefixtures("either_account")
    def test_recovers_an_exempt_charge_whose_nonce_is_used(self, shop, braintree, stripe):
        reconfigure(shop, require_three_d_secure=True)
        checkout, key, token = shop.checkout(), new_key(), shop.token(method="apple_pay")
        order = shop.complete(checkout, key, token).json()["order_id"]
        stripe.shift_clock(7200)
        lose_purchase(checkout)

        again = shop.complete(checkout, key, token)

        assert (again.status, again.json().get("order_id")) == (200, order)
        assert braintree.summary().charges == 1

    def test_is_named_by_the_check_if_the_account_lacks_it(self, shop, braintree):
        braintree.configure(three_d_secure=False)
        reconfigure(shop, require_three_d_secure=True, merchant_accounts="USD=shop_usd")

        [problem] = handler_of(shop).check_key().problems

        assert "USD has no 3-D Secure" in problem


class TestBuyersPage:
    def test_requires_3ds_only_if_the_account_supports_it(self, shop, braintree):
        with_3ds = charge(shop, shop.token("unverified"), browser=BROWSER)
        braintree.configure(three_d_secure=False)
        without_3ds = charge(shop, shop.token("unverified"), browser=BROWSER)

        assert (with_3ds.result, without_3ds.result) == (Result.DECLINED, Result.SUCCEEDED)

    def test_sends_nothing_if_the_account_cannot_be_read(self, shop, braintree):
        braintree.fault("error_before", kind="read", status=500)

        assert charge(shop, shop.token(), browser=BROWSER).result is Result.NOT_SENT
        assert sent_inputs(braintree) == []

    @pytest.mark.usefixtures("with_keys")
    def test_is_deduplicated(self, shop, braintree):
        token = shop.token()

        first, again = (charge(shop, token, browser=BROWSER) for _ in range(2))

        assert (again.result, again.reference) == (Result.SUCCEEDED, first.reference)
        assert again.response["liability_shifted"] is True
        assert braintree.summary().replays == 1
