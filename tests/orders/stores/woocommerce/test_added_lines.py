"""An item that is added in wp-admin lacks its tax, and at first is not in the total."""

from dataclasses import replace

import pytest

from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync.added_lines import needs_recalculation
from orders.stores.woocommerce.refunds.refund_lines import is_same_product
from tests.orders.stores.woocommerce.samples import quoted_order, write_paid


@pytest.mark.parametrize(
    ("tax_status", "is_in_total", "expected"),
    [("taxable", True, True), ("none", True, False), ("none", False, True)],
)
def test_an_untaxed_line_needs_recalculation(woo, store, tax_status, is_in_total, expected):
    woo.add_tax_rate("10")
    order, login = quoted_order(store, {"MUG": 1}), woo.credentials()
    record = woo.order(write_paid(store, order).id)
    product = woo.add_product("CAP", "9.00", tax_status=tax_status)
    added = {"id": 999, "product_id": product, "total": "9.00", "taxes": []}
    record["line_items"].append(record["line_items"][0] | added)
    record["total"] = f"{order.total / 100 + 9 * is_in_total:.2f}"
    client = Client(login["url"], key=login["consumer_key"], secret=login["consumer_secret"])

    assert needs_recalculation(client, order, record) is expected


@pytest.mark.parametrize(
    ("variation", "slug", "shown", "expected"),
    [(7, "m", "Medium", True), (0, "m", "M", True), (8, "m", "M", False), (7, "l", "L", False)],
)
def test_a_change_to_the_catalogue_is_no_swap(store, variation, slug, shown, expected):
    order = quoted_order(store, {"MUG": 1})
    order.quote.reference["products"][0] = {"product_id": 5, "variation_id": 7}
    order = replace(order, line_items=[{"sku": "MUG", "options": {"Size": "M"}}])
    size = {"key": "pa_size", "value": slug, "display_key": "Size", "display_value": shown}
    line = {"product_id": 5, "variation_id": variation, "meta_data": [size]}

    assert is_same_product(order, 0, line) is expected
