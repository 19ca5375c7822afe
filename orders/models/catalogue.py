"""The built-in catalogue. Amounts are in minor units of the merchant's currency."""

from __future__ import annotations

from typing import Any
from uuid import uuid4

import uuid6
from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models
from django.db.models import Q

from orders.base.discount_codes import fold_code
from orders.models.merchants import Merchant, merchant_foreign_key


def new_shipping_option_id() -> str:
    return f"shp_{uuid6.uuid7().hex}"


def new_tax_rate_id() -> str:
    return f"txr_{uuid6.uuid7().hex}"


def new_discount_code_id() -> str:
    return f"dsc_{uuid6.uuid7().hex}"


class Product(models.Model):
    """An item for sale. Lock several products in the order of their SKUs."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("products")
    # Byte order, which is also the order of Python's `sorted`.
    sku = models.CharField(max_length=100, db_collation="C")
    name = models.CharField(max_length=200)
    description = models.TextField(blank=True, default="")
    image_url = models.CharField(max_length=2000, blank=True, default="")
    # The regular price. Buyers pay `orders.stores.catalogue.sales.current_price`.
    unit_amount = models.BigIntegerField()
    sale_amount = models.BigIntegerField(null=True)
    sale_starts_at = models.DateTimeField(null=True)
    sale_ends_at = models.DateTimeField(null=True)  # the first moment at the regular price
    # Unsold items, including those under a `StockHold`; null if stock is not tracked. It is
    # negative if a payment succeeded for items that were gone by then.
    stock = models.BigIntegerField(null=True)
    # An import had no count for it, so `stock` is 0 until the merchant gives a count or an answer.
    awaits_count = models.BooleanField(default=False, db_default=False)
    # Items that test orders took since the merchant last changed `stock`. Going live returns them.
    test_sold = models.BigIntegerField(default=0, db_default=0, editable=False)
    is_active = models.BooleanField(default=True)
    # Left out of lists, searches and feeds, but found and bought by its SKU.
    is_hidden = models.BooleanField(default=False, db_default=False)
    requires_shipping = models.BooleanField(default=True, db_default=True)
    taxable = models.BooleanField(default=True, db_default=True)
    # Selects the `TaxRate`. Empty for the standard rate.
    tax_class = models.CharField(max_length=100, blank=True, default="", db_default="")
    # Variants of one product share a group, and differ in their options: {"Size": "M"}.
    group = models.CharField(max_length=100, blank=True, default="", db_default="")
    options = models.JSONField(blank=True, default=dict, db_default={})
    category = models.CharField(max_length=500, blank=True, default="", db_default="")
    # Further words that buyers search for: ["funeral", "white flowers"].
    tags = models.JSONField(blank=True, default=list, db_default=[])
    url = models.CharField(max_length=2000, blank=True, default="", db_default="")
    brand = models.CharField(max_length=200, blank=True, default="", db_default="")
    gtin = models.CharField(max_length=14, blank=True, default="", db_default="")
    # The SKU in the merchant's own shop, if several variants have shared it. Staff pick by it.
    shop_sku = models.CharField(max_length=100, blank=True, default="", db_default="")
    # Identifies the variant in the shop's later exports.
    shop_variant = models.CharField(max_length=100, blank=True, default="", db_default="")
    # The shop sells it whatever its count, so an inventory export leaves unlimited stock alone.
    always_in_stock = models.BooleanField(default=False, db_default=False)
    # The stock, and each field that was ever edited, as the last import or the creation left it.
    # See `orders.stores.catalogue.imported_values`.
    imported_values = models.JSONField(
        default=dict, db_default={"stock": "unknown"}, editable=False
    )
    # A trigger fills it, whatever is written. See `orders.stores.catalogue.search`.
    search = SearchVectorField(null=True, editable=False)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "sku"], name="one_product_per_sku"),
            models.CheckConstraint(
                condition=Q(unit_amount__gte=0), name="product_prices_are_not_negative"
            ),
            models.CheckConstraint(
                condition=Q(sale_amount__gte=0), name="sale_prices_are_not_negative"
            ),
        ]
        indexes = [
            # Every sale adds to the index's pending list, and every search reads all of that.
            GinIndex(fields=["search"], name="products_by_words", gin_pending_list_limit=512),
            models.Index(fields=["merchant"], condition=Q(stock__lt=0), name="oversold_products"),
            models.Index(
                fields=["merchant", "group"], condition=~Q(group=""), name="product_variants"
            ),
            models.Index(
                fields=["merchant", "tax_class", "requires_shipping"],
                condition=Q(is_active=True, taxable=True),
                name="taxed_products",
            ),
        ]

    def __str__(self) -> str:
        return self.sku


class DeletedProduct(models.Model):
    """A SKU that an import asks about before it creates the product again."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("deleted_products")
    sku = models.CharField(max_length=100)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "sku"], name="one_deletion_per_sku")
        ]

    def __str__(self) -> str:
        return self.sku


