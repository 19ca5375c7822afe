"""A checkout session as its reader may see it."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from idempotency.models import Arrival, IdempotencyRecord
from orders.core import access
from orders.core.access import Principal
from orders.core.api_objects.documents import CompleteAttemptDocument, checkout_document
from orders.core.request_log import first_request
from orders.core.rules.checkout_rules import CheckoutSeen
from orders.core.rules.restore_rules import refuse_after_restore
from orders.core.sent_keys import sender_fields
from orders.models import CheckoutSession, Operation

MOST_ATTEMPTS = 200
COMPLETING = "complete_checkout"


def read_checkout(checkout: CheckoutSession) -> CheckoutSeen:
    """Return a checkout with what stands in the way of paying for it or canceling it."""
    order_id = operation = None
    if checkout.status == CheckoutSession.Status.COMPLETED:
        # Of one that was bought again after a release, the purchase that stands.
        order_id = checkout.orders.order_by("-created_at").values_list("id", flat=True).first()
    elif checkout.status == CheckoutSession.Status.COMPLETING:
        operation = Operation.speaking_for(checkout).first()
    elif checkout.status == CheckoutSession.Status.CANCELED:
        operation = Operation.stray_charges().filter(checkout=checkout).first()
    return CheckoutSeen(checkout=checkout, order_id=order_id, operation=operation)


def checkout_as_seen_by(principal: Principal, checkout_id: str, *, now: datetime) -> dict[str, Any]:
    """Return the session, its order or operation, and for the merchant every try to complete it.

    An agent sees its own operation only.

    Raises:
        NotFound
        ClosedAfterRestore: it is open as far as is known, and may have been paid for.
    """
    checkout = access.checkout(principal, checkout_id)
    if checkout.status == CheckoutSession.Status.OPEN:
        refuse_after_restore(checkout.merchant)
    document = checkout_as_it_stands(checkout, actor=principal.actor, now=now)
    if not principal.is_agent:
        document["complete_attempts"] = complete_attempts(principal.merchant_id, checkout_id)
    return document


def checkout_as_it_stands(
    checkout: CheckoutSession, *, actor: str, now: datetime
) -> dict[str, Any]:
    """Return the session with its order or operation; an agent is shown its own only."""
    operation = Operation.speaking_for(checkout).first()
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


def complete_attempts(merchant_id: str, checkout_id: str) -> list[dict[str, Any]]:
    """Return who tried to complete a checkout, under which key and with what outcome, oldest first.

    The first request of each key stands in its record; the ones after it are arrivals.
    """
    records = IdempotencyRecord.objects.filter(
        merchant=merchant_id, subject=checkout_id, route=COMPLETING
    ).order_by("id")[:MOST_ATTEMPTS]
    # Arrivals from before their routes were kept have none, and are shown rather than lost.
    later = Arrival.objects.filter(
        merchant=merchant_id, subject=checkout_id, route__in=[COMPLETING, ""]
    ).order_by("id")
    requests = [*map(first_request, records), *later[:MOST_ATTEMPTS]]
    requests.sort(key=lambda request: request.arrived_at)
    return [CompleteAttemptDocument.of(request, **sender_fields(request)) for request in requests]
