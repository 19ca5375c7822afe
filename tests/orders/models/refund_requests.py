"""A factory for refund requests, and violations of their constraints."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django.utils import timezone

from orders.models import RefundRequest
from orders.models.refund_requests import new_refund_request_id
from tests.audit.rules import Violation, sql
from tests.orders.models.rows import a_merchant, a_name, an_order

FORWARD = "refund_requests_move_forward_only"
DECIDED = "decided_refund_requests_say_by_whom_and_when"
STATUSES = ["waiting", "approved", "refused"]
ALLOWED = {("waiting", "approved"), ("waiting", "refused")}
IMMUTABLE_COLUMNS: dict[str, Any] = {
    "amount": 1001,
    "currency": "eur",
    "reason": "another",
    "amount_refunded_seen": 1,
    "idempotency_key": "another",
    "asked_by": "staff:cam",
    "asked_at": timezone.now(),
}


def a_refund_request(**fields: Any) -> RefundRequest:
    """Insert a request by ann for 10.00 USD that awaits approval."""
    order = fields.setdefault("order", an_order())
    request = RefundRequest(
        **{
            "id": new_refund_request_id(),
            "merchant": order.merchant,
            "amount": 1000,
            "currency": "usd",
            "reason": "broken",
            "amount_refunded_seen": 0,
            "idempotency_key": a_name("sarvex:staff:"),
            "asked_by": "staff:ann",
            "asked_at": timezone.now(),
            **fields,
        }
    )
    request.save(force_insert=True)
    return request


def decide(request: RefundRequest, status: str, by: str = "staff:bob") -> None:
    """Set a request's status and reviewer with raw SQL."""
    decided_at = "NULL" if status == "waiting" else "now()"
    sql(
        f"UPDATE orders_refundrequest SET status = %s, decided_by = %s, decided_at = {decided_at}"  # noqa: S608
        " WHERE id = %s",
        status,
        "" if status == "waiting" else by,
        request.id,
    )


def transition(old: str, new: str) -> None:
    request = a_refund_request()
    if old != "waiting":
        decide(request, old)
    decide(request, new)


def insert_with_status(status: str) -> None:
    a_refund_request(status=status, decided_by="staff:bob", decided_at=timezone.now())


def update_column(column: str, value: Any) -> None:
    sql(
        f"UPDATE orders_refundrequest SET {column} = %s WHERE id = %s",  # noqa: S608
        value,
        a_refund_request().id,
    )


def duplicate(*shared_fields: str) -> Callable[[], None]:
    """Return a function that inserts two requests with equal values in the named fields."""

    def violate() -> None:
        first = a_refund_request()
        a_refund_request(**{name: getattr(first, name) for name in shared_fields})

    return violate


def duplicate_key() -> None:
    first = a_refund_request()
    decide(first, "refused")
    a_refund_request(order=first.order, idempotency_key=first.idempotency_key)


def reject_with_only(column: str, value: str) -> None:
    """Reject a request, but set only one of `decided_by` and `decided_at`."""
    sql(
        f"UPDATE orders_refundrequest SET status = 'refused', {column} = {value} WHERE id = %s",  # noqa: S608
        a_refund_request().id,
    )


VIOLATIONS = [
    Violation("one_refund_request_per_key", "a duplicate key", duplicate_key),
    Violation("one_waiting_refund_request_per_order", "a second request", duplicate("order")),
    Violation(
        "refund_requests_ask_for_something", "a zero amount", partial(a_refund_request, amount=0)
    ),
    Violation(DECIDED, "no decided_by", partial(reject_with_only, "decided_at", "now()")),
    Violation(DECIDED, "no decided_at", partial(reject_with_only, "decided_by", "'staff:bob'")),
    Violation(
        DECIDED, "decided_by while waiting", partial(a_refund_request, decided_by="staff:bob")
    ),
    Violation(
        "nobody_approves_their_own_refund_request",
        "self-approval",
        lambda: decide(a_refund_request(), "approved", by="staff:ann"),
    ),
    Violation(
        "support_refund_limits_are_amounts",
        "a negative limit",
        partial(a_merchant, support_refund_limits={"usd": -1}),
    ),
    *(
        Violation(FORWARD, f"{old} to {new}", partial(transition, old, new))
        for old in STATUSES
        for new in STATUSES
        if old != new and (old, new) not in ALLOWED
    ),
    *(
        Violation(FORWARD, f"inserting as {status}", partial(insert_with_status, status))
        for status in ("approved", "refused")
    ),
    *(
        Violation(FORWARD, f"another {column}", partial(update_column, column, value))
        for column, value in IMMUTABLE_COLUMNS.items()
    ),
    Violation(
        FORWARD,
        "a deletion",
        lambda: sql("DELETE FROM orders_refundrequest WHERE id = %s", a_refund_request().id),
    ),
]
