"""Violations of the constraints on catalogue entries."""

from __future__ import annotations

from functools import partial

from orders.models import (
    DeletedProduct,
    DiscountCode,
    FeedId,
    Product,
    PublishedFeed,
    ShippingOption,
    TaxRate,
)
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant

VALID = {
    DeletedProduct: {"sku": "TEE-M"},
    FeedId: {"published": "short", "sku": "long"},
    PublishedFeed: {"platform": "google"},
    Product: {"sku": "TEE-M", "name": "T-shirt", "unit_amount": 1500},
    ShippingOption: {"name": "Standard", "amount": 500},
    TaxRate: {"country": "US", "percentage": 5},
    DiscountCode: {"code": "TEN", "percent_off": 10},
}


def write(kind, times=1, **values):
    merchant = a_merchant()
    kind.objects.bulk_create(kind(merchant=merchant, **VALID[kind] | values) for _ in range(times))


def write_two_spellings():
    merchant = a_merchant()
    for code in ("BIN", "B\u0130N"):
        DiscountCode.objects.create(merchant=merchant, code=code, percent_off=10)


VIOLATIONS = [
    Violation(rule, f"{kind.__name__} with {values}", partial(write, kind, **values))
    for rule, kind, values in [
        ("one_sku_per_feed_id", FeedId, {"times": 2}),
        ("one_deletion_per_sku", DeletedProduct, {"times": 2}),
        ("one_feed_per_platform", PublishedFeed, {"times": 2}),
        ("one_product_per_sku", Product, {"times": 2}),
        ("product_prices_are_not_negative", Product, {"unit_amount": -1}),
        ("sale_prices_are_not_negative", Product, {"sale_amount": -1}),
        ("shipping_amounts_are_not_negative", ShippingOption, {"amount": -1}),
        ("shipping_amounts_are_not_negative", ShippingOption, {"free_from": -1}),
        ("one_tax_rate_per_region", TaxRate, {"times": 2}),
        ("tax_rates_are_percentages", TaxRate, {"percentage": 101}),
        ("one_discount_per_code", DiscountCode, {"times": 2}),
        ("discounts_are_a_percentage_or_an_amount", DiscountCode, {"amount_off": 1}),
        ("discounts_are_a_percentage_or_an_amount", DiscountCode, {"percent_off": None}),
        ("discounts_are_in_range", DiscountCode, {"percent_off": 101}),
        ("discounts_are_in_range", DiscountCode, {"percent_off": None, "amount_off": 0}),
    ]
]
VIOLATIONS.append(Violation("one_discount_per_folded_code", "two spellings", write_two_spellings))
