"""The API for confirmation intents. It has no route to approve one: only a person can."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.http import HttpResponse
from django.urls import path
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.idempotent import required_key, to_http_response
from orders.api.openapi import confirmation_schemas as schemas
from orders.api.path_ids import MERCHANT_PATH
from orders.api.rest.claims import request_claim
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.validation.confirmation_inputs import ConfirmationIntentInput, check_body
from orders.api.validation.inputs import validated
from orders.core.spending.confirmations import Confirmation
from orders.errors import first_or_404
from orders.mandates.confirmation_documents import confirmation_document
from orders.mandates.confirmations import create_confirmation
from orders.models import ConfirmationIntent

READERS = frozenset({MERCHANT, OPERATOR})


class ConfirmationIntents(Endpoint):
    """Create and list confirmation intents."""

    roles = {"GET": READERS, "POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.LIST_CONFIRMATIONS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns confirmation intents, newest first."""
        intents = ConfirmationIntent.for_listing().filter(merchant_id=merchant_id)
        return list_response(self, intents, partial(_document, request))

    @extend_schema(**schemas.CREATE_CONFIRMATION)
    def post(self, request: Request, merchant_id: str) -> HttpResponse:
        """Asks a person to approve one exact request. Send them the `approval_url`.

        Once they have approved it, send that request within ten minutes, with the intent's id in
        the `Confirmation-Intent-ID` header.
        """
        body, key, now = self.body, required_key(self.http_request), timezone.now()
        confirmation = Confirmation(**validated(ConfirmationIntentInput, body))
        claim = request_claim(self, key, "create_confirmation", body)
        response = create_confirmation(
            claim=claim,
            request=confirmation,
            check_body=partial(check_body, confirmation, merchant_id=merchant_id, now=now),
            base_url=request.build_absolute_uri("/"),
            now=now,
        )
        return to_http_response(response, key=key)


class ReadConfirmationIntent(Endpoint):
    """Read a confirmation intent."""

    roles = {"GET": READERS}

    @extend_schema(**schemas.READ_CONFIRMATION)
    def get(self, request: Request, merchant_id: str, intent_id: str) -> Response:
        """Returns a confirmation intent. Poll it to learn the person's decision."""
        intents = ConfirmationIntent.objects.filter(merchant_id=merchant_id, id=intent_id)
        intent = first_or_404(intents, "No such confirmation intent.")
        return Response(_document(request, intent))


def _document(request: Request, intent: ConfirmationIntent) -> dict[str, Any]:
    base_url = request.build_absolute_uri("/")
    return confirmation_document(intent, base_url=base_url, now=timezone.now())


urlpatterns = [
    path(f"{MERCHANT_PATH}/confirmation-intents", ConfirmationIntents.as_view()),
    path(
        f"{MERCHANT_PATH}/confirmation-intents/<confirmation:intent_id>",
        ReadConfirmationIntent.as_view(),
    ),
]
