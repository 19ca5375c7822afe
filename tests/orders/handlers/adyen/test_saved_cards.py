"""Saving the buyer's card with a payment, and charging it off-session."""

from __future__ import annotations

import json

import pytest

from orders.handlers.vaults import SavedMethod, SavingCharge, VaultUnavailable
from tests.orders.handlers.adyen.support import handler_of
from tests.orders.handlers.paypal.calls import charge_request
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.shops.shop import BASKET, new_key

pytestmark = pytest.mark.slow

STORED = "/v72/storedPaymentMethods"


@pytest.fixture
def assistant(shop):
    return Assistant.of(stocked(shop))


@pytest.fixture
def consent(assistant):
    return assistant.grant()


def sent(shop):
    return [json.loads(entry["body"]) for entry in shop.provider().requests(path="/v72/payments")]


def method_of(consent):
    return SavedMethod(token=consent.token, customer=consent.customer)


def test_the_bank_challenges_the_buyer_once(shop, assistant):
    consent = assistant.grant(behaviour="challenge")

    assert assistant.pay_saved(assistant.cart())["status"] == "completed"

    saving, saved = sent(shop)
    card = {"type": "card", "brand": "visa", "last4": "1111", "wallet": None}
    assert consent.payment_method == card
    assert saving["threeDS2RequestData"] == {"threeDSRequestorChallengeInd": "04"}
    assert not saved.keys() & {"authenticationData", "channel", "storePaymentMethod"}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("behaviour", "code"),
    [("challenge_later", "payment_requires_action"), ("decline_later", "payment_declined")],
)
def test_the_bank_can_refuse_a_saved_card(assistant, behaviour, code):
    assistant.grant(behaviour=behaviour)

    assert assistant.pay_saved(assistant.cart())["error"]["code"] == code


def test_a_token_cannot_charge_a_saved_card(shop, consent):
    with_customer = BASKET | {"provider_customers": {"adyen": consent.customer}}
    card = {"storedPaymentMethodId": consent.token, "shopperReference": consent.customer}

    assert shop.call("POST", "/checkout", with_customer, role="merchant").status == 400
    for token in (consent.token, json.dumps(card)):
        assert shop.complete(shop.checkout(), new_key(), token).status == 400

    assert len(sent(shop)) == 1


@pytest.mark.fast
def test_finds_only_the_card_that_this_authorisation_saved(shop):
    handler = handler_of(shop)
    customer = handler.vault().create_customer("cns_1")
    other = shop.provider().act("store_card", shopper=customer)["token"]
    request = charge_request(shop.token(), capture=False, customer=customer, saves_method=True)

    def find(reference):
        return handler.vault().find(SavingCharge(customer=customer, reference=reference, token=""))

    assert find(handler.charge(request).reference).token != other
    assert find("ANOTHERPAYMENT00") is None


def test_an_account_that_cannot_save_tells_the_buyer(shop, assistant):
    adyen, cart = shop.provider(), assistant.cart(1)
    adyen.configure(recurring=False)
    assert "untick the box" in assistant.buyer_pays(cart, budget="100")["error"]
    adyen.fault("error_before", path=STORED, status=200, body="{}")  # only saving is forbidden
    assert "without saving" in assistant.buyer_pays(cart, budget="100")["error"]

    assert not assistant.buyer_pays(cart)["error"]
    assert [payment.captured for payment in adyen.payments()] == [1500]


def test_removal_succeeds_only_if_adyen_confirms_it(shop, assistant, consent):
    vault = handler_of(shop).vault()
    for fault in ({"status": 403}, {"status": 422}, {"status": 200, "body": "{}"}):
        shop.provider().fault("error_before", method="DELETE", **fault)
        with pytest.raises(VaultUnavailable):
            vault.remove(method_of(consent))

    vault.remove(method_of(consent))
    vault.remove(method_of(consent))

    error = assistant.pay_saved(assistant.cart())["error"]
    assert error["code"] == "payment_declined"
    assert "no longer available" in error["message"]
