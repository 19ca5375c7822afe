"""Delete the card and risk data that unsent charges kept for a retry."""

from __future__ import annotations

from datetime import datetime, timedelta

from django.db import connection, transaction
from django.db.models import Q

from idempotency.models import IdempotencyRecord
from orders.checkouts.create_checkout import MAX_LIFETIME
from orders.erasure.copies import CLOCK_MARGIN
from orders.erasure.purchases import locked, rewrite
from orders.models import CheckoutSession, Operation
from orders.payments.effects.payment_details import without_sending_details

# Bounds the daily scan. It covers the longest checkout, and as long again without a worker.
MAX_AGE = timedelta(seconds=2 * MAX_LIFETIME)


def prune_unsent_charges(*, now: datetime) -> None:
    """Prune the failed charges that no retry can send. Other charges are pruned as they end."""
    # A completed checkout does not count, because a released authorisation reopens it.
    cannot_be_retried = (
        Q(record__state=IdempotencyRecord.State.ANSWERED)
        | Q(checkout__status=CheckoutSession.Status.CANCELED)
        | Q(checkout__expires_at__lt=now - CLOCK_MARGIN)
    )
    charges = Operation.objects.filter(
        cannot_be_retried,
        type=Operation.Type.CHARGE,
        status=Operation.Status.FAILED,
        decline_code="",
        created_at__gte=now - MAX_AGE,
    )
    for charge in charges.only("handler", "handler_request"):
        if without_sending_details(charge) != charge.handler_request:
            _prune(charge.id)


@transaction.atomic(durable=True)
def _prune(operation_id: str) -> None:
    with connection.cursor() as cursor:
        cursor.execute("SET LOCAL sarvex.erasing = 'on'")
    # Read again under the lock, so that a concurrent erasure is not undone.
    charges = locked(Operation.objects.filter(id=operation_id))
    rewrite(charges, lambda charge: {"handler_request": without_sending_details(charge)})
