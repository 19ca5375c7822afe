"""Send or resend a buyer's receipt at a user's request."""

from __future__ import annotations

from datetime import datetime

from django.conf import settings
from django.core.exceptions import ValidationError

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.base.emails import validate_email
from orders.core import audit_entries
from orders.core.responses import success_response
from orders.errors import Invalid, ServiceError
from orders.mails.order_links import with_order_links
from orders.mails.receipts import receipt
from orders.mails.write import buyer_language, write_mail
from orders.models import Mail, Order
from orders.payments.modify import order_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change

NOT_SET_UP = "Email is not configured."
NOT_PAID = "A receipt is available only after the payment is captured."


class NothingPaid(ServiceError):
    """The order has no captured payment."""

    code = "invalid_transition"


def why_no_receipt(order: Order) -> str:
    """Return a message that explains why no receipt can be sent, or "" if one can."""
    if not settings.SENDS_MAIL:
        return NOT_SET_UP
    return "" if order.amount_captured or order.is_free else NOT_PAID


def send_receipt(*, recipient: str, claim: Claim, now: datetime) -> ActionResponse:
    """Queue the order's receipt for the recipient, once per idempotency key.

    Returns a 200 with the email's id. The `Mail` row records the delivery status.

    Raises:
        Invalid: the recipient is not an email address, or email is not configured.
        NothingPaid: nothing was captured.
        NotFound, KeyReused, RequestInProgress
    """
    try:
        validate_email(recipient)
    except ValidationError as error:
        message = "Enter a valid email address."
        raise Invalid(message, errors={"recipient": [message]}) from error

    def send(key: ClaimedKey | None) -> Change:
        order = order_of(claim)
        if reason := why_no_receipt(order):
            raise NothingPaid(reason) if settings.SENDS_MAIL else Invalid(reason)
        with buyer_language(order):
            content = receipt(order)
        if recipient.lower() == order.buyer.get("email", "").lower():
            content = with_order_links(content, order)
        rows = write_mail(
            content,
            recipients=[recipient],
            merchant=order.merchant,
            checkout_id=order.checkout_id,
            requested_by=claim.actor,
            traceparent=claim.traceparent,
        )
        mail = next(row for row in rows if isinstance(row, Mail))
        # Only the `Mail` row stores the email address, and that row is pruned later.
        entry = audit_entries.decided(
            claim, "send_receipt", order=order, facts={"mail": mail.id}, now=now
        )
        return Change(
            rows=[*rows, entry], response=success_response({"mail_id": mail.id}), result_id=mail.id
        )

    try:
        return keys.change_once(claim, send, now=now)
    except ServiceError as error:
        keys.record_rejection(claim, error, None, now=now)
        raise
