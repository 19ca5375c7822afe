"""The OpenAPI descriptions of the order routes."""

from __future__ import annotations

from typing import Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse

from orders.api.openapi import examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.responses import (
    BODY_ERRORS,
    KEY_ERRORS,
    describe_responses,
    describe_route,
    ok,
    page,
)
from orders.api.openapi.schemas import (
    EMPTY_OBJECT,
    LOST,
    PAGE,
    PREFER,
    key_parameter,
    query,
    request_example,
)
from orders.api.validation.order_inputs import (
    AssignInput,
    CaptureInput,
    ConfirmInput,
    RefundInput,
    RestockInput,
    ShipInput,
    ShippingInput,
)
from orders.core.api_objects.checkout_documents import PurchaseDocument
from orders.core.api_objects.operation_documents import OperationWithOrderDocument
from orders.core.api_objects.order_documents import OrderDocument
from orders.models import Order

LIST_ORDERS = describe_route(
    "listOrders",
    "List orders",
    page("A page of orders.", OrderDocument, examples.ORDER),
    parameters=[
        query("idempotency_key", "Only return orders created with this idempotency key."),
        query("status", "Only return orders with this status.", schema_of(Order.Status)),
        query("checkout_session_id", "Only return orders for this checkout session."),
        query(
            "created_after",
            "An exclusive bound on the creation time: RFC 3339, with millisecond precision.",
        ),
        query(
            "created_before",
            "An exclusive bound on the creation time: RFC 3339, with millisecond precision.",
        ),
        query(
            "updated_after",
            "An exclusive bound on `updated_at`, in the same format. The orders are then sorted by"
            " that time, oldest first.",
        ),
        query("email", "Only return orders with this buyer email."),
        query(
            "livemode",
            "Only return live orders (`true`) or test orders (`false`).",
            {"type": "boolean"},
        ),
        query(
            "q",
            "Search by any id, or by the start of words in the buyer's name or email. While"
            " indexing is far behind, the response has the header `Search-Incomplete: true`.",
        ),
        *PAGE,
    ],
)
READ_ORDER = describe_route(
    "readOrder", "Retrieve an order", ok("The order.", OrderDocument, examples.ORDER), notes=LOST
)
READ_PURCHASE = describe_route(
    "readPurchase",
    "Retrieve a purchase",
    ok("The purchase.", PurchaseDocument, examples.PURCHASE),
    notes=LOST,
)
READ_EVIDENCE: dict[str, Any] = {
    "operation_id": "readEvidence",
    "summary": "Download dispute evidence",
    "responses": {
        **describe_responses(notes=LOST),
        (200, "application/zip"): OpenApiResponse(
            OpenApiTypes.BINARY,
            "A signed archive with `evidence.json`, `evidence.html` and `evidence.pdf`.",
        ),
    },
}
_CODES = ("idempotency_key_missing", "invalid_transition", *KEY_ERRORS, *BODY_ERRORS)


def _action(
    name: str,
    summary: str,
    *,
    description: str,
    request: Any,
    example: Any,
    order: Any,
    codes: tuple[str, ...] = (),
) -> dict[str, Any]:
    """Describe an order action that moves no money."""
    return describe_route(
        name,
        summary,
        ok("The order.", OrderDocument, order),
        description=description,
        parameters=[key_parameter(required=True)],
        request=request,
        examples=request_example(example),
        codes=_CODES + codes,
        notes=LOST,
    )


def _payment_action(
    name: str,
    summary: str,
    *,
    description: str,
    type_: str,
    done: Any,
    request: Any = EMPTY_OBJECT,
    example: Any = None,
    codes: tuple[str, ...] = (),
    declined: str = "",
    document: Any = OperationWithOrderDocument,
) -> dict[str, Any]:
    """Describe a capture, void or refund."""
    return describe_route(
        name,
        summary,
        ok("The operation, with its `order`.", document, done),
        ok(
            "The operation, with its `order`. The outcome is not known yet. This is not a failure.",
            OperationWithOrderDocument,
            examples.pending_operation(type_),
            status=202,
        ),
        description=description,
        parameters=[key_parameter(required=True), PREFER],
        request=request,
        examples=request_example(example or {}),
        codes=(*_CODES, "operation_in_progress", "payment_handler_unavailable", *codes),
        notes={
            "payment_declined": (
                f"The provider declined the operation. This result is final.{declined}"
            ),
            "payment_handler_misconfigured": (
                "The provider rejected the merchant's credentials. No funds were moved."
            ),
            **LOST,
        },
    )


CONFIRM_ORDER = _action(
    "confirmOrder",
    "Confirm an order",
    description="Confirms a `created` order whose payment has been captured.",
    request=ConfirmInput,
    example={},
    order=examples.ORDER,
    codes=("operation_in_progress",),
)
SHIP_ORDER = _action(
    "shipOrder",
    "Mark an order as shipped",
    description=(
        "Adds a parcel to a `confirmed` order, with the given `line_items` or all that are left."
        " The order becomes `shipped` when nothing is left to ship."
    ),
    request=ShipInput,
    example=examples.SHIP,
    order=examples.SHIPPED_ORDER,
    codes=("operation_in_progress",),
)
UPDATE_SHIPPING = _action(
    "updateOrderShipping",
    "Correct an order's shipping details",
    description=(
        "Corrects the shipping address, the buyer's email, or a parcel's tracking details and"
        " delivery time, and sends `sync.order.updated`. Omitted fields keep their values; `null`"
        " clears a parcel's field."
    ),
    request=ShippingInput,
    example=examples.SHIP,
    order=examples.SHIPPED_ORDER,
)
CAPTURE_ORDER = _payment_action(
    "captureOrder",
    "Capture an order",
    description=(
        "Captures an authorised payment and confirms the order. Omit `amount` and `line_items` to"
        " capture the full amount. That returns 409 if the store's staff have lowered the total, or"
        " the buyer has asked to cancel."
    ),
    type_="capture",
    request=CaptureInput,
    done=examples.CAPTURED,
    declined=" If the provider had already released the authorisation, the order is cancelled.",
)
VOID_ORDER = _payment_action(
    "voidOrder",
    "Void an order",
    description="Releases an uncaptured authorisation and cancels the order.",
    type_="void",
    done=examples.VOIDED,
)
REFUND_ORDER = _payment_action(
    "refundOrder",
    "Refund an order",
    description=(
        "Refunds all or part of a captured payment. The body is required: send `{}` to refund"
        " the full remaining amount. Free items, or all of a free order, are taken off without an"
        " operation, and the response is the order."
    ),
    type_="refund",
    request=RefundInput,
    example=examples.REFUND,
    done=examples.REFUNDED,
    document=OperationWithOrderDocument | OrderDocument,
    codes=("refund_exceeds_captured", "amount_changed", "payment_not_settled"),
)
RESTOCK_ITEMS = _action(
    "restockItems",
    "Restock items",
    description=(
        "Restocks units that came back or will not leave. Moves no money. Unshipped units are"
        " taken off the order, so their money must have been refunded or lost in a dispute."
    ),
    request=RestockInput,
    example={"line_items": [{"index": 0, "quantity": 1}]},
    order=examples.ORDER,
    codes=("refund_exceeds_captured",),
)
ASSIGN_AMOUNT = _action(
    "assignAmount",
    "Assign an amount to items",
    description=(
        "Records what a refund by amount, or the rest of a partial capture, was for. Moves no"
        " money. Send `refund` if several amounts are unassigned."
    ),
    request=AssignInput,
    example={"goodwill": True},
    order=examples.ORDER,
    codes=("refund_exceeds_captured",),
)
