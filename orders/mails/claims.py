"""Mark the previous email as sent and claim the next, in one SQL statement.

This mirrors five statements in `idempotency.delivery` and `send_mail`, so change them together.
A killed process still leaves at most one email as `sending`.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta

import orjson
from django.conf import settings

from idempotency.delivery import IS_DUE, IS_URGENT
from idempotency.statements import fetch_row
from orders.core.mail_events import MAIL_DUE
from orders.mails.write import MAIL_QUEUED
from orders.models import Mail

SUBSCRIBER = "orders.subscribers.mailer.deliver_mail"

_RECORD_SENT = """
WITH sent AS (
    UPDATE orders_mail SET status = 'sent', ended_at = statement_timestamp(), error = ''
    WHERE id = $1 AND status IN ('sending', 'unknown') RETURNING id
), delivered AS (
    UPDATE idempotency_outboxevent
    SET delivered_at = COALESCE(delivered_at, statement_timestamp()), parked_at = NULL,
        lease_until = NULL, last_error = ''
    WHERE id = $2 AND EXISTS (SELECT FROM sent) RETURNING id
)"""
# Reading `delivered` runs it first, and no later lock waits. So an erasure cannot deadlock with it.
_NEXT = f"""
SELECT id FROM idempotency_outboxevent
WHERE {IS_DUE} AND topic NOT LIKE 'sync.%' AND topic = ANY(string_to_array($3, ' '))
    AND id <> COALESCE((SELECT id FROM delivered), 0) AND ({{}})
ORDER BY due_at, id LIMIT 1 FOR UPDATE SKIP LOCKED
"""  # noqa: S608 (only constants are interpolated)
_HAS_WAITED = f"topic <> '{MAIL_DUE}' OR due_at <= statement_timestamp() - $5::interval"
_CLAIM = f"""{_RECORD_SENT}, event AS (
    UPDATE idempotency_outboxevent
    SET attempts = attempts + 1, lease_until = statement_timestamp() + $4::interval,
        due_at = statement_timestamp() + $4::interval
    WHERE id = COALESCE(({_NEXT.format(IS_URGENT)}), ({_NEXT.format(_HAS_WAITED)}))
    RETURNING id, attempts, topic, subject, traceparent
), mail AS (
    UPDATE orders_mail SET status = 'sending'
    WHERE id = (
        SELECT id FROM orders_mail
        WHERE id = (SELECT subject FROM event WHERE topic = $6) AND status = 'queued'
        FOR NO KEY UPDATE SKIP LOCKED
    )
    RETURNING id, merchant_id, kind, recipient, subject, text, html, is_encrypted
)
SELECT json_build_array(
    to_json(mail), event.id, attempts, traceparent,
    COALESCE(shop.name, ''), COALESCE(shop.support_email, '')
)::text
FROM event LEFT JOIN mail ON true LEFT JOIN orders_merchant AS shop ON shop.id = mail.merchant_id
"""  # noqa: S608 (only constants are interpolated)


@dataclass(slots=True)
class Claim:
    """A leased event. Its `mail` is now `sending`; without one, the subscribers get the event."""

    mail: Mail | None
    event_pk: int
    attempts: int
    traceparent: str
    shop_name: str
    support_email: str


def claim_next(*, sent: Claim | None, batch_delay: timedelta) -> Claim | None:
    """Lease the next event, urgent ones first. Other unwritten emails wait for `batch_delay`."""
    has_custom_subscriber = settings.OUTBOX_SUBSCRIBERS.get(MAIL_QUEUED) != [SUBSCRIBER]
    parameters = [
        *_keys(sent),
        " ".join(settings.OUTBOX_APART),
        f"{settings.SARVEX_OUTBOX_LEASE.total_seconds()} seconds",
        f"{batch_delay.total_seconds()} seconds",
        "" if has_custom_subscriber else MAIL_QUEUED,
    ]
    row = fetch_row(_CLAIM, parameters)
    if not row:
        return None
    mail, *fields = orjson.loads(row[0])
    return Claim(Mail(**mail) if mail else None, *fields)


def record_sent(sent: Claim) -> None:
    fetch_row(f"{_RECORD_SENT} SELECT 1", _keys(sent))


def _keys(sent: Claim | None) -> tuple[str, str]:
    return (sent.mail.id, str(sent.event_pk)) if sent and sent.mail else ("", "0")
