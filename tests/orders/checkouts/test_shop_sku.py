"""The shop's own SKU, wherever staff pick, pack or look up an item."""

import pytest
from django.urls import reverse
from django.utils import timezone

from orders.models import Merchant, Order
from orders.reports.exports import _items
from orders.search.searchable_fields import _item_terms
from orders.stores.catalogue.product_import.importer import import_products
from orders.ui.purchases.shipment_lines import ParsedLine
from orders.ui.purchases.shipment_plans import plan_parcels
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER

pytestmark = pytest.mark.slow

EXPORT = b"""Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price
clog,Clog,Size,38,CL-7,30.00
clog,,,39,CL-7,30.00"""


def test_staff_pick_and_ship_two_sizes_by_the_sku_that_they_share(acme):
    merchant, manager = Merchant.objects.get(id=acme.id), member_of(acme, "manager")
    import_products(merchant=merchant, content=EXPORT, actor="ann", now=timezone.now())
    sizes = items(**{"clog:38": 1, "clog:39": 1})
    cart = open_cart(acme, sizes, buyer=BUYER, shipping_address=ADDRESS)
    order = Order.objects.get(id=acme.complete(cart, new_key()).json()["order_id"])
    assert "CL-7 · sold as clog:39" in manager.see(reverse("pages:products") + "?search=CL-7")
    merchant.products.all().delete()

    def warnings(sku, quantity):
        row = ParsedLine(
            text="", order="", tracking_number="1", carrier="", sku=sku, quantity=quantity
        )
        return plan_parcels(order, [row], {}).warnings

    assert manager.see(f"/orders/{order.id}/packing-slip").count("CL-7") == 2
    assert "CL-7 · sold as clog:39" in manager.see(f"/orders/{order.id}")
    assert _items(order.line_items)["item_shop_skus"] == "CL-7; CL-7"
    assert "CL-7" in _item_terms(order.line_items)
    assert warnings("cl-7", 2) == warnings("clog:39", 1) == []
    assert warnings("CL-7", 1) == [
        (
            "Several items have the SKU CL-7. Enter clog:38 or clog:39."
            " “Ship anyway” ships 1 of Clog - 38."
        )
    ]
    assert "shop_sku" not in order.checkout.pricing["quote"]["lines"][0]
