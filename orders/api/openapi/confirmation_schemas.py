"""The OpenAPI descriptions of the confirmation intent routes."""

from __future__ import annotations

from typing import Any

from orders.api.openapi import examples
from orders.api.openapi.mandate_schemas import KEYED_POST, TERMS
from orders.api.openapi.responses import describe_route, ok, page
from orders.api.openapi.schemas import PAGE, key_parameter, request_example
from orders.api.validation.confirmation_inputs import ConfirmationIntentInput
from orders.mandates.confirmation_documents import ConfirmationIntentDocument
from orders.models import ConfirmationIntent
from orders.models.confirmations import APPROVAL_PATH, LIFETIME

_ID = "ci_01a22f726d8e7b10b3c5e0a41f7d2c68"
_REQUEST: dict[str, Any] = {"action": "create_mandate", "body": TERMS}
_PENDING = ConfirmationIntentDocument.of(
    ConfirmationIntent(
        id=_ID,
        merchant_id="acme",
        actor="merchant:default",
        created_at=examples.AT,
        expires_at=examples.AT + LIFETIME,
        **_REQUEST,
    ),
    status="pending",
    approval_url=f"https://sarvex.example{APPROVAL_PATH.format(_ID)}",
)

CREATE_CONFIRMATION = describe_route(
    "createConfirmationIntent",
    "Create a confirmation intent",
    ok("The intent.", ConfirmationIntentDocument, _PENDING, status=201),
    parameters=[key_parameter(required=True)],
    request=ConfirmationIntentInput,
    examples=request_example(_REQUEST),
    codes=KEYED_POST,
)
LIST_CONFIRMATIONS = describe_route(
    "listConfirmationIntents",
    "List confirmation intents",
    page("A page of intents.", ConfirmationIntentDocument, _PENDING),
    parameters=PAGE,
)
READ_CONFIRMATION = describe_route(
    "readConfirmationIntent",
    "Retrieve a confirmation intent",
    ok("The intent.", ConfirmationIntentDocument, _PENDING),
)
