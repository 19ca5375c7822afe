"""Decline a buyer's request."""

from __future__ import annotations

from datetime import datetime

from idempotency.responses import ActionResponse, Claim
from orders.core.api_objects.request_documents import request_document
from orders.core.request_results import RequestResult
from orders.core.responses import success_response
from orders.models import OrderRequest
from orders.order_requests.records import OrderRequestError, origin_of, recorded, request_of
from orders.payments.modify import order_of
from orders.payments.retries import keys


def decline_request(
    *, claim: Claim, request_id: str, message: str, now: datetime
) -> ActionResponse:
    """Decline a request of the claim's order; 200 with the request. Safe to repeat.

    Raises:
        OrderRequestError: it is accepted, closed, or declined with another message.
        NotFound, KeyReused
    """

    def change(_: object) -> keys.Change:
        request = request_of(order_of(claim), request_id)
        result = RequestResult(request)
        if (result.status, request.message) == (OrderRequest.Status.DECLINED, message):
            return keys.Change(
                response=success_response(request_document(result)), result_id=request.id
            )
        if result.status != OrderRequest.Status.PENDING:
            raise OrderRequestError(f"The request is already {result.status}.", request.order)
        request.decline()
        request.decided_by, request.decided_at, request.message = claim.actor, now, message
        return keys.Change(
            response=success_response(request_document(result)),
            result_id=request.id,
            rows=recorded(request, origin=origin_of(claim, now=now)),
        )

    return keys.respond_once(claim, change, now=now)
