"""GET /merchants/{m}/operations and …/{id}; POST …/{id}/cancel, /end-authentication, /look-up."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.capacity import slow_request
from orders.api.idempotent import to_http_response
from orders.api.openapi import schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.optional_keys import claim_of, replay, store
from orders.api.rest.orders import one_of
from orders.api.validation.inputs import EmptyInput, validated
from orders.clock import database_now
from orders.core import access
from orders.core.api_objects.operation_documents import operation_document
from orders.core.key_aliases import expand_key
from orders.core.responses import pending_response, success_response
from orders.models import Operation
from orders.payments import look_up
from orders.payments.cancel_operation import cancel_operation
from orders.payments.end_hand_off import end_hand_off


class ListOperations(Endpoint):
    """Find operations."""

    roles = {"GET": frozenset({AGENT, MERCHANT, OPERATOR})}
    filters = frozenset({"status", "order_id", "idempotency_key"})

    @extend_schema(**schemas.LIST_OPERATIONS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns operations, newest first. Agents see only their own operations."""
        parameters = request.query_params.dict()
        rows = access.operations(self.principal)
        if status := parameters.get("status"):
            rows = rows.filter(status=one_of("status", status, Operation.Status.values))
        if order_id := parameters.get("order_id"):
            rows = rows.filter(order_id=order_id)
        if key := parameters.get("idempotency_key"):
            rows = rows.filter(idempotency_key__in=expand_key(key, merchants=[merchant_id]))
        document = partial(operation_document, for_merchant=not self.principal.is_agent)
        return list_response(self, rows, document, order=("-created_at", "-id"))


class ReadOperation(Endpoint):
    """Read an operation."""

    roles = {"GET": frozenset({AGENT, MERCHANT, OPERATOR})}

    @extend_schema(**schemas.READ_OPERATION)
    def get(self, request: Request, merchant_id: str, operation_id: str) -> Response:
        """Returns an operation. Agents can retrieve only their own operations."""
        operation = access.operation(self.principal, operation_id)
        return Response(operation_document(operation, for_merchant=not self.principal.is_agent))


class CancelOperation(Endpoint):
    """Cancel an operation that has not been submitted."""

    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.CANCEL_OPERATION)
    def post(self, request: Request, merchant_id: str, operation_id: str) -> HttpResponse:
        """Cancels an `accepted` operation. Returns 409 if it may already have been submitted."""
        validated(EmptyInput, self.optional_body)
        operation = access.operation(self.principal, operation_id)
        claim = claim_of(self, "cancel_operation", {})
        if response := replay(claim):
            return to_http_response(response, key=claim.key)
        # The audit log files the cancellation under the operation's own key and subject.
        request_to_cancel = replace(claim, key="", subject=operation.subject_id)
        response = cancel_operation(
            operation_id=operation.id, claim=request_to_cancel, now=timezone.now()
        )
        return to_http_response(store(claim, response), key=claim.key)


class EndAuthentication(Endpoint):
    """Cancel a charge that waits for the bank's challenge."""

    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.END_AUTHENTICATION)
    def post(self, request: Request, merchant_id: str, operation_id: str) -> HttpResponse:
        """Asks the provider to cancel a charge that is waiting for the buyer to authenticate."""
        validated(EmptyInput, self.optional_body)
        operation = access.operation(self.principal, operation_id)
        claim = claim_of(self, "end_authentication", {})
        if response := replay(claim):
            return to_http_response(response, key=claim.key)
        request_to_end = replace(claim, key="", subject=operation.subject_id)
        with slow_request(self.principal.merchant_id):
            operation = end_hand_off(operation_id=operation.id, claim=request_to_end)
        if not operation.is_final:
            return to_http_response(pending_response(operation), key=claim.key)
        response = success_response(operation_document(operation, for_merchant=True))
        return to_http_response(store(claim, response), key=claim.key)


class LookUpOperation(Endpoint):
    """Look up the outcome of an operation now."""

    roles = {"POST": frozenset({OPERATOR})}

    @extend_schema(**schemas.LOOK_UP_OPERATION)
    def post(self, request: Request, merchant_id: str, operation_id: str) -> HttpResponse:
        """Checks the outcome with the provider and records it. Never resubmits the operation."""
        validated(EmptyInput, self.optional_body)
        operation = access.operation(self.principal, operation_id)
        claim = claim_of(self, "look_up_operation", {})
        if response := replay(claim):
            return to_http_response(response, key=claim.key)
        with slow_request(self.principal.merchant_id):
            look_up.look_up(operation.id, actor=self.principal.actor, now=database_now())
        operation.refresh_from_db()
        response = success_response(operation_document(operation, for_merchant=True))
        # An unknown outcome is never stored, so a retry looks it up again.
        return to_http_response(
            store(claim, response) if operation.is_final else response, key=claim.key
        )
