"""Shared OpenAPI parameters, and descriptions of the checkout, operation and audit routes."""

from __future__ import annotations

from typing import Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiExample, OpenApiParameter, PolymorphicProxySerializer

from orders.anomalies.anomaly_kinds import KINDS
from orders.anomalies.anomaly_page import AnomalyDocument
from orders.api.idempotent import KEY_DESCRIPTION, KEY_SCHEMA
from orders.api.openapi import examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.responses import (
    BODY_ERRORS,
    KEY_ERRORS,
    MANDATE_ERRORS,
    WITHOUT_API_KEY,
    describe_route,
    ok,
    page,
)
from orders.api.validation.cart_inputs import CheckoutUpdateInput, StoreCheckoutInput
from orders.api.validation.checkout_inputs import CheckoutInput, CompleteInput
from orders.api.validation.inputs import EmptyInput
from orders.core.api_objects.audit_documents import MutationDocument
from orders.core.api_objects.checkout_documents import CheckoutSessionDocument
from orders.core.api_objects.journal_documents import JournalRowDocument
from orders.core.api_objects.operation_documents import (
    OperationDocument,
    OperationWithOrderDocument,
)
from orders.core.api_objects.order_documents import OrderDocument
from orders.core.api_objects.provider_documents import ProviderEventReceivedDocument
from orders.models import Operation
from orders.purchases.keys import IdempotencyKeyDocument


def key_parameter(*, required: bool) -> OpenApiParameter:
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
        "Set to `respond-async` (RFC 7240) to get a 202 response immediately. A worker then"
        " submits the operation. You can cancel the operation while its status is `accepted`."
    ),
)


def query(name: str, description: str, kind: Any = str) -> OpenApiParameter:
    """Describe a query parameter. `kind` is a type, or a schema."""
    return OpenApiParameter(name=name, type=kind, description=description)


def request_example(example: Any) -> list[OpenApiExample]:
    """Wrap an example request body."""
    return [OpenApiExample("Request", value=example, request_only=True)]


PAGE = [
    query("limit", "The maximum number of results, from 1 to 100. Defaults to 20.", int),
    query("cursor", "The `next_cursor` value from the previous page."),
]

# Errors for a purchase that was lost in a database restore.
LOST = {
    "checkout_in_progress": (
        "The provider has a payment for this purchase, but its record was lost in a database"
        " restore. Do not pay again."
    ),
    "checkout_already_completed": (
        "The purchase was lost in a database restore, and the merchant has recovered its order."
    ),
}

OPTIONAL_BODIES = frozenset(
    {"confirmOrder", "captureOrder", "voidOrder", "shipOrder"}
    | {"suspendMandate", "resumeMandate", "revokeMandate", "createOnboardingLink"}
    | {"freezeCard", "unfreezeCard", "closeCard"}
)
EMPTY_OBJECT = {"application/json": {"type": "object", "additionalProperties": False}}


def describe_bodies(result: dict[str, Any], **_: Any) -> dict[str, Any]:
    """Mark which request bodies are required, forbid unknown fields and inline the examples."""
    for path in result["paths"].values():
        for operation in path.values():
            operation.setdefault("security", [])  # drf-spectacular omits it for `auth=[]`
            if "requestBody" in operation:
                is_optional = operation["operationId"] in OPTIONAL_BODIES
                operation["requestBody"]["required"] = not is_optional
            for body in [operation.get("requestBody", {}), *operation["responses"].values()]:
                for media in body.get("content", {}).values():
                    if "examples" in media:  # a single example needs no name
                        [media["example"]] = [
                            example["value"] for example in media.pop("examples").values()
                        ]
    for schema in result["components"]["schemas"].values():
        if schema.get("type") == "object":
            schema["additionalProperties"] = False
    return result


