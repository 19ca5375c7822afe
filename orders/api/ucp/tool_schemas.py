"""JSON Schemas of UCP's MCP tools: the fields that Sarvex reads. Other fields are allowed."""

from __future__ import annotations

from typing import Any

from orders.api.ucp.addresses import MAX_LENGTHS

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
        "item": _object({"id": TEXT | {"description": "The product's SKU."}}, "id"),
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
CART = _object(
    {
        "line_items": _array(LINE_ITEM),
        "buyer": _object(_texts("first_name", "last_name", "email", "phone_number")),
        "fulfillment": _object({"methods": _array(METHOD)}),
        "discounts": _object({"codes": _array(TEXT)}),
    },
    "line_items",
)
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

CREATE = _arguments(checkout=CART)
GET = _arguments(id=CHECKOUT_ID)
UPDATE = _arguments(id=CHECKOUT_ID, checkout=CART)
COMPLETE = _arguments(needs_key=True, id=CHECKOUT_ID, checkout=PAYMENT)
CANCEL = _arguments(needs_key=True, id=CHECKOUT_ID)
GET_ORDER = _arguments(id=TEXT | {"description": "The order's id."})
RESULT = _object(
    {"ucp": {"type": "object"}, "id": TEXT, "messages": _array({"type": "object"})}, "ucp"
) | {"description": "A UCP checkout or order, or only `messages` if `ucp.status` is error."}
