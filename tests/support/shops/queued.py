"""Send a queued operation as a worker would."""

from __future__ import annotations

from orders.models import Operation
from orders.payments import submit


def submit_accepted(operation_id: str) -> bool:
    return submit.submit_queued(Operation.objects.get(id=operation_id))
