"""Emails that the mail server has not accepted, for `doctor`, the metrics and merchants."""

from __future__ import annotations

import re
from datetime import timedelta

from django.conf import settings
from django.db.models import QuerySet
from django.db.models.functions import Now

from orders.base.inline import Inline
from orders.mails.send import GAVE_UP
from orders.models import Mail

RECENT = timedelta(days=1)
STREAK = 3
# Pages read only this many emails, so that an outage with a long backlog does not slow them.
MAX_INSPECTED = 50
# Servers also defer one address, such as a mistyped domain. 421 and 454 concern the session.
DEFERRAL = re.compile(r"The mail server said 4(?!21|54)")

Status = Mail.Status


def retrying() -> QuerySet[Mail]:
    return _failed().filter(ended_at=None)


def abandoned_mails() -> QuerySet[Mail]:
    return _ended(Status.REFUSED).filter(error__startswith=GAVE_UP)


def unconfirmed() -> QuerySet[Mail]:
    return _ended(Status.UNKNOWN)


def rejected() -> QuerySet[Mail]:
    """Return the emails that failed permanently, usually because of a wrong address."""
    return _ended(Status.REFUSED).exclude(error__startswith=GAVE_UP)


def rejected_in_a_row() -> QuerySet[Mail]:
    """Return the latest emails if all were rejected, which suggests a configuration error."""
    latest = Mail.objects.exclude(ended_at=None).order_by("-id").values("id")[:STREAK]
    rows = rejected().filter(id__in=latest)
    return rows if rows.count() == STREAK else rows.none()


def is_mail_failing(merchant_id: str) -> bool:
    """Whether the emails since the last accepted one show that the merchant's cannot be sent.

    All merchants share the mail server, so one fault of the server is enough, in any merchant's
    email. A failure that an address can cause counts only for several of the merchant's recipients.
    """
    if not settings.SENDS_MAIL:
        return False
    latest = Mail.objects.order_by("-created_at").values_list(
        "merchant_id", "recipient", "status", "error", "created_at", "ended_at", named=True
    )[:MAX_INSPECTED]
    sent_times = [mail.ended_at for mail in latest if mail.status == Status.SENT and mail.ended_at]
    failed = [mail for mail in latest if mail.error]
    if sent_times:
        last_sent_at = max(sent_times)
        failed = [mail for mail in failed if mail.created_at > last_sent_at]
    recipients = {mail.recipient.lower() for mail in failed if mail.merchant_id == merchant_id}
    return len(recipients) >= STREAK or any(
        _is_server_fault(mail.error, has_ended=mail.ended_at is not None) for mail in failed
    )


def _is_server_fault(error: str, *, has_ended: bool) -> bool:
    is_temporary = not has_ended or error.startswith(GAVE_UP)
    return is_temporary and not DEFERRAL.search(error)


def _ended(status: Mail.Status) -> QuerySet[Mail]:
    return _failed().filter(status=status, ended_at__gt=Now() - RECENT)


def _failed() -> QuerySet[Mail]:
    """Return the rows of the partial index `failed_mails`."""
    return Mail.objects.exclude(error=Inline(""))
