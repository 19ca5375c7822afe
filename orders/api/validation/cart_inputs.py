"""Request bodies of checkouts that the store prices."""

from __future__ import annotations

from typing import Any

from rest_framework import serializers

from orders.api.validation.checkout_inputs import (
    Address,
    Buyer,
    Note,
    ProviderCustomers,
    SuccessUrl,
    address_part,
    locale_field,
)
from orders.api.validation.inputs import (
    LIST_MESSAGES,
    Choice,
    Currency,
    Integer,
    Metadata,
    Seconds,
    StrictSerializer,
    Text,
)
from orders.checkouts.create_checkout import MAX_ITEMS, MAX_LIFETIME

MAX_CODES = 10
PRICES = ("shipping_amount", "tax_amount", "discount_amount")
MERCHANT_ONLY = ("capture", "provider_customers", "success_url")


class CartItem(StrictSerializer):
    """A product of the merchant's store, and how many of it to buy."""

    sku = Text(max_length=100)
    quantity = Integer(min_value=1, max_value=1_000_000)


def _cart_items(*, required: bool) -> CartItem:
    return CartItem(  # type: ignore[call-arg]
        many=True,
        required=required,
        allow_empty=False,
        max_length=MAX_ITEMS,
        error_messages=LIST_MESSAGES,
    )


class CartAddress(Address):
    """A shipping address, or a part of one for an estimate. A blank field counts as absent."""

    line1 = address_part(200)

    def validate(self, attrs: dict[str, Any]) -> dict[str, str]:
        """Keep `line1`, which clients and stores expect in every address."""
        attrs = super().validate(attrs)
        filled = {name: value for name, value in attrs.items() if value.strip() or name == "line2"}
        return filled | {"line1": filled.get("line1", "")}


class CheckoutUpdateInput(StrictSerializer):
    """Parameters for changing a checkout session. A field replaces its old value."""

    line_items = _cart_items(required=False)
    buyer = Buyer(required=False)
    shipping_address = CartAddress(required=False, allow_null=True)
    shipping_option = Text(required=False, allow_null=True, max_length=200)
    discount_codes = serializers.ListField(
        child=Text(max_length=100),
        required=False,
        max_length=MAX_CODES,
        error_messages=LIST_MESSAGES,
    )
    note = Note()
    locale = locale_field()


class StoreCheckoutInput(CheckoutUpdateInput):
    """Parameters for creating a checkout session that the merchant's store prices."""

    line_items = _cart_items(required=True)
    currency = Currency(required=False)
    capture = Choice(["automatic", "manual"], required=False)
    expires_in = Seconds(required=False, min_value=1, max_value=MAX_LIFETIME)
    metadata = Metadata(required=False)
    provider_customers = ProviderCustomers(required=False)
    success_url = SuccessUrl()


def sets_prices(body: Any) -> bool:
    """Whether a body that is not validated yet names any amount."""
    amounts = [item for item in _line_items(body) if "unit_amount" in item]
    return bool(amounts) or (isinstance(body, dict) and any(name in body for name in PRICES))


def is_cart(body: Any) -> bool:
    """Whether a body that is not validated yet leaves the prices to the store."""
    items = _line_items(body)
    only_skus = all({"sku", "quantity"} <= item.keys() and "name" not in item for item in items)
    return bool(items) and only_skus and not sets_prices(body)


def merchant_only_fields(fields: dict[str, Any]) -> list[str]:
    """Return the names of the validated fields that an agent may not set."""
    names: list[str] = [name for name in MERCHANT_ONLY if name in fields]
    has_number = "merchant_order_id" in fields.get("metadata", {})
    return [*names, "metadata.merchant_order_id"] if has_number else names


def _line_items(body: Any) -> list[dict[str, Any]]:
    items = body.get("line_items") if isinstance(body, dict) else None
    return [item for item in items if isinstance(item, dict)] if isinstance(items, list) else []
