"""A connected assistant's cart gets the cheapest delivery, whichever the shop lists first."""

import pytest

from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.orders.stores.woocommerce.test_required_fields import shop as shop
from tests.support.buyers.budgets import Assistant
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def test_the_cheapest_applies_until_an_option_is_chosen(shop, woo):
    def update(**changes):
        return assistant.call("update_checkout", checkout_id=checkout_id, **changes)

    woo.add_shipping("Economy", "3.00")
    assistant = Assistant.of(shop)
    checkout_id = assistant.cart(shipping_address=ADDRESS, buyer=BUYER)
    cart = assistant.call("get_checkout", checkout_id=checkout_id)
    woo.add_shipping("Slow", "1.00")

    assert (cart["shipping_amount"], update()["shipping_amount"]) == (300, 100)
    update(shipping_option=cart["shipping_option"])
    assert update()["shipping_amount"] == 300
    cheapest = update(remove=["shipping_option"])
    order = assistant.complete(checkout_id, new_key())["order"]
    assert (cheapest["shipping_amount"], order["amount_total"]) == (100, cheapest["amount_total"])


def test_a_flat_rate_for_collection_is_not_chosen_unasked(shop, woo):
    for name in ("Collect in store", "Selbstabholung", "Point Relais", "Parcel locker"):
        woo.add_shipping(name, "1.00")
    assistant = Assistant.of(shop)

    checkout_id = assistant.cart(shipping_address=ADDRESS, buyer=BUYER)

    assert assistant.call("get_checkout", checkout_id=checkout_id)["shipping_amount"] == 500
