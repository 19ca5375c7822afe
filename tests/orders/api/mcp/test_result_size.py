"""The bytes that a model reads in an ordinary errand."""

import json
import re

import pytest

from orders.models import Merchant, Product, TaxRate
from tests.protocols.guests import Chat, tab_of
from tests.support.buyers.budgets import pay_at_stripe
from tests.support.buyers.buyer import ADDRESS as US_ADDRESS
from tests.support.shops.clothes_shop import DELIVERY, stock_clothes
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow

CEILING = 6_800
CARD = {"handler": "stripe", "token": "pm_card_visa"}


@pytest.mark.sample("US-agent")
@pytest.mark.parametrize("payer", ["agent", "guest"])
@pytest.mark.parametrize("country", ["DE", "US"])
def test_an_errand_stays_under_its_ceiling(acme, country, payer):
    stock_clothes(acme)
    delivery, texts = DELIVERY, []
    if country == "US":
        Merchant.objects.filter(id=acme.id).update(currency="usd")
        TaxRate.objects.filter(merchant=acme.id).update(country="US", included_in_prices=False)
        delivery = DELIVERY | {"shipping_address": US_ADDRESS}
    chat = Chat(acme, acme.keys["agent"] if payer == "agent" else None)

    def call(tool, **arguments):
        result = chat.send(tool, **arguments).json()["result"]
        assert not result["isError"], result
        texts.append(result["content"][0]["text"])
        return result["structuredContent"]

    call("find_products", q="shirt")
    cart = call("create_checkout", line_items=items(**{"SHIRT-Navy-M": 2}))
    named = {"checkout_id": cart["checkout_id"]}
    cart = call("update_checkout", **named, **delivery)
    if payer == "agent":
        total = cart["amount_total"]
        paid = call("complete_checkout", **named, payment=CARD, expected_amount_total=total)
    else:
        pay_at_stripe(tab_of(acme, cart | {"id": cart["checkout_id"]}), "succeed")
        paid = call("get_checkout", **named)
    call("get_order", order_id=paid["order_id"])

    sizes = [len(text.encode()) for text in texts]
    assert sum(sizes) < CEILING, sizes
    assert max(len(json.loads(text)["next_step"]) for text in texts) < 500
    for net in ("1261", "2521", "336") if country == "DE" else ():
        assert not re.search(f":{net}[,}}]", "".join(texts))


def test_variants_list_only_their_differences(acme):
    stock_clothes(acme)
    Product.objects.filter(merchant=acme.id, sku="SHIRT-Navy-L").update(unit_amount=1700)
    Product.objects.filter(merchant=acme.id, sku="SHIRT-Navy-S").update(options={})
    Product.objects.filter(merchant=acme.id, sku="SHIRT-Navy-XL").update(options={})
    result = Chat(acme).send("find_products").json()["result"]

    products = {product["name"]: product for product in result["structuredContent"]["data"]}

    shirt, mug = products["Pocket shirt"], products["Stoneware mug"]
    variants = {variant.pop("sku"): variant for variant in shirt["variants"]}
    assert (len(products), len(variants), "unit_amount" in shirt) == (4, 8, False)
    assert variants["SHIRT-Navy-L"]["unit_amount"] == 1700
    assert variants["SHIRT-Navy-XL"] == {
        "name": "Pocket shirt - Navy / XL",
        "unit_amount": 1500,
        "stock": 0,
    }
    assert (mug["sku"], mug["regular_amount"], mug["stock"]) == ("MUG", 1800, 2)
    assert len(result["_meta"]["sarvex/full"]["data"]) == 11
