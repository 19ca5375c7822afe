"""The request and response bodies of the catalogue routes."""

from __future__ import annotations

from datetime import datetime
from decimal import Decimal
from typing import Annotated, Any, Literal

from django.utils import timezone
from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers

from orders.api.validation.checkout_inputs import Address
from orders.api.validation.inputs import (
    LIST_MESSAGES,
    Amount,
    Integer,
    Metadata,
    StrictBooleanField,
    StrictSerializer,
    Text,
    Time,
)
from orders.base.json_documents import GIVEN, OPTIONAL, Document, source
from orders.core.api_objects import documents
from orders.models import DiscountCode
from orders.stores.catalogue.code_uses import times_used
from orders.stores.catalogue.fields import MAX_DESCRIPTION_LENGTH, MAX_STOCK, MAX_TAG_LENGTH
from orders.stores.catalogue.sales import current_price, has_sale

PICKUP_ADDRESS = "Where a pickup is collected. It decides the tax, so the buyer needs no address."
RATE_DEFAULT = "A new rate follows your others. The first has true if your currency is the EEA's."


@extend_schema_field({"type": "string", "pattern": r"^[0-9]{1,3}(\.[0-9]{1,4})?$"})
class Percentage(Text):
    """A decimal string, since JSON numbers are not exact. An integer is accepted too."""

    def to_internal_value(self, data: Any) -> str:
        if type(data) not in (int, str):
            raise serializers.ValidationError('Must be a decimal string, such as "8.875".')
        return str(data)


@extend_schema_field({"type": "object", "additionalProperties": {"type": "string"}})
class Options(Metadata):
    """A variant's value for each option, such as Size and M."""


def _optional_text(max_length: int) -> Text:
    return Text(required=False, allow_blank=True, max_length=max_length)


class ProductFields(StrictSerializer):
    name = Text(required=False, max_length=200)
    unit_amount = Amount(
        required=False, help_text="A new price ends a running sale, unless you also set the sale."
    )
    regular_amount = Amount(required=False, help_text="The price outside a sale, which continues.")
    sale_amount = Amount(required=False, allow_null=True, help_text="Null ends the sale.")
    sale_starts_at = Time(required=False, allow_null=True, max_length=40)
    sale_ends_at = Time(required=False, allow_null=True, max_length=40)
    stock = Integer(required=False, allow_null=True, min_value=0, max_value=MAX_STOCK)
    description = _optional_text(MAX_DESCRIPTION_LENGTH)
    image_url = _optional_text(2000)
    active = StrictBooleanField(required=False, source="is_active")
    hidden = StrictBooleanField(required=False, source="is_hidden")
    requires_shipping = StrictBooleanField(required=False)
    taxable = StrictBooleanField(required=False)
    tax_class = _optional_text(100)
    group = _optional_text(100)
    options = Options(required=False)
    category = _optional_text(500)
    url = _optional_text(2000)
    brand = _optional_text(200)
    gtin = _optional_text(20)
    tags = serializers.ListField(
        child=Text(max_length=MAX_TAG_LENGTH), required=False, error_messages=LIST_MESSAGES
    )


class ProductChangeInput(ProductFields):
    """Fields of a product. Set `stock` to null for unlimited stock."""

    expected_stock = Integer(
        required=False,
        allow_null=True,
        min_value=-MAX_STOCK,
        max_value=MAX_STOCK,
        help_text="The `stock` that you last read. If it has changed, nothing is saved.",
    )
    stock_change = Integer(
        required=False,
        min_value=-MAX_STOCK,
        max_value=MAX_STOCK,
        help_text="Added to the stock, instead of `stock`. Send an Idempotency-Key with it.",
    )


class ProductInput(ProductFields):
    """Parameters for creating a product. Omit `stock` for unlimited stock."""

    sku = Text(max_length=100)
    name = Text(max_length=200)
    unit_amount = Amount()


class ShippingOptionChangeInput(StrictSerializer):
    """Fields of a shipping option."""

    name = Text(required=False, max_length=200)
    amount = Amount(required=False)
    description = _optional_text(MAX_DESCRIPTION_LENGTH)
    countries = serializers.ListField(
        child=Text(max_length=100), required=False, max_length=300, error_messages=LIST_MESSAGES
    )
    free_from = Amount(required=False, allow_null=True)
    states = serializers.ListField(
        child=Text(max_length=100), required=False, max_length=300, error_messages=LIST_MESSAGES
    )
    pickup = StrictBooleanField(required=False)
    address = Address(required=False, allow_null=True, help_text=PICKUP_ADDRESS)


class ShippingOptionInput(ShippingOptionChangeInput):
    """Parameters for creating a shipping option. Omit `countries` to ship everywhere."""

    name = Text(max_length=200)
    amount = Amount()


class TaxRateChangeInput(StrictSerializer):
    """Fields of a tax rate."""

    country = Text(required=False, max_length=100)
    state = _optional_text(100)
    tax_class = _optional_text(100)
    percentage = Percentage(required=False, max_length=8)
    applies_to_shipping = StrictBooleanField(
        required=False, help_text=f"{RATE_DEFAULT} In the EEA, the default is always true."
    )
    included_in_prices = StrictBooleanField(required=False, help_text=RATE_DEFAULT)


class TaxRateInput(TaxRateChangeInput):
    """Parameters for creating a tax rate. Omit `state` for the whole country."""

    country = Text(max_length=100)
    percentage = Percentage(max_length=8)


