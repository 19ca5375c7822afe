"""The OpenAPI description of buyers' requests."""

from __future__ import annotations

from typing import Any

from orders.api.openapi import examples
from orders.api.openapi.responses import BODY_ERRORS, KEY_ERRORS, describe_route, ok, page
from orders.api.openapi.schemas import LOST, PAGE, key_parameter, request_example
from orders.api.validation.request_inputs import (
    AcceptRequestInput,
    ApproveReturnInput,
    DeclineRequestInput,
    OrderRequestInput,
)
from orders.core.api_objects.operation_documents import OperationWithOrderDocument
from orders.core.api_objects.request_documents import OrderRequestDocument, request_document
from orders.core.request_results import RequestResult
from orders.models import Order, OrderRequest

_RETURN = {"type": "return", "line_items": [{"index": 0, "quantity": 1}], "reason": "Too small."}
_CODES = ("invalid_transition", *KEY_ERRORS, *BODY_ERRORS)
_INSTRUCTIONS = {"message": "Send it to Returns, 1 High Street, London."}
_REPLY = {"message": "Worn items cannot be returned."}


def _example(**fields: Any) -> dict[str, Any]:
    order = Order(
        id=examples.ORDER["order_id"],
        merchant_order_id=examples.ORDER["number"],
        currency=examples.ORDER["currency"],
        line_items=examples.ORDER["line_items"],
        status=Order.Status.SHIPPED,
    )
    request = OrderRequest(
        id="orq_01a22f729e547ddc85760c9159130f44",
        merchant_id=examples.ORDER["merchant_id"],
        order=order,
        type=OrderRequest.Type.RETURN,
        line_items=[{"index": 0, "quantity": 1, "returned_before": 0}],
        reason="Too small.",
        created_at=examples.AT,
        **fields,
    )
    return request_document(RequestResult(request))


REQUEST = _example()

LIST_REQUESTS = describe_route(
    "listOrderRequests",
    "List an order's requests",
    page("A page of requests.", OrderRequestDocument, REQUEST),
    parameters=PAGE,
    notes=LOST,
)
READ_REQUEST = describe_route(
    "readOrderRequest",
    "Retrieve a request",
    ok("The request.", OrderRequestDocument, REQUEST),
    notes=LOST,
)
CREATE_REQUEST = describe_route(
    "createOrderRequest",
    "Ask to cancel an order, return items or change the address",
    ok("The new request.", OrderRequestDocument, REQUEST, status=201),
    ok("The pending request for the same change.", OrderRequestDocument, REQUEST),
    parameters=[key_parameter(required=True)],
    request=OrderRequestInput,
    examples=request_example(_RETURN),
    codes=("idempotency_key_missing", *_CODES),
    notes=LOST,
)
ACCEPT_REQUEST = describe_route(
    "acceptOrderRequest",
    "Accept a request",
    ok(
        "The refund or void, with its `order`. The request, if nothing is to be paid back.",
        OperationWithOrderDocument | OrderRequestDocument,
        examples.REFUNDED,
    ),
    ok(
        "The refund or void. Its outcome is not known yet. This is not a failure.",
        OperationWithOrderDocument,
        examples.pending_operation("refund"),
        status=202,
    ),
    parameters=[key_parameter(required=False)],
    request=AcceptRequestInput,
    examples=request_example({"restock": True}),
    codes=(
        *_CODES,
        "amount_changed",
        "operation_in_progress",
        "refund_exceeds_captured",
        "payment_not_settled",
        "payment_handler_unavailable",
        "payment_handler_misconfigured",
    ),
    notes={"payment_declined": "The request is accepted, but its refund failed.", **LOST},
)
APPROVE_RETURN = describe_route(
    "approveOrderReturn",
    "Approve a return without refunding it yet",
    ok(
        "The request, still pending.",
        OrderRequestDocument,
        _example(approved_at=examples.AT, **_INSTRUCTIONS),
    ),
    parameters=[key_parameter(required=False)],
    request=ApproveReturnInput,
    examples=request_example(_INSTRUCTIONS),
    codes=_CODES,
    notes=LOST,
)
DECLINE_REQUEST = describe_route(
    "declineOrderRequest",
    "Decline a request",
    ok(
        "The request.",
        OrderRequestDocument,
        _example(status=OrderRequest.Status.DECLINED, decided_at=examples.AT, **_REPLY),
    ),
    parameters=[key_parameter(required=False)],
    request=DeclineRequestInput,
    examples=request_example(_REPLY),
    codes=_CODES,
    notes=LOST,
)
