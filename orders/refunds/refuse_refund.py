"""Reject or withdraw a refund request."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.core import audit_lines, locks
from orders.errors import NotFound
from orders.mails.notices import refund_decided
from orders.models import RefundRequest
from orders.refunds.refund_request_rules import refuse_decided


@transaction.atomic(durable=True)
def refuse_refund(*, request_id: str, claim: Claim, note: str, now: datetime) -> RefundRequest:
    """Reject a pending request. In a race with an approval, exactly one takes effect.

    Raises:
        AlreadyDecided: the request was approved, or another user rejected it.
        NotFound
    """
    request = locks.refund_request(request_id)
    if request.merchant_id != claim.merchant:
        raise NotFound("No such request.")
    if request.status != RefundRequest.Status.WAITING:
        if request.status == RefundRequest.Status.REFUSED and request.decided_by == claim.actor:
            return request
        refuse_decided(request)
    request.refuse()
    request.decided_by, request.decided_at, request.note = claim.actor, now, note
    request.save(update_fields=["status", "decided_by", "decided_at", "note"])
    facts = {"refund_request": request.id, "amount": request.amount, "currency": request.currency}
    entry = audit_lines.decided(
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
