"""Credentials, access tokens and metadata."""

from __future__ import annotations

import pytest
from django.core.exceptions import ValidationError

from orders.handlers.base import CredentialsRefused, Result
from orders.handlers.paypal import custom_ids
from orders.merchants.credentials import save_credentials
from tests.orders.handlers.paypal.calls import charge_request, handler_of

pytestmark = pytest.mark.slow


def save(shop, **changes):
    values = {**shop.provider().credentials(), **changes}
    save_credentials(merchant_id=shop.id, handler="paypal", values=values)
    return handler_of(shop)


class TestCredentials:
    @pytest.mark.parametrize(
        "change",
        [
            {"environment": "test"},
            {"client_secret": ""},
            {"merchant_id": "a@b.c"},
            {"webhook_id": "a/b"},
        ],
    )
    def test_must_match_the_schema(self, shop, change):
        with pytest.raises(ValidationError) as error:
            save(shop, **change)

        assert error.value.message_dict.keys() == change.keys()

    @pytest.mark.fast
    def test_with_a_wrong_secret_are_refused(self, shop):
        handler = save(shop, client_secret="wrong")

        with pytest.raises(CredentialsRefused):
            handler.check_key()
        outcome = handler.charge(charge_request(shop.token()))
        assert (outcome.result, outcome.misconfigured) == (Result.NOT_SENT, True)

    def test_are_checked_for_everything_that_sarvex_needs(self, shop, paypal):
        assert handler_of(shop).check_key().problems == ()
        [problem] = save(shop, merchant_id="MISTYPED23456").check_key().problems
        assert "MISTYPED23456" in problem

        paypal.configure(transaction_search=False, disputes=False)

        search, disputes, webhook = save(shop, webhook_id="WRONG").check_key().problems
        assert "Transaction search" in search
        assert "Disputes" in disputes
        assert "webhook" in webhook

    def test_name_the_same_account_after_a_rotation(self, shop, paypal):
        old = handler_of(shop)
        account = old.read_account()

        paypal.configure(secret_version=2)

        assert save(shop).read_account() == account != ""
        with pytest.raises(CredentialsRefused):
            old.read_account()

    def test_are_live_unless_they_are_for_the_sandbox(self, shop):
        assert not handler_of(shop).uses_live_account()
        assert save(shop, environment="live").uses_live_account()


class TestAccessToken:
    def test_is_reused_until_paypal_rejects_it(self, shop, paypal):
        shop.buy()
        shop.buy()
        assert len(paypal.requests(path="/v1/oauth2/token")) == 1

        paypal.configure(token_version=2)
        shop.buy()

        assert len(paypal.requests(path="/v1/oauth2/token")) == 2

    @pytest.mark.fast
    def test_does_not_cause_a_resend_of_a_money_request(self, shop, paypal):
        paypal.fault("error_before", kind="charge", status=401)

        assert handler_of(shop).charge(charge_request(shop.token())).result is Result.NOT_SENT
        assert len(paypal.requests(kind="charge")) == 1


@pytest.mark.parametrize("merchant", ["acme", "m" * 23, "m" * 24, "m" * 63])
def test_custom_id_holds_all_metadata(merchant):
    metadata = {
        "sarvex_operation": "op_" + "1" * 32,
        "sarvex_merchant": merchant,
        "sarvex_checkout": "cs_" + "fb" * 16,
        "sarvex_order": "0" * 24,
        "sarvex_request": "f" * 16,
        "sarvex_shop_order": "5" * 16,
    }

    custom_id = custom_ids.encode(custom_ids.CHARGE, metadata)

    decoded = custom_ids.decode(custom_ids.CHARGE, custom_id)
    assert len(custom_id) <= 127
    assert [
        decoded.operation,
        decoded.merchant_id(merchant),
        decoded.checkout,
        decoded.order,
        decoded.request,
        decoded.shop_order,
    ] == list(metadata.values())
    assert decoded.merchant_id(f"{merchant[:-1]}x") != f"{merchant[:-1]}x"
