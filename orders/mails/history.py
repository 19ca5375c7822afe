"""Buyer emails and their delivery status, for a purchase's history."""

from __future__ import annotations

from django.db.models import QuerySet

from orders.models import Mail

Status = Mail.Status
NAMES: dict[str, str] = {
    Mail.Kind.RECEIPT: "Receipt",
    Mail.Kind.ORDER_PLACED: "Order confirmation",
    Mail.Kind.ORDER_CANCELLED: "Cancellation notice",
    Mail.Kind.SHIPMENT: "Shipping confirmation",
    Mail.Kind.REFUND: "Refund confirmation",
    Mail.Kind.REFUND_REVERSED: "Notice of the failed refund",
    Mail.Kind.ITEMS_REMOVED: "Notice of removed items",
    Mail.Kind.REQUEST_DECIDED: "Decision email",
    Mail.Kind.WITHDRAWAL: "Acknowledgement of the withdrawal",
}
TITLES = {
    Status.QUEUED: "{name} to {to} is queued",
    Status.SENDING: "{name} is being sent to {to}",
    Status.SENT: "{name} sent to {to}",
    Status.REFUSED: "{name} to {to} was not sent",
    Status.UNKNOWN: "{name} to {to} may have been sent",
}
MAY_BE_SENT = (
    "The connection to the mail server was lost while sending. Sarvex does not resend it"
    " automatically."
)


def receipts_of(checkout_id: str) -> QuerySet[Mail]:
    """Return the receipts of a purchase, oldest first. Emails to staff are excluded."""
    mails = Mail.objects.filter(checkout=checkout_id, kind=Mail.Kind.RECEIPT)
    return mails.order_by("created_at", "id")


def buyer_mails_of(checkout_id: str) -> QuerySet[Mail]:
    """Return the emails to the buyer about a purchase's order, oldest first."""
    return Mail.objects.filter(checkout=checkout_id, kind__in=NAMES).order_by("created_at", "id")


def title(mail: Mail) -> str:
    return TITLES[Status(mail.status)].format(name=NAMES[mail.kind], to=mail.recipient)


def detail(mail: Mail) -> str:
    """Explain a failed or unconfirmed delivery."""
    if mail.status != Status.UNKNOWN:
        return mail.error
    resend = ", or send another receipt" if mail.kind == Mail.Kind.RECEIPT else ""
    return f"{MAY_BE_SENT} Ask the buyer{resend}."
