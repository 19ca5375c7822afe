"""Queue receipts and notices to buyers and managers in response to payment events."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any

import structlog
from django.db import transaction

from idempotency.models import URGENT, OutboxEvent
from idempotency.rows import Rows, StaleRow, write
from orders.base.emails import is_same_email
from orders.base.locales import use_locale
from orders.core import mail_events
from orders.mails import budget_notices, card_notices, order_notices, payment_notices
from orders.mails.approval_notices import approval_requested
from orders.mails.batches import can_lead_batch, write_batch
from orders.mails.buyer_mails import awaits_store, buyer_mail, buyer_recipients, store_emails_buyer
from orders.mails.credential_notices import charge_misconfigured
from orders.mails.held_payments import held_payment
from orders.mails.notices import manager_emails
from orders.mails.order_facts import awaits_number, lock_unchanged, read_orders
from orders.mails.order_links import with_order_links
from orders.mails.write import ACTOR, MailContent, buyer_language, write_mail
from orders.models import Buyer, Consent, ExternalMovement, Mail, Operation, Order
from orders.payments.movements.card_status import lock_card

log = structlog.get_logger(__name__)

Kind = Mail.Kind
MAX_EMAIL_LENGTH = 254
NUMBER_POLL = timedelta(seconds=15)  # between checks for a store's order number or email
MAX_BUILDS = 3  # for an order that keeps changing; then the outbox retries the event


def write_due_mail(event: OutboxEvent) -> None:
    """Queue the event's emails. The subject's lock makes repeated deliveries queue them once.

    An order is locked only to write its emails, so that building them delays no action on it.
    """
    try:
        if can_lead_batch(event) and write_batch(event, partial(_order_mail, skips_written=False)):
            return
    except Exception:
        # One order's failure must not delay the emails of the others.
        log.exception("mail_batch_failed", event_id=event.event_id)
    for _ in range(MAX_BUILDS - 1):
        with suppress(StaleRow):
            _write_single(event)
            return
    _write_single(event)


@transaction.atomic(durable=True)
def _write_single(event: OutboxEvent) -> None:
    kind = event.payload["kind"]
    if kind == Kind.CARD_FROZEN:
        _write_card_notice(event)
    elif kind == Kind.APPROVAL_REQUESTED:
        write(approval_requested(event.payload["intent_id"], traceparent=event.traceparent))
    elif kind in (Kind.BUDGET_GRANTED, Kind.BUDGET_PURCHASE):
        _write_budget_notice(event)
    elif kind == Kind.HELD_PAYMENT:
        write(held_payment(event))
    elif kind == Kind.MISSING_CREDENTIALS:
        write(charge_misconfigured(Operation.objects.get(id=event.payload["operation_id"])))
    else:
        [order] = read_orders([event.payload["order_id"]]).values()
        _write_unless_stale(order, _order_mail(event, order))


def _write_unless_stale(order: Order, rows: Rows) -> None:
    """Lock the order and write its emails.

    Raises:
        StaleRow: the order has changed, for example through an erasure, or another delivery has
            written one of the emails.
    """
    mail_ids = [row.id for row in rows if isinstance(row, Mail)]
    if not lock_unchanged([order]) or Mail.objects.filter(id__in=mail_ids).exists():
        raise StaleRow(f"the emails of order {order.id} must be built again")
    write(rows)


def _order_mail(event: OutboxEvent, order: Order, *, skips_written: bool = True) -> Rows:
    kind = event.payload["kind"]
    if kind in Mail.TO_BUYERS:
        content, cause = buyer_mail(event.payload, order) or (None, "")
        recipients = buyer_recipients(event.payload, order, cause)
    else:
        with use_locale("en"):
            content, cause = _notice(event.payload, order), event.event_id
        recipients = manager_emails(order.merchant_id)
        if kind in (Kind.NEW_ORDER, Kind.ORDER_REQUEST):
            cause = f"{kind}:{event.payload.get('request_id', order.id)}"
            cause += ":unconfirmed" if "needs_buyer" in event.payload else ""
    if content is None:
        return []
    lacks_number = kind in (*Mail.TO_BUYERS, Kind.NEW_ORDER) and awaits_number(order)
    if lacks_number or awaits_store(event.payload, order):
        return mail_events.postponed(event, NUMBER_POLL)
    return write_mail(
        replace(content, is_urgent=True) if URGENT in event.payload else content,
        recipients=[email for email in recipients if 0 < len(email) <= MAX_EMAIL_LENGTH],
        merchant=order.merchant,
        checkout_id=order.checkout_id,
        requested_by=ACTOR,
        traceparent=event.traceparent,
        dedupe_key=cause,
        skips_written=skips_written,
    )


def _write_budget_notice(event: OutboxEvent) -> None:
    """Lock the buyer first, so that a concurrent erasure either finds or prevents this email."""
    consent_id = event.payload["consent_id"]
    buyers = Buyer.objects.select_for_update(of=("self",), no_key=True)
    buyer = buyers.get(connections__consents=consent_id)
    if not buyer.email:
        return
    consent, order = Consent.objects.get(id=consent_id), None
    if event.payload["kind"] == Mail.Kind.BUDGET_PURCHASE:
        [order] = read_orders([event.payload["order_id"]]).values()
        has_receipt = event.payload.get("tap_has_receipt") and not store_emails_buyer(order)
        if has_receipt and is_same_email(order.buyer.get("email"), buyer.email):
            return
        is_tap = "tap_has_receipt" in event.payload
        with buyer_language(order):
            content = with_order_links(
                budget_notices.purchase(order, consent, is_tap=is_tap), order
            )
        checkout_id, cause = order.checkout_id, order.id
    else:
        with use_locale(consent.checkout.locale, buyer.locale, buyer.merchant.locale):
            content = budget_notices.granted(consent)
        checkout_id, cause = consent.checkout_id, consent.id
    rows = write_mail(
        content,
        recipients=[buyer.email],
        merchant=buyer.merchant,
        checkout_id=checkout_id,
        requested_by=ACTOR,
        traceparent=event.traceparent,
        dedupe_key=f"{content.kind}:{cause}",
    )
    if order:
        _write_unless_stale(order, rows)
    else:
        write(rows)


def _write_card_notice(event: OutboxEvent) -> None:
    card, payload = lock_card(event.payload["card_id"]), event.payload
    rows = write_mail(
        card_notices.card_frozen(card, reason=payload["reason"], detail=payload["detail"]),
        recipients=manager_emails(card.merchant_id),
        merchant=card.merchant,
        requested_by=ACTOR,
        dedupe_key=event.event_id,
    )
    write(rows)


def _notice(payload: dict[str, Any], order: Order) -> MailContent | None:
    if payload["kind"] == Kind.NEW_ORDER:
        return order_notices.new_order(order)
    if payload["kind"] == Kind.ORDER_EXPIRED:
        return order_notices.expired(order)
    if payload["kind"] == Kind.ORDER_REQUEST:
        return order_notices.new_request(order, order.requests.get(id=payload["request_id"]))
    if "operation_id" in payload:
        return payment_notices.refund_failed(
            order.operations.get(id=payload["operation_id"]), order
        )
    movement = order.external_movements.get(id=payload["movement_id"])
    if movement.kind == ExternalMovement.Kind.REFUND:
        return payment_notices.refund_failed(movement, order)
    return payment_notices.dispute_opened(movement, order, status=payload["status"])
