"""Strict request serializers: no type coercion, no unknown fields, and no floats."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any, ClassVar

from django.core.exceptions import ValidationError
from django.core.validators import URLValidator
from django.utils.dateparse import parse_datetime
from django.utils.encoding import iri_to_uri
from django.utils.functional import cached_property
from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers
from rest_framework.fields import empty, get_error_detail

from orders.api.validation.card_data import has_card_data
from orders.base.emails import validate_email
from orders.checkouts.create_checkout import DEFAULT_LIFETIME, MAX_LIFETIME
from orders.core.charge_details import SAVED
from orders.core.events import FOR_MERCHANTS
from orders.currencies import MAX_AMOUNT, is_currency
from orders.handlers.base import PAYMENT_METHODS
from orders.handlers.registry import capabilities_of, known_handlers
from orders.models import Consent

MOST_METADATA = 50
MAX_TOKEN_LENGTH = 200_000  # each handler has its own limit within this one
ORDER_LINE_FIELDS = {"amount_total", "amount_tax", "quantity_shipped", "quantity_refunded"}
NO_OBJECT = {"non_field_errors": ["Must be an object."]}


class Messages:
    """The error messages that all fields share."""

    default_error_messages: ClassVar[dict[str, Any]] = {
        "required": "This field is required.",
        "null": "Must not be null.",
        "blank": "Must not be empty.",
        "max_length": "Must be at most {max_length} characters.",
        "min_value": "Must be {min_value} or more.",
        "max_value": "Must be {max_value} or less.",
    }


OF_LISTS = {
    **Messages.default_error_messages,
    "not_a_list": "Must be a list.",
    "empty": "Must not be empty.",
    "max_length": "Must have at most {max_length} items.",
}


class Integer(Messages, serializers.IntegerField):
    """A JSON integer. Strings, floats and booleans are rejected."""

    expected = "Must be an integer."

    def __init__(self, *, least: int, most: int, **options: Any) -> None:
        super().__init__(min_value=least, max_value=most, **options)

    def to_internal_value(self, data: Any) -> int:
        if type(data) is not int:
            raise serializers.ValidationError(self.expected)
        return super().to_internal_value(data)


class Amount(Integer):
    """Money in the minor unit of its currency."""

    expected = "Must be an integer, in the currency's minor unit: 1500 is 15.00 USD."

    def __init__(self, *, least: int = 0, **options: Any) -> None:
        super().__init__(least=least, most=MAX_AMOUNT, **options)


class Seconds(Integer):
    expected = "Must be an integer, in seconds."


class Choice(Messages, serializers.ChoiceField):
    def __init__(self, choices: Sequence[str], **options: Any) -> None:
        message = f"Must be one of: {', '.join(choices)}."
        super().__init__(choices, error_messages={"invalid_choice": message}, **options)


class Truth(Messages, serializers.BooleanField):
    """A JSON boolean. Strings and numbers are rejected."""

    def to_internal_value(self, data: Any) -> bool:
        if not isinstance(data, bool):
            raise serializers.ValidationError("Must be true or false.")
        return data


class Text(Messages, serializers.CharField):
    """A JSON string, which is not trimmed. Numbers and booleans are rejected."""

    def __init__(self, *, most: int = 500, **options: Any) -> None:
        super().__init__(max_length=most, trim_whitespace=False, **options)
        self._max_length = most

    def run_validators(self, value: str) -> None:
        """Skip DRF's slow checks for length, NUL and surrogates if they cannot fail."""
        if len(value) > self._max_length or not value.isprintable():
            super().run_validators(value)

    def to_internal_value(self, data: Any) -> str:
        if not isinstance(data, str):
            raise serializers.ValidationError("Must be a string.")
        return super().to_internal_value(data)


class Matching(Text):
    """A string that matches a pattern."""

    def __init__(self, pattern: str, message: str, **options: Any) -> None:
        self._pattern, self._message = re.compile(pattern), message
        super().__init__(**options)

    def to_internal_value(self, data: Any) -> str:
        text = super().to_internal_value(data)
        if not self._pattern.fullmatch(text):
            raise serializers.ValidationError(self._message)
        return text


@extend_schema_field({"type": "string", "pattern": "^[a-z]{3}$", "examples": ["usd"]})
class Currency(Text):
    """A lower-case ISO 4217 code."""

    def to_internal_value(self, data: Any) -> str:
        code = super().to_internal_value(data)
        if not is_currency(code):
            raise serializers.ValidationError("Must be a lower-case ISO 4217 code, such as usd.")
        return code


