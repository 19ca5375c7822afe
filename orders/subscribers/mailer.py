"""The outbox subscriber that sends queued emails."""

from __future__ import annotations

from idempotency.models import OutboxEvent
from orders.mails.send import send_mail


def deliver_mail(event: OutboxEvent) -> None:
    """Send the email, unless sending has already begun. `NotSent` makes the outbox retry."""
    send_mail(event.payload["mail_id"])
