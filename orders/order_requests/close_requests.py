"""Close the requests that a shipment, replacement, refund, void or dispute has made obsolete."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from idempotency.rows import track_changes, write
from orders.core import locks
from orders.core.audit_entries import Origin
from orders.core.request_results import obsolete_requests, pending_requests
from orders.core.rules.request_rules import Closure, closure_of
from orders.models import Order, OrderRequest
from orders.order_requests.records import recorded

ACTOR = "system:requests"


def close_obsolete(*, now: datetime) -> None:
    """Store the closures, and send their events. Readers see them before that."""
    for request in obsolete_requests(pending_requests()):
        with transaction.atomic(durable=True):
            close_if_obsolete(locks.order(request.order_id), now=now)


def close_if_obsolete(order: Order, *, now: datetime) -> None:
    """Close the locked order's pending requests that no longer apply."""
    origin = Origin(actor=ACTOR, request_id="", traceparent="", now=now)
    for request in order.requests.filter(status=OrderRequest.Status.PENDING):
        if closure := closure_of(request):
            _close(request, closure, origin)


def withdraw(request: OrderRequest, *, origin: Origin) -> None:
    """Close a pending request of a locked order, because it is no longer wanted."""
    _close(request, Closure.WITHDRAWN, origin)


def _close(request: OrderRequest, closure: Closure, origin: Origin) -> None:
    track_changes(request).decline()
    # An approval's instructions no longer apply.
    request.decided_by, request.decided_at, request.message = closure.decided_by, origin.now, ""
    write(recorded(request, origin=origin))
