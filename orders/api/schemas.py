"""What the OpenAPI document says of each route."""

from __future__ import annotations

from typing import Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiExample, OpenApiParameter

from orders.anomalies.anomaly_kinds import KINDS
from orders.anomalies.anomaly_page import AnomalyDocument
from orders.api import examples
from orders.api.document_schemas import schema_of
from orders.api.idempotent import KEY_DESCRIPTION, KEY_SCHEMA
from orders.api.inputs import (
    CheckoutInput,
    CompleteInput,
    NothingInput,
)
from orders.api.responses import EVERYWHERE, WITH_A_BODY, WITH_A_KEY, answers, ok, page
from orders.core.documents import (
    CheckoutSessionDocument,
    MutationDocument,
    OperationDocument,
    OperationWithOrderDocument,
    OrderDocument,
    ProviderEventReceivedDocument,
)
from orders.models import Operation
from orders.purchases.keys import IdempotencyKeyDocument


def key_parameter(*, required: bool) -> OpenApiParameter:
    """Describe the header that names an intention."""
    return OpenApiParameter(
        name="Idempotency-Key",
        type=KEY_SCHEMA,
        location=OpenApiParameter.HEADER,
        required=required,
        description=KEY_DESCRIPTION,
    )


PREFER = OpenApiParameter(
    name="Prefer",
    type=str,
    location=OpenApiParameter.HEADER,
    description=(
        "`respond-async` (RFC 7240): do not wait. The answer is a 202 with the operation in"
        " `accepted`; a worker sends it, and while it is `accepted` it can be cancelled."
    ),
)


def query(name: str, description: str, kind: Any = str) -> OpenApiParameter:
    """Describe a query parameter. `kind` is a type, or a schema."""
    return OpenApiParameter(name=name, type=kind, description=description)


def sent(example: Any) -> list[OpenApiExample]:
    """Return the example of a request's body."""
    return [OpenApiExample("Request", value=example, request_only=True)]


PAGE = [
    query("limit", "1 to 100; 20 when absent.", int),
    query("cursor", "`next_cursor` of the page before."),
]

# After a restore a read can tell of a purchase that the database has lost.
LOST = {
    "checkout_in_progress": (
        "After a restore: the provider has its payment, and the database has lost it. Do not buy it"
        " again."
    ),
    "checkout_already_completed": (
        "After a restore: the database had lost it, and the merchant has made its order since."
    ),
}

OPTIONAL_BODIES = frozenset({"confirmOrder", "captureOrder", "voidOrder", "shipOrder"})
EMPTY_OBJECT = {"application/json": {"type": "object", "additionalProperties": False}}


def describe_bodies(result: dict[str, Any], **_: Any) -> dict[str, Any]:
    """Mark which request bodies are required, forbid unknown fields and inline the examples."""
    for path in result["paths"].values():
        for operation in path.values():
            if "requestBody" in operation:
                is_optional = operation["operationId"] in OPTIONAL_BODIES
                operation["requestBody"]["required"] = not is_optional
            for body in [operation.get("requestBody", {}), *operation["responses"].values()]:
                for media in body.get("content", {}).values():
                    if "examples" in media:  # which is one: it needs no name
                        [media["example"]] = [
                            one["value"] for one in media.pop("examples").values()
                        ]
    for schema in result["components"]["schemas"].values():
        if schema.get("type") == "object":
            schema["additionalProperties"] = False
    return result


