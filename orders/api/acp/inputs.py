"""Translate request bodies of a valid shape into the native API's fields.

An error here depends on the request alone, so that a retry of a request that succeeded is always
replayed. `kept` is the part of a checkout's `client_data` that ACP responses repeat.
"""

from __future__ import annotations

from collections import Counter
from itertools import islice
from typing import Any

import orjson

from orders.api.acp.contacts import Fields, native_address, native_buyer, render_details
from orders.api.acp.errors import InvalidField
from orders.api.acp.fulfillment import native_option
from orders.api.acp.schemas import FAILED_AUTHENTICATIONS
from orders.api.protocols.sessions import Session
from orders.api.validation.card_data import has_card_data
from orders.api.validation.inputs import MAX_METADATA_KEYS
from orders.base.locales import requested_locale
from orders.base.text import MAX_NOTE_LENGTH, plain_lines
from orders.handlers.declarations import PAYMENT_METHODS

MAX_KEPT_BYTES = 16_384  # for each field


def create_fields(body: Fields) -> tuple[Fields, Fields]:
    """Return the new checkout's fields, and `kept`."""
    fields, kept = _cart_fields(body, {}, buyer={})
    fields["currency"] = body["currency"].lower()
    kept |= {name: _bounded(body, name) for name in ("locale", "timezone") if name in body}
    if locale := requested_locale(body.get("locale") or ""):
        fields["locale"] = locale
    if "metadata" in body:
        fields["metadata"] = _native_metadata(body["metadata"])
        # As text, because PostgreSQL would rewrite its numbers and reorder its keys.
        kept["metadata"] = orjson.dumps(_bounded(body, "metadata")).decode()
    extensions = body["capabilities"].get("extensions", [])
    names = [entry["name"] if isinstance(entry, dict) else entry for entry in extensions]
    if any(name.partition("@")[0] == "discount" for name in names):
        kept["uses_discounts"] = True
    return fields, kept


def update_fields(body: Fields, session: Session, kept: Fields) -> tuple[Fields, Fields]:
    """Return the changes to the session's checkout, and the new `kept`."""
    details = render_details(session.checkout.shipping_address, kept.get("fulfillment_details"))
    fields, kept = _cart_fields(body, kept | {"fulfillment_details": details}, buyer=session.buyer)
    if "selected_fulfillment_options" in body:
        selections = body["selected_fulfillment_options"]
        fields["shipping_option"] = native_option(selections, session.quote)
    return fields, kept


def complete_fields(body: Fields) -> Fields:
    if body.get("authentication_result", {}).get("outcome") in FAILED_AUTHENTICATIONS:
        reason = (
            "The buyer did not pass authentication, so this request was not processed. Read the"
            " session before you pay again: an earlier payment may still succeed."
        )
        raise InvalidField("$.authentication_result.outcome", reason, code="requires_3ds")
    fields = {"buyer": native_buyer(body["buyer"])} if "buyer" in body else {}
    if payment := _payment(body.get("payment_data", {})):
        fields["payment"] = payment
    return fields


def unused_fields(body: Fields) -> list[str]:
    """Return the paths of fields that have no effect, where the buyer would expect one."""
    values = {
        "$.quote_id": body.get("quote_id"),
        "$.fulfillment_groups": body.get("fulfillment_groups"),
        "$.buyer.tax_exemption": body.get("buyer", {}).get("tax_exemption"),
    }
    return [path for path, value in values.items() if value]


def note_field(body: Fields) -> Fields:
    """ACP allows a longer note. That has no effect, and the response says so."""
    note = plain_lines(body.get("order_notes") or "")
    return {"note": note} if "order_notes" in body and len(note) <= MAX_NOTE_LENGTH else {}


