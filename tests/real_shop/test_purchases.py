import pytest

from orders.checkouts import offers
from orders.stores.transport import time_limit
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER
from tests.protocols.models import Model
from tests.real_shop.sales import Sale
from tests.real_shop.staff import STOCK
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart


@pytest.mark.extended
def test_a_purchase_becomes_a_paid_order_and_takes_its_stock(sale, staff):
    order = sale.in_shop()

    assert (order["status"], order["total"], order["total_tax"]) == ("processing", "77.00", "7.00")
    assert sale.in_sarvex()["merchant_order_id"] == order["number"]
    assert (staff.stock("MUG"), staff.stock("TEE"), sale.row.state) == (7, 9, "synced")


def test_a_refund_is_recorded_and_restocked_once(sale, staff):
    sale.act("refund", line_items=[{"index": 0, "quantity": 1}], restock=True)
    sale.sync()

    assert [refund["total"] for refund in sale.in_shop()["refunds"]] == ["-16.50"]
    assert (staff.stock("MUG"), sale.row.state) == (8, "synced")


@pytest.mark.extended
def test_an_order_that_staff_complete_is_shipped(sale):
    sale.edit_in_shop(status="completed")

    assert sale.in_sarvex()["status"] == "shipped"


@pytest.mark.extended
def test_an_assistant_gets_the_shops_number_or_none(merchant, staff):
    model = Model(merchant)
    paid = model.complete(model.create(items(MUG=1), buyer=BUYER, shipping_address=ADDRESS), None)
    sale = Sale(merchant, staff, paid["order_id"])
    assert (paid["order"]["number"], sale.in_sarvex()["number"]) == ("", "1001")

    sale.sync()

    number = sale.in_shop()["number"]
    for name in (number, "#1001"):
        assert model.call("get_order", order_id=name, email=BUYER["email"])["number"] == number


@pytest.fixture
def socks(request, staff):
    """Return the SKU of a variation whose parent has the stock."""
    sku = new_key("socks")
    if "woo" in request.fixturenames:
        woo = request.getfixturevalue("woo")
        parent = woo.add_product("SOCKS", "", options={"Size": ["M"]}, stock=STOCK)
        woo.add_product(sku, "5.00", parent=parent, attributes={"Size": "M"})
        return sku
    sizes = [{"name": "Size", "variation": True, "options": ["M"]}]
    fields = {"name": "Socks", "type": "variable", "manage_stock": True, "stock_quantity": STOCK}
    parent = staff.rest("POST", "products", fields | {"attributes": sizes})["id"]
    fields = {"sku": sku, "regular_price": "5.00", "attributes": [{"name": "Size", "option": "M"}]}
    staff.rest("POST", f"products/{parent}/variations", fields)
    return sku


@pytest.mark.sample("False")
@pytest.mark.parametrize("is_variation", [False, True])
def test_a_slow_shops_last_units_are_not_sold_twice(
    request, merchant, staff, monkeypatch, is_variation
):
    sku = request.getfixturevalue("socks") if is_variation else "MUG"
    first, second = (
        open_cart(merchant, items(**{sku: STOCK}), buyer=buyer, shipping_address=ADDRESS)
        for buyer in (
            {"name": "Ada Lovelace", "email": "ada@example.com"},
            {"name": "Bo Lind", "email": "bo@example.com"},
        )
    )
    key = new_key()
    monkeypatch.setattr(offers, "QUOTE_TIMEOUT", 0)  # every response is too late for it

    with time_limit(0):
        assert merchant.complete(first, key).json()["code"] == "store_unavailable"
    assert merchant.orders() == []
    Sale(merchant, staff, merchant.complete(first, key).json()["order_id"]).sync()

    assert merchant.complete(second, new_key()).json()["code"] == "out_of_stock"
    assert staff.stock(sku) == 0
