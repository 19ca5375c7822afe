"""Render an email, and build its `Mail` row and the outbox event that sends it."""

from __future__ import annotations

from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any
from urllib.parse import urljoin, urlsplit

from django.conf import settings
from django.template import Context, Engine
from django.utils.translation import gettext as _

from idempotency.models import URGENT, OutboxEvent, new_event_id
from idempotency.rows import Rows, write_time
from orders.base.locales import active_locale, supported_locale, use_locale
from orders.core.buyers.connection_buyers import buyer_locale_of
from orders.mails.shop_profile import shop_profile
from orders.models import Mail, Merchant, Order
from orders.models.mails import new_mail_id

MAIL_QUEUED = "mail.queued"
ACTOR = "system:mailer"  # the actor of automatic emails


@dataclass(frozen=True, slots=True, kw_only=True)
class MailContent:
    """An email's content. `template` names its text and HTML files in `templates/mails/`."""

    kind: Mail.Kind
    subject: str
    template: str = "notice"
    context: dict[str, Any] = field(default_factory=dict)
    is_test: bool = False  # it is about a test order
    is_urgent: bool = False  # although its kind is not in `Mail.AWAITED`
    locale: str = field(default_factory=active_locale)  # only buyers' emails use it


def buyer_language(order: Order) -> AbstractContextManager[None]:
    """Activate the checkout's locale, or else the account's or the shop's, in a `with` block."""
    requested = order.checkout.locale
    account = "" if supported_locale(requested) else buyer_locale_of(order.actor)
    return use_locale(requested, account, order.merchant.locale)


def write_mail(
    content: MailContent,
    *,
    recipients: list[str],
    merchant: Merchant | None,
    checkout_id: str | None = None,
    requested_by: str,
    traceparent: str = "",
    dedupe_key: str = "",
    skips_written: bool = True,
) -> Rows:
    """Return the unsaved rows that queue an email for each recipient.

    Returns no rows if email is not configured, since nothing would send them. A recipient gets at
    most one email for each `dedupe_key`, provided that the caller holds a lock against concurrent
    writers. Without `skips_written`, the caller must leave out the emails that already exist.
    """
    if not settings.SENDS_MAIL:
        return []
    with use_locale(content.locale if content.kind in Mail.TO_BUYERS else "en"):
        subject, text, html = _render(content, merchant)
    rows: Rows = []
    for recipient in recipients:
        mail_id = _derived_id(dedupe_key, recipient) if dedupe_key else new_mail_id()
        if dedupe_key and skips_written and Mail.objects.filter(id=mail_id).exists():
            continue
        mail = Mail(
            id=mail_id,
            merchant_id=merchant.id if merchant else None,
            checkout_id=checkout_id,
            kind=content.kind,
            recipient=recipient,
            subject=subject,
            text=text,
            html=html,
            requested_by=requested_by,
        )
        is_urgent = content.is_urgent or content.kind in Mail.URGENT_KINDS
        rows += [mail, _event(mail, is_urgent=is_urgent, traceparent=traceparent)]
    return rows


def _render(content: MailContent, merchant: Merchant | None) -> tuple[str, str, str]:
    """Return the subject, text and HTML. A buyer's email ends with the shop's contact."""
    # A line break would begin another header.
    subject = " ".join(content.subject.split())
    subject = (_("[Test] %(subject)s") % {"subject": subject} if content.is_test else subject)[:200]
    profile = shop_profile(merchant) if merchant and content.kind in Mail.TO_BUYERS else None
    context = {
        **content.context,
        "subject": subject,
        "merchant": merchant,
        "profile": profile,
        "locale": active_locale(),
        "is_test": content.is_test,
        "is_about_order": "destinations" in content.context,
    }
    engine, values = Engine.get_default(), Context(context, use_l10n=False)
    text: str = engine.get_template(f"mails/{content.template}.txt").render(values)
    if profile:
        text = f"{text.strip()}\n\n{engine.get_template('mails/contact.txt').render(values)}"
    return subject, text, engine.get_template(f"mails/{content.template}.html").render(values)


def was_written(cause: str, recipient: str) -> bool:
    """Whether the recipient's email for this `dedupe_key` exists and was not rejected."""
    mails = Mail.objects.filter(id=_derived_id(cause, recipient))
    return mails.exclude(status=Mail.Status.REFUSED).exists()


def _derived_id(cause: str, recipient: str) -> str:
    return "mail_" + sha256(f"{cause} {recipient}".encode()).hexdigest()[:32]


def _event(mail: Mail, *, is_urgent: bool, traceparent: str) -> OutboxEvent:
    return OutboxEvent(
        event_id=new_event_id(),
        topic=MAIL_QUEUED,
        merchant=mail.merchant_id or "",
        subject=mail.id,
        sequence=1,
        payload={"mail_id": mail.id, **({URGENT: True} if is_urgent else {})},
        due_at=write_time(),
        traceparent=traceparent,
    )


def link(path: str) -> str:
    """Return a page's absolute URL, or "" if SARVEX_URL is not set."""
    if not settings.SARVEX_URL:
        return ""
    base = urlsplit(settings.SARVEX_URL)  # which is cached, unlike `urljoin`
    if path.startswith("/"):
        return f"{base.scheme}://{base.netloc}{path}"
    return urljoin(settings.SARVEX_URL, path)
