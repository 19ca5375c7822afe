"""The amount that an order owes its buyer because refunds failed.

A failed refund adds its amount, and every refund started afterwards subtracts its own, down to
zero. So a replacement that fails too is owed once, and refunds that were open together add up.
Of the attempts under one key, only the latest counts. A payment made another way, or a waiver,
counts as a refund. Money that is known to be for something else subtracts nothing (`max_repaid`).
"""

from __future__ import annotations

from django.db.models import BigIntegerField, Case, Exists, F, Func, OuterRef, Q, When
from django.db.models.functions import Least

from orders.models import Order, RefundWaiver


class UncoveredRefunds(Func):
    """The failed refunds of an order id that later refunds do not cover; 0 or less if none."""

    arity = 1
    output_field = BigIntegerField()
    # The running balance described above, without recursion: for each failure, take the refunds
    # that were open then and failed, subtract those made since, and keep the largest result.
    # A refund that a look-up found missing fails at submission, so that one sent while its
    # outcome was unknown replaces it. A contradicted one counts as the row that recovered it.
    template = """(
        WITH refund (id, amount, started_at, failed_at, reference, separate) AS (
            SELECT ours.id::text, ours.amount, ours.created_at, CASE
                WHEN ours.status <> 'failed' THEN ours.reversed_at
                WHEN (ours.reference = '' AND ours.looks > 0) OR ours.error_code = 'settled_by_hand'
                    THEN GREATEST(ours.created_at, ours.submitted_at)
                ELSE ours.settled_at
            END, ours.root_id::text,
                GREATEST(ours.amount - (ours.handler_request -> 'items' ->> 'repays')::bigint, 0)
            FROM orders_operation ours
            WHERE ours.order_id = %(expressions)s AND ours.type = 'refund'
                AND ours.status <> 'cancelled'
                AND (ours.status <> 'failed' OR ours.contradicted_by = '')
                AND ours.error_code <> 'amount_not_allowed'
                AND NOT EXISTS (
                    SELECT FROM orders_operation retry
                    WHERE retry.root_id = ours.root_id AND retry.retry_count > ours.retry_count
                        AND retry.status <> 'cancelled'
                )
            UNION ALL
            SELECT theirs.id::text, theirs.amount, theirs.created_at,
                CASE WHEN theirs.status = 'failed' THEN theirs.updated_at END,
                COALESCE(NULLIF(theirs.operation_name, ''), theirs.reference), 0
            FROM orders_externalmovement theirs
            WHERE theirs.order_id = %(expressions)s AND theirs.kind = 'refund'
                AND theirs.operation_id IS NULL AND theirs.amount > 0
            UNION ALL
            SELECT 'offline' || paid.id, paid.amount, paid.created_at, NULL, NULL,
                paid.amount_unrelated
            FROM orders_offlinerefund paid WHERE paid.order_id = %(expressions)s
            UNION ALL
            SELECT 'waived' || waived.id, waived.amount, waived.created_at, NULL, NULL, 0
            FROM orders_refundwaiver waived WHERE waived.order_id = %(expressions)s
        )
        SELECT COALESCE(MAX((
            SELECT SUM(CASE
                WHEN other.id = failure.id THEN other.amount
                WHEN other.started_at < failure.failed_at AND other.failed_at >= failure.failed_at
                    THEN other.amount
                WHEN other.failed_at >= failure.failed_at THEN separate.amount
                WHEN other.started_at >= failure.failed_at AND other.failed_at IS NULL
                    THEN separate.amount - other.amount
            END) FROM refund other, LATERAL (
                SELECT LEAST(other.amount, other.separate + COALESCE(SUM(GREATEST(
                    (entry -> 'covers' ->> other.reference)::bigint - (entry ->> 'repays')::bigint,
                    0
                )), 0))
                FROM orders_order assigned, jsonb_array_elements(assigned.item_refunds) entry
                WHERE assigned.order_id = %(expressions)s
                    AND (entry ->> 'status' <> 'bounced' OR other.failed_at IS NOT NULL)
            ) separate (amount)
        )), 0)::bigint
        FROM refund failure WHERE failure.failed_at IS NOT NULL
    )"""


IS_REFUNDED_OR_PENDING = Q(
    amount_captured__gt=0,
    amount_captured__lte=F("amount_refunded")
    + F("amount_refund_pending")
    + F("amount_refunded_offline"),
)
AMOUNT_KEPT = (
    F("amount_captured")
    - F("amount_refunded")
    - F("amount_refund_pending")
    - F("amount_disputed")
    - F("amount_refunded_offline")
)
_IS_WAIVED = Exists(RefundWaiver.objects.filter(order=OuterRef("pk"), order_was_refunded=True))
# An order that was closed as refunded owes whatever the merchant still has, until that is waived.
AMOUNT_OWED = Case(
    When(Q(status=Order.Status.REFUNDED) & ~_IS_WAIVED, then=AMOUNT_KEPT),
    default=Least(AMOUNT_KEPT, UncoveredRefunds("pk"), output_field=BigIntegerField()),
    output_field=BigIntegerField(),
)


def amounts_owed(order_ids: list[str]) -> dict[str, int]:
    """Return the amount that each order owes its buyer, in minor units."""
    if not order_ids:
        return {}
    rows = Order.objects.filter(pk__in=order_ids).values_list("pk", AMOUNT_OWED)
    return {order_id: max(amount, 0) for order_id, amount in rows}
