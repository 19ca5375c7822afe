"""Receipts in the history of a purchase: what was sent to the buyer, and whether it arrived."""

from __future__ import annotations

from django.db.models import QuerySet

from orders.models import Mail

Status = Mail.Status
TITLES = {
    Status.QUEUED: "Receipt to {to} is queued",
    Status.SENDING: "Receipt is being sent to {to}",
    Status.SENT: "Receipt sent to {to}",
    Status.REFUSED: "Receipt to {to} was not sent",
    Status.UNKNOWN: "Receipt to {to} may have been sent",
}
MAY_BE_SENT = (
    "The connection to the mail server was lost while sending. Sarvex does not resend it"
    " automatically. Ask the buyer, or send another receipt."
)


def receipts_of(checkout_id: str) -> QuerySet[Mail]:
    """Return the receipts of a purchase, oldest first. Mails to staff are not the merchant's."""
    mails = Mail.objects.filter(checkout=checkout_id, kind=Mail.Kind.RECEIPT)
    return mails.order_by("created_at", "id")


def title(mail: Mail) -> str:
    """Say what became of a receipt."""
    return TITLES[Status(mail.status)].format(to=mail.recipient)


def detail(mail: Mail) -> str:
    """Say why a receipt has not arrived, as far as it is known."""
    return MAY_BE_SENT if mail.status == Status.UNKNOWN else mail.error
