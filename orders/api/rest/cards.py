"""The API for cards."""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from typing import Any, ClassVar

from django.db.models import QuerySet
from django.http import HttpResponse
from django.urls import path
from django.utils import timezone
from drf_spectacular.utils import extend_schema, extend_schema_view
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency.responses import Claim
from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.capacity import slow_request
from orders.api.idempotent import confirmation_from, required_key, to_http_response
from orders.api.openapi import card_schemas as schemas
from orders.api.path_ids import MERCHANT_PATH
from orders.api.rest.card_authorizations import DecideAuthorization
from orders.api.rest.claims import request_claim
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.optional_keys import replay, store
from orders.api.rest.orders import one_of
from orders.api.validation.card_inputs import CardInput, EphemeralKeyInput
from orders.api.validation.inputs import EmptyInput, validated
from orders.cards.change_card import close_card, freeze_card, unfreeze_card
from orders.cards.create_card import create_card
from orders.cards.ephemeral_keys import create_ephemeral_key
from orders.core import access
from orders.core.api_objects.card_documents import (
    CardAuthorizationDocument,
    CardEphemeralKeyDocument,
    current_document,
    with_operation,
)
from orders.core.responses import success_response
from orders.errors import ServiceUnavailable, first_or_404
from orders.models import Card

EVERYONE = frozenset({AGENT, MERCHANT, OPERATOR})


class CardEndpoint(Endpoint):
    """A route about the caller's cards."""

    def cards(self) -> QuerySet[Card]:
        """Return the merchant's cards, or for an agent those of its own mandates."""
        cards = Card.objects.filter(merchant_id=self.principal.merchant_id)
        if self.principal.is_agent:
            cards = cards.filter(mandate__in=access.mandates(self.principal))
        return cards

    def card(self, card_id: str) -> Card:
        """Return one of them with its operation. Raises `NotFound`."""
        cards = with_operation(self.cards()).filter(id=card_id)
        return first_or_404(cards, "No such card.")

    def claim(self, route: str, body: Any, card_id: str = "") -> Claim:
        """Return the request's claim on its key, which is required."""
        ids = {"card_id": card_id} if card_id else {}
        return request_claim(self, required_key(self.http_request), route, body, **ids)


