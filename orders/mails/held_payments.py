"""Notify managers of an unknown outcome that needs manual resolution."""

from __future__ import annotations

from datetime import timedelta

from django.urls import reverse

from idempotency.backoff import delay_by_age
from idempotency.models import OutboxEvent
from idempotency.rows import Rows
from orders.clock import database_now
from orders.core import locks, mail_events
from orders.core.messages.wording import provider_name
from orders.currencies import format_amount
from orders.mails.notices import manager_emails
from orders.mails.write import ACTOR, MailContent, link, write_mail
from orders.models import Mail, Operation
from orders.payments.outcomes.unresolved import NEEDS_REVIEW

# Any other cause, such as an outage at the provider, has this long to resolve automatically.
MAX_WAIT = timedelta(hours=4)
NOUNS: dict[str, str] = {
    Operation.Type.CHARGE: "payment",
    Operation.Type.CAPTURE: "capture",
    Operation.Type.VOID: "void",
    Operation.Type.REFUND: "refund",
}


def held_payment(event: OutboxEvent) -> Rows:
    """Return the managers' emails, a postponed event, or nothing if the outcome is known."""
    operation = Operation.objects.get(id=event.payload["operation_id"])
    if operation.status != Operation.Status.INDETERMINATE or operation.is_waiting:
        return []
    age = database_now() - (operation.submitted_at or operation.created_at)
    if operation.error_code not in NEEDS_REVIEW and age < MAX_WAIT:
        delay = delay_by_age(age, min_delay=mail_events.HOLD_GRACE, max_delay=timedelta(minutes=30))
        return mail_events.postponed(event, delay)
    cause = f"held:{operation.root_id}"
    locks.named(cause)
    return write_mail(
        _content(operation),
        recipients=manager_emails(operation.merchant_id),
        merchant=operation.merchant,
        checkout_id=operation.checkout_id,
        requested_by=ACTOR,
        traceparent=event.traceparent,
        dedupe_key=cause,
    )


def _content(operation: Operation) -> MailContent:
    provider, order = provider_name(operation.handler), operation.order
    label = f"{NOUNS[operation.type]} of {format_amount(operation.amount, operation.currency)}"
    label += f" for order {order.name}" if order else ""
    paragraphs = [
        f"Sarvex cannot confirm the outcome of a {label} at {provider}.",
        operation.error_message,
        (
            f"Do not repeat it: the money may have moved. Look for it in your {provider} dashboard,"
            " and then resolve it on the purchase's page."
        ),
    ]
    return MailContent(
        kind=Mail.Kind.HELD_PAYMENT,
        subject=f"{label[0].upper()}{label[1:]} needs your attention ({operation.merchant.name})",
        is_test=(order or operation).livemode is False,
        context={
            "paragraphs": list(filter(None, paragraphs)),
            "link": link(reverse("pages:purchase", kwargs={"purchase_id": operation.checkout_id})),
            "link_words": "View purchase",
        },
    )
