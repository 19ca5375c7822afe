"""Read and list payments for reconciliation. Every function raises `ShopifyError`."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from orders.handlers.base import ProviderPayment, Reversal
from orders.handlers.shop_pay import documents, receipts
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import parsing
from orders.handlers.shop_pay.receipts import quoted
from orders.handlers.shop_pay.records import Order, Receipt, Refund, money, timestamp

# Disputes can only be filtered by their start, and take months to end.
MAX_DISPUTE_AGE = timedelta(days=365)
DAY = timedelta(days=1)
LOST = ("LOST", "ACCEPTED", "PREVENTED")  # a prevented chargeback is paid back automatically


def read(client: Client, reference: str) -> ProviderPayment | None:
    """Return a payment with its refunds and disputes; None if it or its order is not visible."""
    receipt = receipts.read(client, reference)
    if receipt is None or (receipt.state == "COMPLETED" and receipt.order is None):
        return None
    if receipt.order is None:
        return _payment(receipt)
    refunds = [_refund(refund) for refund in receipt.order.refunds if refund.transactions]
    disputes = [_dispute(client, dispute) for dispute in receipt.order.disputes]
    return _payment(receipt, (*refunds, *disputes))


def list_payments(client: Client, begin: datetime, end: datetime) -> Iterator[ProviderPayment]:
    """Yield the period's payments, newest first."""
    query = f"created_at:>={quoted(begin)} created_at:<={quoted(end)}"
    for receipt in receipts.search(client, query):
        if receipt.created_at < begin.replace(microsecond=0):
            return
        if receipt.created_at <= end:
            yield _payment(receipt)


def reversed_in(client: Client, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield Sarvex's payments whose refunds or disputes may have changed in the period."""
    for order, updated_at, refunded_at in _updated_orders(client, begin):
        if refunded_at and (updated_at <= end or min(refunded_at) <= end):
            yield from _reference(client, order, now=end)
    for node in client.nodes(
        documents.DISPUTES, f"initiated_at:>={quoted(begin - MAX_DISPUTE_AGE)}"
    ):
        with parsing():
            # `finalizedOn` may be rounded to a day.
            had_ended = node["finalizedOn"] and timestamp(node["finalizedOn"]) < begin - DAY
            if had_ended or node["order"] is None or timestamp(node["initiatedAt"]) > end:
                continue
            order = Order.parse(node["order"])
        yield from _reference(client, order, now=end)


def authorizations_ended(client: Client, begin: datetime, end: datetime) -> Iterator[str]:
    """Yield Sarvex's payments that may have been captured or released in the period."""
    for order, updated_at, _ in _updated_orders(client, begin):
        was_authorized = order.payment and order.payment.kind == "AUTHORIZATION"
        if was_authorized and order.status != "authorized" and updated_at <= end:
            yield from _reference(client, order, now=end)


def _updated_orders(
    client: Client, begin: datetime
) -> Iterator[tuple[Order, datetime, list[datetime]]]:
    """Yield the orders changed since a time, each with its last change and its refunds' times."""
    for node in client.nodes(documents.ORDERS, f"updated_at:>={quoted(begin)}"):
        with parsing():
            refunded_at = [timestamp(refund["createdAt"]) for refund in node["refunds"]]
            entry = Order.parse(node), timestamp(node["updatedAt"]), refunded_at
        yield entry


def _reference(client: Client, order: Order, *, now: datetime) -> Iterator[str]:
    if token := receipts.token_of(client, order, now=now):
        yield token


def _payment(receipt: Receipt, reversals: tuple[Reversal, ...] = ()) -> ProviderPayment:
    order, metadata = receipt.order, receipt.metadata
    return ProviderPayment(
        reference=receipt.token,
        status=receipt.status,
        amount=receipt.amount,
        captured_amount=order.captured_amount if order else 0,
        currency=receipt.currency,
        operation_id=receipt.operation_id,
        made_at=receipt.created_at,
        merchant_id=metadata.get("sarvex_merchant", ""),
        checkout_id=metadata.get("sarvex_checkout", ""),
        order_id=metadata.get("sarvex_order", ""),
        request_digits=metadata.get("sarvex_request", ""),
        shop_order_digits=metadata.get("sarvex_shop_order", ""),
        is_undecided=receipt.is_undecided,
        refunded_amount=sum(item.amount for item in order.live_refunds) if order else 0,
        reversals=reversals,
        has_expired=order is not None and order.financial_status == "EXPIRED",
    )


def _refund(refund: Refund) -> Reversal:
    return Reversal(
        kind="refund",
        reference=refund.id,
        amount=refund.amount,
        currency=refund.currency,
        status=refund.status,
        operation_id=refund.metadata.get("sarvex_operation", ""),
        request_digits=refund.metadata.get("sarvex_request", ""),
        reason=refund.metadata.get("reason", ""),
        failure_reason=refund.transactions[0].error_code if refund.status == "failed" else "",
        created_at=refund.created_at,
    )


def _dispute(client: Client, dispute_id: str) -> Reversal:
    node = client.admin(documents.DISPUTE, id=dispute_id)
    with parsing():
        amount, currency = money(node["amount"])
        status = dispute_status(node["type"], node["status"])
        due_at = node["evidenceDueBy"] if node["status"] == "NEEDS_RESPONSE" else None
        return Reversal(
            kind="dispute",
            reference=dispute_id,
            amount=amount,
            currency=currency,
            status=status,
            reason=node["reasonDetails"]["reason"].lower(),
            created_at=timestamp(node["initiatedAt"]),
            answer_due_at=timestamp(due_at) if due_at else None,
            is_under_review=node["status"] == "UNDER_REVIEW",
            allows_refund=status in ("inquiry", "won"),
        )


def dispute_status(kind: str, status: str) -> str:
    """Return a dispute's `Reversal.status`. An inquiry takes no money, however it ends."""
    if status in ("WON", "CHARGE_REFUNDED"):  # the refund is a reversal of its own
        return "won"
    if kind == "INQUIRY":
        return "won" if status in LOST else "inquiry"
    return "lost" if status in LOST else "open"
