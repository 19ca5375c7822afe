"""The routes below /merchants/{m}/orders/{id}/requests."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from django.http import HttpResponse
from django.urls import path
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency.responses import ActionResponse, Claim
from orders.api.authentication import AGENT, MERCHANT, OPERATOR
from orders.api.capacity import slow_request
from orders.api.idempotent import claim_from, key_of, required_key, to_http_response
from orders.api.openapi import request_schemas as schemas
from orders.api.path_ids import MERCHANT_PATH
from orders.api.rest.endpoints import Endpoint
from orders.api.validation.inputs import validated
from orders.api.validation.request_inputs import (
    AcceptRequestInput,
    DeclineRequestInput,
    OrderRequestInput,
)
from orders.core import access
from orders.core.api_objects.request_documents import request_document
from orders.core.paging import page
from orders.core.request_results import results_of
from orders.core.rules.item_rules import quantities_of
from orders.order_requests.accept_request import Decision, accept_request
from orders.order_requests.acceptance import Options
from orders.order_requests.approve_return import approve_return
from orders.order_requests.create_request import NewRequest, create_request
from orders.order_requests.decline_request import decline_request
from orders.order_requests.records import request_of

READERS = frozenset({AGENT, MERCHANT, OPERATOR})


def _claim(view: Endpoint, route: str, *, key: str, body: Any) -> Claim:
    """Return the claim for an order that the caller may read. Raises `NotFound`."""
    order = access.order(view.principal, view.kwargs["order_id"])
    return claim_from(
        view.http_request,
        view.principal,
        key=key,
        route=route,
        subject=order.id,
        path=view.kwargs,
        body=body,
    )


def _decide(view: Endpoint, route: str, action: Callable[..., ActionResponse]) -> HttpResponse:
    """Apply a decision whose only option is a message to the buyer."""
    body, key = view.body, key_of(view.http_request)
    message = validated(DeclineRequestInput, body).get("message", "")
    response = action(
        claim=_claim(view, route, key=key, body=body),
        request_id=view.kwargs["request_id"],
        message=message,
        now=timezone.now(),
    )
    return to_http_response(response, key=key)


class OrderRequests(Endpoint):
    roles = {"GET": READERS, "POST": frozenset({AGENT, MERCHANT})}

    @extend_schema(**schemas.LIST_REQUESTS)
    def get(self, request: Request, merchant_id: str, order_id: str) -> Response:
        """Returns the order's requests, newest first."""
        listed = page(
            access.order(self.principal, order_id).requests.all(),
            document=lambda row: {"row": row},
            order=("-id",),
            parameters=request.query_params.dict(),
        )
        results = results_of([item["row"] for item in listed["data"]])
        return self.paginated_response(listed | {"data": list(map(request_document, results))})

    @extend_schema(**schemas.CREATE_REQUEST)
    def post(self, request: Request, merchant_id: str, order_id: str) -> HttpResponse:
        """Asks the merchant to cancel or redirect unshipped items, or to take back shipped ones.

        Nothing changes until the merchant accepts. The buyer must first confirm an address that
        they have not approved. A request replaces a pending one of the same type. If it has a new
        `reason`, it keeps that one's reason and, unless it lists them too, its units.
        """
        body, key = self.body, required_key(self.http_request)
        fields = validated(OrderRequestInput, body)
        new = NewRequest(
            type=fields["type"],
            quantities=quantities_of(fields.get("line_items", ())),
            address=fields.get("shipping_address"),
            reason=fields.get("reason", ""),
        )
        claim = _claim(self, "create_request", key=key, body=body)
        return to_http_response(create_request(claim=claim, new=new, now=timezone.now()), key=key)


class ReadRequest(Endpoint):
    roles = {"GET": READERS}

    @extend_schema(**schemas.READ_REQUEST)
    def get(self, request: Request, merchant_id: str, order_id: str, request_id: str) -> Response:
        """Returns a request with the merchant's decision and the state of its refund."""
        [result] = results_of([request_of(access.order(self.principal, order_id), request_id)])
        return Response(request_document(result))


class AcceptRequest(Endpoint):
    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.ACCEPT_REQUEST)
    def post(
        self, request: Request, merchant_id: str, order_id: str, request_id: str
    ) -> HttpResponse:
        """Accepts a request: refunds its items, voids the payment or changes the address.

        A request has one refund, under any idempotency key or none. A later call returns its
        result, or sends it if it had not reached the provider.
        """
        body, key = self.body, key_of(self.http_request)
        fields = validated(AcceptRequestInput, body)
        decision = Decision(
            options=Options(
                restock=fields.get("restock"),
                refund_shipping=fields.get("refund_shipping", False),
                keeps_shipping=fields.get("refund_shipping") is False,
                deduct=fields.get("deduct_unassigned"),
                received=quantities_of(fields.get("line_items", ())),
                despite_unclear_restock=fields.get("despite_unclear_restock", False),
            ),
            message=fields.get("message", ""),
            expected_amount=fields.get("expected_amount"),
            despite_replacement=fields.get("despite_replacement", False),
        )
        claim = _claim(self, "accept_request", key=key, body=body)
        with slow_request(merchant_id, claim):
            response = accept_request(
                claim=claim, request_id=request_id, decision=decision, now=timezone.now()
            )
        return to_http_response(response, key=key)


class ApproveReturn(Endpoint):
    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.APPROVE_RETURN)
    def post(
        self, request: Request, merchant_id: str, order_id: str, request_id: str
    ) -> HttpResponse:
        """Asks the buyer to send the items back. Accept the request when they have arrived."""
        return _decide(self, "approve_return", approve_return)


class DeclineRequest(Endpoint):
    roles = {"POST": frozenset({MERCHANT})}

    @extend_schema(**schemas.DECLINE_REQUEST)
    def post(
        self, request: Request, merchant_id: str, order_id: str, request_id: str
    ) -> HttpResponse:
        """Declines a pending request. The order does not change."""
        return _decide(self, "decline_request", decline_request)


REQUESTS = f"{MERCHANT_PATH}/orders/<order:order_id>/requests"
REQUEST = f"{REQUESTS}/<order_request:request_id>"

urlpatterns = [
    path(REQUESTS, OrderRequests.as_view()),
    path(REQUEST, ReadRequest.as_view()),
    path(f"{REQUEST}/approve", ApproveReturn.as_view()),
    path(f"{REQUEST}/accept", AcceptRequest.as_view()),
    path(f"{REQUEST}/decline", DeclineRequest.as_view()),
]
