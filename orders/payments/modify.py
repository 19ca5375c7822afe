"""Follow-ups: captures, voids and refunds of an order's payment, on the spine of every charge."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from idempotency.responses import Claim
from idempotency.rows import Rows
from orders.core import audit_lines, events, locks
from orders.core.responses import why_nothing_was_sent
from orders.core.rules.order_rules import OrderRefusal, destination, refuse_if_perhaps_made
from orders.core.rules.transitions import checks
from orders.errors import NotFound, Refusal
from orders.handlers.registry import handler_for
from orders.models import Operation, Order
from orders.payments.plans import AskFirst, Plan, Turn
from orders.payments.restore.lost_refunds import (
    lost_refund,
    may_have_lost_refunds,
)
from orders.payments.retries import keys
from orders.payments.sync.provider_changes import ProviderSilent, sync_payment

# Checks the locked order and changes what the operation is to hold. Returns its amount, and what
# else is to be written with it.
Hold = Callable[[Order, Operation | None], tuple[int, Rows]]

ACTOR = "system:refund-again"


@dataclass(frozen=True, slots=True, kw_only=True)
class OrderSeen:
    """A locked order, and an earlier try under the caller's key that was not sent."""

    order: Order
    earlier: Operation | None
    traceparent: str = ""


@dataclass(kw_only=True)
class Modification:
    """A capture, void or refund of an order's payment.

    `hold` raises what stands in the way. `request` is kept with the operation.
    """

    type: Operation.Type
    hold: Hold
    now: datetime
    request: dict[str, Any] = field(default_factory=dict)
    mandate_id: str = ""  # the order's charge holds the reservation

    def read(self, turn: Turn) -> OrderSeen:
        """Lock the order. Raises `NotFound`."""
        return OrderSeen(order=order_of(turn.claim), earlier=turn.earlier)

    def decide(self, seen: OrderSeen) -> Plan:
        """Hold what is to be moved. Raises what `hold` raises."""
        order = seen.order
        preconditions = checks(order, self.type.value)
        amount, rows = self.hold(order, seen.earlier)
        if self.type == Operation.Type.REFUND and seen.earlier is None:
            refuse_if_perhaps_made(order, amount)
        if self.type == Operation.Type.REFUND:  # Its hold changes the order.
            rows = [*rows, events.update_event(order, traceparent=seen.traceparent)]
        return Plan(
            type=self.type,
            amount=amount,
            handler=order.payment_handler,
            handler_request={"payment": order.payment_reference, **self.request},
            checkout=order.checkout,
            planned_order_id=order.id,
            preconditions=preconditions,
            changed=[order, *rows],
            order=order,
            earlier=seen.earlier,
        )

    def note(self, claim: Claim, refusal: Refusal) -> None:
        """Put what the order's state refused into the trail."""
        note_refusal(claim, refusal, verb=self.type.value, now=self.now)


@dataclass(kw_only=True)
class Refund(Modification):
    """A refund, whose payment is read first where somebody may have made it, or another, already.

    That is so where its caller says what it has seen refunded, and where an earlier try was not
    sent, or the database may have lost one. A disputed payment is read too: only the provider
    knows whether the rest can be refunded.
    """

    type: Operation.Type = Operation.Type.REFUND
    compares_refunded: bool = False
    is_payment_read: bool = False

    def read(self, turn: Turn) -> OrderSeen:
        """Lock the order, and find the refund if the request has made it already.

        Raises:
            PaymentUnread, NotFound
        """
        earlier = turn.earlier
        if not self.is_payment_read:
            is_made = earlier is not None and bool(earlier.contradicted_by)
            # Whoever saw that an earlier try did not arrive may have helped themselves since.
            is_again = earlier is not None and not is_made
            is_doubtful = is_again or may_have_lost_refunds(turn.claim)
            if is_doubtful or (self.compares_refunded and not is_made):
                raise PaymentUnread(self, turn, is_doubtful=is_doubtful)
        order = order_of(turn.claim)
        if order.amount_disputed and not self.is_payment_read:
            raise PaymentUnread(self, turn, is_doubtful=False)
        earlier = earlier or lost_refund(turn, order)
        return OrderSeen(order=order, earlier=earlier, traceparent=turn.claim.traceparent)


class PaymentUnread(AskFirst):
    """The payment has to be read before a refund is decided.

    One that may have been made itself is not sent unread.
    """

    def __init__(self, refund: Refund, turn: Turn, *, is_doubtful: bool) -> None:
        super().__init__()
        self.refund, self.turn, self.is_doubtful = refund, turn, is_doubtful

    def ask(self) -> None:
        """Take over what others have done to the order's payment, where the provider can tell.

        Raises:
            ProviderSilent: the refund may have been made before the database was restored, or by
                somebody else since it was first asked for.
            StillMisconfigured: as before, the provider refuses the merchant's key.
        """
        self.refund.is_payment_read = True
        claim, earlier = self.turn.claim, self.turn.earlier
        try:
            sync_payment(claim.subject, actor=ACTOR, request_id=claim.request_id)
        except ProviderSilent as silent:
            if earlier is not None and _has_the_refused_key(earlier):
                raise StillMisconfigured(why_nothing_was_sent(earlier)) from silent
            if self.is_doubtful:
                raise


class StillMisconfigured(Refusal):
    """The provider refused the merchant's key before, and nothing can be read with it now."""

    code = "payment_handler_misconfigured"


def _has_the_refused_key(earlier: Operation) -> bool:
    """Whether the merchant still has the key that the provider refused an earlier try for."""
    current_handler = handler_for(earlier.handler, earlier.merchant)
    return earlier.misconfigured and earlier.credentials == current_handler.credentials


def order_of(claim: Claim) -> Order:
    """Lock the order that the claim is about. Raises `NotFound`."""
    try:
        order = locks.order(claim.subject)
    except Order.DoesNotExist as error:
        raise NotFound("No such order.") from error
    if order.merchant_id != claim.merchant:
        raise NotFound("No such order.")
    return order


def note_refusal(
    claim: Claim,
    refusal: Refusal,
    *,
    verb: str,
    also_write: Callable[[], None] | None = None,
    now: datetime,
) -> None:
    """Put what the state of the order refused into the trail, and the arrival with its key.

    `also_write` saves what must outlive such a refusal, in the same transaction as the line.
    """
    line = None
    if isinstance(refusal, OrderRefusal):
        line = audit_lines.refused(
            claim,
            mutation_type=verb,
            code=refusal.code,
            reason=refusal.detail,
            preconditions=refusal.preconditions,
            checkout_session_id=refusal.order.checkout_id,
            order_id=refusal.order.id,
            from_status=refusal.order.status,
            to_status=destination(verb),
            now=now,
        )
    keys.note_refusal(claim, refusal, line, also_write=also_write, now=now)
