"""JSON Schemas of the tools. They have no `$ref`, which many clients cannot resolve.

Arguments are converted to these types, and then the REST API's serializers validate them.
"""

from __future__ import annotations

from enum import Enum
from typing import Any, get_origin

import orjson

from orders.api.mcp.blanks import EMPTY
from orders.api.openapi.document_schemas import Schema, schema_of
from orders.api.validation.catalogue_documents import ListedProductDocument
from orders.base.json_documents import Document, without_null
from orders.checkouts.create_checkout import MAX_ITEMS
from orders.core.api_objects.checkout_documents import CheckoutSessionDocument
from orders.core.api_objects.mandate_documents import MandateDocument
from orders.core.api_objects.order_documents import OrderDocument
from orders.core.api_objects.request_documents import OrderRequestDocument
from orders.core.paging import MAX_LIMIT
from orders.handlers.declarations import PAYMENT_METHODS


def _text(description: str = "", **keywords: Any) -> Schema:
    return {"type": "string", **keywords} | ({"description": description} if description else {})


def _object(properties: dict[str, Schema], *required: str, **keywords: Any) -> Schema:
    """An optional property allows null, because OpenAI's strict mode makes it required.

    Google's SDK fails on `additionalProperties: false`. OpenAI's adds it itself, but only to an
    object that has a property.
    """
    fields = {
        name: field if name in required else _nullable(field) for name, field in properties.items()
    }
    schema = {"type": "object", "properties": fields}
    return schema | ({"required": list(required)} if required else {}) | keywords


def _array(items: Schema, **keywords: Any) -> Schema:
    return {"type": "array", "items": items, **keywords}


def _nullable(schema: Schema) -> Schema:
    """Not for an `enum`: strict mode would need null among its values, and Gemini only text."""
    return schema | {"type": [schema["type"], "null"]}


def _fields(document: type[Document]) -> dict[str, Schema]:
    """Return the schemas of a document's fields, with only the type of those that are nested."""
    fields = {}
    for name, annotation in document.field_types.items():
        fields[name] = schema_of(annotation)
        if b'"$ref"' in orjson.dumps(fields[name]):
            kind, is_nullable = without_null(annotation)
            is_text = isinstance(kind, type) and issubclass(kind, Enum)
            json_type = "string" if is_text else "array" if get_origin(kind) is list else "object"
            fields[name] = {"type": [json_type, "null"] if is_nullable else json_type}
    return fields


def _result(fields: dict[str, Schema]) -> Schema:
    """No field is required, because some clients validate an error against the same schema."""
    error = {"type": "object", "description": "Only if the call failed: `code` and `message`."}
    common = {"error": error, "next_step": _text("What to do next.")}
    return {"type": "object", "properties": fields | common}


CHECKOUT_ID = _text()
CURSOR = _text("The last `next_cursor`.")
LIMIT = {"type": "integer", "minimum": 1, "maximum": MAX_LIMIT}
KEY = _text("Unique; reuse to retry.")
BUYER = _object({"email": _text(), "name": _text(), "phone": _text()})
ADDRESS_FIELDS = {
    **{name: _text() for name in ("name", "line1", "line2", "city", "state", "postal_code")},
    **{name: _text() for name in ("country", "company", "phone")},
}
ADDRESS = _object(
    ADDRESS_FIELDS,
    "country",
    description="Whole, or a part for an estimate.",
)
ITEM = _object(
    {"sku": _text("From find_products."), "quantity": {"type": "integer", "minimum": 1}},
    "sku",
    "quantity",
)
CART = {
    "line_items": _array(ITEM, minItems=1, maxItems=MAX_ITEMS),
    "buyer": BUYER,
    "shipping_address": ADDRESS,
    "shipping_option": _text("An `id` from `shipping_options`."),
    "discount_codes": _array(_text(), maxItems=10),
    "note": _text("Only a message, as for a gift: the shop promises nothing."),
    "locale": _text("The buyer's, such as de-AT."),
}
PAYMENT = _object(
    {
        "handler": _text("From `payment_handlers`, such as stripe or saved."),
        "token": _text("The provider's token, unless the handler is saved. Never a card number."),
        "method": _text(f"The kind of token, if not a card's: {', '.join(PAYMENT_METHODS)}."),
        "return_url": _text("Where the buyer lands after an approval."),
    },
    "handler",
    description="Required unless the total is zero. Never invent a token.",
)

