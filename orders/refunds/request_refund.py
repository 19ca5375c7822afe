"""Request a refund that needs a second user's approval."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.core import audit_entries
from orders.core.rules.item_rules import ItemChoice, amount_for_items
from orders.core.rules.order_rules import OrderStateError, amount_to_refund, check_expected_refunded
from orders.errors import ServiceError
from orders.mails.notices import refund_requested
from orders.models import Order, RefundRequest
from orders.models.refund_requests import new_refund_request_id
from orders.payments.modify import order_of, record_order_rejection
from orders.payments.retries.keys import KeyReused
from orders.refunds.refund_request_rules import (
    RefundTotalsSnapshot,
    reject_unseen_offline_refund,
    require_undecided,
)


class AlreadyRequested(OrderStateError):
    """The order already has a refund request awaiting approval."""

    code = "operation_in_progress"


def request_refund(
    *,
    claim: Claim,
    amount: int | None,
    reason: str,
    snapshot: RefundTotalsSnapshot,
    items: ItemChoice | None = None,
    now: datetime,
) -> RefundRequest:
    """Create a refund request at most once per key. No money moves until it is approved.

    The refund will use the claim's key. `amount` is in minor units of the order's currency; None
    fixes it at the current refundable amount. The order's refund totals must match `snapshot`, both
    now and at approval.

    Raises:
        InvalidTransition, RefundExceedsCaptured, AmountRefundedChanged, OperationInProgress: the
            refund itself would be rejected.
        AlreadyRequested: the order has another pending request.
        AlreadyDecided: the key belongs to a request that has been decided.
        NotFound, KeyReused
    """
    try:
        return _request(claim, amount, items, reason, snapshot, now=now)
    except ServiceError as error:
        record_order_rejection(claim, error, action="refund", now=now)
        raise


@transaction.atomic(durable=True)
def _request(
    claim: Claim,
    amount: int | None,
    items: ItemChoice | None,
    reason: str,
    snapshot: RefundTotalsSnapshot,
    *,
    now: datetime,
) -> RefundRequest:
    order = order_of(claim)
    earlier = RefundRequest.objects.filter(
        merchant_id=claim.merchant, idempotency_key=claim.key
    ).first()
    if earlier is not None:
        return _repeated(earlier, claim, amount, items)
    check_expected_refunded(order, snapshot.refunded, expected_pending=snapshot.pending)
    reject_unseen_offline_refund(order, snapshot)
    requested_amount = amount_to_refund(
        order, amount_for_items(order, items, amount) if items else amount
    )
    _reject_second_request(order)
    request = RefundRequest(
        id=new_refund_request_id(),
        merchant_id=order.merchant_id,
        order=order,
        amount=requested_amount,
        currency=order.currency,
        reason=reason,
        items=items.dump() if items else None,
        amount_refunded_seen=order.amount_refunded,
        amount_refund_pending_seen=order.amount_refund_pending,
        idempotency_key=claim.key,
        asked_by=claim.actor,
        asked_at=now,
    )
    request.save(force_insert=True)
    facts = {"refund_request": request.id, "amount": requested_amount, "currency": order.currency}
    entry = audit_entries.decided(
        claim, "request_refund", order=order, facts=facts, reason=reason, now=now
    )
    write([entry, *refund_requested(request, traceparent=claim.traceparent)])
    return request


def _repeated(
    earlier: RefundRequest, claim: Claim, amount: int | None, items: ItemChoice | None
) -> RefundRequest:
    """Return the key's existing request if it has the same values and is still pending."""
    is_same = earlier.asked_by == claim.actor and earlier.order_id == claim.subject
    has_same_items = earlier.items == (items.dump() if items else None)
    if not (is_same and has_same_items and amount in {None, earlier.amount}):
        raise KeyReused("This form was already submitted with different values.")
    require_undecided(earlier)
    return earlier


def _reject_second_request(order: Order) -> None:
    waiting = order.refund_requests.filter(status=RefundRequest.Status.WAITING).first()
    if waiting is not None:
        author = "The store" if waiting.is_from_store else waiting.asked_by.removeprefix("staff:")
        raise AlreadyRequested(
            f"{author} has already requested a refund for this order, which is awaiting approval."
            " No new request was created.",
            order=order,
            preconditions=[{"name": "nothing_requested", "passed": False}],
        )
