"""Find a request under its order's lock, and build the rows that record its changes."""

from __future__ import annotations

from datetime import datetime

from idempotency.responses import Claim
from idempotency.rows import Rows, track_changes
from orders.core import audit_entries, events, mail_events
from orders.core.api_objects.request_documents import request_document
from orders.core.audit_entries import Origin
from orders.core.noted_holds import update_request_holds
from orders.core.request_results import CLOSED, PaymentAction, RequestResult
from orders.core.rules.request_rules import Closure, closure_of
from orders.errors import ServiceError, first_or_404
from orders.models import Order, OrderRequest

MUTATION_TYPES = {
    "accepted": "accept_request",
    "declined": "decline_request",
    CLOSED: "close_request",
}
ADD_REASON = "add_reason"
EMAILED_CLOSURES = (Closure.SHIPPED, Closure.CANCELLED, Closure.EXCHANGED, Closure.REPLACED)


class OrderRequestError(ServiceError):
    """The state of the order or of its requests forbids the action."""

    code = "invalid_transition"

    def __init__(self, detail: str, order: Order, **fields: int) -> None:
        super().__init__(detail, order_id=order.id, violations=[detail], **fields)


def request_of(order: Order, request_id: str) -> OrderRequest:
    """Read a request, which only the holder of its order's lock may change. Raises `NotFound`."""
    request = first_or_404(order.requests.filter(id=request_id), "No such request.")
    return track_changes(request)


def origin_of(claim: Claim, *, now: datetime) -> Origin:
    return Origin(
        actor=claim.actor,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        idempotency_key=claim.key,
        now=now,
    )


def recorded(
    request: OrderRequest,
    *,
    payment_action: PaymentAction | None = None,
    mutation_type: str = "",
    origin: Origin,
) -> Rows:
    """Return a new or changed request with its audit entry, event and mail.

    The entry has neither the reason nor the message, because it cannot be erased.
    """
    order, result = request.order, RequestResult(request, payment_action)
    entry = audit_entries.of_order(
        order,
        mutation_type
        or MUTATION_TYPES.get(result.status, f"request_{result.noun}".replace(" ", "_")),
        origin=origin,
        to_status=result.status,
        handler_response={"order_request": request.id, "type": request.type},
    )
    event = events.request_event(order, request_document(result), traceparent=origin.traceparent)
    pending = order.requests.filter(status=OrderRequest.Status.PENDING).exclude(id=request.id)
    holds = update_request_holds(
        request, others=list(pending) if order.noted_holds else [], origin=origin
    )
    rows: Rows = [request, order, entry, event, *holds]
    if mutation_type == ADD_REASON or closure_of(request) not in (None, *EMAILED_CLOSURES):
        return rows  # a refund has its own email, and the buyer knows of the other changes
    return [*rows, *mail_events.order_request(request, traceparent=origin.traceparent)]
