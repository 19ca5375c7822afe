"""The schema of a handler's credentials."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from django.core.exceptions import ValidationError

MAX_LENGTH = 2000
BOOLEAN = ("false", "true")
HOST_FIELD_NAME = re.compile(
    r"ur[il]|host|domain|endpoint|server|address|proxy|base|(^|_)(ip|port)$"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class CredentialField:
    """One value of a handler's credentials. Every value is stored as encrypted text."""

    name: str
    label: str
    required: bool = True
    secret: bool = True  # never shown again
    pattern: str = r"[!-~]+"
    hint: str = "Must be ASCII characters without spaces."  # the error if `pattern` does not match
    choices: tuple[str, ...] = ()
    help: str = ""  # where to find the value
    # Whether the value can direct requests to any host, so that managers must not set it. By
    # default, a field with free text is judged by its name.
    staff_only: bool | None = None

    @property
    def is_staff_only(self) -> bool:
        if self.staff_only is not None:
            return self.staff_only
        return not self.choices and HOST_FIELD_NAME.search(self.name.lower()) is not None

    def clean(self, value: object) -> str:
        """Return the value as text, empty if unset. Raises `ValueError`, which never quotes it."""
        if isinstance(value, bool) and self.choices == BOOLEAN:
            value = BOOLEAN[value]
        if not isinstance(value, str | None):
            raise ValueError("Must be a string.")  # noqa: TRY004 (callers report one kind of error)
        text = (value or "").strip()
        if not text and self.required:
            raise ValueError("This field is required.")
        if text and self.choices and text not in self.choices:
            raise ValueError(f"Must be one of: {', '.join(self.choices)}.")
        if text and not (len(text) <= MAX_LENGTH and re.fullmatch(self.pattern, text)):
            raise ValueError(self.hint)
        return text


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookSetup:
    """How a merchant adds Sarvex's webhook URL at the provider. The credentials form shows it."""

    instructions: str = ""
    events: tuple[str, ...] = ()
    secret_field: str = ""  # the credential that the provider issues once the URL is added


@dataclass(frozen=True, slots=True, kw_only=True)
class CredentialSchema:
    """The values that a merchant stores for a handler."""

    fields: tuple[CredentialField, ...]
    # Checks valid values against each other, and returns an error message for each wrong field.
    cross_check: Callable[[Mapping[str, str]], Mapping[str, str]] | None = None
    webhook: WebhookSetup = WebhookSetup()

    @property
    def required(self) -> list[str]:
        """The fields without which the handler counts as not configured."""
        return [field.name for field in self.fields if field.required]

    def clean(self, values: Mapping[str, object]) -> dict[str, str]:
        """Return the non-empty values as text.

        Raises:
            ValidationError: a message for each wrong field. None quotes a value.
        """
        names = [field.name for field in self.fields]
        cleaned: dict[str, str] = {}
        errors: dict[str, str] = {}
        for field in self.fields:
            try:
                cleaned[field.name] = field.clean(values.get(field.name))
            except ValueError as error:
                errors[field.name] = str(error)
        if unknown := values.keys() - names:
            # A secret pasted in the place of a name must not be printed.
            plain = sorted(name for name in unknown if re.fullmatch(r"[A-Za-z_ -]{1,24}", name))
            listed = f" ({', '.join(plain)})" if plain else ""
            errors["__all__"] = f"Unknown field{listed}. The fields are: {', '.join(names)}."
        cleaned = {name: value for name, value in cleaned.items() if value}
        if not errors and self.cross_check:
            errors = dict(self.cross_check(cleaned))
        if errors:
            raise ValidationError(errors)
        return cleaned
