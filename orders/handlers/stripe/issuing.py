"""Virtual cards through Stripe Issuing."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime

import orjson

from orders.handlers.base import EventRequest, Outcome
from orders.handlers.issuing import (
    AuthorizationRequest,
    CardIssuer,
    CardRequest,
    CardState,
    CardUpdate,
    EphemeralKey,
    ProviderAuthorization,
    ProviderCard,
    ProviderTransaction,
)
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.stripe import issuing_documents, lazy
from orders.handlers.stripe.handler import NO_KEY, UNREADABLE, StripeHandler


class StripeIssuer(CardIssuer):
    """Issues virtual cards that spend the merchant's Issuing balance."""

    def __init__(self, handler: StripeHandler) -> None:
        self._handler = handler

    def create_card(self, request: CardRequest) -> Outcome:
        """Create an inactive virtual card with spending controls."""
        client = self._handler.client
        return lazy.issuing_cards.create(client, request) if client else NO_KEY

    def update_card(self, request: CardUpdate) -> Outcome:
        """Set the card's status, and put the operation's id in its metadata."""
        client = self._handler.client
        return lazy.issuing_cards.update(client, request) if client else NO_KEY

    def set_limits(self, reference: str, limits: Mapping[str, int]) -> None:
        """Set the spending limits, keeping the merchant's yearly and per-category ones."""
        lazy.issuing_limits.set_limits(self._handler.read_client(), reference, limits)

    def merge_limits(
        self, reference: str, limits: Mapping[str, int], previous: Mapping[str, int]
    ) -> Mapping[str, int]:
        """Set the spending limits, keeping any that were lowered or added in the Dashboard."""
        client = self._handler.read_client()
        return lazy.issuing_limits.set_limits(client, reference, limits, previous)

    def look_up_creation(self, request: LookUpRequest, *, cardholder: str) -> Outcome:
        """Retrieve the card by id when it is known, else search the cardholder's cards."""
        client = self._handler.client
        return lazy.issuing_cards.find(client, request, cardholder) if client else UNREADABLE

    def look_up_update(self, request: LookUpRequest, *, card: str, state: CardState) -> Outcome:
        """Retrieve the card and compare the operation id in its metadata."""
        client = self._handler.client
        return lazy.issuing_cards.check(client, request, card, state) if client else UNREADABLE

    def read_card(self, reference: str) -> ProviderCard:
        """Retrieve a card."""
        return lazy.issuing_cards.read(self._handler.read_client(), reference)

    def read_authorization(self, reference: str) -> ProviderAuthorization:
        """Retrieve an authorisation."""
        return lazy.issuing_spending.authorization(self._handler.read_client(), reference)

    def read_transaction(self, reference: str) -> ProviderTransaction | None:
        """Retrieve a transaction."""
        return lazy.issuing_spending.transaction(self._handler.read_client(), reference)

    def authorizations_made(self, begin: datetime, end: datetime) -> Iterator[tuple[str, str]]:
        """List the authorisations created in the period."""
        yield from lazy.issuing_spending.authorizations(self._handler.read_client(), begin, end)

    def transactions_made(self, begin: datetime, end: datetime) -> Iterator[ProviderTransaction]:
        """List the transactions created in the period."""
        yield from lazy.issuing_spending.transactions(self._handler.read_client(), begin, end)

    def create_ephemeral_key(self, reference: str, *, nonce: str) -> EphemeralKey:
        """Create a key for Issuing Elements."""
        return lazy.issuing_cards.ephemeral_key(self._handler.read_client(), reference, nonce)

    def read_request(self, request: EventRequest) -> AuthorizationRequest:
        """Verify and parse an `issuing_authorization.request` event."""
        secret = self._handler.signing_secret("authorization_secret", "webhook_secret")
        signature = request.headers.get("Stripe-Signature", "")
        event = lazy.events.verified(request.raw, signature, secret, now=request.now)
        return issuing_documents.request_of(event)

    @staticmethod
    def response_to(*, approved: bool) -> tuple[bytes, dict[str, str]]:
        """Return the decision with the `Stripe-Version` header, which Stripe requires."""
        version = lazy.client.API_VERSION
        headers = {"Content-Type": "application/json", "Stripe-Version": version}
        return orjson.dumps({"approved": approved}), headers
