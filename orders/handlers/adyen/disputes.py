"""Derive a payment's disputes from its events.

https://docs.adyen.com/risk-management/disputes-api/dispute-notifications
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from orders.base.dispute_reasons import claims_fraud
from orders.handlers.adyen import records
from orders.handlers.adyen.records import DISPUTE_STAGES, Record
from orders.handlers.base import Reversal

STAGES = list(DISPUTE_STAGES)
CHARGEBACK = ("NOTIFICATION_OF_CHARGEBACK", "CHARGEBACK")
# Values of the unsigned `disputeStatus`. It closes a stage, but never returns disputed money.
CLOSED = {
    ("inquiry", "Expired"): "won",
    ("open", "Accepted"): "lost",
    ("open", "Lost"): "lost",
}
DECIDED = ("won", "lost")
# The issuer can still contest these wins while they are `Pending`.
PROVISIONAL = ("CHARGEBACK_REVERSED", "PREARBITRATION_ISSUER_WITHDRAWN")
# These stages await the issuer or the card scheme.
UNDER_REVIEW = (
    *PROVISIONAL,
    "PREARBITRATION_ACCEPTED",
    "PREARBITRATION_DECLINED",
    "SCHEME_ARBITRATION",
)


def disputes_of(history: list[Record]) -> Iterator[Reversal]:
    """Yield the disputes in one payment's sorted events."""
    stages = [event for event in history if event.code in DISPUTE_STAGES and event.success]
    # Report rows and some webhooks lack the dispute's id. They belong to the first dispute.
    ids = [event.reference for event in stages if event.reference != event.payment]
    known = {event.reference for event in stages if not event.from_report} & set(ids)
    groups: dict[str, list[Record]] = defaultdict(list)
    for event in stages:
        first = ids[0] if ids else event.reference
        groups[event.reference if event.reference in known else first].append(event)
    for reference, group in groups.items():
        latest = _current_stage(group)
        status = _status(latest)
        deadlines = [records.parse_time(event.defend_by) for event in group]
        # A request for information can become a chargeback for fraud.
        fraud_reasons = (event.reason for event in group if claims_fraud(event.reason))
        yield Reversal(
            kind="dispute",
            reference=reference,
            amount=latest.amount,
            currency=latest.currency,
            status=status,
            reason=next(fraud_reasons, group[0].reason),
            created_at=group[0].at,
            answer_due_at=max(filter(None, deadlines), default=None),
            is_under_review=status in ("inquiry", "open") and _is_defended(latest, group, history),
        )


def _is_defended(latest: Record, group: list[Record], history: list[Record]) -> bool:
    """Whether the current stage was defended. A chargeback's notice starts its stage."""
    if latest.code in UNDER_REVIEW:
        return True
    codes = CHARGEBACK if latest.code in CHARGEBACK else (latest.code,)
    stage = [event for event in group if event.code in codes]
    began_at = min(event.at for event in stage)
    references = {event.reference for event in group}
    return any(event.dispute_status == "Responded" for event in stage) or any(
        event.code == records.DEFENDED
        and event.success
        and event.reference in references
        and event.at >= began_at
        for event in history
    )


def _current_stage(group: list[Record]) -> Record:
    """Return the furthest stage, unless it is undecided and a later event decides the dispute."""
    furthest = max(group, key=lambda event: (STAGES.index(event.code), _status(event) in DECIDED))
    if _status(furthest) in DECIDED:
        return furthest
    decisions = [
        event
        for event in group
        if event.at > furthest.at
        and _status(event) in DECIDED
        and DISPUTE_STAGES[event.code] != "inquiry"
    ]
    return max(decisions, default=furthest)


def _status(event: Record) -> str:
    # A report books a reversal as soon as the money is back, before the issuer's review.
    if event.code in PROVISIONAL and (event.from_report or event.dispute_status == "Pending"):
        return "open"
    stage = DISPUTE_STAGES[event.code]
    return CLOSED.get((stage, event.dispute_status), stage)