CREATE_CHECKOUT: dict[str, Any] = {
    "operation_id": "createCheckout",
    "summary": "Open a checkout session",
    "parameters": [key_parameter(required=False)],
    "request": CheckoutInput,
    "examples": sent(examples.CREATE_CHECKOUT),
    "responses": answers(
        ok("The session.", CheckoutSessionDocument, examples.OPEN_CHECKOUT, status=201),
        codes=WITH_A_BODY + WITH_A_KEY,
    ),
}
READ_CHECKOUT: dict[str, Any] = {
    "operation_id": "readCheckout",
    "summary": "Read a checkout session",
    "responses": answers(
        ok(
            "The session; with `order_id` or `operation` once there is one.",
            CheckoutSessionDocument,
            examples.COMPLETED_CHECKOUT,
        ),
        notes=LOST,
    ),
}
COMPLETE_CHECKOUT: dict[str, Any] = {
    "operation_id": "completeCheckout",
    "summary": "Charge a checkout and make its order, effectively once",
    "description": (
        "One intention, one charge, one order, one answer, however often this is sent. A 200 is"
        " the order. A 202 means that the outcome is not known yet: it is NOT a failure; send the"
        " same request again with the same Idempotency-Key after `Retry-After`, or read the"
        " operation at `Location`. Only a 402 says that the payment was declined; to try another"
        " payment, use a new key."
    ),
    "parameters": [key_parameter(required=True), PREFER],
    "request": CompleteInput,
    "examples": sent(examples.COMPLETE),
    "responses": answers(
        ok(
            "The order; or the operation, where it was cancelled before it was sent.",
            OrderDocument | OperationDocument,
            examples.ORDER,
        ),
        ok(
            "The operation: pending (`waiting_for`, `next_action`) or unknown. Never an error.",
            OperationDocument,
            examples.INDETERMINATE,
            status=202,
        ),
        codes=(
            "idempotency_key_missing",
            "checkout_already_completed",
            "merchant_order_already_paid",
            "checkout_canceled",
            "checkout_expired",
            "amount_changed",
            "checkout_in_progress",
            "payment_handler_unavailable",
            *WITH_A_KEY,
            *WITH_A_BODY,
        ),
        notes={
            "payment_method_unknown": (
                "Final for the key, and no decline: correct the token and use a new key. After a"
                " 400 without an `operation` nothing was begun, and the key is free."
            ),
            "payment_method_unusable": (
                "Final for the key: the token is used, expired or unsupported. Send another one"
                " with a new key."
            ),
            "payment_declined": "Final. `decline_code` has the provider's reason.",
            "payment_requires_action": (
                "Final. With a new key, send `payment.return_url` or another payment method."
            ),
            "payment_handler_misconfigured": (
                "The provider rejected the merchant's key, account or request; nothing was charged."
            ),
        },
    ),
}
CANCEL_CHECKOUT: dict[str, Any] = {
    "operation_id": "cancelCheckout",
    "summary": "Close a checkout session for good",
    "parameters": [key_parameter(required=False)],
    "request": NothingInput,
    "responses": answers(
        ok("The session.", CheckoutSessionDocument, examples.CANCELED_CHECKOUT),
        codes=(
            "checkout_already_completed",
            "checkout_in_progress",
            "checkout_expired",
            "checkout_canceled",
            *WITH_A_KEY,
            *WITH_A_BODY,
        ),
    ),
}
LIST_OPERATIONS: dict[str, Any] = {
    "operation_id": "listOperations",
    "summary": "Find operations, newest first",
    "parameters": [
        query("status", "The operation's status.", schema_of(Operation.Status)),
        query("order_id", "The order whose money it moves."),
        query("idempotency_key", "The key that it was asked under."),
        *PAGE,
    ],
    "responses": answers(page("A page of operations.", OperationDocument, examples.INDETERMINATE)),
}
READ_OPERATION: dict[str, Any] = {
    "operation_id": "readOperation",
    "summary": "Read an operation",
    "responses": answers(
        ok("The operation.", OperationDocument, examples.INDETERMINATE), notes=LOST
    ),
}
CANCEL_OPERATION: dict[str, Any] = {
    "operation_id": "cancelOperation",
    "summary": "Take back an operation that has not been sent yet",
    "request": NothingInput,
    "responses": answers(
        ok(
            "The operation, cancelled; a capture, void or refund with its `order`.",
            OperationWithOrderDocument | OperationDocument,
            examples.CANCELLED,
        ),
        codes=WITH_A_BODY,
        notes={"invalid_transition": "It may have been sent, or has ended.", **LOST},
    ),
}
LOOK_UP_OPERATION: dict[str, Any] = {
    "operation_id": "lookUpOperation",
    "summary": "Ask the provider now what became of an operation; never sends",
    "request": NothingInput,
    "responses": answers(
        ok("The operation as it then stands.", OperationDocument, examples.INDETERMINATE),
        codes=WITH_A_BODY,
        notes=LOST,
    ),
}
LIST_MUTATIONS: dict[str, Any] = {
    "operation_id": "listMutations",
    "summary": "Read the audit log, oldest first",
    "parameters": [
        query("order_id", "Only about this order."),
        query("idempotency_key", "Only under this key."),
        query("mutation_type", "create, capture, confirm, ship, refund, void, transition, …"),
        *PAGE,
    ],
    "responses": answers(page("A page of mutations.", MutationDocument, examples.MUTATION)),
}
RECEIVE_PROVIDER_EVENT: dict[str, Any] = {
    "operation_id": "receiveProviderEvent",
    "summary": "Take a payment provider's signed event; each event id takes effect once",
    "request": OpenApiTypes.OBJECT,
    "responses": answers(
        ok(
            "It was kept, and `effect` says what it did.",
            ProviderEventReceivedDocument,
            {"received": True, "effect": "looked up: succeeded"},
        ),
        codes=("payload_too_large",),
        notes={"invalid_request": "The signature does not fit, or is too old."},
        everywhere=tuple(
            code for code in EVERYWHERE if code not in {"unauthenticated", "forbidden"}
        ),
    ),
    "auth": [],
}
LIST_ANOMALIES: dict[str, Any] = {
    "operation_id": "listAnomalies",
    "summary": "Find what should not be, newest first",
    "parameters": [
        query("kind", "Only of this kind.", {"type": "string", "enum": [*KINDS]}),
        *PAGE,
    ],
    "responses": answers(page("A page of anomalies.", AnomalyDocument, examples.ANOMALY)),
}
READ_KEY: dict[str, Any] = {
    "operation_id": "readIdempotencyKey",
    "summary": "Find out what became of a request",
    "responses": answers(
        ok(
            "State, fingerprint, answer's status, order or operation, and every request.",
            IdempotencyKeyDocument,
            examples.KEY,
        ),
        notes=LOST,
    ),
}
