"""Create, read, change, complete and cancel checkout sessions."""

from __future__ import annotations

from datetime import timedelta

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency import request_log
from orders.api.authentication import AGENT, MERCHANT, OPERATOR, Forbidden
from orders.api.capacity import slow_request
from orders.api.idempotent import claim_from, key_of, prefers_async, reply, required_key
from orders.api.openapi import schemas
from orders.api.protocols.pay import pay
from orders.api.rest.endpoints import DirectEndpoint
from orders.api.validation.cart_inputs import (
    CheckoutUpdateInput,
    StoreCheckoutInput,
    is_cart,
    merchant_only_fields,
    sets_prices,
)
from orders.api.validation.inputs import CheckoutInput, CompleteInput, NothingInput, validated
from orders.checkouts.cancel_checkout import cancel_checkout
from orders.checkouts.create_checkout import Basket, create_checkout
from orders.checkouts.seen_totals import show_checkout
from orders.checkouts.store_checkout import create_store_checkout, update_checkout
from orders.core.checkouts import checkout_as_seen_by
from orders.core.key_aliases import resolve_alias
from orders.errors import Invalid
from orders.payments.retries import keys


class CreateCheckout(DirectEndpoint):
    """Open a checkout session."""

    roles = {"POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.CREATE_CHECKOUT)
    def post(self, request: Request) -> HttpResponse:
        """Creates a checkout session with the merchant's prices, or with its store's."""
        body, now, key = self.body, timezone.now(), key_of(request._request)
        is_agent = self.principal.is_agent
        if is_agent and sets_prices(body):
            raise Forbidden(
                "Setting prices requires an API key with the merchant role. With the agent role,"
                " send only `sku` and `quantity` for each line item."
            )
        is_store_priced = is_agent or is_cart(body)
        fields = validated(StoreCheckoutInput if is_store_priced else CheckoutInput, body)
        if is_agent and (names := merchant_only_fields(fields)):
            raise Forbidden(f"Only an API key with the merchant role can set {', '.join(names)}.")
        claim = claim_from(
            request._request,
            self.principal,
            key=key,
            route="create_checkout",
            subject="",
            path={},
            body=body,
        )
        if is_store_priced:
            with slow_request(claim.merchant):
                return reply(create_store_checkout(claim=claim, fields=fields, now=now), key=key)
        expires_in = timedelta(seconds=fields.pop("expires_in"))
        basket = Basket(expires_in=expires_in, **fields)
        return reply(create_checkout(claim=claim, basket=basket, now=now), key=key)


class ReadCheckout(DirectEndpoint):
    """Read or change a checkout session."""

    roles = {"GET": frozenset({AGENT, MERCHANT, OPERATOR}), "POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.READ_CHECKOUT)
    def get(self, request: Request, checkout_id: str) -> Response:
        """Returns the checkout session, including its order id or operation if it has one."""
        if not self.principal.is_agent:
            request_log.flush_and_wait()
        read = checkout_as_seen_by if request.method == "HEAD" else show_checkout
        return Response(read(self.principal, checkout_id, now=timezone.now()))

    @extend_schema(**schemas.UPDATE_CHECKOUT)
    def post(self, request: Request, checkout_id: str) -> HttpResponse:
        """Changes an open checkout session that the store prices, and prices it again."""
        body, now, key = self.body, timezone.now(), key_of(request._request)
        changes = validated(CheckoutUpdateInput, body)
        claim = claim_from(
            request._request,
            self.principal,
            key=key,
            route="update_checkout",
            subject=checkout_id,
            path={"checkout_id": checkout_id},
            body=body,
        )
        with slow_request(claim.merchant):
            return reply(update_checkout(claim=claim, changes=changes, now=now), key=key)


class CompleteCheckout(DirectEndpoint):
    """Complete a checkout session."""

    roles = {"POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.COMPLETE_CHECKOUT)
    def post(self, request: Request, checkout_id: str) -> HttpResponse:
        """Charge the checkout and make its order, at most once, however often this is sent."""
        body, now, principal = self.body, timezone.now(), self.principal
        read_key = required_key if principal.idempotency_required else key_of
        key = read_key(request._request)
        try:
            claim = claim_from(
                request._request,
                principal,
                key=key,
                route="complete_checkout",
                subject=checkout_id,
                path={"checkout_id": checkout_id},
                body=body,
            )
        except Invalid:
            validated(CompleteInput, body)  # which can name the member that is wrong
            raise
        alias = f"checkout:{checkout_id}"
        if key == alias:
            claim = resolve_alias(claim)
        # An equal request was valid when it was first answered: look for its answer first.
        cached_answer = keys.cached_answer(claim, now=now) if key else None
        if cached_answer is not None:
            return reply(cached_answer, key=key)
        fields = validated(CompleteInput, body)
        respond_async = prefers_async(request._request)
        answer = pay(
            request._request,
            principal,
            claim,
            fields,
            defaults_from=None,
            respond_async=respond_async,
            now=now,
        )
        return reply(answer, key=key or alias, respond_async=respond_async)


class CancelCheckout(DirectEndpoint):
    """Cancel a checkout session."""

    roles = {"POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.CANCEL_CHECKOUT)
    def post(self, request: Request, checkout_id: str) -> HttpResponse:
        """Cancels an open checkout session. A canceled session cannot be completed."""
        body, now, key = self.optional_body, timezone.now(), key_of(request._request)
        validated(NothingInput, body)
        claim = claim_from(
            request._request,
            self.principal,
            key=key,
            route="cancel_checkout",
            subject=checkout_id,
            path={"checkout_id": checkout_id},
            body=body,
        )
        return reply(cancel_checkout(claim=claim, now=now), key=key)
