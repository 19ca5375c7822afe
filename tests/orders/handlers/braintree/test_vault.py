"""A buyer's saved card, whose id can be charged again where a nonce cannot."""

from __future__ import annotations

import base64
from dataclasses import replace

import pytest

from orders.handlers.base import Result
from orders.handlers.payment_forms import Browser, OrderDetails
from orders.handlers.vaults import SavingCharge, VaultUnavailable
from tests.orders.handlers.braintree.steps import (
    charge_request,
    handler_of,
    reconfigure,
    sent_inputs,
)
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.database.restores import after_restore, close_all, lose_purchase
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow

ORDER = OrderDetails(reference="1001", buyer={"email": "ada@example.com"})


def saving_charge(shop, behaviour="succeed", **changes):
    handler, token = handler_of(shop), shop.token(behaviour)
    customer = handler.vault().create_customer("cns_1")
    browser = Browser(origin="", wants_challenge=True)
    request = charge_request(token, customer=customer, saves_method=True, browser=browser)
    outcome = handler.charge(replace(request, order=ORDER, **changes))
    return SavingCharge(customer=customer, reference=outcome.reference, token=token)


def save(shop, behaviour="succeed", **changes):
    return handler_of(shop).vault().find(saving_charge(shop, behaviour, **changes))


def charge_saved(shop, method):
    request = charge_request(method.token, customer=method.customer, is_saved_method=True)
    metadata = {"sarvex_operation": new_key()}
    return handler_of(shop).charge(replace(request, order=ORDER, metadata=metadata))


@pytest.mark.parametrize(("capture", "is_linked"), [(True, True), (False, False)])
def test_saved_card_pays_without_3ds_until_it_is_removed(shop, braintree, capture, is_linked):
    braintree.configure(links_vaulted_cards=is_linked)
    reconfigure(shop, require_three_d_secure=True)
    method = save(shop, capture=capture)

    first, second = charge_saved(shop, method), charge_saved(shop, method)
    for _ in range(2):
        handler_of(shop).vault().remove(method)
    third = charge_saved(shop, method)

    assert (method.payment_method["brand"], method.payment_method["last4"]) == ("visa", "1881")
    assert first.result is second.result is Result.SUCCEEDED
    assert first.reference != second.reference
    assert (third.result, third.code) == (Result.DECLINED, "payment_method_unusable")
    assert "saved card" in third.message


def test_finds_only_the_card_that_the_charge_saved(shop):
    vault, charge = handler_of(shop).vault(), saving_charge(shop)

    assert vault.find(saving_charge(shop, "decline")) is None
    assert vault.find(replace(charge, customer=vault.create_customer("cns_2"))) is None


@pytest.mark.fast
@pytest.mark.parametrize(
    ("behaviour", "requires_action"), [("challenge_later", True), ("decline_later", False)]
)
def test_bank_can_decline_a_card_that_was_saved(shop, behaviour, requires_action):
    outcome = charge_saved(shop, save(shop, behaviour))

    assert (outcome.result, outcome.requires_action) == (Result.DECLINED, requires_action)


def test_removal_fails_on_a_provider_error_or_with_another_account(shop, braintree):
    method, rival = save(shop), open_shop("rival", handlers=("braintree",))
    braintree.fault("error_before", kind="other", status=500)

    for merchant in (shop, rival):
        with pytest.raises(VaultUnavailable):
            handler_of(merchant).vault().remove(method)


def legacy_id(token):
    return base64.urlsafe_b64decode(f"{token}==").decode().rpartition("_")[2]


def test_an_api_client_cannot_charge_it_by_either_id(shop, braintree):
    braintree.configure(three_d_secure=False)
    consent = Assistant.of(stocked(shop)).grant()

    for token in (consent.token, legacy_id(consent.token)):
        assert shop.complete(shop.checkout(), new_key(), token).status == 400
    assert braintree.summary().charges == 1


def test_the_legacy_id_of_the_merchants_own_card_is_left_to_braintree(shop, braintree):
    braintree.configure(three_d_secure=False)
    without_consent = save(shop)

    assert shop.complete(shop.checkout(), new_key(), legacy_id(without_consent.token)).status == 200


@pytest.mark.fast
def test_is_not_charged_while_the_search_fails(shop, braintree):
    method = save(shop)
    braintree.fault("error_before", kind="read", status=500)

    assert charge_saved(shop, method).result is Result.NOT_SENT
    assert len(sent_inputs(braintree)) == 1


class TestRestore:
    @pytest.fixture
    def assistant(self, shop):
        assistant = Assistant.of(stocked(shop))
        assistant.grant()
        return assistant

    def lose(self, assistant):
        cart, key = assistant.cart(), new_key()
        order_id = assistant.pay_saved(cart, key)["order_id"]
        lose_purchase(cart)
        return cart, key, order_id

    @pytest.mark.sample("without_keys")
    @pytest.mark.usefixtures("either_account")
    def test_a_retry_gets_the_lost_order(self, assistant, braintree):
        cart, key, order_id = self.lose(assistant)

        assert assistant.pay_saved(cart, key).get("order_id") == order_id
        assert braintree.summary().charges == 2

    @pytest.mark.extended
    @pytest.mark.usefixtures("alone")
    def test_payments_wait_for_the_search_to_catch_up(self, assistant, braintree):
        braintree.configure(search_lags=True)
        cart, key, _ = self.lose(assistant)
        close_all()

        _, error = after_restore("--keep-sessions")

        assert "still paused" in error
        assert assistant.pay_saved(cart, key)["status"] == "pending"
        assert braintree.summary().charges == 2
