"""The postman: sends the mail that an event is about."""

from __future__ import annotations

from idempotency.models import OutboxEvent
from orders.mails.send import send_mail


def deliver_mail(event: OutboxEvent) -> None:
    """Send the mail, unless somebody has begun to. Raises `NotSent`: then it is tried again."""
    send_mail(event.payload["mail_id"])
