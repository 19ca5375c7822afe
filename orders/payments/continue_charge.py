"""Send a hand-off's second request, at providers that need one after the buyer's challenge.

It can move money, so only the buyer's return sends it, and `continued_at` is committed first. A
charge is either continued or cancelled, never both.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime

from django.conf import settings
from django.db import connection, transaction

from idempotency.rows import write
from orders.clock import Stopwatch, database_now
from orders.core import locks
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceUnavailable
from orders.handlers.base import KEY_TAKEN, OTHER_PAYMENT, Result
from orders.handlers.calls import provider_call
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments.look_up import look_up_request_for
from orders.payments.outcomes import hand_offs
from orders.payments.settle import settle


class ResultNotDelivered(ServiceUnavailable):
    """The provider may not have the challenge's result, which only the buyer's browser holds."""


def continue_charge(charge: Operation, query: Mapping[str, str], *, actor: str) -> bool:
    """Pass the return's query to the provider, and return whether that recorded an outcome.

    Raises:
        ResultNotDelivered, ClosedAfterRestore: the buyer should repeat the return.
    """
    started = Stopwatch.now()
    handler, request = handler_for(charge.handler, charge.merchant), look_up_request_for(charge)
    begun = _begin(charge)
    if begun is None:
        return False
    continued_at, previous = begun
    connection.close()
    time_left = settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT - started.ago()
    with provider_call(charge) as call:
        outcome = call.ended(handler.continue_charge(request, query, begin_within=time_left))
    if outcome.result is Result.NOT_SENT:
        # This says nothing about the charge itself, or about another return's request.
        Operation.objects.filter(id=charge.id, continued_at=continued_at).update(
            continued_at=previous
        )
        if outcome.code == OTHER_PAYMENT:
            return False
        raise ResultNotDelivered(outcome.message)
    response = settle(charge.id, outcome, actor=actor, now=database_now())
    if response.final or outcome.reference or outcome.waiting_for or outcome.code == KEY_TAKEN:
        return True
    raise ResultNotDelivered(outcome.message)


@transaction.atomic(durable=True)
def _begin(charge: Operation) -> tuple[datetime, datetime | None] | None:
    """Commit `continued_at` if the challenge is open, and return its new and previous values."""
    locks.mandate(merchant_id=charge.merchant_id, mandate_id=charge.mandate_id or "")
    operation, now = locks.operation(charge.id), database_now()
    if not hand_offs.is_open(operation, now=now):
        return None
    reject_after_restore(operation.merchant, operation.handler)
    previous, operation.continued_at = operation.continued_at, now
    write([operation])
    return now, previous
