"""Released refund functions, which now build a `RefundCommand`. `orders.aliases` serves them."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.models import Operation, Order, RefundRequest
from orders.refunds import send_refund
from orders.refunds.record_offline_refund import record_as_paid
from orders.refunds.refund_command import RefundCommand
from orders.refunds.refund_request_rules import RefundTotalsSnapshot
from orders.refunds.request_refund import request_approval, send_within_limit


def refund_by_person(
    *, claim: Claim, seen: RefundTotalsSnapshot, limited: bool, now: datetime, **fields: Any
) -> ActionResponse:
    command = RefundCommand(snapshot=seen, is_limited=limited, **fields)
    return send_within_limit(command, claim=claim, now=now)


def request_refund(
    *, claim: Claim, seen: RefundTotalsSnapshot, now: datetime, **fields: Any
) -> RefundRequest:
    return request_approval(RefundCommand(snapshot=seen, **fields), claim=claim, now=now)


def hold_refund(
    order: Order, earlier: Operation | None, *, expected: int | None, now: datetime, **fields: Any
) -> tuple[int, Rows]:
    command = RefundCommand(expected_refunded=expected, **fields)
    return send_refund.hold_refund(order, earlier, command, now=now)


def record_offline_refund(*, amount: int, note: str, **arguments: Any) -> ActionResponse:
    return record_as_paid(RefundCommand(amount=amount, reason=note, is_offline=True), **arguments)
