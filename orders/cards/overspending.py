"""Decide whether spending that Sarvex did not approve freezes the card."""

from __future__ import annotations

from datetime import UTC, date, datetime, time
from zoneinfo import ZoneInfo

import structlog

from idempotency.rows import Rows
from orders.core import audit_entries
from orders.core.rules.mandate_rules import PERIODS
from orders.core.spending.limit_history import limit_at
from orders.core.spending.mandate_usage import (
    PER_PURCHASE,
    PURCHASES,
    limits_of,
    periods,
    read_usage,
)
from orders.currencies import format_amount
from orders.models import Card, CardAuthorization, Mandate
from orders.payments.movements import card_status

log = structlog.get_logger(__name__)

# Covers a generous tip together with an exchange rate difference.
MAX_EXCESS_PERCENT = 50


def implausible_excess(total: int, *, approved: int) -> str:
    """Return why a purchase's total is implausible for its approvals, or an empty string."""
    if not approved:
        return "The payment was made without any approval from Sarvex."
    if (total - approved) * 100 > approved * MAX_EXCESS_PERCENT:
        return f"That is more than {MAX_EXCESS_PERCENT}% above the approved amount."
    return ""


def breached_limit(
    mandate: Mandate, authorization: CardAuthorization, *, added: int, day: date, now: datetime
) -> str:
    """Describe a limit that is breached by adding to a purchase, or return an empty string.

    `added` is the part of the purchase that is not counted yet, and counts on `day`. A tip does not
    breach a limit that was exceeded before, as after lowering it. Capturing a released hold does.
    """
    total = authorization.held + authorization.captured
    spans = periods(datetime.combine(day, time(), UTC))
    for limit in limits_of(mandate, read_usage(mandate.id, now=now)):
        used = total - added if limit.type == PER_PURCHASE else limit.held + limit.spent
        maximum: int | None = limit.limit
        if limit.type in spans:
            start, end = spans[limit.type]
            days = mandate.days.filter(day__gte=start, day__lt=end)
            used = sum(row.held + row.spent for row in days)
            ends_at = datetime.combine(end, time(), ZoneInfo(mandate.time_zone))
            maximum = limit_at(mandate, limit.type, ends_at)
        if limit.type == PURCHASES:
            if added == total and used >= limit.limit:
                return "That exceeds the number of purchases that the mandate allows."
        elif maximum and used + added > maximum and (used <= maximum or authorization.released):
            allowed = format_amount(maximum, mandate.currency)
            period = PERIODS.get(limit.type, "per purchase")
            return f"That exceeds the mandate's limit of {allowed} {period}."
    return ""


def freeze_for_overspending(
    card: Card, authorization: CardAuthorization, reason: str, *, actor: str, now: datetime
) -> Rows:
    """Freeze a locked card for an authorisation's unapproved amount."""
    log.error("unapproved_card_spending", card=card.id, reference=authorization.reference)
    authorization.is_tolerated, from_status = False, card.status
    total = format_amount(authorization.held + authorization.captured, card.currency)
    detail = (
        f"{authorization.seller or 'A seller'} charged {total}, of which Sarvex had not approved"
        f" {format_amount(authorization.unapproved, card.currency)}. {reason}"
    )
    card_status.freeze(card, Card.FrozenReason.UNAPPROVED_SPENDING)
    rows = card_status.updated(card, freeze_detail=detail, now=now)
    facts = {
        "card_id": card.id,
        "mandate_id": card.mandate_id,
        "reference": authorization.reference,
        "amount": authorization.unapproved,
        "currency": card.currency,
        "detail": detail,
    }
    entry = audit_entries.change_entry(
        "unapproved_card_spend", actor=actor, facts=facts, merchant_id=card.merchant_id, now=now
    )
    entry.from_status, entry.to_status = from_status, card.status
    return [authorization, *rows, entry]
