"""Lost requests: find what was sent under a key by an operation that this database has lost.

The provider has another request under the key of an operation's first try. So somebody has sent it
before: this service, and the database has lost its last commits since, or another installation. The
payment is recognised by the digits that follow from the request alone. Never sends.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

import structlog
from django.db import connection, transaction
from django.db.models import QuerySet

from idempotency.rows import write
from orders.base.id_formats import ORDER_ID
from orders.clock import database_now
from orders.core import locks
from orders.handlers.base import (
    KEY_TAKEN,
    KEY_TAKEN_ELSEWHERE,
    KEYS_TAKEN,
    Handler,
    Outcome,
    ProviderPayment,
    ProviderUnreadable,
    Result,
)
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Operation, Order, OrphanCharge
from orders.models.orders import request_digits
from orders.payments.restore.hold_orphan import hold_orphan

log = structlog.get_logger(__name__)

ACTOR = "system:lost-requests"
# The provider may remember keys for longer than it promises, and its clock need not be ours.
WINDOWS_BACK = 2
MIN_WINDOW = timedelta(days=1)  # some accounts have no keys, and so no key window
AHEAD = timedelta(days=1)
# A caller waits for this: what was sent just before the loss stands at the list's beginning.
MOST_READ = 2_000
NOT_HERE = Outcome(
    result=Result.NOT_SENT,
    code="absent",
    message="The provider has no payment for this request's idempotency key.",
)
TAKEN_ELSEWHERE = (
    "The provider received a different request with the same idempotency key. No payment made"
    " with that key matches this request."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class LostRequest:
    """What the provider has of it: the movement's id, and the names that it was sent with."""

    reference: str
    operation_id: str
    order_id: str = ""


def recognise(
    operation: Operation, request: LookUpRequest, handler: Handler, *, now: datetime
) -> LookUpRequest | Outcome:
    """Return what finds the movement that was made under the operation's key, or why not.

    The operation takes over the names under which the provider knows the movement, and the order's
    id, so that whoever was told it before is told the same. `NOT_SENT` says that the provider's
    list was read to its end without it.
    """
    try:
        if operation.type == Operation.Type.CHARGE:
            lost_request = _orphan(operation) or _lost_charge(operation, handler, now=now)
        else:
            lost_request = _lost_refund(operation, handler)
    except ProviderUnreadable as error:
        return Outcome(result=Result.UNKNOWN, code=KEY_TAKEN, message=str(error))
    if lost_request is None:
        return NOT_HERE
    log.warning(
        "lost_request_recognised", operation=operation.id, name=lost_request.operation_id,
        reference=lost_request.reference,
    )  # fmt: skip
    _take_names(operation.id, lost_request)
    connection.close()
    return replace(
        request, reference=lost_request.reference, operation_id=lost_request.operation_id
    )


def held_for_another(operation: Operation, outcome: Outcome) -> Outcome:
    """Keep the hold of an operation whose key the provider has another request for.

    That one may have moved the money. So neither time nor an absence ends it: only the movement
    itself does, or a person.
    """
    is_known = operation.reference or outcome.reference
    is_ended = outcome.result in (Result.SUCCEEDED, Result.DECLINED)
    if operation.error_code not in KEYS_TAKEN or is_known or is_ended:
        return outcome
    was_sought = outcome.result is Result.NOT_SENT or operation.error_code == KEY_TAKEN_ELSEWHERE
    return replace(
        outcome,
        result=Result.UNKNOWN,
        code=KEY_TAKEN_ELSEWHERE if was_sought else KEY_TAKEN,
        message=TAKEN_ELSEWHERE if was_sought else operation.error_message,
    )


def _orphan(operation: Operation) -> LostRequest | None:
    """Return the charge if a comparison with the provider has found it, however old it is."""
    orphan = _orphans(operation).filter(request_digits=digits_of(operation)).first()
    if orphan is None or not _is_for(
        operation, orphan.checkout_session_id, orphan.shop_order_digits
    ):
        return None
    return LostRequest(
        reference=orphan.reference,
        operation_id=orphan.operation_name,
        order_id=orphan.planned_order_id,
    )


