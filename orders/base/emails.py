"""Email address validation, including internationalised domains."""

from __future__ import annotations

import email_validator
from django.core.exceptions import ValidationError

# The library's documented switch: local and test installations use `localhost`, `.test` and
# `.local` addresses, which earlier releases accepted.
email_validator.SPECIAL_USE_DOMAIN_NAMES.clear()


def _parse(address: str) -> email_validator.ValidatedEmail:
    try:
        parsed = email_validator.validate_email(
            address,
            allow_smtputf8=False,  # Django's SMTP backend cannot send to these
            allow_quoted_local=True,
            allow_domain_literal=True,
            check_deliverability=False,
            globally_deliverable=False,
        )
    except email_validator.EmailNotValidError as error:
        raise ValidationError(
            "Enter a valid email address. %(reason)s", code="invalid", params={"reason": error}
        ) from error
    # "ada@gmail" is a typing error, not an intranet host.
    if "." not in parsed.domain and parsed.domain != "localhost" and not address.endswith("]"):
        raise ValidationError(
            "Enter a valid email address. The part after the @-sign needs a period.", code="invalid"
        )
    return parsed


def validate_email(address: str) -> None:
    """Raise `ValidationError` unless the address is valid. Makes no DNS query."""
    _parse(address)


def ascii_email(address: str) -> str:
    """Return the address as SMTP carries it, or raise `ValidationError`.

    The domain is encoded with IDNA 2008. Django uses IDNA 2003, which turns `straße.de` into
    `strasse.de`, a different domain.
    """
    return _parse(address).ascii_email or address


def canonical_email(address: str) -> str:
    """Return the address in lower case with its domain in Unicode, or raise `ValidationError`."""
    return _parse(address).normalized.lower()


def spellings(address: str) -> list[str]:
    """Return the address with its domain in Punycode, in Unicode and as given, valid or not."""
    try:
        parsed = _parse(address)
    except ValidationError:
        return [address]
    return list(dict.fromkeys([parsed.ascii_email or address, parsed.normalized, address]))


def is_same_email(email: object, other: str) -> bool:
    """Whether two addresses differ only in case or in the encoding of their domain."""
    if not isinstance(email, str):
        return False
    return email == other or spellings(email)[0].lower() == spellings(other)[0].lower()
