"""Find the payment or refund that a lost operation created under the same idempotency key.

If the provider reports a key conflict on an operation's first attempt, the key was used before:
either by this installation, whose database has since lost its last commits, or by another one. The
payment is recognised by `key_digest`, a digest that depends only on the merchant, the key and
its generation. This module never moves money.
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
from orders.core.lost_commits import pause_if_lost
from orders.core.spending.lost_spends import release_adopted_spend
from orders.handlers.base import (
    KEY_TAKEN,
    KEY_TAKEN_CODES,
    KEY_TAKEN_ELSEWHERE,
    Handler,
    Outcome,
    ProviderPayment,
    ProviderUnreadable,
    Result,
)
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Operation, Order, OrphanCharge
from orders.models.orders import key_digest
from orders.payments.restore.hold_orphan import hold_orphan

log = structlog.get_logger(__name__)

ACTOR = "system:lost-requests"
# The provider may retain keys for longer than documented, and its clock may differ from ours.
LOOKBACK_WINDOWS = 2
MIN_WINDOW = timedelta(days=1)  # some accounts have no keys, and so no key window
LOOKAHEAD = timedelta(days=1)
# The search is capped because a client is waiting. Payments sent just before the loss come first in
# the provider's list.
MAX_READ = 2_000
ABSENT = Outcome(
    result=Result.NOT_SENT,
    code="absent",
    message="The provider has no payment for this request's idempotency key.",
)
KEY_CONFLICT_MESSAGE = (
    "The provider received a different request with the same idempotency key. No payment made"
    " with that key matches this request."
)


@dataclass(frozen=True, slots=True, kw_only=True)
class LostRequest:
    """A lost request's provider reference, and the operation and order ids in its metadata."""

    reference: str
    operation_id: str
    order_id: str = ""


def recognise(
    operation: Operation, request: LookUpRequest, handler: Handler, *, now: datetime
) -> LookUpRequest | Outcome:
    """Return a look-up for the object created under the operation's key, or else an outcome.

    The operation adopts the lost request's operation id, reference and order id, so a client that
    already received the order id gets the same one again. `NOT_SENT` means that the provider's
    whole list was read without a match; `UNKNOWN` means that it could not be read.
    """
    try:
        if operation.type == Operation.Type.CHARGE:
            lost_request = _orphan(operation) or _lost_charge(operation, handler, now=now)
        else:
            lost_request = _lost_refund(operation, handler)
    except ProviderUnreadable as error:
        return Outcome(result=Result.UNKNOWN, code=KEY_TAKEN, message=str(error))
    if lost_request is None:
        return ABSENT
    log.warning(
        "lost_request_recognised", operation=operation.id, name=lost_request.operation_id,
        reference=lost_request.reference,
    )  # fmt: skip
    pause_if_lost(lost_request.operation_id)
    _adopt_ids(operation.id, lost_request)
    connection.close()
    return replace(
        request, reference=lost_request.reference, operation_id=lost_request.operation_id
    )


def held_for_another(operation: Operation, outcome: Outcome) -> Outcome:
    """Keep an operation unresolved if the provider has a different request under its key.

    That request may have moved the money, so neither a timeout nor an empty look-up ends the
    operation. It ends only when the provider's object is found, or by manual resolution.
    """
    is_known = operation.reference or outcome.reference
    is_ended = outcome.result in (Result.SUCCEEDED, Result.DECLINED)
    if operation.error_code not in KEY_TAKEN_CODES or is_known or is_ended:
        return outcome
    was_searched = outcome.result is Result.NOT_SENT or operation.error_code == KEY_TAKEN_ELSEWHERE
    return replace(
        outcome,
        result=Result.UNKNOWN,
        code=KEY_TAKEN_ELSEWHERE if was_searched else KEY_TAKEN,
        message=KEY_CONFLICT_MESSAGE if was_searched else operation.error_message,
    )


def _orphan(operation: Operation) -> LostRequest | None:
    """Return the lost charge if reconciliation has recorded it as an orphan, however old it is."""
    orphan = _orphans(operation).filter(request_digits=operation_digest(operation)).first()
    if orphan is None or not _matches_checkout(
        operation, orphan.checkout_session_id, orphan.shop_order_digits
    ):
        return None
    return LostRequest(
        reference=orphan.reference,
        operation_id=orphan.operation_name,
        order_id=orphan.planned_order_id,
    )


