"""Reject or withdraw a refund request."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.accounting.store_changes import StoreChanges
from orders.core import audit_entries, locks
from orders.core.events import order_updated
from orders.core.noted_holds import update_refund_request_holds
from orders.errors import NotFound
from orders.mails.notices import refund_decided
from orders.models import RefundRequest
from orders.payments.retries import keys
from orders.refunds.refund_request_rules import require_undecided
from orders.refunds.store_request_rules import reject_outdated


@transaction.atomic(durable=True)
def reject_refund(*, request_id: str, claim: Claim, note: str, now: datetime) -> RefundRequest:
    """Reject a pending request. In a race with an approval, exactly one takes effect.

    Raises:
        AlreadyDecided: the request was approved, or another user rejected it.
        InvalidTransition: the request is a store's, and the order has changed.
        NotFound
    """
    order = locks.order(RefundRequest.objects.values_list("order", flat=True).get(id=request_id))
    request = locks.refund_request(request_id)
    if request.merchant_id != claim.merchant:
        raise NotFound("No such request.")
    if request.status != RefundRequest.Status.WAITING:
        if request.status == RefundRequest.Status.REFUSED and request.decided_by == claim.actor:
            return request
        require_undecided(request)
    if request.is_from_store:
        reject_outdated(request, order)
        order.store_changes = StoreChanges.of(order).declined(request.amount, request.units).dump()
    if order.store_changes:  # the sync then requests anything else that the store has taken off
        origin = keys.origin(claim, None, now=now)
        rows = update_refund_request_holds(order, is_waiting=False, origin=origin)
        write([*rows, *order_updated(order, origin=origin)])
    request.reject()
    request.decided_by, request.decided_at, request.note = claim.actor, now, note
    request.save(update_fields=["status", "decided_by", "decided_at", "note"])
    facts = {"refund_request": request.id, "amount": request.amount, "currency": request.currency}
    entry = audit_entries.decided(
        replace(claim, key=request.idempotency_key),
        "refuse_refund",
        order=request.order,
        from_status="waiting",
        to_status="refused",
        facts={**facts, "asked_by": request.asked_by},
        reason=note,
        now=now,
    )
    write([entry, *refund_decided(request, traceparent=claim.traceparent)])
    return request