class ShippingOption(models.Model):
    """A flat shipping price. Empty `countries` means every country."""

    id = models.CharField(primary_key=True, max_length=40, default=new_shipping_option_id)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="shipping_options"
    )
    name = models.CharField(max_length=200)
    description = models.TextField(blank=True, default="")
    amount = models.BigIntegerField()
    countries = models.JSONField(default=list)
    # State codes of its one country. In those states it replaces the options without states.
    states = models.JSONField(default=list, db_default=[])
    # The buyer collects the items. It is never the default.
    pickup = models.BooleanField(default=False, db_default=False)
    address = models.JSONField(null=True)
    # The subtotal, after discounts, from which this option costs nothing.
    free_from = models.BigIntegerField(null=True)

    class Meta:
        constraints = [
            models.CheckConstraint(
                condition=Q(amount__gte=0, free_from__gte=0),
                name="shipping_amounts_are_not_negative",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def pickup_address(self) -> dict[str, str] | None:
        """Where the items are collected and taxed. Such an option is offered to every buyer."""
        return self.address if self.pickup else None


class TaxRate(models.Model):
    """The whole tax on a class of products at an address. A state's rate replaces its country's."""

    id = models.CharField(primary_key=True, max_length=40, default=new_tax_rate_id)
    merchant = merchant_foreign_key("tax_rates")
    country = models.CharField(max_length=2)
    state = models.CharField(max_length=3, blank=True, default="")
    # Empty for the standard rate, which also covers the classes that have a rate only elsewhere.
    tax_class = models.CharField(max_length=100, blank=True, default="", db_default="")
    percentage = models.DecimalField(max_digits=7, decimal_places=4)
    applies_to_shipping = models.BooleanField(default=False)
    included_in_prices = models.BooleanField(default=False)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "country", "state", "tax_class"], name="one_tax_rate_per_region"
            ),
            models.CheckConstraint(
                condition=Q(percentage__range=(0, 100)), name="tax_rates_are_percentages"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.region} ({self.tax_class})" if self.tax_class else self.region

    @property
    def region(self) -> str:
        return f"{self.country}-{self.state}" if self.state else self.country


class DiscountCode(models.Model):
    """A percentage or an amount off the subtotal. `code` is stored in upper case."""

    id = models.CharField(primary_key=True, max_length=40, default=new_discount_code_id)
    merchant = merchant_foreign_key("discount_codes")
    code = models.CharField(max_length=50)
    # Null for a code from 0.6.0 or earlier that folds like another. It matches only as stored.
    folded = models.TextField(null=True)  # noqa: DJ001
    percent_off = models.DecimalField(max_digits=7, decimal_places=4, null=True)
    amount_off = models.BigIntegerField(null=True)
    minimum_subtotal = models.BigIntegerField(null=True)
    expires_at = models.DateTimeField(null=True)
    max_uses = models.PositiveIntegerField(null=True)
    combinable = models.BooleanField(default=False, db_default=False)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "code"], name="one_discount_per_code"),
            models.UniqueConstraint(
                fields=["merchant", "folded"],
                condition=Q(folded__isnull=False),
                name="one_discount_per_folded_code",
            ),
            models.CheckConstraint(
                condition=Q(percent_off__isnull=True, amount_off__isnull=False)
                | Q(percent_off__isnull=False, amount_off__isnull=True),
                name="discounts_are_a_percentage_or_an_amount",
            ),
            models.CheckConstraint(
                condition=Q(percent_off__gt=0, percent_off__lte=100, amount_off__gt=0),
                name="discounts_are_in_range",
            ),
        ]

    def __str__(self) -> str:
        return self.code

    def save(self, *, update_fields: Any = None, **options: Any) -> None:
        self.folded = fold_code(self.code)
        if update_fields and "code" in update_fields:
            update_fields = [*update_fields, "folded"]
        super().save(update_fields=update_fields, **options)


class ProductImport(models.Model):
    """A previewed CSV file, and how much of it has been applied."""

    id = models.UUIDField(primary_key=True, default=uuid4)
    merchant = models.ForeignKey(Merchant, on_delete=models.PROTECT, related_name="product_imports")
    actor = models.CharField(max_length=255)
    file_name = models.CharField(max_length=255)
    # The preview's counts, questions and notes.
    summary = models.JSONField()
    # The values to write, in SKU order: see `stored_batches`. Empty once it has finished.
    rows = models.BinaryField()
    total = models.PositiveIntegerField()
    done = models.PositiveIntegerField(default=0)
    created_at = models.DateTimeField()
    finished_at = models.DateTimeField(null=True)

    def __str__(self) -> str:
        return self.file_name
