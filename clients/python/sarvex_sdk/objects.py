"""The API's objects: dictionaries whose fields are also attributes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any


class SarvexObject(dict[str, Any]):
    """A JSON object. Read a field that can be absent with `get`."""

    def __getattr__(self, name: str) -> Any:
        try:
            return self[name]
        except KeyError:
            raise AttributeError(f"The object has no field {name!r}.") from None


if TYPE_CHECKING:  # without `__getattr__`, a type checker reports a misspelt field
    _Resource = dict[str, Any]
else:
    _Resource = SarvexObject


class Operation(_Resource):
    """A charge, capture, void or refund. Amounts are in minor units."""

    id: str
    type: str
    status: str
    amount: int
    currency: str
    handler: str
    reference: str | None
    error: SarvexObject | None
    order_id: str | None
    checkout_session_id: str | None
    order: Order  # on a capture, void or refund


class Checkout(_Resource):
    """A priced basket. Amounts are in minor units."""

    id: str
    status: str
    currency: str
    line_items: list[SarvexObject]
    amount_subtotal: int
    shipping_amount: int
    tax_amount: int
    discount_amount: int
    amount_total: int
    buyer: SarvexObject
    buyer_url: str | None
    shipping_address: SarvexObject | None
    shipping_option: str | None  # this and the next two only if the store sets the prices
    shipping_options: list[SarvexObject]
    messages: list[SarvexObject]
    metadata: dict[str, str]
    order_id: str | None
    operation: Operation | None
    expires_at: str
    created_at: str


class Order(_Resource):
    """A purchase that was paid or authorised. Amounts are in minor units."""

    order_id: str
    number: str
    checkout_session_id: str
    merchant_order_id: str | None
    status: str
    currency: str
    line_items: list[SarvexObject]
    shipping_amount: int
    tax_amount: int
    discount_amount: int
    amount_total: int
    amount_captured: int
    amount_refunded: int
    amount_refund_pending: int
    amount_refundable: int
    payment: SarvexObject
    buyer: SarvexObject
    shipping_address: SarvexObject | None
    shipments: list[SarvexObject]
    shipping_holds: list[SarvexObject]
    metadata: dict[str, str]
    created_at: str
    updated_at: str


class Event(_Resource):
    """A change that Sarvex reports. `data` is the changed object."""

    id: str
    type: str
    sequence: int  # in the list of events; a webhook has it in `data`
    timestamp: str
    data: SarvexObject


CLASSES = {"checkout_session": Checkout, "event": Event, "operation": Operation, "order": Order}


def to_object(fields: dict[str, Any]) -> Any:
    """Return a decoded JSON object as the class that its `object` field names."""
    return CLASSES.get(str(fields.get("object")), SarvexObject)(fields)
