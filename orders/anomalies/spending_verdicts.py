"""Derive a verdict from the attempts of a payout, card or beneficiary request. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from orders.anomalies.double_charge_rules import (
    IN_PROGRESS,
    MORE_THAN_ONCE,
    NO_MONEY,
    NOT_AT_ALL,
    NOT_KNOWN,
    ONCE,
)
from orders.core.messages.operation_messages import RELEASED_UNCONFIRMED, is_released_unconfirmed
from orders.core.messages.wording import operation_name
from orders.handlers.base import SETTLED_MANUALLY
from orders.models import Operation

Status = Operation.Status


def spending_verdict(attempts: Sequence[Operation]) -> tuple[str, str]:
    """Return the verdict and its sentence for one key's operations, oldest first."""
    latest = attempts[-1]
    same = [attempt for attempt in attempts if attempt.root_id == latest.root_id]
    name = f"The {operation_name(latest)} ({latest.subject_id})"
    made = {attempt.reference for attempt in same if attempt.status == Status.SUCCEEDED}
    made |= {
        attempt.contradicted_by
        for attempt in same
        if attempt.contradicted_by and attempt.contradiction_ended_at is None
    }
    references = " and ".join(sorted(made - {""}))
    if len(made - {""}) > 1:
        return MORE_THAN_ONCE, f"{name} was made more than once, as {references}."
    if latest.is_unknown:
        return NOT_KNOWN, f"{name} may have been made. Its outcome is unknown. Do not repeat it."
    if not latest.is_final:
        state = "is queued" if latest.status == Status.ACCEPTED else "is in progress"
        return IN_PROGRESS, f"{name} {state}. Do not repeat it."
    if made:
        sentence = f"{name} was made once{f', as {references}' if references else ''}."
        return ONCE if latest.amount else NO_MONEY, sentence
    if any(map(is_released_unconfirmed, same)):
        return NOT_KNOWN, f"{name} has an unknown outcome. {RELEASED_UNCONFIRMED}"
    if latest.status == Status.CANCELLED:
        return NOT_AT_ALL, f"{name} was cancelled before it was sent."
    if latest.error_code == SETTLED_MANUALLY:
        return NOT_AT_ALL, f"{name} was marked as failed manually."
    return NOT_AT_ALL, f"{name} failed. {latest.error_message}".strip()
