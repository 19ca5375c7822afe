"""Two-step charges: prepare the payment and commit its id before any money moves."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

from django.db import InterfaceError, OperationalError, connection

from orders.clock import Stopwatch
from orders.handlers.base import ChargeRequest, Handler, Outcome, Result
from orders.models import Operation

NOT_SAVED = Outcome(
    result=Result.NOT_SENT, code="not_saved", message="Not sent: the payment could not be saved."
)
TOO_LATE = Outcome(
    result=Result.NOT_SENT, code="too_late", message="Not sent: the submission deadline passed."
)


def prepare_and_charge(operation: Operation, handler: Handler, request: ChargeRequest) -> Outcome:
    """Prepare a charge, commit the id that this returns, and send it within the same deadline."""
    started = Stopwatch.now()
    prepared = handler.prepare_charge(request)
    if isinstance(prepared, Outcome):
        return prepared
    if prepared != operation.prepared and not _save(operation, prepared):
        return NOT_SAVED
    time_left = request.begin_within - started.ago()
    if time_left <= timedelta(0):
        return TOO_LATE
    return handler.charge(replace(request, prepared=prepared, begin_within=time_left))


def _save(operation: Operation, prepared: str) -> bool:
    """Commit the id, unless another process has moved the operation out of `submitting`."""
    submitting = Operation.objects.filter(id=operation.id, status=Operation.Status.SUBMITTING)
    try:
        is_saved = bool(submitting.update(prepared=prepared))
    except OperationalError, InterfaceError:
        return False
    finally:
        connection.close()
    operation.prepared = prepared
    return is_saved