@extend_schema_field({"type": "object", "additionalProperties": {"type": "string"}})
class Metadata(Messages, serializers.Field[Any, Any, Any, Any]):
    """Stripe's limits: 50 keys of up to 40 characters, with values of up to 500."""

    max_key_length = 40

    def to_internal_value(self, data: Any) -> dict[str, str]:
        if not isinstance(data, dict):
            raise serializers.ValidationError("Must be an object.")
        if len(data) > MOST_METADATA:
            raise serializers.ValidationError(f"Must have at most {MOST_METADATA} keys.")
        most = self.max_key_length
        for name, value in data.items():
            if not isinstance(value, str) or len(value) > 500 or not 1 <= len(name) <= most:
                raise serializers.ValidationError(
                    f"{name[:40]!r}: keys must be 1 to {most} characters, and values must be"
                    " strings of at most 500 characters."
                )
        return data

    def to_representation(self, value: Any) -> Any:
        return value


@extend_schema_field({"type": "string", "format": "idn-email"})
class Email(Messages, serializers.CharField):
    """An email address."""

    default_error_messages = {"invalid": "Must be an email address, such as ada@example.com."}

    def to_internal_value(self, data: Any) -> str:
        address = super().to_internal_value(data)
        try:
            validate_email(address)
        except ValidationError:
            self.fail("invalid")
        return address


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


class ReturnUrl(Text):
    """An absolute URL that a browser can be redirected to."""

    def to_internal_value(self, data: Any) -> str:
        url = super().to_internal_value(data)
        message = "Must be an absolute https:// or http:// URL."
        URLValidator(schemes=["https", "http"], message=message)(url)
        return iri_to_uri(url)


@extend_schema_field({"type": "string", "format": "date-time"})
class Time(Text):
    """An RFC 3339 time with an offset."""

    def run_validation(self, data: Any = serializers.empty) -> Any:
        """Return the time in UTC, after the checks for text."""
        text = super().run_validation(data)
        if text is None:
            return None
        try:
            moment: datetime | None = parse_datetime(text.upper())
            if moment and moment.tzinfo:
                return moment.astimezone(UTC)
        except (ValueError, OverflowError):
            pass
        raise serializers.ValidationError(
            "Must be an RFC 3339 time with an offset, such as 2027-01-31T23:59:59Z."
        )


class Members(Messages, serializers.Serializer[Any]):
    """An object that rejects unknown fields."""

    def to_internal_value(self, data: Any) -> Any:
        if not isinstance(data, dict):
            raise serializers.ValidationError(NO_OBJECT)
        known = self._input_fields
        if unknown := [name for name in data if name not in known]:
            raise serializers.ValidationError({name: ["Unknown field."] for name in unknown})
        values: dict[str, Any] = {}
        errors: dict[str, Any] = {}
        for name, (field, is_optional, check) in known.items():
            if is_optional and name not in data:  # DRF's own loop raises an exception for each
                continue
            try:
                value = field.run_validation(data.get(name, empty))
                values[field.source] = check(value) if check else value
            except serializers.ValidationError as error:
                errors[name] = error.detail
            except ValidationError as error:
                errors[name] = get_error_detail(error)
        if errors:
            raise serializers.ValidationError(errors)
        return values

    def run_validators(self, value: Any) -> None:
        if self.validators:  # DRF would first collect the defaults of read-only fields
            super().run_validators(value)

    @cached_property
    def _input_fields(self) -> dict[str, tuple[Any, bool, Callable[[Any], Any] | None]]:
        """Each writable field, whether it stays absent if it is not sent, and its own check."""
        return {
            name: (
                field,
                not field.required and field.default is empty,
                getattr(self, f"validate_{name}", None),
            )
            for name, field in self.fields.items()
            if not field.read_only
        }


class Buyer(Members):
    """The buyer's contact details."""

    email = Email(required=False, max_length=254)
    name = Text(required=False, most=200)
    phone = Text(required=False, most=40)


class Address(Members):
    """A shipping address."""

    name = Text(required=False, most=200)
    line1 = Text(most=200)
    line2 = Text(required=False, most=200, allow_blank=True)
    city = Text(required=False, most=100)
    state = Text(required=False, most=100)
    postal_code = Text(required=False, most=20)
    country = Matching(r"[A-Z]{2}", "Must be an ISO 3166-1 alpha-2 code, such as US.", most=2)
    phone = Text(required=False, most=40)


