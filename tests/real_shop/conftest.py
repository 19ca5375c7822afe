import os

import pytest
from django.utils import timezone

from orders.models import Store
from orders.stores.connect import set_store
from tests.real_shop.sales import sell
from tests.real_shop.staff import STOCK, Staff, fill_simulator, variable
from tests.support.shops.shop import new_key
from tests.support.shops.stores import stop_calling

TEST_SHOP_URL = os.environ.get("TEST_SHOP_URL")
collect_ignore = [] if TEST_SHOP_URL else ["in_browser"]


@pytest.fixture(scope="session")
def real_shop():
    staff = Staff(TEST_SHOP_URL, variable("TEST_SHOP_KEY"), variable("TEST_SHOP_SECRET"))
    staff.replace_rates()
    return staff


@pytest.fixture
def staff(request):
    """Return the staff of a shop with full stock. A real shop keeps earlier tests' orders."""
    if TEST_SHOP_URL:
        staff = request.getfixturevalue("real_shop")
        staff.replace_products()
        return staff
    woo = request.getfixturevalue("woo")
    fill_simulator(woo)
    return Staff(**woo.credentials())


@pytest.fixture
def more_goods(request, staff):
    """Add a cap at 9.00, and a polo at 20.00 in the sizes M and L."""
    sizes, counted = ["M", "L"], {"manage_stock": True, "stock_quantity": STOCK}
    if not TEST_SHOP_URL:
        woo = request.getfixturevalue("woo")
        woo.add_product("CAP", "9.00", name="Cap", stock=STOCK)
        parent = woo.add_product("POLO", "", name="Polo", type="variable")
        for size in sizes:
            fields = {"name": f"Polo - {size}", "attributes": {"Size": size}, "stock": STOCK}
            woo.add_product(f"POLO-{size}", "20.00", parent=parent, **fields)
        return
    attribute = {"name": "Size", "options": sizes, "variation": True}
    polo = {"sku": "POLO", "name": "Polo", "type": "variable", "attributes": [attribute]}
    cap = {"sku": "CAP", "name": "Cap", "regular_price": "9.00", **counted}
    _, parent = staff.replace("products", [cap, polo], sku="CAP,POLO")
    for size in sizes:
        fields = {"sku": f"POLO-{size}", "attributes": [{"name": "Size", "option": size}]}
        variation = {"regular_price": "20.00", **fields, **counted}
        staff.rest("POST", f"products/{parent['id']}/variations", variation)


@pytest.fixture
def coupon(request, staff):
    """Return a new code for 10% off."""
    code = new_key("c").lower()[:20]
    if TEST_SHOP_URL:
        staff.rest("POST", "coupons", {"code": code, "discount_type": "percent", "amount": "10"})
    else:
        request.getfixturevalue("woo").add_coupon(code, "10")
    return code


@pytest.fixture
def merchant(acme, staff):
    """Connect `acme` to the shop."""
    options, now = staff.credentials, timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    yield acme
    stop_calling(Store.objects.filter(merchant=acme.id))


@pytest.fixture
def sale(merchant, staff):
    return sell(merchant, staff)