def _matches_checkout(operation: Operation, checkout_id: str, digest: str) -> bool:
    """Whether a payment with this metadata can belong to the operation's checkout and cart."""
    is_same_checkout = checkout_id in ("", operation.checkout_id)
    return is_same_checkout and not operation.purchase.has_other_cart_than(digest)


def _orphans(operation: Operation) -> QuerySet[OrphanCharge]:
    orphans = OrphanCharge.held()
    return orphans.filter(merchant_id=operation.merchant_id, handler=operation.handler)


def _lost_charge(operation: Operation, handler: Handler, *, now: datetime) -> LostRequest | None:
    request_digest = operation_digest(operation)
    for number, payment in enumerate(_candidates(operation, handler, now=now)):
        if number == MAX_READ:
            raise ProviderUnreadable("The provider has too many payments to search in one look-up.")
        is_own = payment.request_digits == request_digest
        is_paid_by_another = payment.checkout_id == operation.checkout_id
        if not (is_own or is_paid_by_another) or not _is_lost(operation, payment):
            continue
        if is_own and _matches_checkout(operation, payment.checkout_id, payment.shop_order_digits):
            return LostRequest(
                reference=payment.reference,
                operation_id=payment.operation_id,
                order_id=payment.order_id,
            )
        if payment.may_have_money:
            # Either another lost request paid for this checkout, regardless of this request's
            # outcome, or this key paid for another checkout, which may be lost too.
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
    is_saved = operation.uses_saved_method  # its token names the method, not this payment
    token = operation.prepared if is_saved else operation.handler_request.get("token", "")
    if token and handler.capabilities.exclusive_tokens:
        payment = handler.read_payment(handler.capabilities.token_identity(token))
        if payment is not None:
            yield payment
    now = handler.clock.now() or now  # the provider has just responded
    window = max(handler.key_window, MIN_WINDOW)
    yield from handler.payments_made(now - LOOKBACK_WINDOWS * window, now + LOOKAHEAD)


def _is_lost(operation: Operation, payment: ProviderPayment) -> bool:
    """Whether a payment is this merchant's, and no other operation in the database created it."""
    is_ours = payment.is_made_for(operation.merchant_id)
    return is_ours and not _is_known_operation(operation, payment.operation_id)


def _lost_refund(operation: Operation, handler: Handler) -> LostRequest | None:
    """Find the payment's lost refund by request digest, or by amount if it predates digests."""
    payment = handler.read_payment(operation.handler_request["payment"])
    if payment is None:
        raise ProviderUnreadable("The payment's status is currently unavailable from the provider.")
    request_digest = operation_digest(operation)
    lost_refunds = [
        reversal
        for reversal in payment.reversals
        if reversal.operation_id
        and (reversal.request_digits or request_digest) == request_digest
        and (
            reversal.request_digits or operation.matches_amount(reversal.amount, reversal.currency)
        )
        and not _is_known_operation(operation, reversal.operation_id)
    ]
    if len(lost_refunds) != 1:
        return None
    return LostRequest(
        reference=lost_refunds[0].reference, operation_id=lost_refunds[0].operation_id
    )


def operation_digest(operation: Operation) -> str:
    """Return the digest that identifies an operation's request in the provider's metadata."""
    return key_digest(
        merchant=operation.merchant_id,
        key=operation.idempotency_key,
        generation=operation.generation,
    )


def _is_known_operation(operation: Operation, root_id: str) -> bool:
    """Whether `root_id` belongs to a different operation in this database."""
    others = Operation.objects.filter(merchant_id=operation.merchant_id)
    return others.filter(root_id=root_id).exclude(root_id=operation.root_id).exists()


@transaction.atomic(durable=True)
def _adopt_ids(operation_id: str, request: LostRequest) -> None:
    operation = locks.operation(operation_id)
    if operation.is_final or operation.reference:
        return
    operation.root_id, operation.reference = request.operation_id, request.reference
    is_free = not Order.objects.filter(id=request.order_id).exists()
    if ORDER_ID.fullmatch(request.order_id) and is_free:
        operation.planned_order_id = request.order_id
    write([operation])
    _orphans(operation).filter(reference=request.reference).update(operation=operation)
    release_adopted_spend(operation)
