"""Read a checkout session and render it for the caller's role."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from idempotency.models import Arrival, IdempotencyRecord
from orders.core import access
from orders.core.access import Principal
from orders.core.api_objects.checkout_documents import CompleteAttemptDocument, checkout_document
from orders.core.buyers.buyer_links import short_buyer_url
from orders.core.request_log import first_request
from orders.core.rules.checkout_rules import CheckoutSnapshot
from orders.core.rules.restore_rules import reject_if_may_be_paid
from orders.core.sent_keys import sender_fields
from orders.models import CheckoutSession, Operation

MAX_ATTEMPTS = 200
COMPLETE_ROUTE = "complete_checkout"


def read_checkout(checkout: CheckoutSession) -> CheckoutSnapshot:
    """Return a checkout with the order or charge that blocks completing or cancelling it."""
    order_id = operation = None
    if checkout.status == CheckoutSession.Status.COMPLETED:
        # A checkout can be paid again after the provider releases its authorisation, so use the
        # latest order.
        order_id = checkout.orders.order_by("-created_at").values_list("id", flat=True).first()
    elif checkout.status == CheckoutSession.Status.COMPLETING:
        operation = Operation.ranked_charges(checkout).first()
    elif checkout.status == CheckoutSession.Status.CANCELED:
        operation = Operation.late_charges().filter(checkout=checkout).first()
    return CheckoutSnapshot(checkout=checkout, order_id=order_id, operation=operation)


def retrieve_checkout(principal: Principal, checkout_id: str, *, now: datetime) -> dict[str, Any]:
    """Render a checkout with its order or operation.

    An agent sees only its own operation. Other roles also see the completion attempts.

    Raises `NotFound`, or `ClosedAfterRestore` if the checkout is open in a restored database and
    may already have been paid.
    """
    return checkout_for_reader(principal, access.checkout(principal, checkout_id), now=now)


def checkout_for_reader(
    principal: Principal, checkout: CheckoutSession, *, now: datetime
) -> dict[str, Any]:
    """Render a checkout from `access.checkout`, as `retrieve_checkout` does."""
    if checkout.status == CheckoutSession.Status.OPEN:
        reject_if_may_be_paid(checkout)
    document = current_checkout_document(checkout, actor=principal.actor, now=now)
    if not principal.is_agent:
        document["complete_attempts"] = complete_attempts(principal.merchant_id, checkout.id)
    return document


def current_checkout_document(
    checkout: CheckoutSession, *, actor: str, now: datetime
) -> dict[str, Any]:
    """Render a checkout's current state. An agent sees only its own order or operation."""
    operation = Operation.ranked_charges(checkout).first()
    is_agent = actor.startswith("agent:")
    if operation is not None and is_agent and operation.actor != actor:
        operation = None
    order_id = operation.order_id if operation else None
    if not checkout.amount_total:
        orders = checkout.orders.filter(actor=actor) if is_agent else checkout.orders.all()
        order_id = orders.values_list("id", flat=True).first()
    return checkout_document(
        checkout, now=now, order_id=order_id, operation=operation, for_merchant=not is_agent
    )


def with_buyer_url(document: dict[str, Any], *, actor: str, base_url: str) -> dict[str, Any]:
    """Add the actor's link to a checkout. It can pay, so return it only to that actor."""
    if not base_url or actor.startswith("operator:"):
        return document | {"buyer_url": None}
    may_have_ordered = document.get("order_id") or document.get("operation")
    version = link_version(document["id"]) if may_have_ordered else 0
    url = short_buyer_url(document["id"], actor=actor, base_url=base_url, version=version)
    return document | {"buyer_url": url}


def link_version(checkout_id: str) -> int:
    """Read the version of a checkout's links. It is 0 until the checkout has had an order."""
    rows = CheckoutSession.objects.filter(id=checkout_id)
    return rows.values_list("link_version", flat=True).first() or 0


def complete_attempts(merchant_id: str, checkout_id: str) -> list[dict[str, Any]]:
    """Return the actor, idempotency key and outcome of each completion request, oldest first.

    A key's first request comes from its idempotency record, and the rest from the request log.
    """
    records = IdempotencyRecord.objects.filter(
        merchant=merchant_id, subject=checkout_id, route=COMPLETE_ROUTE
    ).order_by("id")[:MAX_ATTEMPTS]
    # Older log entries have no route. Include them so that no attempt is missed.
    logged_requests = Arrival.objects.filter(
        merchant=merchant_id, subject=checkout_id, route__in=[COMPLETE_ROUTE, ""]
    ).order_by("id")
    requests = [*map(first_request, records), *logged_requests[:MAX_ATTEMPTS]]
    requests.sort(key=lambda request: request.arrived_at)
    return [CompleteAttemptDocument.of(request, **sender_fields(request)) for request in requests]
