"""A quote keeps the store's listed prices and its tax by rate."""

import pytest

from tests.orders.accounting.test_price_rows import checkout_of, table
from tests.orders.stores.woocommerce.samples import quoted_order

pytestmark = pytest.mark.slow


def test_prices_with_tax_at_two_rates(woo, store):
    woo.configure(prices_include_tax=True)
    woo.add_tax_rate("20")
    woo.add_tax_rate("5", tax_class="reduced-rate")
    woo.edit_product("MUG", price="9.99")
    woo.add_product("TEA", "10.50", tax_class="reduced-rate")
    woo.add_coupon("ten", "10")
    option = woo.add_shipping("Post", "5.00")

    quote = quoted_order(
        store, {"MUG": 3, "TEA": 1}, shipping_option=option, discount_codes=("ten",)
    ).quote

    assert table(checkout_of(quote)).startswith(
        "9.99 × 3 = 29.97, 10.50 × 1 = 10.50, Discount (ten) -4.05, Shipping (Post) 6.00,"
        " Total 42.42, Includes tax"
    )
    assert [(line.rate, line.base) for line in quote.tax_lines] == [("20", 2748), ("5", 899)]


def test_prices_with_tax_on_top(woo, store):
    woo.add_tax_rate("10")
    woo.edit_product("MUG", price="10.00")
    option = woo.add_shipping("Post", "5.00", taxable=False)

    quote = quoted_order(store, {"MUG": 3}, shipping_option=option).quote

    assert table(checkout_of(quote)) == (
        "10.00 × 3 = 30.00, Shipping (Post) 5.00, Tax 3.00, Total 38.00"
    )
    assert [(line.rate, line.base, line.amount) for line in quote.tax_lines] == [("10", 3000, 300)]
