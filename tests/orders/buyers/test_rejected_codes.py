"""A budget does not pay the full price for two mugs (30.00 USD) that were meant to be half off."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import DiscountCode, Store
from tests.orders.buyers.test_budgets import charges, code_of
from tests.orders.checkouts.test_code_uses import add_code
from tests.orders.stores.woocommerce.test_required_fields import connect
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart, stop_calling

pytestmark = pytest.mark.slow


@pytest.fixture
def assistant(acme):
    assistant = Assistant.of(stocked(acme))
    assistant.grant("100.00")
    add_code(acme, "HALF")
    return assistant


def expire(shop):
    DiscountCode.objects.filter(merchant=shop.id).update(expires_at=timezone.now() - timedelta(1))


def use_up(shop):
    assert shop.complete(open_cart(shop, discount_codes=["HALF"]), new_key()).status == 200


@pytest.mark.extended("removed")
@pytest.mark.fast("corrected")
@pytest.mark.parametrize(
    ("codes", "total"), [(["HALF"], 1500), ([], 3000)], ids=["corrected", "removed"]
)
def test_a_mistyped_code_stops_the_budget_until_it_is_changed(assistant, codes, total):
    cart, key = assistant.cart(discount_codes=["HLAF"]), new_key()

    refused = assistant.pay_saved(cart, key)

    assert (code_of(refused), charges(assistant.shop)) == ("buyer_required", [1500])
    assert "'HLAF' was not applied" in refused["error"]["message"]
    assert "Correct or remove the code, or ask the buyer to pay" in refused["error"]["message"]
    assert "update_checkout" in refused["next_step"]
    assistant.call("update_checkout", checkout_id=cart, discount_codes=codes)
    assert assistant.pay_saved(cart, key)["order"]["amount_total"] == total


@pytest.mark.sample("arguments1")
@pytest.mark.parametrize(
    "arguments", [{"expected_amount_total": 3000}, {"buyer": {"email": EMAIL}}]
)
def test_naming_the_total_or_an_email_does_not_accept_the_full_price(assistant, arguments):
    cart = assistant.cart(discount_codes=["HLAF"])
    assistant.call("update_checkout", checkout_id=cart, remove=["buyer"])

    refused = assistant.pay_saved(cart, **arguments)

    assert code_of(refused) == "buyer_required"
    assert "HLAF" in refused["error"]["message"]


@pytest.mark.extended
@pytest.mark.parametrize("end", [expire, use_up])
def test_a_code_that_ends_after_pricing_stops_the_budget(assistant, end):
    cart = assistant.cart(discount_codes=["HALF"])
    end(assistant.shop)
    before = charges(assistant.shop)

    refused = assistant.pay_saved(cart)

    assert code_of(refused) == "buyer_required"
    assistant.call("update_checkout", checkout_id=cart)
    assert code_of(assistant.pay_saved(cart)) == "buyer_required"
    assert charges(assistant.shop) == before


@pytest.mark.extended
def test_a_code_that_a_store_has_rejected_is_not_paid_while_it_is_down(alone, assistant, woo):
    woo.add_product("CUP", "15.00")
    woo.add_coupon("half", "15.00", minimum_amount="25.00")
    connect(assistant.shop, woo)
    stop_calling(Store.objects.filter(merchant=assistant.shop.id))
    cart = assistant.create(items(CUP=2), shipping_address=ADDRESS, discount_codes=["HALF"])
    woo.edit_product("CUP", price="10.00")

    assert code_of(assistant.pay_saved(cart)) == "buyer_required"
    woo.down()
    assert code_of(assistant.pay_saved(cart)) == "store_unavailable"


def test_the_buyer_is_told_why_and_can_pay_with_one_tap(assistant):
    tab = assistant.tab(assistant.cart(discount_codes=["HLAF"]), saved=True)

    assert "A discount code was not applied." in tab.text
    assert not tab.pay()["error"]
    assert charges(assistant.shop) == [1500, 3000]


def test_an_agent_with_its_own_token_pays_the_total_that_it_was_given(acme):
    cart = open_cart(stocked(acme), discount_codes=["HLAF"])

    assert acme.complete(cart, new_key()).json()["amount_total"] == 3000
