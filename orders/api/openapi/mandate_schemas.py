"""The OpenAPI descriptions of the mandate routes, and parameters shared by spending routes."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from drf_spectacular.utils import OpenApiParameter

from orders.api.openapi import examples
from orders.api.openapi.responses import BODY_ERRORS, KEY_ERRORS, describe_route, ok, page
from orders.api.openapi.schemas import EMPTY_OBJECT, PAGE, key_parameter, query, request_example
from orders.api.validation.mandate_inputs import LimitsInput, MandateInput
from orders.core.api_objects.mandate_documents import (
    MandateChangeDocument,
    MandateDocument,
    ReservationDocument,
    mandate_document,
)
from orders.core.spending.confirmations import HEADER
from orders.core.spending.mandate_usage import Sums, Usage
from orders.models import Mandate

CONFIRMATION = OpenApiParameter(
    name=HEADER,
    type=str,
    location=OpenApiParameter.HEADER,
    description="The id of an approved confirmation intent, if the merchant requires one.",
)
CONFIRMATION_ERRORS = ("confirmation_required", "confirmation_pending", "confirmation_invalid")
KEYED_POST = (*BODY_ERRORS, *KEY_ERRORS, "idempotency_key_missing")

MANDATE_ID = "mnd_01a22f726d8e7a52a99dbd92ab696624"
TERMS: dict[str, Any] = {
    "agent": "default",
    "currency": "usd",
    "max_per_purchase": 5000,
    "max_per_month": 20000,
}


def _mandate(status: str, *, spent: int = 3500) -> dict[str, Any]:
    at, sums = examples.AT, Sums(spent=spent)
    mandate = Mandate(
        id=MANDATE_ID,
        merchant_id="acme",
        status=status,
        created_by="merchant:default",
        created_at=at - timedelta(hours=1),
        updated_at=at,
        **TERMS,
    )
    return mandate_document(mandate, Usage(at=at, total=sums, month=sums, purchases=min(spent, 1)))


def _change(action: str, status: str, description: str, *codes: str) -> dict[str, Any]:
    example = MandateChangeDocument.of(
        None, mandate=_mandate(status), cancelled=[], already_submitted=[], recently_spent=[]
    )
    return describe_route(
        f"{action}Mandate",
        f"{action.capitalize()} a mandate",
        ok(
            "The mandate, and its operations that were cancelled or went through.",
            MandateChangeDocument,
            example,
        ),
        description=description,
        parameters=[key_parameter(required=True), *([CONFIRMATION] if codes else [])],
        request=EMPTY_OBJECT,
        examples=request_example({}),
        codes=(*KEYED_POST, *codes),
    )


CREATE_MANDATE = describe_route(
    "createMandate",
    "Create a mandate",
    ok("The mandate.", MandateDocument, _mandate("active", spent=0), status=201),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=MandateInput,
    examples=request_example(TERMS),
    codes=KEYED_POST + CONFIRMATION_ERRORS,
)
LIST_MANDATES = describe_route(
    "listMandates",
    "List mandates",
    page("A page of mandates.", MandateDocument, _mandate("active")),
    parameters=[query("agent", "Only mandates for this API key name."), *PAGE],
)
READ_MANDATE = describe_route(
    "readMandate", "Retrieve a mandate", ok("The mandate.", MandateDocument, _mandate("active"))
)
CHANGE_LIMITS = describe_route(
    "changeMandate",
    "Change a mandate's limits",
    ok("The mandate.", MandateDocument, _mandate("active")),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=LimitsInput,
    examples=request_example({"max_per_month": 20000, "max_total": None}),
    codes=(*KEYED_POST, "invalid_transition", *CONFIRMATION_ERRORS),
)
_CHARGE = examples.INDETERMINATE
LIST_RESERVATIONS = describe_route(
    "listReservations",
    "List a mandate's reservations",
    page(
        "A page of reservations.",
        ReservationDocument,
        {
            "object": "reservation",
            "mandate_id": MANDATE_ID,
            "operation_id": _CHARGE["id"],
            "order_id": _CHARGE["order_id"],
            "state": "held",
            "amount": _CHARGE["amount"],
            "held": _CHARGE["amount"],
            "spent": 0,
            "currency": "usd",
            "operation": _CHARGE | {"mandate_id": MANDATE_ID},
            "created_at": _CHARGE["created_at"],
            "updated_at": _CHARGE["created_at"],
        },
    ),
    parameters=PAGE,
)
_STOP = (
    "Nothing more is submitted under the mandate. Queued operations are cancelled, and those"
    " already submitted continue. The response lists both."
)
SUSPEND_MANDATE = _change("suspend", "suspended", f"{_STOP} Its cards are frozen.")
REVOKE_MANDATE = _change("revoke", "revoked", f"{_STOP} Its cards are closed. This is final.")
RESUME_MANDATE = _change(
    "resume",
    "active",
    "Allows spending under a suspended mandate again. Cancelled operations stay cancelled.",
    "invalid_transition",
    *CONFIRMATION_ERRORS,
)
