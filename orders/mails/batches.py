"""Write the emails of many new orders in one transaction, with a fixed number of queries."""

from __future__ import annotations

from collections.abc import Callable

import orjson
from django.conf import settings
from django.db import connection, transaction

from idempotency.delivery import COLUMNS, IS_DUE
from idempotency.models import OutboxEvent
from idempotency.rows import Rows, write
from orders.core.mail_events import MAIL_DUE
from orders.mails.order_facts import lock_unchanged, read_orders
from orders.models import Mail, Order
from orders.models.compiled import next_object

BATCH_SIZE = 100  # events
KINDS = [Mail.Kind.RECEIPT.value, Mail.Kind.ORDER_PLACED.value, Mail.Kind.NEW_ORDER.value]
SUBSCRIBER = "orders.mails.automatic.write_due_mail"

_OTHERS = f"""
SELECT {COLUMNS} FROM idempotency_outboxevent
WHERE {IS_DUE} AND topic NOT LIKE 'sync.%%' AND topic = '{MAIL_DUE}' AND attempts = 0
    AND payload ->> 'kind' = ANY(%s::text[])
ORDER BY due_at, id LIMIT {BATCH_SIZE - 1} FOR UPDATE SKIP LOCKED
"""  # noqa: S608 (only constants are interpolated)
_MAIL = (
    "id", "merchant_id", "checkout_id", "kind", "status", "recipient", "subject", "text", "html",
    "requested_by", "error",
)  # fmt: skip
_EVENT = (
    "event_id", "topic", "merchant", "subject", "sequence", "payload", "traceparent", "attempts",
    "last_error",
)  # fmt: skip
# An email's id derives from its cause, so a conflict means that it was written before.
_WRITE = """
WITH mails AS (
    INSERT INTO orders_mail ({mail})
    SELECT {mail} FROM json_populate_recordset(NULL::orders_mail, %s::text::json)
    ON CONFLICT DO NOTHING RETURNING id
), events AS (
    INSERT INTO idempotency_outboxevent ({event}, due_at)
    SELECT {event}, statement_timestamp()
    FROM json_populate_recordset(NULL::idempotency_outboxevent, %s::text::json) WITH ORDINALITY
    WHERE subject IN (SELECT id FROM mails) ORDER BY ordinality
    ON CONFLICT DO NOTHING
)
UPDATE idempotency_outboxevent SET attempts = 1, delivered_at = statement_timestamp()
WHERE id = ANY(%s::bigint[])
""".format(mail=", ".join(_MAIL), event=", ".join(_EVENT))  # noqa: S608 (only column names)


def can_lead_batch(event: OutboxEvent) -> bool:
    """A retry runs alone, and a custom subscriber must see every event."""
    is_only_subscriber = settings.OUTBOX_SUBSCRIBERS.get(MAIL_DUE) == [SUBSCRIBER]
    return event.attempts == 1 and event.payload["kind"] in KINDS and is_only_subscriber


@transaction.atomic(durable=True)
def write_batch(leased: OutboxEvent, rows_of: Callable[[OutboxEvent, Order], Rows]) -> bool:
    """Write the emails of a leased event and of other due ones, and mark those as delivered.

    The orders are locked only after the emails are built. Events of orders that are locked or
    changed by then are skipped. Returns whether the leased event's emails were written.
    """
    with connection.cursor() as cursor:
        cursor.execute(_OTHERS, [KINDS])
        events = [leased, *(next_object(OutboxEvent, iter(row)) for row in cursor.fetchall())]
        orders = read_orders([event.payload["order_id"] for event in events])
        built = {event.id: rows_of(event, orders[event.payload["order_id"]]) for event in events}
        unchanged = lock_unchanged(orders.values(), skip_locked=True)
        events = [event for event in events if event.payload["order_id"] in unchanged]
        mails: Rows = []
        queued: Rows = []
        for event in events:
            for row in built[event.id]:
                if isinstance(row, OutboxEvent) and row.topic == MAIL_DUE:  # postponed
                    write([row])
                else:
                    (mails if isinstance(row, Mail) else queued).append(row)
        others = [event.id for event in events if event is not leased]
        cursor.execute(_WRITE, [_json(mails, _MAIL), _json(queued, _EVENT), others])
    return leased.payload["order_id"] in unchanged


def _json(rows: Rows, names: tuple[str, ...]) -> str:
    return orjson.dumps([{name: row.__dict__[name] for name in names} for row in rows]).decode()
