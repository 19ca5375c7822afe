"""Negative fees that WooCommerce taxes differently in a cart and in an order."""

from decimal import Decimal

import pytest

from orders.models import StoreOrder
from orders.stores.sender import sync_due
from tests.orders.stores.woocommerce.fee_shop import buy, connected
from tests.orders.stores.woocommerce.samples import (
    ADDRESS,
    BUYER,
    net_tax,
    quoted_order,
    write_paid,
)

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def rates(woo, store):
    woo.add_tax_rate("19", name="Full")
    woo.add_tax_rate("7", name="Reduced", tax_class="reduced-rate")
    woo.add_shipping("Post", "5.00", taxable=False)


@pytest.mark.parametrize("is_inclusive", [False, True])
@pytest.mark.parametrize(("after_tax", "classes"), [(True, ["0"]), (False, ["reduced-rate", ""])])
def test_the_order_has_the_carts_tax(woo, store, after_tax, classes, is_inclusive):
    woo.configure(prices_include_tax=is_inclusive)
    woo.add_product("TEA", "9.99", tax_class="reduced-rate")
    woo.add_coupon("save", "15")
    woo.add_fee("Cool box", "4.00", "reduced-rate")
    woo.add_fee("Voucher", "-10.00", after_tax=after_tax)
    # An authorised order is corrected twice.
    order = quoted_order(store, {"TEA": 1, "MUG": 2}, discount_codes=("save",), is_paid=False)

    assert write_paid(store, order).total == order.total

    [copy] = woo.orders()
    assert [fee["name"] for fee in copy["fee_lines"]] == ["Cool box"]
    assert [line["tax_class"] for line in copy["line_items"][2:]] == classes
    assert net_tax(woo) == {tax.name: Decimal(tax.amount) / 100 for tax in order.quote.tax_lines}


@pytest.mark.parametrize("is_strict", [False, True])
def test_a_download_is_still_completed(woo, store, is_strict):
    woo.configure(rejects_unknown_products=is_strict)
    woo.add_product("PDF", "20.00", virtual=True, downloadable=True)
    woo.add_fee("Voucher", "-10.00", after_tax=True)

    stored = write_paid(store, quoted_order(store, {"PDF": 1}))

    assert (stored.status, stored.total, stored.tax) == ("shipped", 1380, 380)


def test_a_credit_does_not_stand_in_for_a_removed_unit(woo, store):
    woo.add_fee("Voucher", "-10.00", after_tax=True)
    order = quoted_order(store)
    stored = write_paid(store, order)
    mugs, _ = woo.order(stored.id)["line_items"]

    woo.edit_order(stored.id, line_items=[{"id": mugs["id"], "quantity": 1, "total": "15.00"}])

    edited = store.read_lines(order, store.read_order(order.order_id, stored.id))
    assert edited.edits.removed == {0: 1}


def test_refunds_reverse_all_of_the_tax(alone, acme, woo):
    woo.add_fee("Voucher", "-10.00", after_tax=True)
    with connected(acme, woo.credentials()):
        _, order_id = buy(acme, buyer=BUYER, shipping_address=ADDRESS)
        for body, tax in (({"line_items": [{"index": 0, "quantity": 1}]}, "2.85"), ({}, "0")):
            assert acme.order_action(order_id, "refund", body).status == 200
            sync_due()
            assert StoreOrder.objects.get(order=order_id).state == "synced"
            assert net_tax(woo) == {"Full": Decimal(tax)}
