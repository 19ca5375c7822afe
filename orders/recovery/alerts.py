"""Tell the staff that Sarvex has paused itself, and which command reopens it."""

from __future__ import annotations

from django.contrib.auth.models import User
from django.db import transaction

from idempotency.rows import write
from orders.core import locks
from orders.core.lost_commits import ACTOR, COMMAND
from orders.core.restore_pause import closed_merchants
from orders.mails.notice_content import notice_content
from orders.mails.write import write_mail
from orders.models import LostPeriod, Mail


def pause_evidence() -> str:
    """Return how Sarvex noticed the loss for which it is paused, if it did."""
    period = LostPeriod.objects.order_by("id").last() if closed_merchants().exists() else None
    return period.evidence if period else ""


@transaction.atomic(durable=True)
def alert_staff() -> None:
    if not (evidence := pause_evidence()):
        return
    locks.named(evidence)
    content = notice_content(
        Mail.Kind.RESTORED,
        f"Payments are paused: run {COMMAND}",
        f"Commits were lost, as after a restore or a failover. {evidence}",
        f"To recover the lost orders and reopen, the operator must run: {COMMAND}",
        url="",
        label="",
    )
    staff = User.objects.filter(is_staff=True, is_active=True).exclude(email="")
    recipients = sorted(set(staff.values_list("email", flat=True)))
    write(
        write_mail(
            content, recipients=recipients, merchant=None, requested_by=ACTOR, dedupe_key=evidence
        )
    )
