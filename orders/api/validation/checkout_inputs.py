"""Request bodies for creating and completing a checkout."""

from __future__ import annotations

import re
from typing import Any

from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers

from orders.accounting.line_items import own_taxes
from orders.api.validation.card_data import has_card_data
from orders.api.validation.inputs import (
    LIST_MESSAGES,
    Amount,
    Choice,
    Currency,
    Email,
    Integer,
    Matching,
    Metadata,
    ReturnUrl,
    Seconds,
    StrictSerializer,
    Text,
)
from orders.base.geography.countries import UNKNOWN_COUNTRY, country_code
from orders.base.text import MAX_NOTE_LENGTH, plain_lines
from orders.base.typed_text import plain_contact
from orders.checkouts.create_checkout import DEFAULT_LIFETIME, MAX_LIFETIME
from orders.core.charge_details import SAVED
from orders.handlers.declarations import PAYMENT_METHODS
from orders.handlers.registry import capabilities_of, known_handlers
from orders.models import Consent
from orders.stores.quotes import PERCENTAGE

MAX_TOKEN_LENGTH = 200_000  # each handler has its own limit within this one
ORDER_LINE_FIELDS = {"amount_total", "amount_tax", "quantity_shipped", "quantity_refunded"}


@extend_schema_field({"type": "object", "additionalProperties": {"type": "string"}})
class ProviderCustomers(Metadata):
    """A customer id for each payment handler."""

    def to_internal_value(self, data: Any) -> dict[str, str]:
        customers = super().to_internal_value(data)
        for handler, customer in customers.items():
            if handler not in known_handlers():
                raise serializers.ValidationError(
                    f"{handler!r} is not a handler. Use one of: {', '.join(known_handlers())}."
                )
            if not re.fullmatch(r"[\x21-\x7e]{1,255}", customer):
                raise serializers.ValidationError(
                    f"{handler!r}: the customer id must be 1 to 255 visible ASCII characters."
                )
            # With it, a plain token could charge the saved method outside the buyer's budget.
            if Consent.objects.filter(customer=customer, handler=handler).exists():
                raise serializers.ValidationError(
                    f"{handler!r}: this customer holds a method that a buyer saved for an"
                    " assistant. Only that assistant can use it."
                )
        return customers


class Buyer(StrictSerializer):
    """The buyer's contact details."""

    email = Email(required=False, max_length=254)
    name = Text(required=False, max_length=200)
    phone = Text(required=False, max_length=40)

    def validate(self, attrs: dict[str, Any]) -> dict[str, str]:
        return {name: text for name, text in plain_contact(attrs).items() if text}


def address_part(max_length: int) -> Text:
    return Text(required=False, max_length=max_length, allow_blank=True, allow_null=True)


class Address(StrictSerializer):
    """A shipping address. A null or empty field counts as absent, and responses have no nulls."""

    name = address_part(200)
    line1 = Text(max_length=200)
    line2 = address_part(200)
    city = address_part(100)
    state = address_part(100)
    postal_code = address_part(20)
    country = Text(
        max_length=100, help_text="An ISO 3166-1 code or a name. Responses have the alpha-2 code."
    )
    phone = address_part(40)
    company = address_part(200)

    def validate_country(self, country: str) -> str:
        if code := country_code(country):
            return code
        raise serializers.ValidationError(UNKNOWN_COUNTRY)

    def validate(self, attrs: dict[str, Any]) -> dict[str, str]:
        """Keep an empty `line2`, which clients expect to read back."""
        fields = plain_contact(attrs).items()
        return {name: text for name, text in fields if text or (name, text) == ("line2", "")}


class ItemOptions(Metadata):
    """A line's options. Their names can be as long as a store's."""

    max_key_length = 200


class LineItem(StrictSerializer):
    """An item being purchased. `unit_amount` is in the currency's minor unit."""

    sku = Text(required=False, max_length=100)
    name = Text(required=False, max_length=200)
    options = ItemOptions(required=False, help_text="The product's options, such as its size.")
    shop_sku = Text(
        required=False,
        max_length=100,
        help_text="The SKU that the merchant picks by, if it differs from sku.",
    )
    quantity = Integer(min_value=1, max_value=1_000_000)
    unit_amount = Amount()
    tax_amount = Amount(
        required=False,
        help_text="The tax on the whole line, if your server sets the prices. What the lines leave"
        " of the checkout's tax_amount is the shipping's.",
    )
    tax_rate = Matching(
        PERCENTAGE,
        "Must be a percentage as text, such as 19 or 7.25.",
        required=False,
        max_length=10,
        help_text="The percentage of tax_amount, for receipts and tax reports.",
    )
    amount_subtotal = Amount(
        read_only=True,
        help_text="Present if a store's rounding makes it differ from quantity times unit_amount.",
    )
    amount_total = Amount(
        read_only=True, help_text="Orders only. The line as paid: after discounts, including tax."
    )
    amount_tax = Amount(read_only=True, help_text="Orders only. The tax in amount_total.")
    quantity_shipped = Integer(
        read_only=True, min_value=0, max_value=1_000_000, help_text="Orders only."
    )
    quantity_refunded = Integer(
        read_only=True, min_value=0, max_value=1_000_000, help_text="Orders only."
    )
    quantity_released = Integer(
        read_only=True,
        min_value=1,
        max_value=1_000_000,
        help_text="Orders only. Present if not captured.",
    )
    quantity_returned = Integer(
        read_only=True,
        min_value=1,
        max_value=1_000_000,
        help_text="Orders only. Present if refunded after shipping.",
    )
    quantity_restocked = Integer(
        read_only=True,
        min_value=1,
        max_value=1_000_000_000,
        help_text="Orders only. Present if units, or their replacements, were restocked.",
    )

    def to_internal_value(self, data: Any) -> Any:
        """Ignore the order-only fields, so that a client can send an order's lines again."""
        if isinstance(data, dict) and data.keys() >= ORDER_LINE_FIELDS:
            added = {
                *ORDER_LINE_FIELDS,
                "quantity_released",
                "quantity_returned",
                "quantity_restocked",
            }
            data = {name: value for name, value in data.items() if name not in added}
        return super().to_internal_value(data)

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if "tax_rate" in attrs and "tax_amount" not in attrs:
            raise serializers.ValidationError({"tax_amount": ["Required with tax_rate."]})
        return attrs


