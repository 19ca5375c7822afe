"""Let the buyer send items back. Accepting the request refunds them once they have arrived."""

from __future__ import annotations

from datetime import datetime

from idempotency.responses import ActionResponse, Claim
from orders.core.api_objects.request_documents import request_document
from orders.core.request_results import RequestResult
from orders.core.responses import success_response
from orders.core.rules.withdrawal_rules import units_to_send_back
from orders.models import OrderRequest
from orders.order_requests.records import OrderRequestError, origin_of, recorded, request_of
from orders.payments.modify import order_of
from orders.payments.retries import keys


def approve_return(*, claim: Claim, request_id: str, message: str, now: datetime) -> ActionResponse:
    """Approve a return of the claim's order; 200 with the request, still pending. Safe to repeat.

    Raises:
        OrderRequestError: it is not a pending return, or was approved with another message.
        NotFound, KeyReused
    """

    def change(_: object) -> keys.Change:
        request = request_of(order_of(claim), request_id)
        result = RequestResult(request)
        if (result.waiting_for, request.message) == ("items", message):
            return keys.Change(
                response=success_response(request_document(result)), result_id=request.id
            )
        if obstacle := approval_obstacle(result):
            raise OrderRequestError(obstacle, request.order)
        request.approved_at, request.message = now, message
        origin = origin_of(claim, now=now)
        return keys.Change(
            response=success_response(request_document(result)),
            result_id=request.id,
            rows=recorded(request, mutation_type="approve_return", origin=origin),
        )

    return keys.respond_once(claim, change, now=now)


def approval_obstacle(result: RequestResult) -> str:
    if result.request.type != OrderRequest.Type.RETURN and not result.request.withdrawal:
        return "Only a return can be approved. Accept or decline this request."
    if result.status != OrderRequest.Status.PENDING:
        return f"The request is already {result.status}."
    if result.request.withdrawal and not units_to_send_back(result.request):
        return "The buyer has nothing to send back. Accept or decline the withdrawal."
    return "The return is already approved." if result.request.approved_at else ""
