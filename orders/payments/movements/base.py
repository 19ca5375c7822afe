"""The interface that each operation type implements, and functions that the types share."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Protocol

from django.conf import settings
from django.db.models import Q

from idempotency.rows import Rows
from orders.core import events, locks
from orders.core.audit_entries import Origin
from orders.handlers.base import ALREADY_CAPTURED, Handler, ModificationRequest, Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Operation, Order, ProviderEvent
from orders.payments.effects import balance
from orders.payments.effects.merchant_orders import sync_merchant_order_hold


@dataclass(kw_only=True)
class Effect:
    """The result of settling a success: the rows to write and the response body."""

    rows: Rows
    document: dict[str, Any]
    result_id: str
    from_status: str = ""
    to_status: str = ""
    status: int = 200


class Movement(Protocol):
    """An operation type, implemented as a module.

    `succeed` and `fail` run inside the settlement transaction, with the rows locked. They return
    the rows to write in addition to the operation.
    """

    def send(self, operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
        """Make the one request that moves the money."""
        ...

    def look_up(self, handler: Handler, request: LookUpRequest) -> Outcome:
        """Ask the provider for the operation's outcome."""
        ...

    def amount_captured(self, operation: Operation) -> int:
        """Return the captured amount that a successful outcome should report."""
        ...

    def may_have_captured(self, operation: Operation, amount: int) -> bool:
        """Whether a successful outcome with this captured amount is valid for the operation."""
        ...

    def succeed(self, operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
        """Apply the effects of a successful operation."""
        ...

    def fail(self, operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
        """Release the holds of an operation that moved no money.

        `outcome` is None if the operation was cancelled before submission.
        """
        ...


class SubjectMovement(Movement, Protocol):
    """A type of operation whose subject is a card, beneficiary or payout.

    Its `succeed` returns the reservation's change too (`reservations.count`). Every hook but
    `proves_absence` and `document` runs with the subject locked.
    """

    def is_ready(self, operation: Operation) -> bool:
        """Whether an accepted operation can be sent now.

        If not, the code that unblocks it must write an `events.payment_check` for it.
        """
        ...

    def unresolved(self, operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
        """Update the subject after each pending or unknown outcome."""
        ...

    def contradicted(self, operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
        """Update the subject: the provider acted although the operation had ended otherwise.

        The money is already counted, and the package's `follow_up` runs next.
        """
        ...

    def proves_absence(self, operation: Operation) -> bool:
        """Whether the provider's look-up is exhaustive, so that an empty result is proof."""
        ...

    def document(self, operation: Operation) -> dict[str, Any]:
        """Return the current response body of a success, for a retry after the replay window."""
        ...


def modification(
    operation: Operation, *, begin_within: timedelta, reason: str = ""
) -> ModificationRequest:
    """Build the handler request for a capture, void or refund."""
    return ModificationRequest(
        handler_key=operation.handler_key,
        payment=operation.handler_request["payment"],
        amount=operation.amount,
        currency=operation.currency,
        reason=reason,
        metadata=operation.provider_metadata,
        begin_within=begin_within,
    )


def locked_order(operation: Operation) -> Order:
    """Lock and return the order of a capture, void or refund, with the operation's checkout."""
    order = locks.order(str(operation.order_id))
    order.checkout, operation.order = operation.purchase, order
    return order


def captured_by_others(
    operation: Operation, outcome: Outcome | None, *, confirm: bool, now: datetime
) -> Rows:
    """Record an external capture on the order, if that is why a capture or void failed.

    Otherwise, schedule a sync if a webhook about the payment arrived in the meantime. Its change
    was not applied while the operation was in progress, and the provider will not send it again.
    """
    if outcome is None or outcome.code != ALREADY_CAPTURED or not outcome.captured_amount:
        return [events.payment_check(operation)] if _had_concurrent_event(operation) else []
    order, origin = locked_order(operation), provider_origin(operation, now=now)
    rows = balance.captured(order, outcome.captured_amount, confirm=confirm, origin=origin)
    return [*rows, *sync_merchant_order_hold(order.checkout, order)]


def _had_concurrent_event(operation: Operation) -> bool:
    """Whether an event about the payment is pending, or was processed during the operation.

    The margin is for servers whose clocks differ.
    """
    since = operation.created_at - settings.SARVEX_STALE_AFTER
    provider_events = ProviderEvent.objects.filter(
        merchant_id=operation.merchant_id, payment=operation.handler_request["payment"]
    )
    return provider_events.filter(Q(processed_at__gte=since) | Q(processed_at=None)).exists()


def origin_of(operation: Operation, *, now: datetime) -> Origin:
    """Return the audit context for an operation's effects: its own actor and request."""
    return Origin(
        actor=operation.actor,
        request_id=operation.request_id,
        traceparent=operation.traceparent,
        idempotency_key=operation.idempotency_key,
        generation=operation.generation,
        now=now,
    )


def provider_origin(operation: Operation, *, now: datetime) -> Origin:
    """Return the audit context for changes that originated at the provider."""
    return Origin(
        actor=f"system:{operation.handler}",
        request_id=operation.request_id,
        traceparent=operation.traceparent,
        now=now,
    )
