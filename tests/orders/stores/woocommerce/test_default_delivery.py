"""A cart gets the store's default delivery, because a rate's price does not say what it is."""

import pytest

from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.orders.stores.woocommerce.test_required_fields import shop as shop
from tests.protocols.guests import Chat, open_to_guests
from tests.support.buyers.budgets import Assistant
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow


def guest_of(shop):
    open_to_guests(shop)
    return Chat(shop)


@pytest.mark.fast("assistant")
@pytest.mark.parametrize("client_of", [Assistant.of, guest_of], ids=["assistant", "guest"])
def test_a_free_rate_does_not_replace_the_stores_default(shop, woo, client_of):
    woo.add_shipping("Will call (warehouse)", "0.00")

    cart = client_of(shop).call(
        "create_checkout", line_items=items(MUG=2), shipping_address=ADDRESS, buyer=BUYER
    )

    assert cart["shipping_amount"] == 500


@pytest.mark.extended
def test_a_chosen_rate_stays_until_it_is_removed(shop, woo):
    def update(**changes):
        return assistant.call("update_checkout", checkout_id=checkout_id, **changes)

    woo.add_shipping("Economy", "3.00")
    assistant = Assistant.of(shop)
    checkout_id = assistant.cart(shipping_address=ADDRESS, buyer=BUYER)
    [economy] = [rate for rate in update()["shipping_options"] if rate["name"] == "Economy"]

    update(shipping_option=economy["id"])
    assert update()["shipping_amount"] == 300
    default = update(remove=["shipping_option"])
    order = assistant.complete(checkout_id, new_key())["order"]
    assert (default["shipping_amount"], order["amount_total"]) == (500, default["amount_total"])
