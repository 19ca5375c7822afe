"""Confirm a repeat: a buyer has meant to buy the same twice, so it is no likely duplicate."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.masking import mask_emails
from audit.record import line_at_once, record
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.errors import Invalid
from orders.models import CheckoutSession, Finding, IntendedRepeat


@transaction.atomic(durable=True)
def confirm_repeat(
    one: CheckoutSession, other: CheckoutSession, *, reason: str, actor: str, now: datetime
) -> None:
    """Say for good that two purchases of a merchant were both meant; the first who says so stands.

    They are no likely duplicates of one another any more, wherever those are shown or counted.
    Neither purchase changes.

    Raises:
        Invalid: no reason, or these are not two purchases of one merchant.
    """
    if not reason.strip():
        raise Invalid(
            "A reason is required.", errors={"reason": ["Explain how you confirmed this."]}
        )
    if one.id == other.id or one.merchant_id != other.merchant_id:
        raise Invalid("Select two different purchases from the same merchant.")
    remember_repeat(
        one.merchant_id, sorted([one.id, other.id]), reason=reason.strip(), actor=actor, now=now
    )


def remember_repeat(
    merchant_id: str, pair: list[str], *, reason: str, actor: str, now: datetime
) -> None:
    """Write down, in the caller's transaction, that the two purchases of a sorted pair were meant.

    The finding that names them is closed at once; the next run ends it.
    """
    first, second = pair
    _, is_new = IntendedRepeat.objects.get_or_create(
        first_id=first,
        second_id=second,
        defaults={
            "merchant_id": merchant_id,
            "confirmed_by": actor,
            "confirmed_at": now,
            "reason": reason,
        },
    )
    if not is_new:
        return
    findings = Finding.still_open().filter(merchant=merchant_id, kind=LIKELY_DUPLICATE)
    findings.filter(evidence__checkout_session_ids__contains=pair).update(
        closed_at=now, closed_by=actor, closed_because=reason
    )
    record(
        [
            line_at_once(
                "confirm_repeat",
                now=now,
                merchant_id=merchant_id,
                checkout_session_id=second,
                actor=actor,
                handler_response={"other_checkout_session_id": first},
                error_message=mask_emails(reason),
            )
        ]
    )
