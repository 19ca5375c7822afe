"""An order has its checkout's shipping, tax and discount."""

import pytest

from orders.models import DiscountCode
from tests.orders.api.merchant_events import events_of
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, open_cart

pytestmark = pytest.mark.slow

TOTALS = {"shipping_amount": 500, "tax_amount": 240, "discount_amount": 100}


def totals(document):
    return {name: document[name] for name in TOTALS}


@pytest.mark.extended
def test_are_in_every_form_of_the_order_and_outlast_a_refund(acme, stripe):
    order = acme.complete(acme.checkout(**TOTALS), new_key()).json()

    refund = acme.order_action(order["order_id"], "refund", {"amount": 1000}).json()

    orders = [data.get("order", data) for data in events_of(acme)]
    assert len(orders) > 1
    for document in (order, refund["order"], *acme.orders(), *orders):
        assert totals(document) == TOTALS


def test_are_the_stores_if_it_set_the_prices(acme, stripe):
    add_product(acme)
    DiscountCode.objects.create(merchant_id=acme.id, code="TEN", percent_off=10)
    cart = open_cart(acme, discount_codes=["TEN"])

    order = acme.complete(cart, new_key()).json()

    assert totals(order) == {"shipping_amount": 0, "tax_amount": 0, "discount_amount": 300}
