"""What the OpenAPI document says of orders: how they are read, and the verbs on them."""

from __future__ import annotations

from typing import Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse

from orders.api import examples
from orders.api.document_schemas import schema_of
from orders.api.inputs import CaptureInput, ConfirmInput, RefundInput, ShipInput
from orders.api.responses import WITH_A_BODY, WITH_A_KEY, answers, ok, page
from orders.api.schemas import EMPTY_OBJECT, LOST, PAGE, PREFER, key_parameter, query, sent
from orders.core.documents import OperationWithOrderDocument, OrderDocument, PurchaseDocument
from orders.models import Order

LIST_ORDERS: dict[str, Any] = {
    "operation_id": "listOrders",
    "summary": "Find orders, newest first",
    "parameters": [
        query("idempotency_key", "The key that the order was completed under."),
        query("status", "The order's status.", schema_of(Order.Status)),
        query("checkout_session_id", "The checkout that became the order."),
        query("created_after", "RFC 3339 time, exclusive, to the millisecond."),
        query("created_before", "RFC 3339 time, exclusive, to the millisecond."),
        query("email", "The buyer's address."),
        query("q", "An id of any kind, or the beginning of words of the buyer's name or address."),
        *PAGE,
    ],
    "responses": answers(page("A page of orders.", OrderDocument, examples.ORDER)),
}
READ_ORDER: dict[str, Any] = {
    "operation_id": "readOrder",
    "summary": "Read an order",
    "responses": answers(ok("The order.", OrderDocument, examples.ORDER), notes=LOST),
}
READ_PURCHASE: dict[str, Any] = {
    "operation_id": "readPurchase",
    "summary": "Read the state of a purchase, by its order's or its checkout's id",
    "responses": answers(
        ok("The purchase.", PurchaseDocument, examples.PURCHASE),
        notes=LOST,
    ),
}
READ_EVIDENCE: dict[str, Any] = {
    "operation_id": "readEvidence",
    "summary": "Take the evidence of a purchase away, for a dispute",
    "responses": {
        **answers(notes=LOST),
        (200, "application/zip"): OpenApiResponse(
            OpenApiTypes.BINARY, "A signed archive with `evidence.json` and `evidence.html`."
        ),
    },
}
_CODES = ("idempotency_key_missing", "invalid_transition", *WITH_A_KEY, *WITH_A_BODY)


def _verb(
    name: str, summary: str, *, request: Any, example: Any, order: Any, codes: tuple[str, ...] = ()
) -> dict[str, Any]:
    """Return what is said of a verb that moves no money."""
    return {
        "operation_id": name,
        "summary": summary,
        "parameters": [key_parameter(required=True)],
        "request": request,
        "examples": sent(example),
        "responses": answers(
            ok("The order.", OrderDocument, order), codes=_CODES + codes, notes=LOST
        ),
    }


def _money_verb(
    name: str,
    summary: str,
    *,
    type_: str,
    done: Any,
    request: Any = EMPTY_OBJECT,
    example: Any = None,
    codes: tuple[str, ...] = (),
    declined: str = "",
) -> dict[str, Any]:
    """Return what is said of a verb that moves money."""
    return {
        "operation_id": name,
        "summary": summary,
        "parameters": [key_parameter(required=True), PREFER],
        "request": request,
        "examples": sent(example or {}),
        "responses": answers(
            ok("The operation, with its `order`.", OperationWithOrderDocument, done),
            ok(
                "The operation, with its `order`: its outcome is not known yet. Never an error.",
                OperationWithOrderDocument,
                examples.under_way(type_),
                status=202,
            ),
            codes=(*_CODES, "operation_in_progress", "payment_handler_unavailable", *codes),
            notes={
                "payment_declined": f"Final. The provider did not do it.{declined}",
                "payment_handler_misconfigured": (
                    "The provider refused the merchant's credentials; nothing was moved."
                ),
                **LOST,
            },
        ),
    }


CONFIRM_ORDER = _verb(
    "confirmOrder",
    "Stand by an order whose money is captured",
    request=ConfirmInput,
    example={},
    order=examples.ORDER,
    codes=("operation_in_progress",),
)
SHIP_ORDER = _verb(
    "shipOrder",
    "Say that a confirmed order is on its way",
    request=ShipInput,
    example=examples.SHIP,
    order=examples.SHIPPED_ORDER,
    codes=("operation_in_progress",),
)
CAPTURE_ORDER = _money_verb(
    "captureOrder",
    "Capture all or part of an order's payment, and confirm it",
    type_="capture",
    request=CaptureInput,
    done=examples.CAPTURED,
    declined=" Where it had released the money, the order is cancelled.",
)
VOID_ORDER = _money_verb(
    "voidOrder",
    "Release the reserved money of an order, and cancel it",
    type_="void",
    done=examples.VOIDED,
)
REFUND_ORDER = _money_verb(
    "refundOrder",
    "Send captured money of an order back, never more than is left",
    type_="refund",
    request=RefundInput,
    example=examples.REFUND,
    done=examples.REFUNDED,
    codes=("refund_exceeds_captured", "amount_changed"),
)
