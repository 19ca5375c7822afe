"""The email that asks managers to approve a payment. It contains no buyer data."""

from __future__ import annotations

from zoneinfo import ZoneInfo

from idempotency.rows import Rows
from orders.clock import database_now
from orders.currencies import format_amount
from orders.mails.notice_content import notice_content
from orders.mails.notices import manager_emails
from orders.mails.write import MailContent, link, write_mail
from orders.models import Beneficiary, ConfirmationIntent, Mail, Mandate
from orders.models.confirmations import APPROVAL_PATH

Action = ConfirmationIntent.Action


def approval_requested(intent_id: str, *, traceparent: str) -> Rows:
    """Lock the intent, and return one email for each manager if it still awaits a decision."""
    intent = ConfirmationIntent.objects.select_for_update(no_key=True).get(id=intent_id)
    if intent.status_at(database_now()) != ConfirmationIntent.Status.PENDING:
        return []
    return write_mail(
        _content(intent),
        recipients=manager_emails(intent.merchant_id),
        merchant=intent.merchant,
        requested_by=intent.actor,
        traceparent=traceparent,
        dedupe_key=intent.id,
    )


def _content(intent: ConfirmationIntent) -> MailContent:
    body, merchant = intent.body, intent.merchant
    mandate = Mandate.objects.get(id=intent.subject)
    amount = format_amount(body["amount"], body["currency"])
    payment = f"{intent.action.replace('_', ' ').capitalize()} of {amount}"
    if intent.action == Action.PAYOUT:
        payee = Beneficiary.objects.get(id=body["beneficiary"]).name
    elif intent.action == Action.CARD_PAYMENT:
        payee = body["seller"] or "an unnamed seller"
    else:
        payee = merchant.name
    deadline = intent.expires_at.astimezone(ZoneInfo(merchant.time_zone))
    return notice_content(
        Mail.Kind.APPROVAL_REQUESTED,
        f"{payment} needs approval ({merchant.name})",
        (
            f"A payment of {amount} to {payee} needs your approval. It was requested under"
            f" a mandate of the agent {mandate.agent}, and has not been made."
        ),
        f"Approve or reject it under Spending by {deadline:%-d %B %Y, %H:%M %Z}.",
        url=link(APPROVAL_PATH.format(intent.id)),
        label="Review payment",
        is_test=body.get("livemode") is False,
    )