def locale_field() -> Text:
    return Text(
        required=False,
        allow_blank=True,
        allow_null=True,
        help_text="The language of the buyer's pages and emails, as a BCP 47 tag such as `de-AT`."
        " Without a translation, they are in the browser's language or in English.",
    )


class Note(Text):
    def __init__(self) -> None:
        super().__init__(
            required=False,
            allow_blank=True,
            allow_null=True,
            max_length=MAX_NOTE_LENGTH,
            help_text="The buyer's words to the shop, such as a gift message. Null removes them.",
        )

    def to_internal_value(self, data: Any) -> str:
        return plain_lines(super().to_internal_value(data))


class SuccessUrl(ReturnUrl):
    """Stays as it was sent, because encoding it would hide its placeholder."""

    def __init__(self) -> None:
        super().__init__(
            required=False,
            max_length=2000,
            help_text="Where the buyer goes after paying at `buyer_url`. `{CHECKOUT_SESSION_ID}`"
            " in it becomes the checkout's id. Only for a merchant's key.",
        )

    def to_internal_value(self, data: Any) -> str:
        super().to_internal_value(data)
        return str(data)


class CheckoutInput(StrictSerializer):
    """Parameters for creating a checkout session."""

    currency = Currency()
    line_items = LineItem(  # type: ignore[call-arg]
        many=True, allow_empty=False, max_length=500, error_messages=LIST_MESSAGES
    )
    shipping_amount = Amount(required=False, default=0)
    tax_amount = Amount(required=False, default=0)
    discount_amount = Amount(required=False, default=0)
    buyer = Buyer(required=False, default=dict)
    shipping_address = Address(required=False, allow_null=True, default=None)
    capture = Choice(["automatic", "manual"], required=False, default="automatic")
    expires_in = Seconds(
        required=False, default=DEFAULT_LIFETIME, min_value=1, max_value=MAX_LIFETIME
    )
    metadata = Metadata(required=False, default=dict)
    provider_customers = ProviderCustomers(required=False)
    note = Note()
    locale = locale_field()
    success_url = SuccessUrl()

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        """Without shipping, the lines may leave only their rounding."""
        if taxes := own_taxes(attrs["line_items"]):
            rest = attrs["tax_amount"] - sum(taxes)
            if rest < 0 or (rest > len(taxes) and not attrs["shipping_amount"]):
                message = f"Must be the lines' tax of {sum(taxes)}, plus any tax on shipping."
                raise serializers.ValidationError({"tax_amount": [message]})
        return attrs


class PaymentInput(StrictSerializer):
    """The payment method to charge."""

    handler = Text(max_length=40, help_text="A provider, or `saved` for the buyer's saved method.")
    # Google Pay delivers a gateway token as JSON text.
    token = Matching(
        r"(?s)[\x21-\x7e]{1,255}|\s*\{.*\}\s*",
        "Must be up to 255 visible ASCII characters, or a wallet's token as JSON text.",
        max_length=MAX_TOKEN_LENGTH,
        help_text="Required unless the handler is `saved`.",
    )
    method = Choice(PAYMENT_METHODS, required=False)
    return_url = ReturnUrl(required=False, max_length=2000)

    def to_internal_value(self, data: Any) -> Any:
        """A saved method has no token, and no other field applies to it."""
        if isinstance(data, dict) and data.get("handler") == SAVED:
            return {"handler": SAVED, "token": ""}
        return super().to_internal_value(data)

    def validate_token(self, token: str) -> str:
        if has_card_data(token):
            raise serializers.ValidationError("Must be a provider's token, not raw card data.")
        return token

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        limit = capabilities_of(attrs["handler"]).max_token_length
        if len(attrs["token"]) > limit:
            raise serializers.ValidationError({"token": [f"Must be at most {limit} characters."]})
        return attrs


class CompleteInput(StrictSerializer):
    """Parameters for completing a checkout. `payment` is required unless the total is zero."""

    payment = PaymentInput(required=False)
    mandate = Text(required=False, max_length=40)
    expected_amount_total = Amount(required=False)
    buyer = Buyer(required=False)
    repeat_of = Text(
        required=False,
        max_length=200,
        help_text="To buy the same items again: the id of the latest such checkout or order.",
    )
