"""The lists for reconciliation. The report names captures and authorisations, never orders."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta

import structlog
from django.utils import timezone

from orders.handlers.base import ProviderPayment, ProviderUnreadable
from orders.handlers.paypal import disputes, payments, reports
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import (
    authorization_id_of,
    find_order,
    order_id_of,
    read_transaction,
)
from orders.handlers.paypal.fields import text, timestamp
from orders.handlers.paypal.reports import AUTHORIZATION, PAYMENT, REVERSALS, VOID

log = structlog.get_logger(__name__)

DISPUTE_HISTORY = timedelta(days=179)  # PayPal rejects a filter that is older than 180 days


def payments_made(
    client: Client, begin: datetime, end: datetime, merchant_id: str, *, after_restore: bool
) -> Iterator[ProviderPayment]:
    """Yield the payments that Sarvex labelled. Each costs two requests, so others are left out.

    After a restore, an unreadable payment of the merchant is an error: it may be a lost charge.
    """
    seen = set()
    for row in reports.rows(client, begin, end):
        code, metadata = text(row, "transaction_event_code"), reports.metadata_of(row)
        if not (metadata.operation and code.startswith((PAYMENT, AUTHORIZATION))):
            continue
        kind = "authorization" if code == AUTHORIZATION else "capture"
        document = read_transaction(client, kind, text(row, "transaction_id"))
        if kind == "capture" and authorization_id_of(document):
            continue  # the authorisation has its own row
        order_id = order_id_of(client, document)
        if order_id in seen:
            continue
        if order_id and (payment := _find_payment(client, order_id, merchant_id)):
            seen.add(order_id)
            yield replace(payment, reversals=())
        elif after_restore and metadata.merchant_id(merchant_id) == merchant_id:
            transaction = text(row, "transaction_id")
            raise ProviderUnreadable(f"PayPal lists {transaction}, but does not show its order.")
        else:
            # It may be another app's. Reconciliation reports our own charges that the list lacks.
            log.warning("paypal_row_without_order", transaction=text(row, "transaction_id"))


def _find_payment(client: Client, order_id: str, merchant_id: str) -> ProviderPayment | None:
    if (order := find_order(client, order_id)) is None:
        return payments.read_old(client, order_id, merchant_id)
    needs_disputes = payments.may_have_chargeback(order)
    order_disputes = payments.read_disputes(client, order) if needs_disputes else []
    return payments.to_payment(order, order_disputes, merchant_id)


def payments_reversed(client: Client, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield the orders with a refund or reversal in the report, or with an updated dispute."""
    captures = {
        text(row, "paypal_reference_id")
        for row in reports.rows(client, begin, end)
        if text(row, "transaction_event_code").startswith(REVERSALS)
    }
    now = client.now() or timezone.now()
    since = reports.format_time(min(max(begin, now - DISPUTE_HISTORY), now))
    # Only this API requires milliseconds.
    for dispute in disputes.search(client, update_time_after=since.replace("Z", ".000Z")):
        if (timestamp(dispute, "create_time") or end) <= end:
            captures.update(disputes.capture_ids(dispute))
    return _order_ids(client, "capture", captures)


def reservations_ended(client: Client, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield the orders whose authorisation has a capture or a void in the report."""
    authorizations = set()
    for row in reports.rows(client, begin, end):
        code, parent = text(row, "transaction_event_code"), text(row, "paypal_reference_id")
        if code == VOID:
            authorizations.add(parent or text(row, "transaction_id"))
        elif code.startswith(PAYMENT) and reports.metadata_of(row).operation:
            authorizations.add(parent)
    return _order_ids(client, "authorization", authorizations)


def _order_ids(client: Client, kind: str, transaction_ids: set[str]) -> Iterator[str]:
    for transaction_id in sorted(transaction_ids):
        if order_id := order_id_of(client, read_transaction(client, kind, transaction_id)):
            yield order_id
