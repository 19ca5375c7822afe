"""A factory for emails, and violations of their constraints."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.utils import timezone

from orders.models import Mail
from orders.models.mails import new_mail_id
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant

NOW = timezone.now()


def a_mail(**fields: Any) -> Mail:
    """Insert a queued email."""
    fields.setdefault("merchant", a_merchant())
    mail = Mail(
        **{
            "id": new_mail_id(),
            "kind": "receipt",
            "recipient": "b@example.com",
            "subject": "Your receipt",
            "text": "Paid",
            "html": "<p>Paid</p>",
            "requested_by": "staff:ann",
            **fields,
        }
    )
    mail.save(force_insert=True)
    return mail


def requeue(status: str) -> None:
    """Requeue an email that has a final status."""
    mail = a_mail(status=status, ended_at=NOW)
    Mail.objects.filter(id=mail.id).update(status="queued", ended_at=None)


VIOLATIONS = [
    Violation("ended_mails_say_when", "sent without ended_at", partial(a_mail, status="sent")),
    Violation("ended_mails_say_when", "queued with ended_at", partial(a_mail, ended_at=NOW)),
    *(
        Violation("mails_are_sent_once", f"requeuing when {status}", partial(requeue, status))
        for status in ("sent", "refused", "unknown")
    ),
]