class ItemOptions(Metadata):
    """A line's options. Their names can be as long as a store's."""

    max_key_length = 200


class LineItem(Members):
    """An item being purchased. `unit_amount` is in the currency's minor unit."""

    sku = Text(required=False, most=100)
    name = Text(required=False, most=200)
    options = ItemOptions(required=False, help_text="The product's options, such as its size.")
    quantity = Integer(least=1, most=1_000_000)
    unit_amount = Amount()
    amount_subtotal = Amount(
        read_only=True,
        help_text="Present if a store's rounding makes it differ from quantity times unit_amount.",
    )
    amount_total = Amount(
        read_only=True, help_text="Orders only. The line as paid: after discounts, including tax."
    )
    amount_tax = Amount(read_only=True, help_text="Orders only. The tax in amount_total.")
    quantity_shipped = Integer(read_only=True, least=0, most=1_000_000, help_text="Orders only.")
    quantity_refunded = Integer(read_only=True, least=0, most=1_000_000, help_text="Orders only.")
    quantity_released = Integer(
        read_only=True, least=1, most=1_000_000, help_text="Orders only. Present if not captured."
    )
    quantity_returned = Integer(
        read_only=True,
        least=1,
        most=1_000_000,
        help_text="Orders only. Present if refunded after shipping.",
    )

    def to_internal_value(self, data: Any) -> Any:
        """Ignore what an order adds to its lines, so that a client can send them again."""
        if isinstance(data, dict) and data.keys() >= ORDER_LINE_FIELDS:
            added = {*ORDER_LINE_FIELDS, "quantity_released", "quantity_returned"}
            data = {name: value for name, value in data.items() if name not in added}
        return super().to_internal_value(data)


class CheckoutInput(Members):
    """Parameters for creating a checkout session."""

    currency = Currency()
    line_items = LineItem(  # type: ignore[call-arg]
        many=True, allow_empty=False, max_length=500, error_messages=OF_LISTS
    )
    shipping_amount = Amount(required=False, default=0)
    tax_amount = Amount(required=False, default=0)
    discount_amount = Amount(required=False, default=0)
    buyer = Buyer(required=False, default=dict)
    shipping_address = Address(required=False, allow_null=True, default=None)
    capture = Choice(["automatic", "manual"], required=False, default="automatic")
    expires_in = Seconds(required=False, default=DEFAULT_LIFETIME, least=1, most=MAX_LIFETIME)
    metadata = Metadata(required=False, default=dict)
    provider_customers = ProviderCustomers(required=False)


class PaymentInput(Members):
    """The payment method to charge."""

    handler = Text(most=40, help_text="A provider, or `saved` for the buyer's saved method.")
    # Google Pay delivers a gateway token as JSON text.
    token = Matching(
        r"(?s)[\x21-\x7e]{1,255}|\s*\{.*\}\s*",
        "Must be up to 255 visible ASCII characters, or a wallet's token as JSON text.",
        most=MAX_TOKEN_LENGTH,
    )
    method = Choice(PAYMENT_METHODS, required=False)
    return_url = ReturnUrl(required=False, most=2000)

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


class CompleteInput(Members):
    """Parameters for completing a checkout. `payment` is required unless the total is zero."""

    payment = PaymentInput(required=False)
    mandate = Text(required=False, most=40)
    expected_amount_total = Amount(required=False)
    buyer = Buyer(required=False)
    repeat_of = Text(
        required=False,
        most=200,
        help_text="To buy the same items again: the id of the latest such checkout or order.",
    )


class WebhookEndpointInput(Members):
    """Parameters for creating a webhook endpoint. Omit `events` to receive all event types."""

    url = Text(most=2000)
    events = serializers.ListField(
        child=Choice(FOR_MERCHANTS),
        required=False,
        default=list,
        max_length=20,
        error_messages=OF_LISTS,
    )


class RedeliverInput(Members):
    """Parameters for resending events. `since` is an RFC 3339 timestamp with an offset."""

    since = Text(most=40)


class NothingInput(Members):
    """An empty object."""


def validated(form: type[Members], body: Any) -> dict[str, Any]:
    """Return the body's validated fields. Raises DRF's `ValidationError` (`invalid_request`)."""
    if body is None:  # DRF would treat it as a null field
        raise serializers.ValidationError(NO_OBJECT)
    values: dict[str, Any] = _serializer(form).run_validation(body)
    return values


@lru_cache
def _serializer(form: type[Members]) -> Members:
    """Share one serializer among all requests, because creating one copies all its fields."""
    return form()
