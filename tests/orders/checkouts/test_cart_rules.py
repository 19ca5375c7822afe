"""Unit tests of stock, code limits and discount allocation."""

import pytest

from orders.accounting.paid_amounts import paid_amounts
from orders.checkouts.limited_codes import use_counts
from orders.checkouts.pricing import shortages
from orders.models import CheckoutSession
from orders.stores.quotes import AppliedDiscount, Quote, QuotedLine


@pytest.mark.parametrize(("stock", "short_lines"), [(6, []), (5, [2]), (3, [1, 2]), (0, [0, 1, 2])])
def test_variants_that_share_their_stock_are_counted_together(stock, short_lines):
    fields = {"name": "Tee", "quantity": 2, "unit_amount": 100, "subtotal": 200, "stock_sku": "TEE"}
    lines = tuple(QuotedLine(sku=size, **fields) for size in "SML")

    messages = shortages(Quote(currency="usd", lines=lines), {lines[0].held_as: stock})

    assert [message.field for message in messages] == [
        f"line_items.{index}.quantity" for index in short_lines
    ]


@pytest.mark.parametrize(
    ("uses", "buyer_uses", "counts"), [(None, None, []), (0, None, [0]), (3, 0, [3, 0])]
)
def test_a_code_without_uses_left_is_still_limited(uses, buyer_uses, counts):
    code = AppliedDiscount(code="A", amount=1, id="1", uses_left=uses, buyer_uses_left=buyer_uses)
    quote = Quote(currency="usd", lines=(), discounts=(code,))

    assert list(use_counts(quote, email="ada@example.com").values()) == counts


@pytest.mark.parametrize(
    ("discount", "parts"), [(400, [(660, 60), (500, 0)]), (1200, [(0, 0), (360, 60)])]
)
def test_a_discount_covers_the_items_and_then_the_shipping(discount, parts):
    checkout = CheckoutSession(
        currency="usd",
        line_items=[{"quantity": 1, "unit_amount": 1000}],
        shipping_amount=500,
        tax_amount=60,
        discount_amount=discount,
        amount_total=1560 - discount,
    )

    assert paid_amounts(checkout).parts == parts
