"""The text of the emails that tell managers about disputes and failed refunds."""

from __future__ import annotations

from zoneinfo import ZoneInfo

from django.urls import reverse

from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.shipped_refunds import CHECK_PARCELS, has_shipped_despite_refund
from orders.accounting.shipping_holds import Code, shipping_holds
from orders.core.messages.refund_failures import failure_reason
from orders.core.messages.wording import provider_name
from orders.currencies import format_amount
from orders.mails.notice_content import notice_content
from orders.mails.write import MailContent, link
from orders.models import ExternalMovement, Mail, Operation, Order

Status = ExternalMovement.Status


def dispute_opened(dispute: ExternalMovement, order: Order, *, status: str) -> MailContent:
    """Return the notice of a dispute that was first seen in `status`; the advice is current."""
    money, number = format_amount(dispute.amount, dispute.currency), order.name
    if status == Status.INQUIRY:
        subject = f"Inquiry about {money} for order {number}"
        summary = f"The buyer's bank opened an inquiry about {money} of order {number}."
    else:
        subject = f"Dispute of {money} for order {number}"
        summary = f"The buyer disputed {money} of order {number}."
    reason = dispute.reason.replace("_", " ").rstrip(".") or "not given"
    paragraphs = [summary, f"Reason: {reason}.", _dispute_advice(dispute, order)]
    found = {code: "" for code in order.noted_holds or () if code != Code.INQUIRY}
    if order.external_movements.filter(status=Status.INQUIRY).exists():  # these are noted late
        found[Code.INQUIRY] = ""
    if reasons := ", ".join(hold.noun for hold in shipping_holds(order, found)):
        paragraphs.append(f"Do not ship this order. On hold: {reasons}.")
    return order_notice(Mail.Kind.DISPUTE, order, subject, paragraphs)


def _dispute_advice(dispute: ExternalMovement, order: Order) -> str:
    if dispute.status == Status.LOST:
        return "The dispute was decided in the buyer's favour."
    if dispute.status == Status.WON:
        return "It has since been closed, and you keep the payment."
    if dispute.is_under_review:
        return "It is under review. You do not need to respond now."
    due = ""
    if dispute.answer_due_at:
        due_at = dispute.answer_due_at.astimezone(ZoneInfo(order.merchant.time_zone))
        due = f" by {due_at:%-d %B %Y, %H:%M %Z}"
    return f"Respond in your {provider_name(dispute.handler)} dashboard{due}."


def refund_failed(refund: Operation | ExternalMovement, order: Order) -> MailContent | None:
    """Return the notice of a failed refund; None for an unsent one that was retried or replaced."""
    owed = amounts_owed([order.id])[order.id]
    if isinstance(refund, Operation) and refund.status == Operation.Status.FAILED:
        is_superseded = refund.latest_attempt().id != refund.id or not owed
        if refund.contradicted_by or (refund.error_code == "not_sent" and is_superseded):
            return None
    money, number = format_amount(refund.amount, refund.currency), order.name
    advice = "Check the order before you refund it again: it shows nothing owed to the buyer."
    if owed and has_shipped_despite_refund(order):
        advice = CHECK_PARCELS
    elif owed:
        advice = (
            f"The buyer is still owed {format_amount(owed, order.currency)}. Refund it again, or"
            " pay the buyer directly and choose “Paid another way” on the order's page."
        )
    paragraphs = [
        f"A refund of {money} for order {number} failed.",
        f"Reason: {failure_reason(refund)}",
        advice,
    ]
    subject = f"Refund of {money} failed for order {number}"
    return order_notice(Mail.Kind.REFUND_FAILED, order, subject, paragraphs)


def order_notice(kind: Mail.Kind, order: Order, subject: str, paragraphs: list[str]) -> MailContent:
    """Return a notice to managers that links to the order."""
    return notice_content(
        kind,
        f"{subject} ({order.merchant.name})",
        *paragraphs,
        url=link(reverse("pages:purchase", kwargs={"purchase_id": order.id})),
        label="View order",
        is_test=order.livemode is False,
    )
