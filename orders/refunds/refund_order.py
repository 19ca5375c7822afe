"""Refund an order, up to its refundable amount."""

from __future__ import annotations

from datetime import datetime
from functools import partial

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.core.rules.item_rules import ItemChoice, amount_for_items, plan_item_refund
from orders.core.rules.order_rules import (
    InvalidTransition,
    amount_to_refund,
    check_expected_refunded,
    check_expected_refunded_offline,
)
from orders.currencies import format_amount
from orders.models import ExternalMovement, Operation, Order
from orders.payments.accept import move_money
from orders.payments.effects import refunded_items
from orders.payments.modify import Refund
from orders.payments.movements.base import origin_of
from orders.payments.movements.refund import link_external_refund
from orders.payments.retries.keys import KeyReused
from orders.refunds.refund_request_rules import AlreadyRefundedOffline
from orders.refunds.unassigned_rules import reject_if_possibly_refunded


def refund_order(
    *,
    claim: Claim,
    amount: int | None,
    reason: str,
    expected_amount_refunded: int | None,
    expected_amount_refund_pending: int | None = None,
    expected_amount_refunded_offline: int | None = None,
    items: ItemChoice | None = None,
    respond_async: bool = False,
    now: datetime,
) -> ActionResponse:
    """Refund the claim's order at most once per key; 200 with the operation.

    `amount` is in minor units of the order's currency; None refunds the remainder. The amount is
    held until the outcome is known, so concurrent refunds cannot exceed the captured amount. With
    `items`, their units are held too, and `amount` defaults to the price paid for them. `reason` is
    free text, a provider's code or empty.

    Each expected amount must match the order's; None skips that check. If the refunded or pending
    amount is given, the expected offline amount defaults to zero.

    Raises:
        InvalidTransition: nothing was captured, or unassigned money may have been for the items.
        RefundExceedsCaptured: the amount exceeds the refundable amount.
        AmountRefundedChanged: an expected amount does not match.
        OperationInProgress: an unresolved refund holds the whole remainder.
        NotFound, KeyReused, RequestInProgress
    """
    expected_offline = expected_amount_refunded_offline
    if expected_amount_refunded is not None or expected_amount_refund_pending is not None:
        expected_offline = expected_offline or 0
    refund = Refund(
        hold=partial(
            hold_refund,
            amount=amount,
            expected=expected_amount_refunded,
            expected_pending=expected_amount_refund_pending,
            expected_offline=expected_offline,
            items=items,
            is_from_api=True,
            now=now,
        ),
        request={"reason": reason} if reason else {},
        compares_refunded=expected_amount_refunded is not None,
        now=now,
    )
    return move_money(refund, claim, respond_async=respond_async, now=now)


def hold_refund(
    order: Order,
    earlier: Operation | None,
    *,
    amount: int | None,
    expected: int | None,
    expected_pending: int | None = None,
    expected_offline: int | None = None,
    items: ItemChoice | None = None,
    is_from_api: bool = False,
    now: datetime,
) -> tuple[int, Rows]:
    """Hold a refund's amount on the locked order. Return the amount and extra rows to write.

    Raises:
        RefundExceedsCaptured, AmountRefundedChanged, OperationInProgress
        InvalidTransition: also if the refund was made outside Sarvex since the `earlier` attempt.
        KeyReused: the key was used for a refund of a different amount, which a restore lost.
    """
    if earlier and earlier.contradicted_by:
        # The provider has already made this refund, so the checks for a new one do not apply.
        _require_same_amount(earlier, amount)
        origin = origin_of(earlier, now=now)
        rows = link_external_refund(earlier, earlier.contradicted_by, order, origin=origin)
        is_covered = earlier.amount <= order.amount_kept
        held_amount = earlier.amount if is_covered else amount_to_refund(order, earlier.amount)
        refunded_items.bounced(earlier, order)  # this attempt takes them over
    else:
        rows = []
        if earlier:
            _reject_if_refunded_externally(order, earlier)
        check_expected_refunded(order, expected, expected_pending=expected_pending)
        if expected_offline is not None:
            check_expected_refunded_offline(order, expected_offline)
        if items and earlier:
            plan_item_refund(order, items)  # another key may have refunded them since
        elif items:
            amount = amount_for_items(order, items, amount)
        # A retry must send the same request, so it keeps the first attempt's amount.
        held_amount = amount_to_refund(order, earlier.amount if earlier else amount)
        if items:
            is_strict = not is_from_api or order.merchant.enforces_all_holds
            reject_if_possibly_refunded(order, items, is_strict=is_strict)
    refunded_items.hold_for_refund(order, items, held_amount, earlier)
    order.amount_refund_pending += held_amount
    order.updated_at = now
    return held_amount, rows


def _reject_if_refunded_externally(order: Order, earlier: Operation) -> None:
    """Reject a retry if the buyer was refunded outside Sarvex since the first attempt."""
    if order.amount_refunded_offline and (
        order.offline_refunds.filter(created_at__gte=earlier.record.first_seen_at).exists()
    ):
        raise AlreadyRefundedOffline(order)
    movement = ExternalMovement.made_instead_of(earlier).first()
    if movement is None:
        return
    violation = (
        f"{format_amount(movement.amount, movement.currency)} was refunded at the provider as"
        f" {movement.reference}, which was not known when this refund was first requested."
    )
    raise InvalidTransition(
        f"{violation} Nothing more was refunded. Use a new key for an additional refund.",
        order=order,
        preconditions=[{"name": "not_refunded_meanwhile", "passed": False}],
        violations=[violation],
    )


def _require_same_amount(earlier: Operation, amount: int | None) -> None:
    if amount not in (None, earlier.amount):
        raise KeyReused(
            "This idempotency key was used for a different refund of"
            f" {format_amount(earlier.amount, earlier.currency)}. Use a new key for a new refund."
        )