FIND_PRODUCTS = _object(
    {
        "q": _text("Words to search for, never a price. Omit it to list all."),
        "sku": _text(),
        "min_price": {"type": "integer"},
        "max_price": {"type": "integer", "description": "Minor units: under $20 is 2000."},
        "in_stock": {"type": "boolean"},
        "open_checkout_id": _text("The buyer's unpaid cart, if any."),
        "limit": LIMIT,
        "cursor": CURSOR,
    }
)
# Also accepted by create_checkout. Strict mode cannot describe free keys.
UNLISTED_CART = {
    "metadata": {"type": "object"},
    "provider_customers": {"type": "object"},
    "expires_in": {"type": "integer"},
}
CREATE_CHECKOUT = _object({**CART, "idempotency_key": KEY}, "line_items")
UPDATE_CHECKOUT = _object(
    {
        "checkout_id": CHECKOUT_ID,
        **CART,
        "note": _text(),  # described once, to save the model's context
        "remove": _array(_text(enum=list(EMPTY)), description="Fields to clear."),
        "idempotency_key": KEY,
    },
    "checkout_id",
)
GET_CHECKOUT = _object({"checkout_id": CHECKOUT_ID}, "checkout_id")
CANCEL_CHECKOUT = _object({"checkout_id": CHECKOUT_ID, "idempotency_key": KEY}, "checkout_id")
COMPLETE_CHECKOUT = _object(
    {
        "checkout_id": CHECKOUT_ID,
        "payment": PAYMENT,
        "expected_amount_total": {
            "type": "integer",
            "minimum": 0,
            "description": "The `amount_total` you mean to pay. Always send it: nothing is"
            " charged if the total differs.",
        },
        "mandate": _text("The id of the buyer's mandate. Not for saved."),
        "repeat_of": _text(
            "From a result, and only if the buyer knows of that purchase and wants it again."
        ),
        "buyer": BUYER,
        "idempotency_key": KEY,
    },
    "checkout_id",
)
EMAIL = _text("The buyer's, unless signed in.")
LIST_ORDERS = _object({"email": EMAIL, "limit": LIMIT, "cursor": CURSOR})
NAMED_ORDER = {"order_id": _text("Its id, number or link."), "email": _text("Only if asked for.")}
GET_ORDER = _object(NAMED_ORDER, "order_id")
REQUEST = {
    **NAMED_ORDER,
    "reason": _text(maxLength=500),
    "idempotency_key": KEY,
}
RETURNED_ITEM = _object(
    {
        "index": {"type": "integer", "minimum": 0, "description": "From get_order."},
        "quantity": {"type": "integer", "minimum": 1},
    },
    "index",
    "quantity",
)
REQUESTED_ITEMS = _array(
    RETURNED_ITEM,
    minItems=1,
    description="With a new `reason`, added to a pending request. Otherwise they replace it.",
)
REQUEST_CANCELLATION = _object({**REQUEST, "line_items": REQUESTED_ITEMS}, "order_id")
REQUEST_RETURN = _object({**REQUEST, "line_items": REQUESTED_ITEMS}, "order_id", "line_items")
NEW_ADDRESS = _object(ADDRESS_FIELDS, "line1", "country", description="The whole new address.")
REQUEST_ADDRESS_CHANGE = _object(
    {**REQUEST, "shipping_address": NEW_ADDRESS}, "order_id", "shipping_address"
)
GET_MANDATE = _object({"mandate_id": _text("Omit it if you have none."), "cursor": CURSOR})
GET_REQUEST_STATUS = _object({"idempotency_key": _text(), "email": EMAIL}, "idempotency_key")
GET_SHOP_INFO = _object({"topic": _text("returns, shipping or contact. Omit it for all.")})
SIGN_IN = _object({"reason": _text()})  # unused; see `_object`

