"""Capture a charge that was only authorised until its challenge was proven.

The capture is the charge's second request. `continued_at` is committed first, so it is sent at most
once. If it has no effect, the authorisation is cancelled: the provider allows only one of the two.
"""

from __future__ import annotations

from dataclasses import replace

from django.conf import settings
from django.db import connection
from django.db.models import Q, QuerySet
from django.db.models.functions import Coalesce, Now

from orders.handlers.base import ModificationRequest, Outcome
from orders.handlers.calls import provider_call
from orders.handlers.registry import handler_for
from orders.models import Operation


def send_once(charge: Operation, found: Outcome) -> bool:
    """Capture the authorisation that a look-up `found`, and return whether that was attempted."""
    unsent = _unresolved(charge).filter(continued_at=None, cancel_requested_at=None)
    if not (
        charge.matches_amount(found.amount, found.currency) and unsent.update(continued_at=Now())
    ):
        return False
    handler = handler_for(charge.handler, charge.merchant)
    request = ModificationRequest(
        handler_key=f"sarvex-capture-{charge.id}",
        payment=found.reference,
        amount=charge.amount,
        currency=charge.currency,
        metadata=charge.provider_metadata,
        begin_within=settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT,
    )
    connection.close()
    with provider_call(charge) as call:
        call.ended(handler.capture(request))
    return True


def give_up(charge: Operation, found: Outcome) -> Outcome:
    """Ask for the cancellation of an authorisation, unless its capture may still be in flight."""
    is_idle = Q(continued_at=None) | Q(continued_at__lte=Now() - settings.SARVEX_STALE_AFTER)
    idle = _unresolved(charge).filter(is_idle)
    count = idle.update(
        continued_at=None, cancel_requested_at=Coalesce("cancel_requested_at", Now())
    )
    return replace(found, needs_cancel=bool(count))


def _unresolved(charge: Operation) -> QuerySet[Operation]:
    return Operation.objects.filter(id=charge.id, status=Operation.Status.INDETERMINATE)
