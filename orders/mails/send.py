"""Send an email at most once, even if the mail server or this process fails."""

from __future__ import annotations

from contextlib import closing
from datetime import timedelta

import structlog
from django.conf import settings
from django.db.models import QuerySet
from django.db.models.functions import Now

from audit.masking import error_line, mask
from orders.mails.message import message_of
from orders.mails.replies import MailRejected, NotSent
from orders.mails.session import Session
from orders.models import Mail

log = structlog.get_logger(__name__)

# Retries stop after this time, because a receipt that is days late is of little use.
GIVE_UP_AFTER = timedelta(days=1)
GAVE_UP = "Gave up retrying. "
INTERRUPTED = "The sending process stopped."

Status = Mail.Status


def send_mail(mail_id: str) -> None:
    """Send a queued email. If another process had started to send it, mark it as unknown.

    Raises:
        NotSent: it is queued again, and can be sent later.
    """
    mail = Mail.objects.select_related("merchant").get(id=mail_id)
    if not _rows(mail, Status.QUEUED).update(status=Status.SENDING):
        # The sending process was killed, or has outlasted the event's lease.
        _rows(mail, Status.SENDING).update(status=Status.UNKNOWN, ended_at=Now(), error=INTERRUPTED)
        return
    mail.refresh_from_db(fields=["recipient"])  # it can be corrected while the email is queued
    shop = mail.merchant
    name, email = (shop.name, shop.support_email) if shop else ("", "")
    with closing(Session()) as session:
        if submit_mail(mail, session, shop_name=name, support_email=email):
            _end(mail, Status.SENT)


def submit_mail(mail: Mail, session: Session, *, shop_name: str, support_email: str) -> bool:
    """Send a `sending` mail and record a failure. On True, the caller must record it as sent.

    Raises:
        NotSent: it is queued again, and can be sent later.
    """
    if not settings.SENDS_MAIL:
        _end(mail, Status.REFUSED, MailRejected("Email is not configured."))
        return False
    try:
        session.send(message_of(mail, shop_name=shop_name, support_email=support_email))
    except NotSent as error:
        recent = _rows(mail, Status.SENDING).filter(created_at__gt=Now() - GIVE_UP_AFTER)
        if recent.update(status=Status.QUEUED, error=_text(error)):
            raise
        log.error("mail_given_up", mail=mail.id)  # noqa: TRY400
        _end(mail, Status.REFUSED, MailRejected(f"{GAVE_UP}{error}"))
    except MailRejected as error:
        _end(mail, Status.REFUSED, error)
    except Exception as error:
        # The server may have accepted the email, so it is not retried automatically.
        log.exception("mail_may_have_been_sent", mail=mail.id)
        _end(mail, Status.UNKNOWN, error)
    else:
        return True
    return False


def _rows(mail: Mail, *statuses: Mail.Status) -> QuerySet[Mail]:
    return Mail.objects.filter(id=mail.id, status__in=statuses)


def _end(mail: Mail, status: Mail.Status, error: Exception | None = None) -> None:
    """Record the final status, even if another process has marked the email as unknown."""
    _rows(mail, Status.SENDING, Status.UNKNOWN).update(
        status=status, ended_at=Now(), error=_text(error) if error else ""
    )


def _text(error: Exception) -> str:
    """Return a masked error message that is safe to show to users."""
    is_ours = isinstance(error, NotSent | MailRejected)
    return (mask(str(error)) if is_ours else error_line(error))[:500]