def _is_for(operation: Operation, checkout_id: str, shop_order_digits: str) -> bool:
    """Whether a payment with these names can be for the operation's checkout and cart."""
    is_same_checkout = checkout_id in ("", operation.checkout_id)
    return is_same_checkout and not operation.purchase.has_other_cart_than(shop_order_digits)


def _orphans(operation: Operation) -> QuerySet[OrphanCharge]:
    orphans = OrphanCharge.held()
    return orphans.filter(merchant_id=operation.merchant_id, handler=operation.handler)


def _lost_charge(operation: Operation, handler: Handler, *, now: datetime) -> LostRequest | None:
    digits = digits_of(operation)
    for number, payment in enumerate(_candidates(operation, handler, now=now)):
        if number == MOST_READ:
            raise ProviderUnreadable("The provider has too many payments to search in one look-up.")
        is_own = payment.request_digits == digits
        is_paid_by_another = payment.checkout_id == operation.checkout_id
        if not (is_own or is_paid_by_another) or not _is_lost(operation, payment):
            continue
        if is_own and _is_for(operation, payment.checkout_id, payment.shop_order_digits):
            return LostRequest(
                reference=payment.reference,
                operation_id=payment.operation_id,
                order_id=payment.order_id,
            )
        if payment.may_have_money:
            # Another lost request has paid for the checkout, whatever became of this one; or this
            # one's key for another checkout, which may be lost as well.
            hold_orphan(
                merchant=operation.merchant,
                handler=operation.handler,
                payment=payment,
                actor=ACTOR,
                now=database_now(),
            )
    return None


def _candidates(
    operation: Operation, handler: Handler, *, now: datetime
) -> Iterator[ProviderPayment]:
    """Yield the payments that may have used the key. Lists can lag, so a direct read goes first."""
    token = operation.handler_request.get("token", "")
    if token and handler.capabilities.exclusive_tokens:
        payment = handler.read_payment(handler.capabilities.token_identity(token))
        if payment is not None:
            yield payment
    now = handler.clock.now() or now  # the provider has just answered
    window = max(handler.key_window, MIN_WINDOW)
    yield from handler.payments_made(now - WINDOWS_BACK * window, now + AHEAD)


def _is_lost(operation: Operation, payment: ProviderPayment) -> bool:
    """Whether a payment was made by another operation of the merchant's, which is not here."""
    is_ours = payment.is_made_for(operation.merchant_id)
    return is_ours and not _is_here(operation, payment.operation_id)


def _lost_refund(operation: Operation, handler: Handler) -> LostRequest | None:
    """Find a refund of the same payment; one from before digits were sent, by its amount."""
    payment = handler.read_payment(operation.handler_request["payment"])
    if payment is None:
        raise ProviderUnreadable("The payment's status is currently unavailable from the provider.")
    digits = digits_of(operation)
    lost_refunds = [
        reversal
        for reversal in payment.reversals
        if reversal.operation_id
        and (reversal.request_digits or digits) == digits
        and (reversal.request_digits or operation.is_of(reversal.amount, reversal.currency))
        and not _is_here(operation, reversal.operation_id)
    ]
    if len(lost_refunds) != 1:
        return None
    return LostRequest(
        reference=lost_refunds[0].reference, operation_id=lost_refunds[0].operation_id
    )


def digits_of(operation: Operation) -> str:
    """Return the digits by which the provider tells an operation's request."""
    return request_digits(
        merchant=operation.merchant_id,
        key=operation.idempotency_key,
        generation=operation.generation,
    )


def _is_here(operation: Operation, name: str) -> bool:
    """Whether the provider names another operation that this database knows."""
    others = Operation.objects.filter(merchant_id=operation.merchant_id)
    return others.filter(root_id=name).exclude(root_id=operation.root_id).exists()


@transaction.atomic(durable=True)
def _take_names(operation_id: str, request: LostRequest) -> None:
    operation = locks.operation(operation_id)
    if operation.is_final or operation.reference:
        return
    operation.root_id, operation.reference = request.operation_id, request.reference
    is_free = not Order.objects.filter(id=request.order_id).exists()
    if ORDER_ID.fullmatch(request.order_id) and is_free:
        operation.planned_order_id = request.order_id
    write([operation])
    _orphans(operation).filter(reference=request.reference).update(operation=operation)
