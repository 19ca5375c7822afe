"""JSON Schemas of UCP's MCP tools: the fields that Sarvex reads. Other fields are allowed."""

from __future__ import annotations

from typing import Any

from orders.api.ucp.addresses import MAX_LENGTHS
from orders.api.ucp.carts import REGION_LENGTHS

Schema = dict[str, Any]

TEXT: Schema = {"type": "string"}


def _object(properties: dict[str, Schema], *required: str) -> Schema:
    schema: Schema = {"type": "object", "properties": properties}
    return schema | {"required": list(required)} if required else schema


def _array(items: Schema) -> Schema:
    return {"type": "array", "items": items}


def _texts(*names: str) -> dict[str, Schema]:
    return dict.fromkeys(names, TEXT)


def _arguments(*, needs_key: bool = False, **arguments: Schema) -> Schema:
    fields = {
        "ucp-agent": _object({"profile": TEXT | {"description": "Your profile's URL."}}, "profile"),
        "idempotency-key": TEXT | {"description": "A new UUID. Reuse it only to retry this call."},
    }
    meta = _object(fields, *(fields if needs_key else ["ucp-agent"]))
    return _object({"meta": meta, **arguments}, "meta", *arguments)


CHECKOUT_ID = TEXT | {"description": "The checkout's id."}
CHOICE: Schema = {"type": ["string", "null"]}
LINE_ITEM = _object(
    {
        "id": TEXT,
        "item": _object({"id": TEXT | {"description": "A variant's id, which is its SKU."}}, "id"),
        "quantity": {"type": "integer", "minimum": 1},
    },
    "item",
    "quantity",
)
DESTINATION = _object(dict.fromkeys(MAX_LENGTHS, CHOICE))
METHOD = _object(
    {
        "id": TEXT,
        "type": TEXT | {"description": "shipping, or pickup if the buyer asks for it."},
        "destinations": _array(DESTINATION),
        "selected_destination_id": CHOICE,
        "groups": _array(_object({"id": TEXT, "selected_option_id": CHOICE})),
    }
)
LANGUAGE = TEXT | {"description": "The buyer's language, such as de-AT."}
CONTENTS = {
    "line_items": _array(LINE_ITEM),
    "buyer": _object(_texts("first_name", "last_name", "email", "phone_number")),
    "discounts": _object({"codes": _array(TEXT)}),
    "context": _object({"language": LANGUAGE}),
}
CART = _object(CONTENTS | {"fulfillment": _object({"methods": _array(METHOD)})}, "line_items")
CART_ID = TEXT | {"description": "The cart's id."}
ESTIMATE = _object(
    CONTENTS | {"context": _object({"language": LANGUAGE, **_texts(*REGION_LENGTHS)})}, "line_items"
)
AMOUNT: Schema = {"type": "integer", "minimum": 0, "description": "In minor units, such as cents."}
FILTERS = {
    "filters": _object(
        {
            "categories": _array(TEXT),
            "price": _object({"min": AMOUNT, "max": AMOUNT}),
            "available": {"type": "boolean", "description": "Leave out sold-out variants."},
        }
    ),
    "context": _object({"currency": TEXT | {"description": "The price filter's currency."}}),
}
PAGINATION = _object({"cursor": TEXT, "limit": {"type": "integer", "minimum": 1}})
SELECTION = {
    "selected": _array(_object(_texts("name", "label"), "name", "label")),
    "preferences": _array(TEXT) | {"description": "Option names, the most important first."},
}
INSTRUMENT = _object(
    {
        **_texts("id", "type"),
        "handler_id": TEXT | {"description": "The id of one of `ucp.payment_handlers`."},
        "selected": {"type": "boolean"},
        "credential": _object(_texts("type", "token")),
    },
    "handler_id",
)
PAYMENT = _object({"payment": _object({"instruments": _array(INSTRUMENT)})})

CREATE = _arguments(checkout=_object(CART["properties"] | {"cart_id": CART_ID}))
GET = _arguments(id=CHECKOUT_ID)
UPDATE = _arguments(id=CHECKOUT_ID, checkout=CART)
COMPLETE = _arguments(needs_key=True, id=CHECKOUT_ID, checkout=PAYMENT)
CANCEL = _arguments(needs_key=True, id=CHECKOUT_ID)
GET_ORDER = _arguments(id=TEXT | {"description": "The order's id."})
CREATE_CART = _arguments(cart=ESTIMATE)
GET_CART = _arguments(id=CART_ID)
UPDATE_CART = _arguments(id=CART_ID, cart=ESTIMATE)
CANCEL_CART = _arguments(needs_key=True, id=CART_ID)
SEARCH = _arguments(catalog=_object({"query": TEXT, **FILTERS, "pagination": PAGINATION}))
LOOKUP = _arguments(catalog=_object({"ids": _array(TEXT), **FILTERS}, "ids"))
GET_PRODUCT = _arguments(catalog=_object({"id": TEXT, **SELECTION, **FILTERS}, "id"))
RESULT = _object(
    {"ucp": {"type": "object"}, "id": TEXT, "messages": _array({"type": "object"})}, "ucp"
) | {"description": "A UCP response, or only `messages` if `ucp.status` is error."}