class Cards(CardEndpoint):
    """Create and list cards."""

    roles = {"GET": EVERYONE, "POST": frozenset({MERCHANT})}
    filters = frozenset({"mandate", "status"})

    @extend_schema(**schemas.LIST_CARDS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns cards, newest first. Agents see only the cards of their own mandates."""
        parameters, cards = request.query_params.dict(), self.cards()
        if mandate_id := parameters.get("mandate"):
            cards = cards.filter(mandate_id=mandate_id)
        if status := parameters.get("status"):
            cards = cards.filter(status=one_of("status", status, Card.Status.values))
        document = partial(current_document, for_agent=self.principal.is_agent)
        return list_response(self, with_operation(cards), document)

    @extend_schema(**schemas.CREATE_CARD)
    def post(self, request: Request, merchant_id: str) -> HttpResponse:
        """Creates and activates a virtual card that spends under a mandate."""
        body, action = self.body, "create_card"
        fields = validated(CardInput, body)
        claim = self.claim(action, body)
        with slow_request(merchant_id, claim):
            response = create_card(
                claim=claim,
                mandate_id=fields["mandate"],
                cardholder=fields["cardholder"],
                handler=fields["handler"],
                confirmation=confirmation_from(self.http_request, action=action, body=body),
                now=timezone.now(),
            )
        return to_http_response(response, key=claim.key)


class ReadCard(CardEndpoint):
    """Read a card."""

    roles = {"GET": EVERYONE}

    @extend_schema(**schemas.READ_CARD)
    def get(self, request: Request, merchant_id: str, card_id: str) -> Response:
        """Returns a card with its operation in progress, or else its latest operation."""
        return Response(current_document(self.card(card_id), for_agent=self.principal.is_agent))


class ListAuthorizations(CardEndpoint):
    """List a card's authorisations."""

    roles = {"GET": EVERYONE}

    @extend_schema(**schemas.LIST_AUTHORIZATIONS)
    def get(self, request: Request, merchant_id: str, card_id: str) -> Response:
        """Returns the card's purchases and declined attempts, newest first."""
        rows = self.card(card_id).authorizations.all()
        return list_response(self, rows, CardAuthorizationDocument.of)


class StopCard(CardEndpoint):
    """Freeze or close a card."""

    roles = {"POST": frozenset({MERCHANT, OPERATOR})}
    route: ClassVar[str]

    def post(self, request: Request, merchant_id: str, card_id: str) -> HttpResponse:
        validated(EmptyInput, self.optional_body)
        claim = self.claim(self.route, self.optional_body, card_id)
        stop = freeze_card if self.route == FreezeCard.route else close_card
        with ExitStack() as stack:
            try:
                stack.enter_context(slow_request(merchant_id))
                is_full = False
            except ServiceUnavailable:
                is_full = True  # A slow provider must not block a stop, so a worker sends it.
            response = stop(claim=claim, card_id=card_id, respond_async=is_full, now=timezone.now())
        return to_http_response(response, key=claim.key)


@extend_schema_view(post=extend_schema(**schemas.FREEZE_CARD))
class FreezeCard(StopCard):
    route = "freeze_card"


@extend_schema_view(post=extend_schema(**schemas.CLOSE_CARD))
class CloseCard(StopCard):
    route = "close_card"


class UnfreezeCard(CardEndpoint):
    """Unfreeze a card."""

    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.UNFREEZE_CARD)
    def post(self, request: Request, merchant_id: str, card_id: str) -> HttpResponse:
        """Lets a frozen card spend again, once the provider has confirmed the change."""
        body, action = self.optional_body, "unfreeze_card"
        validated(EmptyInput, body)
        claim = self.claim(action, body, card_id)
        confirmation = confirmation_from(
            self.http_request, action=action, subject=card_id, body=body
        )
        with slow_request(merchant_id, claim):
            response = unfreeze_card(
                claim=claim, card_id=card_id, confirmation=confirmation, now=timezone.now()
            )
        return to_http_response(response, key=claim.key)


class CreateEphemeralKey(CardEndpoint):
    """Create a key with which a browser shows a card."""

    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.CREATE_EPHEMERAL_KEY)
    def post(self, request: Request, merchant_id: str, card_id: str) -> Response:
        """Returns a key for Stripe's Issuing Elements. It is never stored or replayed."""
        nonce = validated(EphemeralKeyInput, self.body)["nonce"]
        claim = self.claim("create_ephemeral_key", self.body, card_id)
        card, actor = self.card(card_id), self.principal.actor
        replay(claim)  # rejects a key that another request has used
        with slow_request(merchant_id):
            key = create_ephemeral_key(card=card, nonce=nonce, actor=actor, now=timezone.now())
        store(claim, success_response({"card_id": card.id}, status=201))
        document = CardEphemeralKeyDocument.of(key, card_id=card.id, reference=card.reference)
        return Response(
            document,
            status=201,
            headers={"Cache-Control": "no-store", "Idempotency-Key": claim.key},
        )


CARD = f"{MERCHANT_PATH}/cards/<card:card_id>"
urlpatterns = [
    path(f"{MERCHANT_PATH}/cards", Cards.as_view()),
    path(CARD, ReadCard.as_view()),
    path(f"{CARD}/authorizations", ListAuthorizations.as_view()),
    path(f"{CARD}/freeze", FreezeCard.as_view()),
    path(f"{CARD}/unfreeze", UnfreezeCard.as_view()),
    path(f"{CARD}/close", CloseCard.as_view()),
    path(f"{CARD}/ephemeral-key", CreateEphemeralKey.as_view()),
    path(
        "handlers/<slug:handler>/<merchant:merchant_id>/authorizations",
        DecideAuthorization.as_view(),
    ),
]
