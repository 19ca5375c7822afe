"""A tap that the merchant's account cannot make gives way to the usual form."""

import json
from datetime import timedelta

import pytest
from django.core.management import call_command
from django.utils import timezone

from orders.core.buyers import rejected_taps
from orders.merchants.set_provider import set_provider
from orders.models import Operation
from tests.orders.buyers.test_budgets import charges, code_of, look_up_unknown
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, stocked
from tests.support.shops.shop import new_key, open_shop

pytestmark = pytest.mark.slow

TAP, NOTICE = 'data-handler="saved"', "One-tap approval is unavailable"


def with_budget(*handlers):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=handlers)))
    assistant.grant("20")
    return assistant


def another_buyer(shop, email="bo@example.com"):
    assistant = Assistant.of(shop, email)
    assistant.grant("20")
    return assistant


def reject_next_charge(shop, status, body):
    shop.provider().fault("error_before", kind="charge", status=status, body=json.dumps(body))


def tap(assistant):
    return assistant.tab(assistant.new_cart(), saved=True).pay()


def offers_tap(assistant):
    return TAP in assistant.tab(assistant.new_cart(), saved=True).text


def break_taps(shop):
    """An Adyen account needs no change."""
    if shop.handler == "braintree":
        shop.provider().configure(three_d_secure=False, vault_needs_cvv=True)
    elif shop.handler == "stripe":
        error = {"type": "invalid_request_error", "code": "capability_not_active"}
        reject_next_charge(shop, 400, {"error": error})


@pytest.mark.extended
@pytest.mark.parametrize("handler", ["adyen", "braintree", "stripe"])
def test_the_buyer_pays_in_the_form_and_others_start_there(stripe, handler):
    ada = with_budget(handler)
    shop, bo, cart = ada.shop, another_buyer(ada.shop), ada.cart()
    cy, failures = another_buyer(shop, "cy@example.com"), 1 if handler == "adyen" else 2
    break_taps(shop)
    tab, opened_earlier = ada.tab(cart, saved=True), bo.tab(bo.cart(), saved=True)

    text = tab.go(tab.pay()["url"])

    assert NOTICE in text
    assert f'data-handler="{handler}"' in text
    assert "method=saved" not in text
    assert NOTICE in tab.go(tab.link)
    assert not PAY_ON_PAGE[handler](tab, "succeed")["error"]
    assert charges(shop) == [1500, 1500, 1500, 3000]
    assert ada.connection.consents.get().mandate.status == "active"
    assert offers_tap(cy) == (handler != "adyen")  # one card's failure proves little
    break_taps(shop)
    assert NOTICE in opened_earlier.go(opened_earlier.pay(email="bo@example.com")["url"])
    assert not offers_tap(cy)
    assert "one tap" not in bo.tab(bo.new_cart(), signed_in=False).text
    assert Operation.objects.filter(merchant=shop.id, status="failed").count() == failures


@pytest.mark.extended
def test_the_budget_still_pays_and_the_merchant_brings_the_tap_back(stripe):
    ada = with_budget("adyen")
    shop = ada.shop

    tap(ada)

    assert ada.pay_saved(ada.new_cart(1))["status"] == "completed"
    shop.provider().configure(skips_cvc=True)
    assert not offers_tap(ada)
    fields = {"merchant_id": shop.id, "handler": "adyen", "actor": "system:test"}
    set_provider(**fields, values={}, update=True, confirmed=True, now=timezone.now())
    assert offers_tap(ada)
    assert not tap(ada)["error"]
    assert charges(shop) == [1500, 1500, 3000]


@pytest.mark.extended
def test_the_tap_is_tried_again_later_and_other_shops_keep_it(stripe, monkeypatch):
    ada = with_budget("adyen")
    rivals_buyer = another_buyer(stocked(open_shop("rival", handlers=("adyen",))))
    tap(ada)
    assert offers_tap(rivals_buyer)
    assert not offers_tap(ada)

    monkeypatch.setattr(rejected_taps, "RETRY_AFTER", timedelta(0))

    assert offers_tap(ada)


def test_a_card_type_that_the_account_rejects_stops_only_its_owner(stripe):
    ada = with_budget("adyen")
    bo = another_buyer(ada.shop)
    reject_next_charge(ada.shop, 500, {"errorCode": "905_1", "errorType": "configuration"})

    assert tap(ada)["url"]

    assert (offers_tap(ada), offers_tap(bo)) == (False, True)


@pytest.mark.extended
def test_a_rejection_that_a_look_up_finds_counts_too(stripe):
    ada = with_budget("braintree")
    break_taps(ada.shop)
    ada.shop.provider().fault("drop_after", kind="charge")
    tap(ada)

    look_up_unknown(ada.shop)

    assert not offers_tap(ada)


def test_the_form_is_shown_if_the_saved_cards_check_cannot_start(stripe):
    ada = with_budget("braintree")
    cart = ada.cart()
    ada.shop.provider().fault("error_before", kind="read", status=403)

    assert 'data-handler="braintree"' in ada.tab(cart, saved=True).text


class TestAnAgent:
    def test_with_a_stored_adyen_card_can_retry_once_the_account_is_fixed(self, stripe):
        shop, key = open_shop("acme", handlers=("adyen",)), new_key()
        card = shop.provider().act("store_card", shopper="ada")["token"]
        checkout = shop.checkout(provider_customers={"adyen": "ada"})

        response = shop.complete(checkout, key, card)

        assert (response.status, response.json()["code"]) == (502, "payment_handler_misconfigured")
        assert "security code" in response.json()["detail"]
        shop.provider().configure(skips_cvc=True)
        assert shop.complete(checkout, key, card).status == 200
        assert charges(shop) == [3500]

    def test_cannot_blame_the_account_for_a_new_card_without_a_code(self, stripe):
        shop = open_shop("acme", handlers=("adyen",))
        reject_next_charge(shop, 422, {"errorCode": "14_029", "errorType": "validation"})

        assert shop.complete(shop.checkout(), new_key(), shop.token()).status == 402

    @pytest.mark.sample("braintree-payment_method_unusable")
    @pytest.mark.parametrize(
        ("handler", "code"),
        [("adyen", "payment_handler_misconfigured"), ("braintree", "payment_method_unusable")],
    )
    def test_with_a_budget_is_told_of_the_setup(self, stripe, handler, code):
        ada = with_budget(handler)
        break_taps(ada.shop)
        for _ in range(3):
            if handler == "adyen":
                body = {"errorCode": "14_029", "errorType": "validation"}
                reject_next_charge(ada.shop, 422, body)
            result = ada.pay_saved(ada.new_cart(1))

        assert code_of(result) == code
        assert "account requires a security code" in result["error"]["message"]
        call_command("deliver_outbox", "--once")
        status = "active" if handler == "adyen" else "suspended"  # Braintree asks the bank first
        assert ada.connection.consents.get().mandate.status == status
