"""Email a merchant's managers about changes that redirect money or grant access.

A notice commits with its change, and its recipients are fixed then. Removing a manager or changing
their address later cannot stop it. Such a change must write its own notice first.
"""

from __future__ import annotations

from datetime import datetime
from zoneinfo import ZoneInfo

from django.conf import settings
from django.urls import reverse

from idempotency.responses import Claim
from idempotency.rows import Rows, write
from orders.base.actor_names import USER_SUFFIX
from orders.mails.notices import manager_emails
from orders.mails.write import MailContent, link, write_mail
from orders.models import Mail, Merchant

IF_UNEXPECTED = (
    "If you did not expect this, sign in and undo the change. Then remove the team member or revoke"
    " the API key that made it. If it came from your own account, change your password, which ends"
    " your other sessions. If you cannot sign in, or the change came from outside your team,"
    " contact your Sarvex administrator now."
)


def security_notice(
    merchant_id: str, change: str, *, actor: str, now: datetime, copy_to: str = ""
) -> Rows:
    """Return the rows of one email to each manager and to `copy_to`.

    `change` continues a sentence that begins with the actor, such as "created the API key …". It
    must not contain secrets.
    """
    if not settings.SENDS_MAIL:
        return []
    merchant = Merchant.objects.filter(id=merchant_id).first()  # a staff account has none
    name, zone = (merchant.name, merchant.time_zone) if merchant else ("Sarvex", "UTC")
    summary = " ".join(f"{_actor_label(actor)} {change}".split())
    time = f"{now.astimezone(ZoneInfo(zone)):%d %b %Y, %H:%M:%S} ({zone})"
    content = MailContent(
        kind=Mail.Kind.SECURITY,
        subject=f"Security notice for {name}: {summary}",
        context={
            "paragraphs": [f"{summary}.", f"Time: {time}", IF_UNEXPECTED],
            "link": link(reverse("pages:sign-in" if merchant else "admin:login")),
            "link_words": "Sign in",
        },
    )
    recipients = {
        email.lower(): email for email in [*manager_emails(merchant_id), copy_to] if email
    }
    return write_mail(
        content, recipients=[*recipients.values()], merchant=merchant, requested_by=actor
    )


def notify_managers(
    merchant_id: str, change: str, *, actor: str, now: datetime, copy_to: str = ""
) -> None:
    """Queue a `security_notice` in the caller's transaction."""
    if rows := security_notice(merchant_id, change, actor=actor, now=now, copy_to=copy_to):
        write(rows)


def spending_notice(claim: Claim, change: str, *, now: datetime) -> Rows:
    """Return the notice for a user's change to a mandate or card.

    An API key causes none, because a server may create these for every purchase.
    """
    if not claim.actor.endswith(USER_SUFFIX):
        return []
    return security_notice(claim.merchant, change, actor=claim.actor, now=now)


def _actor_label(actor: str) -> str:
    kind, _, name = actor.partition(":")
    if kind == "staff":
        return f"{name} (Sarvex staff)"
    if kind == "recipient":
        return "A recipient of payouts"
    if kind not in ("merchant", "agent", "operator"):
        return "A command on the Sarvex server"
    return name.removesuffix(USER_SUFFIX) if name.endswith(USER_SUFFIX) else f"The API key “{name}”"
