"""Send a receipt: a buyer gets one, or gets it again, because a person asks for it."""

from __future__ import annotations

from datetime import datetime

from django.conf import settings
from django.core.exceptions import ValidationError

from idempotency.claims import ClaimedKey
from idempotency.responses import Answer, Claim
from orders.base.emails import validate_email
from orders.core import audit_lines
from orders.core.responses import done
from orders.errors import Invalid, Refusal
from orders.mails.receipts import receipt
from orders.mails.write import write_mail
from orders.models import Mail, Order
from orders.payments.modify import order_of
from orders.payments.retries import keys
from orders.payments.retries.keys import Change

NOT_SET_UP = "Email is not configured."
NOT_PAID = "A receipt is available only after the payment is captured."


class NothingPaid(Refusal):
    """There is nothing to give a receipt for."""

    code = "invalid_transition"


def why_no_receipt(order: Order) -> str:
    """Return why no receipt of an order can be sent now, in a sentence for people, or ""."""
    if not settings.SENDS_MAIL:
        return NOT_SET_UP
    return "" if order.amount_captured or order.is_free else NOT_PAID


def send_receipt(*, recipient: str, claim: Claim, now: datetime) -> Answer:
    """Have the receipt of the claim's order sent to an address, once for the claim's key.

    200 with the mail's id; the mail itself says what became of it.

    Raises:
        Invalid: the recipient is no e-mail address, or mail is not set up.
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
        if why := why_no_receipt(order):
            raise NothingPaid(why) if settings.SENDS_MAIL else Invalid(why)
        rows = write_mail(
            receipt(order),
            recipients=[recipient],
            merchant=order.merchant,
            checkout_id=order.checkout_id,
            requested_by=claim.actor,
            traceparent=claim.traceparent,
        )
        mail = next(row for row in rows if isinstance(row, Mail))
        # The address stands in the mail's own row, which is deleted in time.
        line = audit_lines.decided(
            claim, "send_receipt", order=order, facts={"mail": mail.id}, now=now
        )
        return Change(rows=[*rows, line], answer=done({"mail_id": mail.id}), result_id=mail.id)

    try:
        return keys.change_once(claim, send, now=now)
    except Refusal as refusal:
        keys.note_refusal(claim, refusal, None, now=now)
        raise
