"""Emails that the mail server has not accepted, for `doctor` and the metrics."""

from __future__ import annotations

from datetime import timedelta

from django.db.models import QuerySet
from django.db.models.functions import Now

from orders.base.inline import Inline
from orders.mails.send import GAVE_UP
from orders.models import Mail

RECENT = timedelta(days=1)
STREAK = 3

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


def _ended(status: Mail.Status) -> QuerySet[Mail]:
    return _failed().filter(status=status, ended_at__gt=Now() - RECENT)


def _failed() -> QuerySet[Mail]:
    """Return the rows of the partial index `failed_mails`."""
    return Mail.objects.exclude(error=Inline(""))
