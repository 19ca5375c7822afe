"""The request bodies of ACP 2026-04-17.

They differ from the published schemas in four places: an item can have a `quantity`, `extensions`
can be empty, the parts of an address can be null, and a total of zero needs no `payment_data`.
"""

from __future__ import annotations

import re
from typing import Any

from django.core.exceptions import ValidationError
from django.utils.dateparse import parse_datetime

from orders.api.acp.shapes import Array, Object, Shape, Value, choice, is_integer, text
from orders.base.emails import validate_email

MAX_EMAIL_LENGTH = 254
RFC_3339 = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)", re.ASCII)


def _is_timestamp(value: Any) -> bool:
    try:
        return bool(
            isinstance(value, str)
            and RFC_3339.fullmatch(value.upper())
            and parse_datetime(value.upper())
        )
    except ValueError:
        return False


def _is_email(value: Any) -> bool:
    if not isinstance(value, str) or len(value) > MAX_EMAIL_LENGTH:
        return False
    try:
        validate_email(value)
    except ValidationError:
        return False
    return True


def _strings(*names: str) -> dict[str, Shape]:
    return dict.fromkeys(names, STRING)


ANY = Value("any value", lambda value: True)
STRING = Value("a string", lambda value: isinstance(value, str))
ADDRESS_PART = Value("a string", lambda value: isinstance(value, str | None))
INTEGER = Value("an integer", is_integer)
POSITIVE = Value("an integer of 1 or more", lambda value: is_integer(value) and value >= 1)
BOOLEAN = Value("true or false", lambda value: isinstance(value, bool))
SCALAR = Value("a string, number or boolean", lambda value: isinstance(value, str | int | float))
TIMESTAMP = Value("an RFC 3339 timestamp, such as 2026-04-17T10:30:00Z", _is_timestamp)
EMAIL = Value("an email address, such as ada@example.com", _is_email)
FULFILLMENT_TYPE = choice("shipping", "digital", "pickup", "local_delivery")