ACTION_URL = _text("The page where the buyer approves the payment.")
PRICES = {"type": "object", "description": "The lines and sums as the buyer pays them."}
ORDER_STATUS = {
    "status_detail": _text("The order's current state, such as to_ship, cancelled or refunded."),
    "status_message": _text("That state in words for the buyer."),
    "order_url": _text("The page where the buyer can see the order."),
    "receipt_url": _text("Its printable receipt, once it is paid."),
}
NEXT_CURSOR = _nullable(_text())
PAYMENT_HANDLERS = _array(
    {"type": "object"},
    description="The merchant's handlers and methods. `saved` is the buyer's saved method.",
)
VARIANTS = {"variants": _array({"type": "object"}, description="Each has its `sku` and `stock`.")}
PRODUCTS = _result(
    {
        "data": _array({"type": "object", "properties": _fields(ListedProductDocument) | VARIANTS}),
        "near": {"type": "boolean"},
        "next_cursor": NEXT_CURSOR,
    }
)
CHECKOUT = _result(
    {
        "checkout_id": _text(),
        **_fields(CheckoutSessionDocument),
        "prices": PRICES,
        "payment_unconfirmed": {"type": "boolean"},
        "repeat_of": _text("Set if the buyer has just bought the same items."),
        "payment_handlers": PAYMENT_HANDLERS,
        **ORDER_STATUS,
        "action_url": ACTION_URL,
    }
)
COMPLETION = _result(
    {
        "status": _text(
            "`completed` means that an order was placed. `status_detail` reports a later change.",
            enum=["completed", "pending", "requires_action"],
        ),
        "checkout_id": _text(),
        "order_id": _text(),
        "order": {"type": "object"},
        "prices": PRICES,
        "buyer_url": _text("After an error: the buyer's page, to use as `next_step` says."),
        **ORDER_STATUS,
        "action_url": ACTION_URL,
        "action_expires_at": _text(),
        "message": _text("Why the merchant must review a pending payment."),
        "payment_handlers": PAYMENT_HANDLERS,
    }
)
REQUESTS = _array({"type": "object"}, description="The buyer's requests, newest first.")
ORDER = _result(
    _fields(OrderDocument)
    | ORDER_STATUS
    | {"checkout_id": _text(), "requests": REQUESTS, "prices": PRICES, "withdrawal_url": _text()}
    | {"shop_notes": _array({"type": "object"}, description="The shop's words, newest first.")}
)
ORDER_REQUEST = _result(
    {
        "order_id": _text(),
        "checkout_id": _text(),
        "request": {"type": "object", "properties": _fields(OrderRequestDocument)},
        "withdrawal_url": _text(),
    }
)
ORDERS = _result(
    {
        "data": _array({"type": "object"}),
        "next_cursor": NEXT_CURSOR,
        "pending_checkout_ids": _array(_text(), description="Payments with no outcome yet."),
    }
)
MANDATES = _result(
    {**_fields(MandateDocument), "data": _array({"type": "object"}), "next_cursor": NEXT_CURSOR}
)
SHOP_INFO = _result(
    {
        "name": _text(),
        "support_email": _nullable(_text()),
        "address": _nullable(_text("The seller's legal address, which may not take returns.")),
        "texts": {"type": "object"},
        "links": {"type": "object"},
    }
)
REQUEST_STATUS = _result(
    {
        "idempotency_key": _text(),
        "status": _text(
            "The purchase's status: open, pending, requires_action, payment_failed, completed,"
            " canceled or expired."
        ),
        "checkout_id": _text(),
        "order_id": _text(),
        **ORDER_STATUS,
        "action_url": ACTION_URL,
        "checkout": {"type": "object"},
    }
)
