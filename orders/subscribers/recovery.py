"""The outbox subscriber that submits accepted operations and recovers stalled ones."""

from __future__ import annotations

import structlog
from django.conf import settings
from django.db import connection
from django.utils import timezone
from django.utils.module_loading import import_string

from idempotency.models import OutboxEvent
from orders.cards import follow_up as cards
from orders.checkouts.recover_charge import recover_late_charge
from orders.clock import database_now
from orders.core.events import ORDER_INTENT
from orders.core.rules.checkout_rules import CheckoutAlreadyCompleted, CheckoutCanceled
from orders.models import Operation, Order
from orders.payments import look_up, submit
from orders.payments.movements.base import provider_origin
from orders.payments.outcomes.double_charges import update_charged_twice
from orders.payments.sync.provider_changes import read_payment, sync_contradiction, sync_payment
from orders.payouts import follow_up as payouts

log = structlog.get_logger(__name__)

ACTOR = "system:guardian"
SWEEP_BATCH_SIZE = 500

# Matches a subset of the events for which `recover_operation` does nothing: change them together.
# The subquery keeps the plan on the operations' primary key, and NOT LIKE on `events_to_claim`.
_SWEEP = """
UPDATE idempotency_outboxevent
SET attempts = attempts + 1, delivered_at = statement_timestamp(), lease_until = NULL,
    last_error = ''
WHERE id = ANY(ARRAY(
    SELECT id FROM idempotency_outboxevent AS event
    WHERE delivered_at IS NULL AND parked_at IS NULL AND due_at <= statement_timestamp()
        AND topic NOT LIKE 'sync.%%' AND topic = %(topic)s AND sequence = 0
        AND (
            SELECT status = ANY(%(final)s::text[]) AND checkout_id IS NOT NULL
                AND contradicted_by = '' AND looks = 0 AND root_id = operation.id
            FROM orders_operation AS operation WHERE operation.id = event.subject
        )
    ORDER BY due_at, id
    LIMIT %(limit)s
    FOR UPDATE SKIP LOCKED
))
"""


def sweep_finished() -> int:
    """Mark the due recovery events of uneventful payments as delivered, and return their count.

    Those are first attempts that reached a final status without a lookup or a contradiction.
    Whatever changes one of them later writes its own `payment_check`.
    """
    subscribers = settings.OUTBOX_SUBSCRIBERS.get(ORDER_INTENT, ())
    if [import_string(path) for path in subscribers] != [recover_operation]:
        return 0  # a custom subscriber must see every event
    with connection.cursor() as cursor:
        final = [status.value for status in Operation.FINAL]
        cursor.execute(_SWEEP, {"topic": ORDER_INTENT, "final": final, "limit": SWEEP_BATCH_SIZE})
        return int(cursor.rowcount)


def recover_operation(event: OutboxEvent) -> None:
    """Bring the event's operation to a final status, or follow up on a finished one.

    An unsent operation is submitted. One that may have been sent is looked up, once no process can
    still be sending it.

    Most finished operations need nothing. A charge that was recorded as unsuccessful, but that the
    provider made after all, gets its order unless the money has been returned. The order's payment
    is synced with the provider if the outcome was found late, if the money had moved before this
    attempt, or if the event is a `payment_check`, as after a manual resolution.
    """
    operation = Operation.objects.get(id=event.subject)
    if operation.is_final and not operation.checkout_id:
        (cards if operation.card_id else payouts).follow_up(operation, actor=ACTOR)
        return
    if operation.is_final:
        is_late = operation.was_found_late or operation.is_recovery
        has_late_charge = operation.type == Operation.Type.CHARGE and bool(
            operation.contradicted_by
        )
        if has_late_charge and operation.contradiction_ended_at is None:
            if operation.status == Operation.Status.SUCCEEDED:
                _check_extra_payment(operation)
            else:
                _recover_late_charge(operation)
        if operation.order_id and (is_late or event.sequence):
            sync_payment(operation.order_id, actor=ACTOR, request_id=operation.request_id)
        return
    if operation.status == Operation.Status.ACCEPTED:
        submit.submit_queued(operation)
        return
    look_up.look_up(operation.id, actor=ACTOR, now=database_now())


def _check_extra_payment(operation: Operation) -> None:
    """Read a payment that can have no order: it may have been released while it was recorded."""
    payment = read_payment(operation.merchant, operation.handler, operation.contradicted_by)
    now = database_now()
    sync_contradiction(operation.id, payment, now=now)
    # The checkout's order may be newer than the extra payment.
    update_charged_twice(operation.subject_id, origin=provider_origin(operation, now=now))


def _recover_late_charge(operation: Operation) -> None:
    """Create the order for a late charge, then sync its payment with the provider.

    If the checkout cannot have this order, the charge remains an anomaly.
    """
    try:
        recover_late_charge(operation.id, actor=ACTOR, now=timezone.now())
    except (CheckoutAlreadyCompleted, CheckoutCanceled) as error:
        log.warning("stray_charge", operation=operation.id, code=error.code)
        _check_extra_payment(operation)
    recovered_orders = Order.objects.filter(
        merchant_id=operation.merchant_id,
        payment_handler=operation.handler,
        payment_reference=operation.contradicted_by,
    )
    for order_id in recovered_orders.values_list("id", flat=True):
        sync_payment(order_id, actor=ACTOR, request_id=operation.request_id)
