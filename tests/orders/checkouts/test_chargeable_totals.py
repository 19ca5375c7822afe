"""A cart says so if no provider can charge its total."""

import pytest

from orders.api.mcp import advice
from orders.checkouts import chargeable_totals
from orders.checkouts.chargeable_totals import total_message
from orders.models import DiscountCode, ShippingOption
from orders.stores.quotes import Quote
from tests.protocols.acp import Acp
from tests.protocols.models import Model
from tests.protocols.ucp import Ucp, cart
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.stores import add_product, change_cart, create_cart, items, open_cart

pytestmark = pytest.mark.slow

TEXT = (
    "The total of 0.30 USD is below the smallest possible payment, 0.50 USD. Add an item, or"
    " remove a discount code."
)


@pytest.fixture
def shop(acme):
    add_product(acme)
    add_public_keys(acme)
    DiscountCode.objects.create(merchant_id=acme.id, code="GIFT", amount_off=2970)
    return acme


def test_every_entry_point_explains_the_remainder_of_a_voucher(shop):
    rest = create_cart(shop, discount_codes=["GIFT"]).json()
    acp = Acp(shop).create(discounts={"codes": ["GIFT"]}).json()
    ucp = Ucp.of(shop).create(cart(codes=["GIFT"])).json()
    tab = Tab(shop, rest["id"])

    assert [(m["code"], m["message"]) for m in rest["messages"]] == [("total_not_chargeable", TEXT)]
    assert (acp["status"], acp["messages"][0]["content"]) == ("not_ready_for_payment", TEXT)
    assert (ucp["status"], ucp["messages"][0]["content"]) == ("incomplete", TEXT)
    next_step = Model(shop).call("get_checkout", checkout_id=rest["id"])["next_step"]
    assert (next_step.startswith(advice.NOT_READY), "`buyer_url`" in next_step) == (True, False)
    assert TEXT in tab.go(rest["buyer_url"])
    assert not tab.can_pay
    for mugs in (1, 3):  # free, and above the minimum
        assert change_cart(shop, rest["id"], line_items=items(MUG=mugs)).json()["messages"] == []


def test_the_buyer_can_add_the_shipping_that_makes_it_chargeable(shop):
    ShippingOption.objects.create(merchant_id=shop.id, name="Post", amount=500)
    tab = Tab(shop, open_cart(shop, discount_codes=["GIFT"]))

    tab.enter_address()

    assert tab.can_pay


def test_warns_if_only_another_provider_can_charge_it(shop, monkeypatch):
    monkeypatch.setattr(chargeable_totals, "offered_handlers", lambda _: ["paypal", "stripe"])
    text = "The total of 0.30 USD is outside the limits of Stripe. Pay with PayPal, or change it."

    rest = create_cart(shop, discount_codes=["GIFT"]).json()
    acp = Acp(shop).create(discounts={"codes": ["GIFT"]}).json()
    ucp = Ucp.of(shop).create(cart(codes=["GIFT"])).json()

    assert [(m["type"], m["message"]) for m in rest["messages"]] == [("warning", text)]
    assert (acp["status"], acp["messages"][0]["content"]) == ("ready_for_payment", text)
    assert (ucp["status"], ucp["messages"][0]["content"]) == ("ready_for_complete", text)


def test_applies_the_limits_of_the_providers_on_offer(acme, monkeypatch, settings):
    path = "tests.orders.handlers.examplepay.minimal.ExamplePay"
    settings.PAYMENT_HANDLERS = settings.PAYMENT_HANDLERS | {"third_party": path}
    for handlers, total, currency, expected in [
        (["paypal"], 30, "usd", None),
        ([], 30, "usd", None),
        (["stripe"], 50, "usd", None),
        (["paypal"], 100_050, "huf", "multiple of 1.00 HUF"),
        (["braintree"], 200_000_000, "inr", None),
        (["third_party"], 200_000_000, "usd", "above the largest"),
    ]:
        monkeypatch.setattr(chargeable_totals, "offered_handlers", lambda _, names=handlers: names)
        error = total_message(acme.id, Quote(currency=currency, lines=(), shipping_amount=total))

        assert expected in error.message if expected else error is None