ADDRESS = Object(
    {
        **dict.fromkeys(("name", "company", "line_one", "line_two"), ADDRESS_PART),
        **dict.fromkeys(("city", "state", "postal_code"), ADDRESS_PART),
        "country": STRING,
    },
    required=("name", "line_one", "city", "state", "country", "postal_code"),
)
BUYER = Object(
    {
        # The native API's validation checks the email address.
        **_strings("email", "first_name", "last_name", "full_name", "phone_number", "customer_id"),
        "account_type": choice("guest", "registered", "business"),
        "authentication_status": choice("authenticated", "guest", "requires_signin"),
        "company": Object(
            _strings("name", "tax_id", "department", "cost_center"), required=("name",)
        ),
        "loyalty": Object({"tier": STRING, "points_balance": INTEGER, "member_since": TIMESTAMP}),
        "tax_exemption": Object(
            {
                "certificate_id": STRING,
                "certificate_type": choice("resale", "exempt_organization", "government"),
                "exempt_regions": Array(STRING),
                "expires_at": TIMESTAMP,
            },
            required=("certificate_id", "certificate_type"),
        ),
    },
    required=("email",),
)
ITEM = Object(
    {"id": STRING, "quantity": POSITIVE, "name": STRING, "unit_amount": INTEGER}, required=("id",)
)
FULFILLMENT_DETAILS = Object(
    {"name": ADDRESS_PART, "phone_number": ADDRESS_PART, "email": EMAIL, "address": ADDRESS}
)
FULFILLMENT_GROUP = Object(
    {
        **_strings("id", "location_id", "instructions"),
        "item_ids": Array(STRING),
        "destination_type": FULFILLMENT_TYPE,
        "fulfillment_details": FULFILLMENT_DETAILS,
    },
    required=("id", "item_ids", "destination_type"),
)
SELECTED_OPTION = Object(
    {"type": FULFILLMENT_TYPE, "option_id": STRING, "item_ids": Array(STRING)},
    required=("type", "option_id", "item_ids"),
)
PAYMENT_HANDLER = Object(
    {
        **_strings("id", "name", "display_name", "version", "spec", "psp", "config_schema"),
        "requires_delegate_payment": BOOLEAN,
        "requires_pci_compliance": BOOLEAN,
        "instrument_schemas": Array(STRING),
        "config": Object({}, others=ANY),
        "display_order": INTEGER,
    }
)
EXTENSION = Value(
    "an extension's name, or an object with its name",
    lambda value: isinstance(value.get("name") if isinstance(value, dict) else value, str),
)
CAPABILITIES = Object(
    {
        "payment": Object({"handlers": Array(PAYMENT_HANDLER)}, required=("handlers",)),
        # An agent can name capabilities that Sarvex does not know.
        "interventions": Object(
            {
                **_strings("enforcement", "display_context", "redirect_context"),
                "supported": Array(STRING),
                "required": Array(STRING),
                "max_redirects": INTEGER,
                "max_interaction_depth": INTEGER,
            }
        ),
        "extensions": Array(EXTENSION),
    }
)
AFFILIATE_ATTRIBUTION = Object(
    {
        **_strings("provider", "token", "publisher_id", "campaign_id", "creative_id", "sub_id"),
        "source": Object(
            {"type": choice("url", "platform", "unknown"), "url": STRING}, required=("type",)
        ),
        "issued_at": TIMESTAMP,
        "expires_at": TIMESTAMP,
        "metadata": Object({}, others=SCALAR),
        "touchpoint": choice("first", "last"),
    },
    required=("provider",),
    others=ANY,
)
CREDENTIAL = Object(_strings("type", "token"), required=("type", "token"), others=ANY)
PAYMENT_DATA = Object(
    {
        **_strings("handler_id", "purchase_order_number"),
        "instrument": Object(
            {"type": STRING, "credential": CREDENTIAL}, required=("type", "credential"), others=ANY
        ),
        "billing_address": ADDRESS,
        "payment_terms": choice("immediate", "net_15", "net_30", "net_60", "net_90"),
        "due_date": TIMESTAMP,
        "approval_required": BOOLEAN,
    }
)
FAILED_AUTHENTICATIONS = ("abandoned", "canceled", "denied", "rejected")
_OUTCOME_DETAILS = (
    "three_ds_cryptogram",
    "electronic_commerce_indicator",
    "transaction_id",
    "version",
)
AUTHENTICATION_RESULT = Object(
    {
        "outcome": choice(
            "authenticated",
            "attempt_acknowledged",
            "informational",
            "internal_error",
            "not_supported",
            "processing_error",
            *FAILED_AUTHENTICATIONS,
        ),
        "outcome_details": Object(_strings(*_OUTCOME_DETAILS), required=_OUTCOME_DETAILS),
    },
    required=("outcome",),
)

_CART: dict[str, Shape] = {
    "buyer": BUYER,
    "line_items": Array(ITEM),
    "fulfillment_details": FULFILLMENT_DETAILS,
    "fulfillment_groups": Array(FULFILLMENT_GROUP),
    "coupons": Array(STRING),
    "discounts": Object({"codes": Array(STRING)}),
    "order_notes": text(5000),
}
CREATE = Object(
    {
        **_CART,
        **_strings("currency", "locale", "timezone", "quote_id"),
        "capabilities": CAPABILITIES,
        "affiliate_attribution": AFFILIATE_ATTRIBUTION,
        "metadata": Object({}, others=ANY),
    },
    required=("line_items", "currency", "capabilities"),
)
UPDATE = Object({**_CART, "selected_fulfillment_options": Array(SELECTED_OPTION)})
COMPLETE = Object(
    {
        "buyer": BUYER,
        "payment_data": PAYMENT_DATA,
        "authentication_result": AUTHENTICATION_RESULT,
        "affiliate_attribution": AFFILIATE_ATTRIBUTION,
        "risk_signals": Object(
            _strings(
                "ip_address", "user_agent", "accept_language", "session_id", "device_fingerprint"
            )
        ),
        "marketing_consents": Array(
            Object({"channel": STRING, "opted_in": BOOLEAN}, required=("channel", "opted_in"))
        ),
        "order_notes": text(5000),
    }
)
CANCEL = Object(
    {
        "intent_trace": Object(
            {
                "reason_code": STRING,  # ACP asks servers to accept reasons that they do not know
                "trace_summary": text(500),
                "metadata": Object({}, others=SCALAR),
            },
            required=("reason_code",),
            others=ANY,
        )
    },
    others=ANY,
)