CREATE_CHECKOUT = describe_route(
    "createCheckout",
    "Create a checkout session",
    ok("The checkout session.", CheckoutSessionDocument, examples.OPEN_CHECKOUT, status=201),
    parameters=[key_parameter(required=False)],
    description=(
        "With `unit_amount` on each line item, the merchant sets the prices. With only `sku` and"
        " `quantity`, the merchant's store does, and an agent may create the session."
    ),
    request=PolymorphicProxySerializer(
        "CreateCheckoutInput",
        serializers=[CheckoutInput, StoreCheckoutInput],
        resource_type_field_name=None,
    ),
    examples=request_example(examples.CREATE_CHECKOUT),
    codes=(*BODY_ERRORS, *KEY_ERRORS, "store_unavailable"),
)
UPDATE_CHECKOUT = describe_route(
    "updateCheckout",
    "Change a checkout session",
    ok("The checkout session.", CheckoutSessionDocument, examples.STORE_CHECKOUT),
    parameters=[key_parameter(required=False)],
    request=CheckoutUpdateInput,
    examples=request_example(examples.UPDATE_CHECKOUT),
    codes=(
        *BODY_ERRORS,
        *KEY_ERRORS,
        "checkout_already_completed",
        "checkout_in_progress",
        "checkout_canceled",
        "checkout_expired",
        "store_unavailable",
    ),
)
READ_CHECKOUT = describe_route(
    "readCheckout",
    "Retrieve a checkout session",
    ok(
        "The checkout session, with `order_id` or `operation` if it has one.",
        CheckoutSessionDocument,
        examples.COMPLETED_CHECKOUT,
    ),
    notes=LOST,
)
MANDATE = OpenApiParameter(
    "Sarvex-Mandate",
    {"type": "string", "pattern": "^[A-Za-z0-9_]{0,40}$"},
    OpenApiParameter.HEADER,
    description="The mandate to spend under. If you also send `mandate`, both must be the same.",
)
COMPLETE_CHECKOUT = describe_route(
    "completeCheckout",
    "Complete a checkout session",
    ok(
        "The order, or the operation if it was cancelled before submission.",
        OrderDocument | OperationDocument,
        examples.ORDER,
    ),
    ok(
        "The operation, which is pending (see `waiting_for` and `next_action`) or has an"
        " unknown outcome. This is not a failure.",
        OperationDocument,
        examples.INDETERMINATE,
        status=202,
    ),
    description=(
        "Charges the payment method and creates the order, effectively once: retries never create"
        " a second charge or order. A 200 response contains the order. A 202 response means that"
        " the outcome is not known yet and is NOT a failure. Wait for the `Retry-After` delay,"
        " then retry with the same Idempotency-Key or retrieve the operation at `Location`. Only"
        " a 402 response means that the payment was declined. To try another payment method, use"
        " a new key. If you have no payment token, omit `payment`: the 400 response says whether"
        " the buyer can pay at `buyer_url`. After they have paid, the checkout has an `order_id`."
    ),
    parameters=[key_parameter(required=True), PREFER, MANDATE],
    request=CompleteInput,
    examples=request_example(examples.COMPLETE),
    codes=(
        "idempotency_key_missing",
        "checkout_already_completed",
        "merchant_order_already_paid",
        "repeated_purchase",
        "checkout_canceled",
        "checkout_expired",
        "amount_changed",
        "out_of_stock",
        "checkout_not_ready",
        "store_unavailable",
        "checkout_in_progress",
        "payment_handler_unavailable",
        "mandate_required",
        *MANDATE_ERRORS,
        "buyer_required",
        *KEY_ERRORS,
        *BODY_ERRORS,
    ),
    notes={
        "rate_limited": (
            "Too many requests, or too many declined payments for this checkout or by this"
            " agent. This request did nothing, but an earlier one with its key may have."
        ),
        "payment_method_unknown": (
            "The provider does not recognise the token. This is not a decline, but it is"
            " final for the idempotency key: correct the token and use a new key. A 400"
            " response without an `operation` was not processed, so its key can be reused."
        ),
        "payment_method_unusable": (
            "The token is already used, expired or unsupported. This result is final for the"
            " idempotency key: send another token with a new key."
        ),
        "payment_declined": (
            "The payment was declined. This result is final. See `decline_code` for the reason."
        ),
        "payment_requires_action": (
            "The buyer must authenticate. This result is final for the idempotency key: use a"
            " new key with `payment.return_url` or another payment method, or give the buyer"
            " the URL in the `Link` header, if there is one."
        ),
        "payment_handler_misconfigured": (
            "The provider rejected the merchant's credentials, account or request. Nothing"
            " was charged."
        ),
    },
)
CANCEL_CHECKOUT = describe_route(
    "cancelCheckout",
    "Cancel a checkout session",
    ok("The checkout session.", CheckoutSessionDocument, examples.CANCELED_CHECKOUT),
    parameters=[key_parameter(required=False)],
    request=EmptyInput,
    codes=(
        "checkout_already_completed",
        "checkout_in_progress",
        "checkout_expired",
        "checkout_canceled",
        *KEY_ERRORS,
        *BODY_ERRORS,
    ),
)
LIST_OPERATIONS = describe_route(
    "listOperations",
    "List operations",
    page("A page of operations.", OperationDocument, examples.INDETERMINATE),
    parameters=[
        query("status", "Only return operations with this status.", schema_of(Operation.Status)),
        query("order_id", "Only return operations for this order."),
        query("idempotency_key", "Only return operations with this idempotency key."),
        *PAGE,
    ],
)
READ_OPERATION = describe_route(
    "readOperation",
    "Retrieve an operation",
    ok("The operation.", OperationDocument, examples.INDETERMINATE),
    notes=LOST,
)
CANCEL_OPERATION = describe_route(
    "cancelOperation",
    "Cancel an operation",
    ok(
        "The cancelled operation. A capture, void or refund includes its `order`.",
        OperationWithOrderDocument | OperationDocument,
        examples.CANCELLED,
    ),
    parameters=[key_parameter(required=False)],
    request=EmptyInput,
    codes=(*BODY_ERRORS, *KEY_ERRORS),
    notes={
        "invalid_transition": ("The operation has finished or may already have been submitted."),
        **LOST,
    },
)
END_AUTHENTICATION = describe_route(
    "endAuthentication",
    "End a 3-D Secure challenge",
    ok(
        "The charge: `failed` if it was cancelled, or `succeeded` if the buyer paid first.",
        OperationDocument,
        examples.AUTHENTICATION_ENDED,
    ),
    ok(
        "The provider has not confirmed the cancellation, so the checkout is still held.",
        OperationDocument,
        examples.INDETERMINATE,
        status=202,
    ),
    parameters=[key_parameter(required=False)],
    request=EmptyInput,
    codes=(*BODY_ERRORS, *KEY_ERRORS),
    notes={"invalid_transition": "The operation has no challenge that can be ended.", **LOST},
)
LOOK_UP_OPERATION = describe_route(
    "lookUpOperation",
    "Look up an operation at the provider",
    ok("The operation after the look-up.", OperationDocument, examples.INDETERMINATE),
    parameters=[key_parameter(required=False)],
    request=EmptyInput,
    codes=(*BODY_ERRORS, *KEY_ERRORS),
    notes=LOST,
)
LIST_JOURNAL = describe_route(
    "listJournal",
    "List the journal",
    page("A page of journal rows.", JournalRowDocument, examples.JOURNAL_ROW),
    parameters=[
        query("since", "The first `date`, such as 2026-12-01.", OpenApiTypes.DATE),
        query("until", "The last `date`, inclusive.", OpenApiTypes.DATE),
        query("order_id", "Only return this order's rows."),
        query("livemode", "Defaults to what reports count: a live merchant's omit tests.", bool),
        *PAGE,
    ],
)
LIST_MUTATIONS = describe_route(
    "listMutations",
    "List audit log entries",
    page("A page of audit log entries.", MutationDocument, examples.MUTATION),
    parameters=[
        query("order_id", "Only return entries for this order."),
        query("idempotency_key", "Only return entries with this idempotency key."),
        query(
            "mutation_type",
            "Only return entries of this type, such as create, capture, confirm, ship, refund,"
            " void or transition.",
        ),
        *PAGE,
    ],
)
RECEIVE_PROVIDER_EVENT = describe_route(
    "receiveProviderEvent",
    "Receive a provider event",
    ok(
        "The event was stored. `effect` describes the result.",
        ProviderEventReceivedDocument,
        {"received": True, "effect": "looked up: succeeded"},
    ),
    request=OpenApiTypes.OBJECT,
    auth=[],
    codes=("payload_too_large",),
    notes={"invalid_request": "The signature is invalid or has expired."},
    everywhere=WITHOUT_API_KEY,
)
LIST_ANOMALIES = describe_route(
    "listAnomalies",
    "List anomalies",
    page("A page of anomalies.", AnomalyDocument, examples.ANOMALY),
    parameters=[
        query("kind", "Only return anomalies of this kind.", {"type": "string", "enum": [*KINDS]}),
        *PAGE,
    ],
)
READ_KEY = describe_route(
    "readIdempotencyKey",
    "Look up an idempotency key",
    ok(
        "The key's state, fingerprint, response status, order or operation, and request log.",
        IdempotencyKeyDocument,
        examples.KEY,
    ),
    notes=LOST,
)
