"""Remove a buyer's personal data from JSON documents and texts. No database access.

The SQL function `personal_fields` lists the fields that an erasure may change in a stored
response or event. A field that is added here needs a migration that adds it there.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Any
from urllib.parse import unquote_plus, urlsplit

import orjson

from orders.base.emails import is_same_email, spellings
from orders.base.erased import ERASED
from orders.base.refund_reasons import REASON_CODES

# Field names are those of the native API, UCP and ACP.
ADDRESSES = ("shipping_address", "destination", "destinations")
STREETS = ("line1", "street_address", "line_one")
# The region stays, because it is the basis of the sales tax.
KEPT_IN_ADDRESS = ("id", "type", "country", "state", "address_country", "address_region")
REQUIRED_IN_ACP_ADDRESS = ("name", "city", "postal_code")
# Sentences from Sarvex, a provider or a store, which can quote the buyer.
MESSAGES = ("message", "detail", "content", "errors", "violations")
# Values that identify a person when they are quoted elsewhere; a city or a first name does not.
IDENTIFYING = ("email", "name", "full_name", "phone", "phone_number", *STREETS)
MIN_IDENTIFYING_LENGTH = 4


def identifying_values(document: Any) -> Iterator[str]:
    """Yield the emails, names, phone numbers, streets and customer IDs in a document."""
    for name, value in dict.fromkeys(_identifying_fields(document)):  # parse each email once
        yield from spellings(value) if name == "email" else [value]


def _identifying_fields(document: Any, *, is_personal: bool = False) -> Iterator[tuple[str, str]]:
    if isinstance(document, list):
        for item in document:
            yield from _identifying_fields(item, is_personal=is_personal)
    elif isinstance(document, dict):
        for name, value in document.items():
            if name == "provider_customers" and isinstance(value, dict):
                yield from ((name, customer) for customer in value.values())
            elif is_personal and name in IDENTIFYING and isinstance(value, str):
                yield name, value
            elif name != "metadata":
                is_contact = name in ("buyer", "fulfillment_details", *ADDRESSES)
                yield from _identifying_fields(value, is_personal=is_personal or is_contact)


def without_digits(card: dict[str, Any]) -> dict[str, Any]:
    return card | {"last4": ""} if card.get("last4") else card


class Redactor:
    """Erases one buyer's personal data. `values` are replaced wherever a text quotes them.

    With `only_email`, the purchase is another person's, and only contact details with that email
    address are erased.
    """

    def __init__(self, values: Iterable[str], *, only_email: str = "") -> None:
        self.only_email = only_email
        wanted = {value for value in values if len(value) >= MIN_IDENTIFYING_LENGTH} - {ERASED}
        choices = "|".join(map(re.escape, sorted(wanted, key=len, reverse=True))) or "(?!)"
        # Whole values only: ada@example.com is not part of nada@example.com or of ….com.au.
        self._quotes = re.compile(
            rf"(?<![a-z0-9_])(?<![a-z0-9_][.+-])(?:{choices})(?![a-z0-9_@]|[.-][a-z0-9])",
            re.IGNORECASE,
        )

    def is_quoted_in(self, value: Any) -> bool:
        return bool(self.text(value) != value)

    def text(self, value: Any) -> Any:
        """Replace the buyer's values in a text, or in every text of a JSON value."""
        if isinstance(value, list):
            return [self.text(item) for item in value]
        if isinstance(value, dict):
            return {name: self.text(item) for name, item in value.items()}
        return self._quotes.sub(ERASED, value) if isinstance(value, str) else value

    def note(self, text: str) -> str:
        """Erase a free text as a whole: it can describe the buyer in any words."""
        if not text or text in REASON_CODES:
            return text
        return str(self.text(text)) if self.only_email else ERASED

    def url(self, url: str) -> str:
        """Cut a URL that quotes the buyer down to its origin."""
        parts = urlsplit(url)
        is_personal = self.is_quoted_in([url, unquote_plus(url)])
        return f"{parts.scheme}://{parts.netloc}/" if is_personal else url

    def body(self, body: bytes) -> bytes:
        """Erase a serialised document. One without personal data keeps its exact bytes."""
        document = orjson.loads(body or b"null")
        erased = self.document(document)
        return body if erased == document else orjson.dumps(erased)

    def document(self, document: Any) -> Any:
        """Return a document without the buyer, and still valid in its protocol."""
        if isinstance(document, list):
            return [self.document(item) for item in document]
        if not isinstance(document, dict):
            return document
        erased = {name: self._field(name, value, document) for name, value in document.items()}
        # The native API always has a buyer. UCP and ACP omit an empty one.
        omitted = ["fulfillment_details", *([] if "shipping_address" in document else ["buyer"])]
        return {name: value for name, value in erased.items() if value or name not in omitted}

    def _field(self, name: str, value: Any, document: dict[str, Any]) -> Any:
        if name in ("buyer", "fulfillment_details") and isinstance(value, dict):
            return self._contact(name, value)
        if name == "message" and document.get("object") in ("order_request", "operation"):
            return self.note(value)
        if name == "note" and "shipping_address" in document:  # a price's note is Sarvex's
            return self.note(value)
        if name in MESSAGES:
            return self.text(value)
        if name == "success_url":
            return self.url(value)
        if name == "reason" and isinstance(value, str):
            return self.text(value) if _has_reason_code(document) else self.note(value)
        if self.only_email:
            return self.text(value) if name == "metadata" else self.document(value)
        return self._own_field(name, value)

    def _own_field(self, name: str, value: Any) -> Any:
        """Erase a field of the buyer's own purchase."""
        if name in ADDRESSES:
            return _address(value)
        if name in ("provider_customers", "tracking_url"):
            return {} if name == "provider_customers" else None
        if name == "saved_method" and isinstance(value, dict):
            return without_digits(value)
        if name == "metadata" and isinstance(value, dict):
            return {key: value[key] if key == "merchant_order_id" else ERASED for key in value}
        return self.document(value)

    def _contact(self, name: str, contact: dict[str, Any]) -> dict[str, Any]:
        if not self.only_email:
            return {"address": _address(contact["address"])} if "address" in contact else {}
        if not is_same_email(contact.get("email"), self.only_email):
            return contact
        return {} if name == "buyer" else {key: contact[key] for key in contact if key != "email"}


def _has_reason_code(document: dict[str, Any]) -> bool:
    """Whether `reason` is a provider's, or an ACP rejected discount's, and not a person's note."""
    is_rejected_discount = document.keys() == {"code", "reason", "message"}
    return is_rejected_discount or document.get("object") == "external_movement"


def _address(address: Any) -> Any:
    if isinstance(address, list):
        return [_address(item) for item in address]
    if not isinstance(address, dict):
        return address
    erased = {name: ERASED for name in STREETS if name in address}
    if "line_one" in address:
        erased |= dict.fromkeys(REQUIRED_IN_ACP_ADDRESS, "")
    return erased | {name: address[name] for name in KEPT_IN_ADDRESS if name in address}
