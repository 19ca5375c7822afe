"""Report a test payment at a live provider, or the reverse. The finding stays until closed."""

from __future__ import annotations

from django.conf import settings
from django.db import transaction

from idempotency.models import OutboxEvent
from idempotency.rows import write
from orders.anomalies.anomaly_kinds import WRONG_MODE
from orders.anomalies.record import upsert_findings
from orders.clock import database_now
from orders.handlers.registry import label_of
from orders.mails.credential_notices import mode_differs
from orders.models import Finding, Operation

TEST_PAYMENT = (
    "{provider} is set up as live, but took a test payment. No money was paid, so do not deliver"
    " the order. Turn off test mode at the provider, or disable it under Setup. Then cancel the"
    " order and tell the buyer."
)
REAL_PAYMENT = (
    "{provider} is set up for tests, but took a real payment. Deliver or refund the order. Then"
    " turn on test mode at the provider, or mark the credentials as live under Setup."
)
# The mode is reported once, so these must stay true however the payment ends.
TEST_ATTEMPT = (
    "{provider} is set up as live, but started a test payment. If it becomes an order, cancel it"
    " and tell the buyer. Turn off test mode at the provider, or disable it under Setup."
)
REAL_ATTEMPT = (
    "{provider} is set up for tests, but started a real payment. If it becomes an order, deliver or"
    " refund it. Turn on test mode at the provider, or mark the credentials as live under Setup."
)


@transaction.atomic(durable=True)
def report_wrong_mode(event: OutboxEvent) -> None:
    charge, now = Operation.objects.get(id=event.payload["operation_id"]), database_now()
    if charge.order_id:
        template = REAL_PAYMENT if charge.livemode else TEST_PAYMENT
    else:
        template = REAL_ATTEMPT if charge.livemode else TEST_ATTEMPT
    finding = Finding(
        merchant_id=charge.merchant_id,
        kind=WRONG_MODE,
        subject=charge.checkout_id or charge.id,
        detail=template.format(provider=label_of(charge.handler)),
        evidence={
            "order_ids": [charge.order_id] if charge.order_id else [],
            "operation_ids": [charge.id],
            "checkout_session_ids": [charge.checkout_id],
        },
        occurred_at=charge.created_at,
    )
    upsert_findings([finding], now=now)
    if settings.SENDS_MAIL and (mails := mode_differs(charge, finding.detail)):
        write(mails)
