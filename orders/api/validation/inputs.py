"""Strict fields for all request bodies: no type coercion, no unknown fields, and no floats."""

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

from orders.base.emails import validate_email
from orders.currencies import MAX_AMOUNT, is_currency

MAX_METADATA_KEYS = 50
UNKNOWN_FIELD = "Unknown field."
NOT_AN_OBJECT = {"non_field_errors": ["Must be an object."]}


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


LIST_MESSAGES = {
    **Messages.default_error_messages,
    "not_a_list": "Must be a list.",
    "empty": "Must not be empty.",
    "max_length": "Must have at most {max_length} items.",
}


class Integer(Messages, serializers.IntegerField):
    """A JSON integer. Strings, floats and booleans are rejected."""

    expected = "Must be an integer."

    def __init__(self, *, min_value: int, max_value: int, **options: Any) -> None:
        super().__init__(min_value=min_value, max_value=max_value, **options)

    def to_internal_value(self, data: Any) -> int:
        if type(data) is not int:
            raise serializers.ValidationError(self.expected)
        return super().to_internal_value(data)


class Amount(Integer):
    """Money in the minor unit of its currency."""

    expected = "Must be an integer, in the currency's minor unit: 1500 is 15.00 USD."

    def __init__(self, *, min_value: int = 0, **options: Any) -> None:
        super().__init__(min_value=min_value, max_value=MAX_AMOUNT, **options)


class Seconds(Integer):
    expected = "Must be an integer, in seconds."


class Choice(Messages, serializers.ChoiceField):
    def __init__(self, choices: Sequence[str], **options: Any) -> None:
        message = f"Must be one of: {', '.join(choices)}."
        super().__init__(choices, error_messages={"invalid_choice": message}, **options)


class StrictBooleanField(Messages, serializers.BooleanField):
    """A JSON boolean. Strings and numbers are rejected."""

    def to_internal_value(self, data: Any) -> bool:
        if not isinstance(data, bool):
            raise serializers.ValidationError("Must be true or false.")
        return data


class Text(Messages, serializers.CharField):
    """A JSON string, which is not trimmed. Numbers and booleans are rejected."""

    def __init__(self, *, max_length: int = 500, **options: Any) -> None:
        super().__init__(max_length=max_length, trim_whitespace=False, **options)
        self._max_length = max_length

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
        if len(data) > MAX_METADATA_KEYS:
            raise serializers.ValidationError(f"Must have at most {MAX_METADATA_KEYS} keys.")
        limit = self.max_key_length
        for name, value in data.items():
            if not isinstance(value, str) or len(value) > 500 or not 1 <= len(name) <= limit:
                raise serializers.ValidationError(
                    f"{name[:40]!r}: keys must be 1 to {limit} characters, and values must be"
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
        email = super().to_internal_value(data)
        try:
            validate_email(email)
        except ValidationError:
            self.fail("invalid")
        return email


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
            parsed: datetime | None = parse_datetime(text.upper())
            if parsed and parsed.tzinfo:
                return parsed.astimezone(UTC)
        except ValueError, OverflowError:
            pass
        raise serializers.ValidationError(
            "Must be an RFC 3339 time with an offset, such as 2027-01-31T23:59:59Z."
        )


class StrictSerializer(Messages, serializers.Serializer[Any]):
    """An object that rejects unknown fields, and reads an empty optional string as absent.

    A field with `allow_blank` keeps its empty string, which clears a stored value or is read back.
    """

    def to_internal_value(self, data: Any) -> Any:
        if not isinstance(data, dict):
            raise serializers.ValidationError(NOT_AN_OBJECT)
        known = self._input_fields
        if unknown := [name for name in data if name not in known]:
            raise serializers.ValidationError({name: [UNKNOWN_FIELD] for name in unknown})
        if "" in data.values():
            data = {name: value for name, value in data.items() if not self._is_absent(name, value)}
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

    def _is_absent(self, name: str, value: Any) -> bool:
        field = self.fields[name]
        if value != "" or not isinstance(field, serializers.CharField | serializers.ChoiceField):
            return False
        return not (field.required or field.allow_blank)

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


class EmptyInput(StrictSerializer):
    """An empty object."""


def validated(form: type[StrictSerializer], body: Any) -> dict[str, Any]:
    """Return the body's validated fields. Raises DRF's `ValidationError` (`invalid_request`)."""
    if body is None:  # DRF would treat it as a null field
        raise serializers.ValidationError(NOT_AN_OBJECT)
    values: dict[str, Any] = _serializer(form).run_validation(body)
    return values


@lru_cache
def _serializer(form: type[StrictSerializer]) -> StrictSerializer:
    """Share one serializer among all requests, because creating one copies all its fields."""
    return form()
