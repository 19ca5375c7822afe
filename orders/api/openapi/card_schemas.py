"""The OpenAPI descriptions of the card routes."""

from __future__ import annotations

from datetime import timedelta
from typing import Any

from drf_spectacular.types import OpenApiTypes

from orders.api.openapi import examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.mandate_schemas import (
    CONFIRMATION,
    CONFIRMATION_ERRORS,
    KEYED_POST,
    MANDATE_ID,
)
from orders.api.openapi.responses import (
    BODY_ERRORS,
    KEY_ERRORS,
    WITHOUT_API_KEY,
    describe_route,
    ok,
    page,
)
from orders.api.openapi.schemas import EMPTY_OBJECT, PAGE, key_parameter, query, request_example
from orders.api.validation.card_inputs import CardInput, EphemeralKeyInput
from orders.core.api_objects.card_documents import (
    CardAuthorizationDocument,
    CardDecisionDocument,
    CardDocument,
    CardEphemeralKeyDocument,
    card_document,
)
from orders.handlers.issuing import EphemeralKey
from orders.models import Card, CardAuthorization, Operation
from orders.models.cards import RequestEntry

CARD_ID, REFERENCE = "crd_01a22f726d8e7a52a99dbd92ab696624", "ic_1MvSieLkdIwHu7ix"
OPERATION_ID, CARDHOLDER = "op_01a22f729e547ddc85760c91591300c2", "ich_1MsKAB2eZvKYlo2C"
UNUSABLE = ("mandate_revoked", "mandate_suspended", "mandate_expired", "mandate_not_started")
NOT_SENT = ("payment_handler_misconfigured", "payment_handler_unavailable")
WRONG_STATUS = {"invalid_transition": "The card's status does not allow this action."}


def _card(status: str) -> Card:
    return Card(
        id=CARD_ID,
        merchant_id="acme",
        mandate_id=MANDATE_ID,
        status=status,
        frozen_reason="requested" if status in ("frozen", "freeze_pending") else "",
        handler="stripe",
        reference=REFERENCE,
        cardholder=CARDHOLDER,
        currency="usd",
        brand="Visa",
        last4="4242",
        exp_month=11,
        exp_year=2029,
        created_at=examples.AT,
        updated_at=examples.AT,
    )


def _example(status: str, type_: str, operation_status: str = "succeeded") -> dict[str, Any]:
    is_final = operation_status in Operation.FINAL
    operation = Operation(
        id=OPERATION_ID,
        merchant_id="acme",
        card_id=CARD_ID,
        type=type_,
        status=operation_status,
        amount=0,
        currency="usd",
        handler="stripe",
        handler_key=f"acme:card-1-{type_}",
        idempotency_key=f"card-1-{type_}",
        reference=REFERENCE if is_final else "",
        created_at=examples.AT,
        submitted_at=examples.AT,
        settled_at=examples.AT if is_final else None,
    )
    return card_document(_card(status), operation)


def _authorization() -> dict[str, Any]:
    authorization = CardAuthorization(
        id="cau_01a22f72a1b27c30b1f0d3e2c4a59677",
        card=_card("active"),
        reference="iauth_1JVXl82eZvKYlo2C",
        seller="Rocket Rides",
        created_at=examples.AT,
        updated_at=examples.AT,
    )
    authorization.put(
        RequestEntry(sequence=0, amount=1200, approved=True, operation_id=OPERATION_ID)
    )
    return CardAuthorizationDocument.of(authorization)


def _pending(type_: str) -> Any:
    description = "The provider has not confirmed the change yet. Poll `Location`."
    example = _example("indeterminate", type_, "indeterminate")
    return ok(description, CardDocument, example, status=202)


def _stop(action: str, status: str, description: str) -> dict[str, Any]:
    return describe_route(
        f"{action}Card",
        f"{action.capitalize()} a card",
        ok("The card.", CardDocument, _example(status, action)),
        _pending(action),
        description=f"{description} Payments are declined from now on, also after a 202.",
        parameters=[key_parameter(required=True)],
        request=EMPTY_OBJECT,
        examples=request_example({}),
        codes=(*KEYED_POST, "provider_rejected"),
        notes=WRONG_STATUS,
    )


CARD = _example("active", "activate")
INCREASE_ERRORS = (*KEYED_POST, *CONFIRMATION_ERRORS, *UNUSABLE, *NOT_SENT, "provider_rejected")
CREATE_CARD = describe_route(
    "createCard",
    "Create a card",
    ok("The card.", CardDocument, CARD, status=201),
    _pending("card_issue"),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=CardInput,
    examples=request_example({"mandate": MANDATE_ID, "cardholder": CARDHOLDER}),
    codes=(*INCREASE_ERRORS, "operation_in_progress"),
    notes={
        "mandate_not_yours": "The mandate does not exist.",
        "mandate_scope_mismatch": "The mandate limits SKUs or does not allow the handler.",
    },
)
LIST_CARDS = describe_route(
    "listCards",
    "List cards",
    page("A page of cards.", CardDocument, CARD),
    parameters=[
        query("mandate", "Only cards of this mandate."),
        query("status", "Only cards with this status.", schema_of(Card.Status)),
        *PAGE,
    ],
)
READ_CARD = describe_route("readCard", "Retrieve a card", ok("The card.", CardDocument, CARD))
LIST_AUTHORIZATIONS = describe_route(
    "listCardAuthorizations",
    "List a card's authorisations",
    page("A page of authorisations.", CardAuthorizationDocument, _authorization()),
    parameters=[*PAGE],
)
FREEZE_CARD = _stop("freeze", "frozen", "Freezes a card until it is unfrozen.")
CLOSE_CARD = _stop("close", "closed", "Closes a card permanently.")
UNFREEZE_CARD = describe_route(
    "unfreezeCard",
    "Unfreeze a card",
    ok("The card.", CardDocument, _example("active", "unfreeze")),
    _pending("unfreeze"),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=EMPTY_OBJECT,
    examples=request_example({}),
    codes=INCREASE_ERRORS,
    notes={**WRONG_STATUS, "operation_in_progress": "Another change is in progress."},
)
CREATE_EPHEMERAL_KEY = describe_route(
    "createCardEphemeralKey",
    "Create a key to show a card",
    ok(
        "The key. Pass it to the browser, and do not store it.",
        CardEphemeralKeyDocument,
        CardEphemeralKeyDocument.of(
            EphemeralKey(secret="ek_test_…", expires_at=examples.AT + timedelta(minutes=15)),  # noqa: S106
            card_id=CARD_ID,
            reference=REFERENCE,
        ),
        status=201,
    ),
    parameters=[key_parameter(required=True)],
    request=EphemeralKeyInput,
    examples=request_example({"nonce": "ephkn_pub_1OuhmKLkdIwHu7ix"}),
    codes=(*BODY_ERRORS, *KEY_ERRORS, "idempotency_key_missing"),
    notes=WRONG_STATUS,
)
DECIDE_AUTHORIZATION = describe_route(
    "decideCardAuthorization",
    "Decide a card authorisation",
    ok("The decision.", CardDecisionDocument, {"approved": True}),
    request=OpenApiTypes.OBJECT,
    auth=[],
    codes=("payload_too_large",),
    notes={"invalid_request": "The signature is invalid or has expired."},
    everywhere=WITHOUT_API_KEY,
)
