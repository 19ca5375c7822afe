"""An order's page and actions make no query for each line, and read no order for each refund."""

import re
from collections import Counter

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from orders.models import CheckoutSession, Order, Product
from orders.ui.forms import resend_action
from orders.ui.purchases.transactions import transactions_of
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, items, new_buyer
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, units

pytestmark = pytest.mark.slow


def buy(shop, skus, **fields):
    lines, address = items(**dict.fromkeys(skus, 3)), ADDRESS | {"line1": new_key()}
    cart = create_cart(
        shop, lines, role="merchant", shipping_address=address, buyer=new_buyer(), **fields
    )
    return shop.complete(cart.json()["id"], new_key()).json()["order_id"]


def test_products_are_read_and_restocked_together(acme):
    manager = member_of(acme, "manager")

    def product_queries(skus):
        for sku in skus:
            add_product(acme, sku)
        order_id, voided = buy(acme, skus), buy(acme, skus, capture="manual")
        acme.order_action(order_id, "ship")
        exchanges = {f"sku_{index}": skus[index - 1] for index in range(len(skus))}
        quantities = {f"quantity_{index}": "1" for index in range(len(skus))}
        refund = {"line_items": units(*[1] * len(skus)), "restock": True}
        with CaptureQueriesContext(connection) as queries:
            acme.order_action(voided, "void")
            acme.order_action(order_id, "refund", refund)
            manager.do(f"/orders/{order_id}/parcels/1/resend", **exchanges, **quantities)
        assert len(acme.order(order_id)["shipments"]) == 2
        return sum('"orders_product"' in query["sql"] for query in queries)

    assert product_queries(["A", "B"]) == product_queries(["C", "D", "E", "F"])
    assert set(Product.objects.filter(merchant=acme.id).values_list("stock", flat=True)) == {8}


def test_an_exchange_offers_variants_before_the_first_other_products(acme, monkeypatch):
    monkeypatch.setattr(resend_action, "MAX_PRODUCTS", 3)
    for sku in "ABCDEFZ":
        add_product(acme, sku)
    add_product(acme, "DEAR", price=9000)
    products = Product.objects.filter(merchant=acme.id)
    products.filter(sku__in=["A", "Z", "DEAR"]).update(group="mugs")
    products.filter(sku="C").update(tax_class="reduced")
    acme.order_action(order_id := buy(acme, "AB"), "ship")

    page = member_of(acme, "manager").see(f"/orders/{order_id}/parcels/1/resend")

    selects = re.findall('<select name="sku_.*?</select>', page, re.DOTALL)
    offered = [re.findall(r'<option value="(\w+)"', select) for select in selects]
    assert offered == [["Z", "B", "D"], ["A", "D", "E"]]


def test_the_page_reads_the_order_no_more_often_after_refunds(acme, stripe, monkeypatch):
    order_id, manager, reads = acme.bought(), member_of(acme, "manager"), Counter()
    from_db = Order.from_db

    def count_reads(label):
        def read(_, *arguments, **options):
            reads[label] += 1
            return from_db(*arguments, **options)

        with monkeypatch.context() as patch:
            patch.setattr(Order, "from_db", classmethod(read))
            manager.see(f"/orders/{order_id}")

    acme.refund_again(order_id, {"amount": 100})
    count_reads("before")
    acme.refund_again(order_id, {"amount": 200})
    acme.refund_in_dashboard(stripe, order_id, 300)
    acme.post_events(stripe, "refund.created")
    count_reads("after")

    assert reads["after"] == reads["before"] > 0


def test_the_page_survives_an_order_that_is_created_between_its_queries(acme):
    checkout, statuses = CheckoutSession.objects.get(id=acme.checkout()), []

    def pay_after_the_first(execute, *arguments):
        result = execute(*arguments)
        statuses[:] = statuses or at_once(lambda: acme.complete(checkout.id, "buy").status)
        return result

    with connection.execute_wrapper(pay_after_the_first):
        assert transactions_of(checkout, None) == []

    assert statuses == [200]