class DiscountCodeChangeInput(StrictSerializer):
    """Fields of a discount code."""

    code = Text(required=False, max_length=50)
    percent_off = Percentage(required=False, allow_null=True, max_length=8)
    amount_off = Amount(required=False, allow_null=True, min_value=1)
    minimum_subtotal = Amount(required=False, allow_null=True)
    expires_at = Time(required=False, allow_null=True, max_length=40)
    max_uses = Integer(required=False, allow_null=True, min_value=1, max_value=MAX_STOCK)
    combinable = StrictBooleanField(required=False, help_text="False for a new code if omitted.")


class DiscountCodeInput(DiscountCodeChangeInput):
    """Parameters for creating a discount code. Set either a percentage or an amount."""

    code = Text(max_length=50)


def _decimal(value: Decimal | None) -> str | None:
    return None if value is None else f"{value.normalize():f}"


def _of_sale(name: str) -> Any:
    return source(lambda row: getattr(row, name) if has_sale(row, timezone.now()) else None)


def _times_used(code: DiscountCode) -> int:
    return 0 if code._state.adding else times_used([code])[code.id]


RequiresShipping = Annotated[bool, "False for a download or a service."]
Group = Annotated[str, "The same for all variants of one product. Empty if it has none."]
OptionValues = Annotated[dict[str, str], "This variant's value for each option, such as its size."]
TaxClass = Annotated[str, "A class of the catalogue, such as reduced. Empty for the standard rate."]
PageUrl = Annotated[str, "The product's page in the merchant's shop."]


class ListedProductDocument(Document):
    """A product that the merchant's store sells."""

    page_fields = {
        "near": Annotated[bool, "True if no match was found, and these products only resemble `q`."]
    }

    object: Literal["listed_product"]
    sku: str
    name: str
    description: str
    image_url: str
    currency: str
    unit_amount: Annotated[int, "The listed price, in minor units."]
    regular_amount: Annotated[int, "Present during a sale: the price outside it."] = OPTIONAL
    stock: Annotated[int | None, "How many can be bought now. Null if unlimited."] = GIVEN
    requires_shipping: RequiresShipping
    taxable: bool
    tax_class: TaxClass
    group: Group
    group_title: Annotated[str, "Present with a `group`: the product's own name."] = OPTIONAL
    options: OptionValues
    category: str
    url: PageUrl
    brand: str
    gtin: str


class ProductDocument(Document):
    """A product of the built-in catalogue."""

    object: Literal["product"]
    sku: str
    name: str
    description: str
    image_url: str
    currency: str = source("merchant.currency")
    unit_amount: Annotated[int, "The price that a buyer pays now."] = source(
        lambda product: current_price(product, timezone.now())
    )
    regular_amount: Annotated[int, "The price outside a sale."] = source("unit_amount")
    sale_amount: Annotated[int | None, "Null unless a sale is running or to come."] = _of_sale(
        "sale_amount"
    )
    sale_starts_at: datetime | None = _of_sale("sale_starts_at")
    sale_ends_at: datetime | None = _of_sale("sale_ends_at")
    stock: Annotated[int | None, "Unsold items, including those being paid for. Null if unlimited."]
    active: Annotated[bool, "Whether it is for sale. Its tax class needs a rate too."] = source(
        "is_active"
    )
    hidden: Annotated[bool, "Whether agents need its SKU to find it."] = source("is_hidden")
    requires_shipping: RequiresShipping
    taxable: bool
    tax_class: TaxClass
    group: Group
    options: OptionValues
    category: str
    url: PageUrl
    brand: str
    gtin: str
    tags: Annotated[list[str], "Further words that find the product in a search."]


class ShippingOptionDocument(Document):
    """A flat shipping price."""

    object: Literal["shipping_option"]
    id: str
    name: str
    description: str
    currency: str = source("merchant.currency")
    amount: int
    countries: Annotated[list[str], "Empty if it ships to every country."]
    free_from: Annotated[int | None, "The subtotal, after discounts, from which it is free."]
    states: Annotated[list[str], "In these states it replaces the country's delivery options."]
    pickup: Annotated[bool, "Whether the buyer collects the items. It is never the default."]
    address: Annotated[documents.Address | None, PICKUP_ADDRESS]


class TaxRateDocument(Document):
    """The tax for shipping addresses in a country or state."""

    object: Literal["tax_rate"]
    id: str
    country: str
    state: Annotated[str, "Empty for the whole country. A state's rate replaces its country's."]
    tax_class: TaxClass
    percentage: str = source(lambda rate: _decimal(rate.percentage))
    applies_to_shipping: bool
    included_in_prices: bool


class DiscountCodeDocument(Document):
    """A percentage or an amount off the subtotal."""

    object: Literal["discount_code"]
    id: str
    code: Annotated[str, "In upper case. Buyers can enter it in any case."]
    percent_off: str | None = source(lambda code: _decimal(code.percent_off))
    currency: str = source("merchant.currency")
    amount_off: int | None
    minimum_subtotal: int | None
    expires_at: datetime | None
    max_uses: Annotated[int | None, "How many orders can use it. Null if unlimited."]
    times_used: Annotated[int, "Includes payments in progress."] = source(_times_used)
    combinable: Annotated[bool, "Whether a checkout can have other codes too."]


class DeletedCatalogueEntryDocument(Document):
    """A deleted product, shipping option, tax rate or discount code."""

    object: str = GIVEN
    id: Annotated[str, "The entry's id, or the product's SKU."] = GIVEN
    deleted: Literal[True]