def _cart_fields(body: Fields, kept: Fields, *, buyer: Fields) -> tuple[Fields, Fields]:
    fields = note_field(body)
    kept = kept | {"unused": sorted({*kept.get("unused", ()), *unused_fields(body)})}
    if "line_items" in body:
        quantities: Counter[str] = Counter()
        for item in body["line_items"]:
            quantities[item["id"]] += int(item.get("quantity", 1))
        fields["line_items"] = [{"sku": sku, "quantity": n} for sku, n in quantities.items()]
    if details := _details(body):
        before = kept.get("fulfillment_details", {})
        kept["fulfillment_details"] = before | details
        address = native_address(kept["fulfillment_details"])
        if "address" in details or address != native_address(before):
            fields["shipping_address"] = address
        # Until the platform names a buyer, the receipt goes to the delivery contact.
        has_buyer = "buyer" in kept or buyer not in ({}, {"email": before.get("email")})
        if "email" in details and not has_buyer:
            fields["buyer"] = {"email": details["email"]}
    if "buyer" in body:
        fields["buyer"], kept["buyer"] = native_buyer(body["buyer"]), _bounded(body, "buyer")
    codes = body.get("discounts", {}).get("codes", body.get("coupons"))
    if codes is not None:
        fields["discount_codes"] = [code for code in codes if code.strip()]
        kept["uses_discounts"] = True
    return fields, kept


def _details(body: Fields) -> Fields:
    """Return `fulfillment_details`, completed by those of the fulfilment groups."""
    details = _bounded(body, "fulfillment_details") if "fulfillment_details" in body else {}
    details = _without_nulls(details)
    for index, group in enumerate(body.get("fulfillment_groups", [])):
        if "fulfillment_details" not in group:
            continue
        path = f"$.fulfillment_groups[{index}]"
        own = _without_nulls(_bounded(group, "fulfillment_details", parent=path))
        details = own | details
        if own.get("address") not in (None, details.get("address")):
            reason = "An order has one address. Create a session for each address."
            raise InvalidField(f"{path}.fulfillment_details.address", reason, code="unsupported")
    return details


def _without_nulls(fields: Fields) -> Fields:
    """Responses repeat these fields, and ACP writes an absent one as an empty string."""
    return {
        name: _without_nulls(value) if isinstance(value, dict) else value or ""
        for name, value in fields.items()
    }


def _payment(data: Fields) -> Fields | None:
    if data.get("payment_terms", "immediate") != "immediate":
        reason = "Only immediate payment is supported."
        raise InvalidField("$.payment_data.payment_terms", reason, code="unsupported")
    if data.get("approval_required"):
        reason = "Get the approval first, then complete the session without this field."
        raise InvalidField("$.payment_data.approval_required", reason, code="unsupported")
    if "instrument" not in data:
        return None
    if "handler_id" not in data:
        raise InvalidField("$.payment_data.handler_id", "This field is required.", code="missing")
    instrument = data["instrument"]
    if has_card_data(orjson.dumps(instrument).decode()):
        reason = "Must contain a provider's token, not raw card data."
        raise InvalidField("$.payment_data.instrument", reason)
    payment = {"handler": data["handler_id"], "token": instrument["credential"]["token"]}
    is_method = instrument["type"] in PAYMENT_METHODS
    return payment | {"method": instrument["type"]} if is_method else payment


def _native_metadata(metadata: Fields) -> dict[str, str]:
    """Return the entries that an agent could set through the native API, for the merchant."""
    entries = (
        (name, value)
        for name, value in metadata.items()
        if isinstance(value, str) and len(value) <= 500 and 1 <= len(name) <= 40
        if name != "merchant_order_id"
    )
    return dict(islice(entries, MAX_METADATA_KEYS))


def _bounded(fields: Fields, name: str, *, parent: str = "$") -> Any:
    if len(orjson.dumps(fields[name])) > MAX_KEPT_BYTES:
        raise InvalidField(f"{parent}.{name}", f"Must be at most {MAX_KEPT_BYTES} bytes of JSON.")
    return fields[name]
