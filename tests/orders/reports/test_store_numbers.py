"""A store's order number and line amounts in search, exports, receipts and evidence."""

from __future__ import annotations

from io import BytesIO
from zipfile import ZipFile

import pytest

from orders.mails.receipts import receipt
from orders.models import Order
from orders.search.named_orders import orders_by_name
from orders.stores.sender import sync_due
from tests.orders.reconciliation.test_stores import connect
from tests.orders.reports import test_evidence
from tests.orders.search.test_search import found
from tests.orders.ui import test_exports
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart

pytestmark = pytest.mark.slow


@pytest.fixture
def order(acme, woo):
    """Buy three items at 10.00 including 19% tax, which is 25.21 without it."""
    woo.configure(prices_include_tax=True, order_number_prefix="WC-", tax_based_on="base")
    woo.add_tax_rate("19", country="US")
    woo.add_product("MUG", "10.00", virtual=True)
    connect(acme, woo)
    checkout_id = open_cart(acme, items(MUG=3), buyer={"name": "Ada", "email": "ada@buyer.example"})
    order_id = acme.complete(checkout_id, new_key()).json()["order_id"]
    sync_due()
    order = Order.objects.get(id=order_id)
    assert order.merchant_order_id.startswith("WC-")
    return order


@pytest.mark.extended
def test_the_number_finds_its_order(acme, order):
    number = order.merchant_order_id

    for text in (number, number.lower(), f"{number} mug"):
        assert found(text, acme) == [order.checkout_id]
    assert [row["order_id"] for row in acme.orders(q=number)] == [order.id]
    assert orders_by_name([number], merchants=[acme.id]) == {number: [order]}


@pytest.mark.extended
@pytest.mark.parametrize("file", ["orders", "money-movements"])
def test_exports_have_the_number(acme, order, file):
    [row] = test_exports.csv_rows(test_exports.download_export("finance", acme, file=file))

    assert row["merchant_order_id"] == order.merchant_order_id


def test_the_receipt_and_the_evidence_have_the_stores_number_and_prices(acme, order):
    mail = receipt(order)
    with ZipFile(BytesIO(test_evidence.download_evidence(acme, order.id))) as archive:
        page = archive.read("evidence.html").decode()

    assert mail.subject.endswith(f"order {order.merchant_order_id}")
    assert mail.context["prices"].lines[0].total == "30.00 USD"
    assert order.merchant_order_id in page
    assert "<td>10.00 USD</td><td>3</td><td>30.00 USD</td>" in page
