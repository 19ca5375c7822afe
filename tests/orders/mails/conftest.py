"""A local SMTP server for the email tests."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta

import pytest
from django.conf import settings
from django.db.models.functions import Now

from idempotency.delivery import deliver_due
from idempotency.models import OutboxEvent
from tests.orders.mails.servers import MailServer, mail_server
from tests.support.deployment.smtp_settings import smtp_mailers


@pytest.fixture
def mails(monkeypatch: pytest.MonkeyPatch) -> Iterator[MailServer]:
    """Set up mail as an operator does."""
    with mail_server() as server:
        for name, value in {
            "SENDS_MAIL": True,
            "OUTBOX_APART": ["mail.due", "mail.queued"],
            "MAILERS": smtp_mailers("127.0.0.1", server.port),
            "DEFAULT_FROM_EMAIL": "Sarvex <sarvex@example.com>",
            "SARVEX_URL": "https://sarvex.example.com",
        }.items():
            monkeypatch.setattr(settings, name, value)
        # Flush other tests' emails, including those that wait for a retry.
        waiting = OutboxEvent.objects.filter(topic__in=settings.OUTBOX_APART, delivered_at=None)
        waiting.update(due_at=Now())
        deliver_due(time_limit=timedelta(minutes=5), for_senders=True)
        server.received.clear()
        server.has_received.clear()
        yield server
